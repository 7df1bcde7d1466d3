#include "engine/paxos/core.h"

/* Fetching decided entries from peers (A8), and serving their requests. */

static void send_fetch(struct paxos_core *core, cs_slot after, cs_slot last)
{
    struct fetch *fetch = &core->fetch;
    struct paxos_message *message = core_send_now(core, PAXOS_FETCH, fetch->member_index);
    message->fetch.first = after + 1;
    message->fetch.last = last;
    fetch->sent_ms = core->now_ms;
}

/*
 * Over a long round trip a leader decides more entries than one reply holds. So several pieces are
 * requested at once, as far as they fit in memory (A8).
 */
static void ask_ahead(struct paxos_core *core, cs_slot pieces)
{
    struct fetch *fetch = &core->fetch;
    cs_slot ahead = pieces * fetch->piece_entries;
    cs_slot room = core->settings.ring_entries / 2;
    cs_slot end = core->log.decided + (ahead < room ? ahead : room);
    fetch->asked = fetch->asked > core->log.decided ? fetch->asked : core->log.decided;
    fetch->sent_ms = core->now_ms; // restart the timer for the next reply
    while (fetch->asked < fetch->goal && fetch->asked + fetch->piece_entries <= end) {
        cs_slot last = fetch->asked + fetch->piece_entries;
        last = last < fetch->goal ? last : fetch->goal;
        send_fetch(core, fetch->asked, last);
        fetch->asked = last;
    }
}

/*
 * Sizes the next pieces from this reply: they fit in a message even if entries double in size.
 * Pieces grow slowly, because large values may be rare.
 */
static void note_answer(struct paxos_core *core, const struct paxos_message *message)
{
    struct fetch *fetch = &core->fetch;
    uint64_t bytes = 1;
    for (uint32_t i = 0; i < message->entry_count; i++) {
        bytes += message->entries[i].payload_bytes;
    }
    uint64_t count = core->settings.message_bytes / 2 * message->entry_count / bytes;
    uint64_t most = core->settings.ring_entries / 4; // so that two pieces fit
    most = most < core->settings.message_entries ? most : core->settings.message_entries;
    uint64_t grown = fetch->piece_entries + fetch->piece_entries / 8 + 1;
    most = fetch->piece_entries > 0 && grown < most ? grown : most;
    fetch->piece_entries = (uint32_t)(count < 1 ? 1 : count < most ? count : most);
    bool is_far = round_trips_longest_ms(core, 1u << message->from) >= FAR_MS;
    fetch->streak += is_far && fetch->streak < 2 * (FETCH_PIECES - 1);
}

/*
 * Requests more, unless the disk lags too far. A partly served piece wastes the later ones, so
 * their number grows slowly: this wastes at most a third of the link.
 */
static void fetch_more(struct paxos_core *core)
{
    struct fetch *fetch = &core->fetch;
    CHECK(fetch->is_active);
    CHECK(core->role <= PAXOS_FOLLOWER);
    fetch->is_waiting = !core_disk_keeps_up(core, core->settings.message_bytes);
    if (!fetch->is_waiting && fetch->streak < 2) {
        fetch->asked = 0;
        send_fetch(core, core->log.decided, fetch->goal);
    } else if (!fetch->is_waiting) {
        ask_ahead(core, 1 + fetch->streak / 2);
    }
}

void fetch_persisted(struct paxos_core *core)
{
    struct fetch *fetch = &core->fetch;
    if (!fetch->is_active || !fetch->is_waiting) {
        return;
    }
    fetch->is_active = core->log.decided < fetch->goal; // the leader may have sent it
    if (fetch->is_active) {
        fetch_more(core);
    }
}

bool fetch_is_under_way(struct paxos_core *core)
{
    const struct fetch *fetch = &core->fetch;
    cs_slot last = fetch->asked != 0 ? fetch->asked : fetch->goal;
    return fetch->is_active && !fetch->is_waiting && core->log.decided < last &&
           !round_trips_is_overdue(core, fetch->member_index,
                                   fetch->sent_ms + core->settings.resend_ms);
}

void fetch_start(struct paxos_core *core, uint32_t member, cs_slot goal)
{
    struct fetch *fetch = &core->fetch;
    if (core->role == PAXOS_PREPARING || core->role == PAXOS_LEADER ||
        core->repair.is_active || // repair.c fetches then
        goal <= core->log.decided || goal > SLOT_MAX || fetch_is_under_way(core)) {
        return;
    }
    if (fetch->is_active ||
        fetch->member_index != member) { // otherwise keep the pace of the last fetch
        fetch->streak = fetch->piece_entries = 0;
    }
    fetch->is_active = true;
    fetch->member_index = member;
    fetch->goal = goal;
    fetch->asked = 0;
    fetch_more(core);
}

/* The last slot that this node serves for this Fetch. */
static cs_slot serve_limit(const struct paxos_core *core,
                           const struct paxos_message *message)
{
    if (!ballot_is_none(message->ballot)) {
        return core->log.length;
    }
    if (message->fetch.for_repair == 0) {
        return core->log.decided;
    }
    // A repairing node can verify any copy, decided or not. If slots are lost here too, the disk
    // may still have later ones.
    return core->repair.is_active && message->fetch.first > core->log.length
               ? core->repair.length
               : core->log.durable;
}

/* Replies that this node has no copy of the first requested slot. */
static void send_nothing(struct paxos_core *core, const struct paxos_message *message)
{
    struct paxos_message *out = core_send_now(core, PAXOS_ENTRIES, message->from);
    out->log.from = message->fetch.first - 1;
    out->log.decided = core->log.decided;
}

/*
 * Decided slots are served to every node, the rest of the log only to the leader or proposer
 * that this node has promised, and to a node with lost slots.
 */
void fetch_receive(struct paxos_core *core, const struct paxos_message *message)
{
    bool has_ballot = !ballot_is_none(message->ballot);
    if (has_ballot && !ballot_equal(message->ballot, core->promised)) {
        return;
    }
    if (has_ballot) {
        core->peers[message->from].progress_ms =
            core->now_ms; // it is adopting the log (A2)
    }
    cs_slot limit = serve_limit(core, message);
    cs_slot last = message->fetch.last < limit ? message->fetch.last : limit;
    if (message->fetch.first == 0 || message->fetch.first > SLOT_MAX) {
        return;
    }
    if (message->fetch.first <= log_start(&core->log)) {
        offer_send(core, message);
        return;
    }
    if (message->fetch.first > last) {
        if (message->fetch.for_repair != 0) {
            send_nothing(core, message);
        }
        return;
    }
    core->effects->serve = (struct paxos_serve){.wanted = true,
                                                .to = message->from,
                                                .ballot = message->ballot,
                                                .for_repair = message->fetch.for_repair,
                                                .first = message->fetch.first,
                                                .last = last};
}

/*
 * Keeps the message's first `held` entries, which the log has, and replaces the log after them with
 * the others, up to slot `upto`. `accepted` is unchanged (A8).
 */
static bool replace_from(struct paxos_core *core,
                         const struct paxos_message *message,
                         uint32_t held,
                         cs_slot upto)
{
    cs_slot from = message->log.from;
    uint32_t count = (uint32_t)(upto - from);
    if (held >= count) {
        return true;
    }
    if (core->effects->persist.kind != PAXOS_PERSIST_NONE ||
        !core_make_room(core, upto)) {
        return false;
    }
    log_truncate(&core->log, from + held);
    for (uint32_t i = held; i < count; i++) {
        log_append(&core->log, &message->entries[i]);
    }
    core_take(core, held, count - held);
    core->log.decided = upto;
    core->stream.id = 0; // an ack would no longer refer to the leader's log (A8)
    core_persist(core, PAXOS_PERSIST_FETCHED, from + held + 1, count - held);
    return true;
}

bool fetch_install(struct paxos_core *core,
                   const struct paxos_message *message,
                   cs_slot upto)
{
    // A leader's log only grows by its own proposals (I1).
    CHECK(core->role != PAXOS_LEADER);
    CHECK(!core->repair.is_active);
    // Entries that do not fit in memory are fetched again later.
    cs_slot room = core->log.decided + core->settings.ring_entries / 2;
    upto = upto < room ? upto : room;
    const struct paxos_entries *log = &message->log;
    struct walk walk = log_walk(&core->log, log->from, log->from_chain, message);
    // A reply meant for repair.c may arrive late and start with undecided slots.
    bool is_undecided = upto < log->from;
    if (walk.result == WALK_GAP || walk.result == WALK_BELOW ||
        upto <= core->log.decided || is_undecided) {
        return false;
    }
    if (walk.result != WALK_HELD && walk.conflict_slot <= core->log.decided) {
        // Both nodes consider the slot decided, but their entries differ (I7).
        core_halt(core, PAXOS_HALT_DIVERGED, message->from);
        return false;
    }
    // The slots before the staged entries are about to change.
    core->staging.is_active = false;
    if (walk.result == WALK_MISMATCH || !replace_from(core, message, walk.held, upto)) {
        return false;
    }
    core->log.decided = upto;
    core_trace(core, PAXOS_TRACE_FETCHED, message->from, core->accepted, upto);
    return true;
}

void fetch_go_on(struct paxos_core *core, uint32_t member)
{
    struct fetch *fetch = &core->fetch;
    if (fetch->is_active && fetch->member_index == member) {
        if (core->log.decided < fetch->goal) {
            fetch_more(core);
            return;
        }
        fetch->is_active = false;
    }
    // This node has caught up, and can follow the leader's stream.
    uint32_t leader = core_member_of(core, core->promised);
    bool is_in_stream =
        core->stream.id != 0 && ballot_equal(core->accepted, core->promised);
    if (core->role == PAXOS_FOLLOWER && leader != NO_MEMBER && !is_in_stream &&
        leader != core->settings.member_index) {
        core->stream.asked_ms = 0;
        acceptor_ask_prepare(core, leader);
    }
}

void fetch_receive_entries(struct paxos_core *core, const struct paxos_message *message)
{
    if (core->role == PAXOS_PREPARING || core->role == PAXOS_LEADER ||
        message->entry_count == 0) {
        return;
    }
    cs_slot last = message->log.from + message->entry_count;
    cs_slot upto = message->log.decided < last ? message->log.decided : last;
    if (fetch_install(core, message, upto)) {
        note_answer(core, message);
        fetch_go_on(core, message->from);
    } else if (core->fetch.is_active && core->fetch.asked > core->log.decided &&
               message->log.from >= core->log.decided) {
        core->fetch.streak = 0; // a piece is missing or did not fit
        fetch_more(core);
    } else if (message->log.from == core->log.decided &&
               core->log.durable < core->log.decided) {
        core->fetch.is_waiting = true; // they fit after the next sync
    }
}

/* The peer with the highest decided slot in this round's replies, if above this node's. */
static uint32_t furthest_peer(const struct paxos_core *core)
{
    uint32_t best = NO_MEMBER;
    for (uint32_t member = 0; member < core->index_count; member++) {
        const struct peer *peer = &core->peers[member];
        // A new learner may have joined with entries that a cluster of clones has decided (G7).
        bool is_checked =
            mask_has(known_members_voters(core), member) || peer->reply.abstains == 0;
        if (peer->has_replied && is_checked && peer->reply.decided > core->log.decided &&
            (best == NO_MEMBER ||
             peer->reply.decided > core->peers[best].reply.decided)) {
            best = member;
        }
    }
    return best;
}

/*
 * At the end of each round: fetches decided entries if the log has stood still for two rounds and
 * they are not in flight from the leader (A11).
 */
void fetch_tick(struct paxos_core *core)
{
    struct election *election = &core->election;
    uint32_t best = furthest_peer(core);
    // Fetched entries void a Promise that waits for the disk. On a slow one, none would ever leave.
    bool is_promising = core->durable_token < core->fetch.promise_token &&
                        !member_health_is_blocked(core);
    // After a large entry, the news that it is decided may wait behind the next one.
    cs_slot progress = core->log.decided + core->log.length;
    bool is_behind =
        best != NO_MEMBER && progress == election->lag_progress && !is_promising;
    election->lag_rounds = is_behind ? election->lag_rounds + 1 : 0;
    election->lag_progress = progress;
    if (election->lag_rounds == 1) {
        election->lag_since_ms = core->now_ms;
    }
    uint32_t leader = core_member_of(core, core->promised);
    bool may_come = election->lag_rounds > 0 && leader != NO_MEMBER &&
                    core->peers[leader].has_replied &&
                    !round_trips_is_overdue(core, leader, election->lag_since_ms);
    if (election->lag_rounds >= 2 && !may_come) {
        election->lag_rounds = 0;
        fetch_start(core, best, core->peers[best].reply.decided);
    }
}
