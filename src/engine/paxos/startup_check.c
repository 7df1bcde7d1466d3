#include "engine/paxos/core.h"

/*
 * The startup check (G2). A starting node asks the other members for their watermarks of it by
 * Hello, directly and through one relay. It votes once a quorum has replied. If a member remembers
 * more than the disk has, the disk was rolled back: the node halts and restarts as a learner.
 */

static struct paxos_watermark own_watermark(const struct paxos_core *core)
{
    struct paxos_watermark own = {.boot = core->settings.boot,
                                  .block = core->disk.block,
                                  .promised = core->promised_durable};
    return own;
}

void startup_check_send_hello(struct paxos_core *core, uint32_t member)
{
    struct paxos_hello *hello = &core_send_now(core, PAXOS_HELLO, member)->hello;
    struct paxos_watermark own = own_watermark(core);
    hello->author = core->settings.member_index;
    hello->incarnation = core->settings.incarnation;
    // An empty learner knows the cluster id from the members that it hears.
    if (core->config_is_durable || core->config.is_joining != 0) {
        hello->cluster_id = paxos_latest_of(core)->cluster_id;
    }
    hello->boot = own.boot;
    hello->nonce = core->settings.nonce;
    hello->block = own.block;
    hello->promised = own.promised;
}

void startup_check_tick(struct paxos_core *core)
{
    bool is_open = core->role >= PAXOS_FOLLOWER;
    core->next_hello_ms =
        core->now_ms + (is_open ? HELLO_OPEN_MS : core->settings.resend_ms);
    if (core->role == PAXOS_FORMING) {
        election_count_heard(core, HELLO_OPEN_MS); // election rounds have not begun yet
    }
    bool is_unnamed = members_is_unnamed(core);
    uint32_t peers = known_members_peers(core);
    for (uint32_t member = 0; member < core->index_count; member++) {
        if (mask_has(peers, member) && is_unnamed) {
            members_ask(core, member);
        } else if (mask_has(peers, member)) {
            unconfirmed_greet(core, member);
        }
    }
    forming_tick(core);
    forming_resend(core);
}

static void raise_to(uint64_t *value, uint64_t to)
{
    *value = to > *value ? to : *value;
}

static void raise_watermark(struct paxos_watermark *seen, struct paxos_watermark shown)
{
    raise_to(&seen->boot, shown.boot);
    raise_to(&seen->block, shown.block);
    seen->promised =
        ballot_less(seen->promised, shown.promised) ? shown.promised : seen->promised;
}

void startup_check_note(struct paxos_core *core,
                        uint32_t member,
                        struct paxos_watermark shown)
{
    struct paxos_watermark *seen = &core->peers[member].seen;
    raise_watermark(seen, shown);
    // The disk keeps watermarks by index, for the members of the Config beside them.
    if (id_equal(known_members_at(core, member)->incarnation[member],
                 core->config.incarnation[member])) {
        core->watermarks[member] = *seen;
    }
}

/* True if Config lists exactly the author's directory (G1). */
static bool is_member(const struct paxos_core *core, const struct paxos_hello *hello)
{
    return core->config_is_durable && config_lists(known_members_at(core, hello->author),
                                                   hello->author, hello->incarnation);
}

/*
 * Records the author's process. Processes on copies of one directory have the same
 * incarnation and possibly the same boot number, but never the same nonce (G4). A wiped directory
 * has a different incarnation and is not a copy.
 */
static void note_nonce(struct paxos_core *core, const struct paxos_hello *hello)
{
    struct peer *peer = &core->peers[hello->author];
    if (core->config_is_durable && !is_member(core, hello)) {
        return;
    }
    bool is_new_directory = !id_equal(hello->incarnation, peer->nonce_incarnation);
    bool is_gone = hello->boot == peer->nonce_boot &&
                   core->now_ms - peer->nonce_heard_ms > CLONE_ALIVE_MS;
    if (is_new_directory || is_gone || hello->boot > peer->nonce_boot) {
        peer->nonce_incarnation = hello->incarnation;
        peer->nonce_boot = hello->boot;
        peer->nonce = hello->nonce;
    }
    if (hello->boot == peer->nonce_boot && hello->nonce == peer->nonce) {
        peer->nonce_heard_ms = core->now_ms;
    }
}

/* The nonce of a live process that was heard first with the author's boot number, or 0. */
static uint64_t living_clone(const struct paxos_core *core,
                             const struct paxos_hello *hello)
{
    const struct peer *peer = &core->peers[hello->author];
    bool is_same_directory = id_equal(hello->incarnation, peer->nonce_incarnation);
    if (!is_same_directory || hello->boot != peer->nonce_boot ||
        hello->nonce == peer->nonce) {
        return 0;
    }
    return core->now_ms - peer->nonce_heard_ms <= CLONE_ALIVE_MS ? peer->nonce : 0;
}

struct paxos_hello_reply *startup_check_answer(struct paxos_core *core,
                                               const struct paxos_hello *hello,
                                               uint32_t to)
{
    const struct peer *peer = &core->peers[hello->author];
    struct paxos_hello_reply *reply =
        &core_send_now(core, PAXOS_HELLO_REPLY, to)->hello_reply;
    reply->author = core->settings.member_index;
    reply->about = hello->author;
    reply->author_incarnation = core->settings.incarnation;
    reply->about_boot = hello->boot;
    reply->about_nonce = hello->nonce;
    reply->author_cluster_id = forming_shown_id(core);
    // A learner may remember too little of the author, so it vouches for no node (M1).
    if (core->config_is_durable && core->config.is_joining == 0) {
        reply->known_incarnation =
            known_members_at(core, hello->author)->incarnation[hello->author];
    }
    if (is_member(core, hello) && core->config.is_joining == 0) {
        reply->seen = peer->seen;
    }
    return reply;
}

/*
 * True if this Hello needs neither a relay nor START (E12): its process is known, has started, and
 * all peers report that they hear it. A peer reports a cut link only after the stall time. Where
 * that is long, relays would resume too late to keep the author from counting as silent (Z9).
 */
static bool is_routine(const struct paxos_core *core, const struct paxos_message *message)
{
    uint32_t hearing = 1u << message->from;
    for (uint32_t member = 0; member < core->index_count; member++) {
        hearing |= (uint32_t)mask_has(core->peers[member].answering, message->from)
                   << member;
    }
    return core->election.is_quiet && hearing == known_members_peers(core) &&
           core->peers[message->from].relayed_nonce == message->hello.nonce &&
           core->settings.stall_ms + 2 * HELLO_OPEN_MS <= MEMBER_SILENT_MS;
}

static void relay_hello(struct paxos_core *core, const struct paxos_message *message)
{
    struct peer *peer = &core->peers[message->from];
    // Each Hello is relayed once. The author sends it every resend_ms, so a second one within half
    // that time is a duplicate.
    if (peer->relayed_nonce == message->hello.nonce &&
        core->now_ms < peer->relayed_ms + core->settings.resend_ms / 2) {
        return;
    }
    peer->relayed_nonce = message->hello.nonce;
    peer->relayed_ms = core->now_ms;
    for (uint32_t member = 0; member < core->index_count; member++) {
        if (mask_has(known_members_peers(core), member) && member != message->from) {
            struct paxos_message *relayed = core_send_now(core, PAXOS_HELLO, member);
            relayed->hello = message->hello;
            relayed->hello.relayed = 1;
        }
    }
}

static bool hello_is_sound(const struct paxos_core *core,
                           const struct paxos_message *message)
{
    const struct paxos_hello *hello = &message->hello;
    if (hello->author >= core->index_count ||
        hello->author == core->settings.member_index) {
        return false;
    }
    return hello->relayed != 0 ? hello->author != message->from
                               : hello->author == message->from;
}

/*
 * A contact relays a Hello only if its author has responded at the member's address. That counts
 * unless this node hears another process directly (G5).
 */
static bool confirms_unconfirmed(const struct paxos_core *core,
                                 const struct paxos_message *message)
{
    const struct peer *peer = &core->peers[message->hello.author];
    uint32_t relay = message->from;
    return config_lists(known_members_at(core, relay), relay,
                        message->from_incarnation) &&
           message->hello.boot > peer->seen.boot && core->now_ms >= peer->direct_until_ms;
}

void startup_check_receive_hello(struct paxos_core *core,
                                 const struct paxos_message *message)
{
    const struct paxos_hello *hello = &message->hello;
    if (!hello_is_sound(core, message)) {
        return;
    }
    struct paxos_hello_reply *reply = startup_check_answer(core, hello, message->from);
    if (unconfirmed_is_sender(core, hello->author, hello->incarnation, hello->boot) &&
        !confirms_unconfirmed(core, message)) {
        return;
    }
    note_nonce(core, hello);
    reply->clone_nonce = living_clone(core, hello);
    if (reply->clone_nonce != 0) {
        unconfirmed_note_clone(core, hello->author);
        return;
    }
    struct paxos_watermark shown = {.boot = hello->boot,
                                    .block = hello->block,
                                    .promised = hello->promised};
    if (!is_member(core, hello)) {
        return;
    }
    startup_check_note(core, hello->author, shown);
    core->peers[hello->author].heard_ms = core->now_ms;
    if (hello->relayed == 0 && id_equal(hello->cluster_id, core->config.cluster_id) &&
        !is_routine(core, message)) {
        relay_hello(core, message);
        forming_answer_hello(core, message->from);
    }
}

/*
 * True if the boot that a peer has seen is in this disk's history, with at least as many blocks. A
 * rolled-back disk has a different history from then on, however often it has booted (G2).
 */
static bool is_own_past(const struct paxos_core *core, const struct paxos_watermark *seen)
{
    const struct paxos_life *lives = core->lives;
    // Old directories have boots counted from 1. Such numbers are only compared by magnitude.
    bool is_counted = seen->boot < PAXOS_BOOT_RANDOM;
    if (is_counted || seen->boot == core->settings.boot || seen->boot < lives[0].boot) {
        return true;
    }
    for (uint32_t i = 0; i < PAXOS_LIVES_MAX; i++) {
        if (lives[i].boot == seen->boot) {
            return seen->block <= lives[i].block;
        }
    }
    return false;
}

/* True if a peer remembers more of this node than its disk has (G2). */
static bool remembers_more(const struct paxos_core *core,
                           const struct paxos_watermark *seen)
{
    struct paxos_watermark own = own_watermark(core);
    return seen->boot > own.boot || seen->block > own.block ||
           ballot_less(own.promised, seen->promised) || !is_own_past(core, seen);
}

bool startup_check_is_needed(const struct paxos_core *core)
{
    return core->config.is_joining != 0 ||
           known_members_voters(core) != 1u << core->settings.member_index;
}

bool startup_check_is_vouched(const struct paxos_core *core)
{
    uint32_t vouchers = 1u << core->settings.member_index;
    for (uint32_t member = 0; member < core->index_count; member++) {
        vouchers |= (uint32_t)core->peers[member].vouched << member;
    }
    return quorum_promises(core, known_members_voters(core), vouchers);
}

static void count_voucher(struct paxos_core *core, const struct paxos_hello_reply *reply)
{
    uint32_t author = reply->author;
    if (!id_equal(reply->author_incarnation,
                  known_members_at(core, author)->incarnation[author])) {
        return;
    }
    core->peers[author].vouched = true;
    if (core->role == PAXOS_RECOVERING && startup_check_is_vouched(core)) {
        CHECK(core->is_start_durable); // a node votes only with START on its disk (C8)
        core->role = PAXOS_FOLLOWER;
        core_trace(core, PAXOS_TRACE_CHECK_PASSED, author, core->promised,
                   core->log.length);
    }
}

static bool is_listed(const struct paxos_core *core)
{
    uint32_t member = core->settings.member_index;
    return config_lists(known_members_at(core, member), member,
                        core->settings.incarnation);
}

/* Handles a reply to Hello while this node has no Config yet (C8). */
static void meet(struct paxos_core *core, const struct paxos_hello_reply *reply)
{
    if (!id_is_none(reply->known_incarnation) &&
        !id_equal(reply->known_incarnation, core->settings.incarnation)) {
        if (!id_is_none(core->settings.origin)) {
            return; // a restored directory never joins an existing cluster (C9)
        }
        // Peers know a member at this index: they fill a learner (M1); any other node halts.
        core->config.is_joining |= core->settings.joins;
        if (core->config.is_joining == 0) {
            core_halt(core, PAXOS_HALT_WIPED, reply->author);
        }
        return;
    }
    if (reply->clone_nonce != 0) {
        core_halt(core, PAXOS_HALT_CLONE, reply->author);
        return;
    }
    // The disk was rolled back to before it had a Config (G2). It would wait for one forever.
    if (remembers_more(core, &reply->seen)) {
        core_halt(core, PAXOS_HALT_AMNESIA, reply->author);
        return;
    }
    if (is_listed(core) && id_is_none(core->config.cluster_id)) {
        count_voucher(core, reply);
    }
    struct peer *peer = &core->peers[reply->author];
    peer->met_incarnation = reply->author_incarnation;
    peer->has_met = id_equal(reply->author_cluster_id, core->settings.origin);
    forming_tick(core); // Config can be created now if this was the last peer
}

/*
 * The author hears another process as this member (G6). A node that votes at its old address stays,
 * because the author may be the clone, unless peers cannot tell the two processes apart (G4).
 */
static void hear_of_clone(struct paxos_core *core, const struct paxos_hello_reply *reply)
{
    unconfirmed_note_clone(core, core->settings.member_index);
    if (core->role < PAXOS_FOLLOWER || core->settings.has_moved ||
        reply->seen.boot == core->settings.boot) {
        core_halt(core, PAXOS_HALT_CLONE, reply->author);
    }
}

/*
 * Records which data directory has replied to a Hello, for the advice to operators and the search
 * for peers. After startup a relayed reply does not make its author count as heard, because it
 * proves no direct link.
 */
static void note_author(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_hello_reply *reply = &message->hello_reply;
    if (reply->author == message->from || core->role < PAXOS_FOLLOWER) {
        core->election.heard_now |= 1u << reply->author; // relayed: only at startup
    }
    core->peers[reply->author].status = (struct paxos_peer_status){
        .is_seen = true,
        .is_joining = id_is_none(reply->known_incarnation),
        .names_us = id_equal(reply->known_incarnation, core->settings.incarnation),
        .seen_ms = core->now_ms,
        .incarnation = reply->author_incarnation,
        .cluster_id = reply->author_cluster_id,
    };
}

static void hear_reply(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_hello_reply *reply = &message->hello_reply;
    if (reply->about_boot != core->settings.boot ||
        reply->about_nonce != core->settings.nonce) {
        return; // the reply is for an earlier process of this node
    }
    // A rolled-back disk does not know the members that joined later, but they can expose it (G2).
    bool is_known = reply->author < core->index_count;
    if (is_known) {
        note_author(core, message);
    }
    if (!core->config_is_durable) {
        meet(core, reply);
        return;
    }
    if (!id_equal(reply->author_cluster_id, core->config.cluster_id) ||
        !is_listed(core) ||
        !id_equal(reply->known_incarnation, core->settings.incarnation)) {
        // one side does not know the current member yet; Config messages settle that (Z5)
        return;
    }
    if (reply->clone_nonce != 0) {
        hear_of_clone(core, reply);
    } else if (remembers_more(core, &reply->seen)) {
        core_halt(core, PAXOS_HALT_AMNESIA, reply->author);
    } else {
        count_voucher(core, reply);
    }
}

void startup_check_receive_hello_reply(struct paxos_core *core,
                                       const struct paxos_message *message)
{
    const struct paxos_hello_reply *reply = &message->hello_reply;
    if (reply->author >= PAXOS_MEMBERS_MAX || reply->about >= core->index_count ||
        reply->author == reply->about) {
        return;
    }
    if (reply->about == core->settings.member_index) {
        hear_reply(core, message);
    } else if (reply->author == message->from) {
        // This node relayed the Hello, so it relays the reply.
        core_send_now(core, PAXOS_HELLO_REPLY, reply->about)->hello_reply = *reply;
    }
}

bool startup_check_admit(struct paxos_core *core, const struct paxos_message *message)
{
    // Only the directory in Config counts, regardless of the sender's address (G1).
    bool is_named = id_equal(message->cluster_id, core->config.cluster_id) &&
                    config_lists(known_members_at(core, message->from), message->from,
                                 message->from_incarnation) &&
                    id_equal(message->to_incarnation, core->settings.incarnation);
    if (!is_named || message->epoch != core->config.epoch ||
        !appointments_admit(core, message->from)) {
        return false;
    }
    if (unconfirmed_is_sender(core, message->from, message->from_incarnation,
                              message->boot)) {
        return true; // a Fetch, whose response goes to the member's address (G5)
    }
    struct peer *peer = &core->peers[message->from];
    struct paxos_watermark shown = {.boot = message->boot};
    peer->direct_until_ms = core->now_ms + core->settings.stall_ms;
    startup_check_note(core, message->from, shown);
    peer->heard_ms = core->now_ms;
    return true;
}
