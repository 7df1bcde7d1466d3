#include "paxos/core.h"

/*
 * The identity gate (G2). A started node asks the other members by Hello what they remember of it,
 * directly and through one relay. It votes once a quorum has answered. If one of them remembers
 * more than the disk does, the disk went back in time: the node halts, and starts again as a guest.
 */

static struct paxos_watermark own_watermark(const struct paxos_core *core)
{
    struct paxos_watermark own = {.boot = core->settings.boot,
                                  .block = core->disk.block,
                                  .promised = core->promised_durable};
    return own;
}

static void fill_hello(const struct paxos_core *core, struct paxos_hello *hello)
{
    struct paxos_watermark own = own_watermark(core);
    hello->author = core->settings.seat;
    hello->incarnation = core->settings.incarnation;
    // An empty guest knows the cluster from those who named it.
    hello->cluster_id =
        core->config_is_durable ? core->config.cluster_id : core->known.cluster_id;
    hello->boot = own.boot;
    hello->nonce = core->settings.nonce;
    hello->block = own.block;
    hello->promised = own.promised;
}

void gate_tick(struct paxos_core *core)
{
    bool is_open = core->role >= PAXOS_FOLLOWER;
    core->next_hello_ms =
        core->now_ms + (is_open ? HELLO_OPEN_MS : core->settings.resend_ms);
    if (core->role == PAXOS_FORMING) {
        election_count_heard(core, HELLO_OPEN_MS); // election rounds have not begun yet
    }
    bool is_unnamed = members_is_unnamed(core);
    for (uint32_t seat = 0; seat < core->settings.member_count; seat++) {
        if (seat != core->settings.seat && is_unnamed) {
            members_ask(core, seat);
        }
        if (seat != core->settings.seat &&
            (!is_unnamed || members_hears_its_name(core))) {
            fill_hello(core, &core_send_now(core, PAXOS_HELLO, seat)->hello);
        }
    }
    forming_tick(core);
    forming_resend(core);
}

static void raise_to(uint64_t *value, uint64_t to)
{
    *value = to > *value ? to : *value;
}

void gate_note(struct paxos_core *core, uint32_t seat, struct paxos_watermark shown)
{
    struct paxos_watermark *seen = &core->peers[seat].seen;
    raise_to(&seen->boot, shown.boot);
    raise_to(&seen->block, shown.block);
    seen->promised =
        ballot_less(seen->promised, shown.promised) ? shown.promised : seen->promised;
    core->watermarks[seat] = *seen;
}

/* True if Config names the author's very directory (G1). */
static bool is_member(const struct paxos_core *core, const struct paxos_hello *hello)
{
    return core->config_is_durable &&
           id_equal(hello->incarnation, core->config.incarnation[hello->author]);
}

/*
 * Remembers the two latest processes of the author. Processes on copies of one directory have the
 * same incarnation and perhaps the same boot number, but never the same nonce (G4). A directory
 * that was emptied has another incarnation, and is no copy.
 */
static void note_nonce(struct paxos_core *core, const struct paxos_hello *hello)
{
    struct peer *peer = &core->peers[hello->author];
    if (core->config_is_durable && !is_member(core, hello)) {
        return;
    }
    bool is_new_directory = !id_equal(hello->incarnation, peer->nonce_incarnation);
    if (is_new_directory || hello->boot > peer->nonce_boot) {
        peer->nonce_incarnation = hello->incarnation;
        peer->nonce_boot = hello->boot;
        peer->nonce = hello->nonce;
        peer->other_nonce = 0;
    }
    if (hello->boot != peer->nonce_boot) {
        return;
    }
    if (hello->nonce == peer->nonce) {
        peer->nonce_heard_ms = core->now_ms;
    } else {
        peer->other_nonce = hello->nonce;
        peer->other_nonce_heard_ms = core->now_ms;
    }
}

/* The nonce of a second process of the author that still runs, or 0. */
static uint64_t living_twin(const struct paxos_core *core,
                            const struct paxos_hello *hello)
{
    const struct peer *peer = &core->peers[hello->author];
    bool is_same_directory = id_equal(hello->incarnation, peer->nonce_incarnation);
    if (!is_same_directory || hello->boot != peer->nonce_boot || peer->other_nonce == 0) {
        return 0;
    }
    bool asks_first = hello->nonce == peer->nonce;
    uint64_t heard_ms = asks_first ? peer->other_nonce_heard_ms : peer->nonce_heard_ms;
    uint64_t twin = asks_first ? peer->other_nonce : peer->nonce;
    return core->now_ms - heard_ms <= TWIN_ALIVE_MS ? twin : 0;
}

static void answer_hello(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_hello *hello = &message->hello;
    struct paxos_message *message_out =
        core_send_now(core, PAXOS_HELLO_REPLY, message->from);
    struct paxos_hello_reply *reply = &message_out->hello_reply;
    reply->author = core->settings.seat;
    reply->about = hello->author;
    reply->author_incarnation = core->settings.incarnation;
    reply->about_boot = hello->boot;
    reply->about_nonce = hello->nonce;
    reply->twin_nonce = living_twin(core, hello);
    reply->author_cluster_id = forming_shown_id(core);
    // A guest may remember too little of the author, so it vouches for nobody (M1).
    if (core->config_is_durable && core->config.is_guest == 0) {
        reply->known_incarnation = core->config.incarnation[hello->author];
    }
    if (is_member(core, hello) && core->config.is_guest == 0) {
        reply->seen = core->peers[hello->author].seen;
    }
}

static void relay_hello(struct paxos_core *core, const struct paxos_message *message)
{
    struct peer *peer = &core->peers[message->from];
    // Each Hello is passed on once. The author says it every resend_ms, so a second one within half
    // of that is a copy.
    if (peer->relayed_nonce == message->hello.nonce &&
        core->now_ms < peer->relayed_ms + core->settings.resend_ms / 2) {
        return;
    }
    peer->relayed_nonce = message->hello.nonce;
    peer->relayed_ms = core->now_ms;
    for (uint32_t seat = 0; seat < core->settings.member_count; seat++) {
        if (seat != core->settings.seat && seat != message->from) {
            struct paxos_message *relayed = core_send_now(core, PAXOS_HELLO, seat);
            relayed->hello = message->hello;
            relayed->hello.relayed = 1;
        }
    }
}

static bool hello_is_sound(const struct paxos_core *core,
                           const struct paxos_message *message)
{
    const struct paxos_hello *hello = &message->hello;
    if (hello->author >= core->settings.member_count ||
        hello->author == core->settings.seat) {
        return false;
    }
    return hello->relayed != 0 ? hello->author != message->from
                               : hello->author == message->from;
}

void gate_receive_hello(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_hello *hello = &message->hello;
    if (!hello_is_sound(core, message)) {
        return;
    }
    note_nonce(core, hello);
    answer_hello(core, message);
    if (!is_member(core, hello)) {
        return;
    }
    struct paxos_watermark shown = {.boot = hello->boot,
                                    .block = hello->block,
                                    .promised = hello->promised};
    gate_note(core, hello->author, shown);
    core->peers[hello->author].heard_ms = core->now_ms;
    if (hello->relayed == 0 && id_equal(hello->cluster_id, core->config.cluster_id)) {
        relay_hello(core, message);
        forming_answer_hello(core, message->from);
    }
}

/*
 * True if the boot that a peer has seen is one of this disk's own, and its blocks reach as far. A
 * disk that went back in time has had other boots since, however many they are (G2).
 */
static bool is_own_past(const struct paxos_core *core, const struct paxos_watermark *seen)
{
    const struct paxos_life *lives = core->lives;
    // Earlier releases counted boots from 1. Such numbers are only compared by size.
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

/* True if a peer remembers something of this node that its disk does not (G2). */
static bool remembers_more(const struct paxos_core *core,
                           const struct paxos_watermark *seen)
{
    struct paxos_watermark own = own_watermark(core);
    return seen->boot > own.boot || seen->block > own.block ||
           ballot_less(own.promised, seen->promised) || !is_own_past(core, seen);
}

bool gate_is_vouched(const struct paxos_core *core)
{
    uint32_t count = 1;
    for (uint32_t seat = 0; seat < core->settings.member_count; seat++) {
        count += core->peers[seat].vouched;
    }
    return count >= core_quorum_promise(core);
}

static void count_voucher(struct paxos_core *core, const struct paxos_hello_reply *reply)
{
    uint32_t author = reply->author;
    if (!id_equal(reply->author_incarnation, core->known.incarnation[author])) {
        return;
    }
    core->peers[author].vouched = true;
    if (core->role == PAXOS_GATED && gate_is_vouched(core)) {
        core->role = PAXOS_FOLLOWER;
        core_trace(core, PAXOS_TRACE_GATE_OPEN, author, core->promised, core->log.length);
    }
}

/* Handles an answer to Hello while this node has no Config yet (C8). */
static void meet(struct paxos_core *core, const struct paxos_hello_reply *reply)
{
    if (!id_is_none(reply->known_incarnation) &&
        !id_equal(reply->known_incarnation, core->settings.incarnation)) {
        if (!id_is_none(core->settings.origin)) {
            return; // a restored directory stays out of a cluster that exists (C9)
        }
        // The others know this seat: a guest is filled by them (M1), any other node halts.
        core->config.is_guest |= core->settings.joins;
        if (core->config.is_guest == 0) {
            core_halt(core, PAXOS_HALT_WIPED, reply->author);
        }
        return;
    }
    if (reply->twin_nonce != 0) {
        core_halt(core, PAXOS_HALT_TWIN, reply->author);
        return;
    }
    // The disk went back to before it had a Config (G2). It would wait for one for ever.
    if (remembers_more(core, &reply->seen)) {
        core_halt(core, PAXOS_HALT_AMNESIA, reply->author);
        return;
    }
    if (members_hears_its_name(core) && id_is_none(core->config.cluster_id)) {
        count_voucher(core, reply);
    }
    struct peer *peer = &core->peers[reply->author];
    peer->met_incarnation = reply->author_incarnation;
    peer->has_met = id_equal(reply->author_cluster_id, core->settings.origin);
    forming_tick(core); // Config can be made now if this was the last seat
}

static void hear_reply(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_hello_reply *reply = &message->hello_reply;
    if (reply->about_boot != core->settings.boot ||
        reply->about_nonce != core->settings.nonce) {
        return; // the answer is for an earlier process of this node
    }
    if (reply->author == message->from || core->role < PAXOS_FOLLOWER) {
        core->election.heard_now |= 1u << reply->author; // a relay serves only the gate
    }
    core->peers[reply->author].sight = (struct paxos_sight){
        .is_seen = true,
        .is_guest = id_is_none(reply->known_incarnation),
        .names_us = id_equal(reply->known_incarnation, core->settings.incarnation),
        .seen_ms = core->now_ms,
        .incarnation = reply->author_incarnation,
        .cluster_id = reply->author_cluster_id,
    };
    if (!core->config_is_durable) {
        meet(core, reply);
        return;
    }
    if (!id_equal(reply->author_cluster_id, core->config.cluster_id) ||
        !members_hears_its_name(core)) {
        return;
    }
    if (!id_equal(reply->known_incarnation, core->settings.incarnation)) {
        // One of the two does not know yet who is the seat's member. Their Configs tell (M5).
        members_ask(core, reply->author);
    } else if (reply->twin_nonce != 0) {
        core_halt(core, PAXOS_HALT_TWIN, reply->author);
    } else if (remembers_more(core, &reply->seen)) {
        core_halt(core, PAXOS_HALT_AMNESIA, reply->author);
    } else {
        count_voucher(core, reply);
    }
}

void gate_receive_hello_reply(struct paxos_core *core,
                              const struct paxos_message *message)
{
    const struct paxos_hello_reply *reply = &message->hello_reply;
    uint32_t seats = core->settings.member_count;
    if (reply->author >= seats || reply->about >= seats ||
        reply->author == reply->about) {
        return;
    }
    if (reply->about == core->settings.seat) {
        hear_reply(core, message);
    } else if (reply->author == message->from) {
        // This node has passed the Hello on, and returns the answer.
        core_send_now(core, PAXOS_HELLO_REPLY, reply->about)->hello_reply = *reply;
    }
}

bool gate_admit(struct paxos_core *core, const struct paxos_message *message)
{
    // Only the named directory counts, whatever the sender's address is (G1).
    bool is_named =
        id_equal(message->cluster_id, core->config.cluster_id) &&
        id_equal(message->from_incarnation, core->config.incarnation[message->from]) &&
        id_equal(message->to_incarnation, core->settings.incarnation);
    if (!is_named || message->epoch != core->config.epoch) {
        return false;
    }
    struct peer *peer = &core->peers[message->from];
    if (message->boot < peer->seen.boot) {
        return false; // it waited in a queue since an earlier boot (G4)
    }
    struct paxos_watermark shown = {.boot = message->boot};
    gate_note(core, message->from, shown);
    peer->heard_ms = core->now_ms;
    return true;
}
