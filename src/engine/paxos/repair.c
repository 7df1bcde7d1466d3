#include "engine/paxos/core.h"

/*
 * Repairing a log that has lost slots on disk. The node abstains until the log is complete (P5):
 *
 *   - a copy from any peer matches the expected hash of the lost slots, or
 *   - decided entries differ from this log and replace the rest of it (A8), or
 *   - a leader's whole log replaces it (A2, in sync.c).
 *
 * The log in memory ends before the first lost slot. Slots log.length + 1 .. last are lost. `rest`
 * holds the entries after them, possibly with further gaps.
 */

static struct paxos_entry *next_of_rest(const struct paxos_core *core)
{
    const struct repair *repair = &core->repair;
    return repair->rest_at < repair->rest_count ? &repair->rest[repair->rest_at]
                                                : nullptr;
}

/* Finds the last slot of the first lost range. */
static void find_last(struct paxos_core *core)
{
    const struct paxos_entry *next = next_of_rest(core);
    core->repair.last = next != nullptr ? next->slot - 1 : core->repair.length;
}

void repair_init(struct paxos_core *core, const struct paxos_recovered *recovered)
{
    struct repair *repair = &core->repair;
    uint32_t used = (uint32_t)(core->log.length - recovered->base);
    repair->length = recovered->length;
    repair->length_chain = recovered->length_chain;
    repair->decided = recovered->decided_whole;
    repair->is_active = core->log.length < recovered->length;
    repair->rest_count = 0;
    for (uint32_t i = used; i < recovered->tail_count; i++) {
        repair->rest[repair->rest_count++] = recovered->tail[i];
    }
    find_last(core);
}

/* ---- requests ---- */

static void send_fetch(struct paxos_core *core, uint32_t member, cs_slot first)
{
    CHECK(core->repair.is_active);
    core->repair.is_waiting = !core_disk_keeps_up(core, core->settings.message_bytes);
    if (core->repair.is_waiting) {
        return;
    }
    struct paxos_message *message = core_send_now(core, PAXOS_FETCH, member);
    message->fetch.first = first;
    message->fetch.last = core->repair.last;
    message->fetch.for_repair = 1;
    core->repair.search.asked_ms = core->now_ms;
}

/* Mask of the peers with complete logs, according to their heartbeats. */
static uint32_t find_sound(const struct paxos_core *core)
{
    uint32_t sound = 0;
    for (uint32_t member = 0; member < core->index_count; member++) {
        sound |= (uint32_t)(core->peers[member].reply.abstains == 0) << member;
    }
    return sound & known_members_peers(core);
}

/* True if the first part of a copy is staged. Any peer may supply the next part. */
static bool has_part(const struct paxos_core *core)
{
    const struct staging *staging = &core->staging;
    return staging->is_active && ballot_is_none(staging->ballot) && staging->count > 0;
}

/*
 * Halts if no peer has a copy and the others cannot elect a leader without this log: a chosen slot
 * may then no longer exist anywhere (P4).
 */
static void maybe_halt(struct paxos_core *core)
{
    struct repair *repair = &core->repair;
    bool can_others_lead =
        quorum_promises(core, known_members_voters(core), find_sound(core));
    if (can_others_lead) {
        repair->search.sweeps = 0; // count only sweeps while they cannot lead
    }
    if (repair->is_active && search_has_failed(&repair->search, core->now_ms) &&
        !has_part(core) && !can_others_lead) {
        core_halt(core, PAXOS_HALT_LOST, core->settings.member_index);
    }
}

static void drop_part(struct paxos_core *core)
{
    if (core->staging.is_active && ballot_is_none(core->staging.ballot)) {
        core->staging.is_active = false;
    }
    core->repair.part_members = core->repair.part_lacking = 0;
}

/* No peer can continue the part, so the peers that supplied it have no usable copy. */
static void give_up_part(struct paxos_core *core)
{
    core->repair.search.lacking |= core->repair.part_members;
    drop_part(core);
}

static cs_slot first_wanted(const struct paxos_core *core)
{
    if (has_part(core)) {
        return staging_end(&core->staging) + 1;
    }
    // If the log may differ from the decided one, compare from the last decided slot on.
    return core->repair.tail_may_differ ? core->log.decided + 1 : core->log.length + 1;
}

/*
 * Asks the next peer. `skips_lacking` omits peers that reported having no copy; those in `late`
 * come last. Otherwise all are asked again: they may have obtained a copy, and a silent peer may
 * never reply.
 */
static void ask_next(struct paxos_core *core, bool skips_lacking, uint32_t late)
{
    uint32_t peers = known_members_peers(core);
    struct repair *repair = &core->repair;
    struct search *search = &repair->search;
    if (peers == 0) {
        return; // the caller does not start such a node
    }
    if (has_part(core) && search_is_everyone(peers, repair->part_lacking)) {
        give_up_part(core);
    }
    uint32_t lacking = has_part(core) ? repair->part_lacking : search->lacking;
    uint32_t skipped = skips_lacking ? lacking | late : 0;
    if (search_next(search, peers, lacking, skipped, core->now_ms)) {
        send_fetch(core, search->member_index, first_wanted(core));
    } else {
        repair->start_asked = 0;
        repair->is_waiting = false;
    }
}

void repair_tick(struct paxos_core *core)
{
    struct repair *repair = &core->repair;
    maybe_halt(core);
    if (!repair->is_active ||
        !round_trips_is_overdue(core, repair->search.member_index,
                                repair->search.asked_ms + core->settings.resend_ms)) {
        return;
    }
    if (!repair->is_traced) {
        repair->is_traced = true;
        core_trace(core, PAXOS_TRACE_FAULTY, core->settings.member_index, core->accepted,
                   core->log.length + 1);
    }
    bool is_stuck =
        has_part(core) && core->now_ms >= repair->part_grew_ms + core->settings.stall_ms;
    uint32_t givers = is_stuck ? repair->part_members : 0;
    if (is_stuck) {
        drop_part(core); // perhaps no peer can complete it: start over
    }
    ask_next(core, is_stuck, givers);
}

void repair_persisted(struct paxos_core *core)
{
    if (core->repair.is_active && core->repair.is_waiting) {
        ask_next(core, false, 0);
    }
}

static void note_lacking(struct paxos_core *core, uint32_t member)
{
    core->repair.search.lacking |= 1u << member;
    if (member == core->repair.search.member_index) {
        ask_next(core, true, 0);
    }
}

/* This peer cannot continue the staged part. */
static void note_part_lacking(struct paxos_core *core, uint32_t member)
{
    core->repair.part_lacking |= 1u << member;
    if (member == core->repair.search.member_index) {
        ask_next(core, true, 0);
    }
}

/* ---- replies ---- */

/* True if a copy of the lost slots that ends with this chain is correct. */
static bool ends_right(const struct paxos_core *core, struct paxos_digest chain)
{
    const struct paxos_entry *next = next_of_rest(core);
    return next != nullptr ? digest_equal(paxos_chain_next(chain, next), next->chain)
                           : digest_equal(chain, core->repair.length_chain);
}

/* Frees space for slots up to `end` and, if that fills the gap, for the entries after it. */
static bool make_room(struct paxos_core *core, cs_slot end)
{
    const struct repair *repair = &core->repair;
    cs_slot whole = end;
    for (uint32_t i = repair->rest_at; end == repair->last && i < repair->rest_count &&
                                       repair->rest[i].slot == whole + 1;
         i++) {
        whole++;
    }
    return core_make_room(core, whole);
}

/* The lost range is filled. Appends the entries after it, up to the next lost slot. */
static void rejoin(struct paxos_core *core)
{
    MARK(P5);
    struct repair *repair = &core->repair;
    const struct paxos_entry *next = next_of_rest(core);
    while (next != nullptr && next->slot == core->log.length + 1) {
        log_append(&core->log, next);
        repair->rest_at++;
        next = next_of_rest(core);
    }
    find_last(core);
    repair->is_active = core->log.length < repair->length;
    if (!repair->is_active && ballot_equal(core->staging.ballot, core->accepted)) {
        // This node has already accepted that log: AcceptSync will extend it (A2).
        core->staging.is_active = false;
    }
    if (!repair->is_active && repair->decided > core->log.decided) {
        core->log.decided = repair->decided; // the log is as before the damage
    }
    core_trace(core, repair->is_active ? PAXOS_TRACE_REPAIRED : PAXOS_TRACE_WHOLE,
               repair->search.member_index, core->accepted, core->log.length);
}

/* Slots first .. first + count - 1 are back in the log: persists them and continues. */
static void finish_piece(struct paxos_core *core, cs_slot first, uint32_t count)
{
    struct repair *repair = &core->repair;
    CHECK(first + count - 1 == core->log.length);
    CHECK(core->log.length <= repair->last);
    drop_part(core); // it begins before the new end of the log
    search_succeed(&repair->search);
    repair->start_asked = 0;
    if (core->log.length == repair->last) {
        rejoin(core);
    }
    core_persist(core, PAXOS_PERSIST_REPAIR, first, count);
    uint32_t leader = core_member_of(core, core->promised);
    if (repair->is_active) {
        ask_next(core, false, 0);
    } else if (core->role == PAXOS_FOLLOWER && leader != NO_MEMBER &&
               leader != core->settings.member_index) {
        core->stream.asked_ms = 0;
        acceptor_ask_prepare(core, leader);
    }
}

static struct paxos_digest
chain_after(struct paxos_digest chain, const struct paxos_entry *entries, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        chain = paxos_chain_next(chain, &entries[i]);
    }
    return chain;
}

/* The decided log differs from this one at some slot, and replaces it from there on (A8). */
static void
give_up_rest(struct paxos_core *core, const struct paxos_message *message, cs_slot upto)
{
    if (upto < core->repair.decided) {
        // Two decided logs differ (I7).
        core_halt(core, PAXOS_HALT_DIVERGED, message->from);
        return;
    }
    core->repair.is_active = false;
    if (!fetch_install(core, message, upto)) {
        core->repair.is_active = true; // no space yet, or nothing new: ask again
    }
}

/* Installs decided entries in the lost slots, or detects that the decided log differs. */
static void
take_decided(struct paxos_core *core, const struct paxos_message *message, cs_slot upto)
{
    struct slot_log *log = &core->log;
    cs_slot first = log->length + 1;
    cs_slot room = log->decided + core->settings.ring_entries / 2;
    upto = upto < room ? upto : room;
    if (upto < first) {
        return;
    }
    uint32_t count = (uint32_t)(upto - log->length);
    struct paxos_digest end =
        chain_after(log_chain_at(log, log->length), message->entries, count);
    if (upto == core->repair.last && !ends_right(core, end)) {
        give_up_rest(core, message, upto);
        return;
    }
    if (!make_room(core, upto)) {
        // Take all but the last slot. They are then decided and can be evicted.
        upto--;
        count--;
        if (count == 0 || !core_make_room(core, upto)) {
            return;
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        log_append(log, &message->entries[i]);
    }
    core_take(core, 0, count);
    log->decided = upto;
    finish_piece(core, first, count);
}

/* The whole range is staged. The copy is correct if it has the expected hash. */
static void take_staged(struct paxos_core *core)
{
    struct staging *staging = &core->staging;
    bool is_right = ends_right(core, staging_chain(staging));
    cs_slot first = staging->from + 1;
    uint32_t count = staging->count;
    if (!is_right) {
        give_up_part(core);
        ask_next(core, true, 0);
        return;
    }
    staging->is_active = false;
    if (!make_room(core, core->repair.last)) {
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        log_append(&core->log, &staging->entries[i]);
    }
    finish_piece(core, first, count);
}

/* True if the peer knows that the staged part is decided, and has not been tried yet. */
static bool knows_decided(const struct paxos_core *core,
                          const struct paxos_message *message)
{
    uint32_t tried = core->repair.search.lacking | core->repair.start_asked;
    return message->log.decided >= message->log.from &&
           (tried >> message->from & 1u) == 0;
}

/* Refetches the range from a peer that knows it is decided: such entries need no staging. */
static void ask_from_start(struct paxos_core *core, uint32_t member, bool is_part_right)
{
    if (is_part_right) {
        drop_part(core);
    } else {
        give_up_part(core);
    }
    core->repair.search.member_index = member;
    core->repair.start_asked |= 1u << member;
    send_fetch(core, member, first_wanted(core));
}

/* The copy does not fit in memory, so one of the peers that supplied it has a different log. */
static void drop_long_part(struct paxos_core *core, uint32_t member)
{
    uint32_t others =
        core->repair.part_members & ~(1u << member) & ~core->repair.search.lacking;
    drop_part(core);
    core->repair.search.lacking |= others != 0 ? others : 1u << member;
    ask_next(core, true, 0);
}

static void stage_copy(struct paxos_core *core, const struct paxos_message *message)
{
    struct staging *staging = &core->staging;
    const struct paxos_entries *log = &message->log;
    bool is_of_leader = staging->is_active && !ballot_is_none(staging->ballot);
    if (is_of_leader && core->election.is_happy) {
        return; // a leader's log is being staged, and replaces this one
    }
    if (log->from == core->log.length && !has_part(core)) {
        static const struct paxos_ballot NONE;
        core_stage_after(core, NONE, log->from, log_chain_at(&core->log, log->from));
        core->repair.part_members = core->repair.part_lacking = 0;
        is_of_leader = false;
    }
    if (!staging->is_active || is_of_leader || log->from != staging_end(staging)) {
        return;
    }
    cs_slot left = core->repair.last - log->from;
    uint32_t count = message->entry_count < left ? message->entry_count : (uint32_t)left;
    bool follows = digest_equal(log->from_chain, staging_chain(staging));
    if (has_part(core) && knows_decided(core, message)) {
        ask_from_start(core, message->from, follows);
        return;
    }
    if (!follows) {
        note_part_lacking(core, message->from);
        return;
    }
    if (!staging_add(staging, message->entries, count, core->settings.ring_entries)) {
        drop_long_part(core, message->from);
        return;
    }
    core_take(core, 0, count);
    core->repair.search.member_index = message->from;
    core->repair.part_members |= 1u << message->from;
    core->repair.part_lacking = 0;
    core->repair.part_grew_ms = core->now_ms;
    if (staging_end(staging) == core->repair.last) {
        take_staged(core);
    } else {
        send_fetch(core, core->repair.search.member_index, staging_end(staging) + 1);
    }
}

/* An empty reply: the peer lacks the first requested slot. */
static void receive_nothing(struct paxos_core *core, const struct paxos_message *message)
{
    cs_slot from = message->log.from;
    if (has_part(core) && from == staging_end(&core->staging)) {
        note_part_lacking(core, message->from);
    } else if (from == core->log.length ||
               (core->repair.tail_may_differ && from == core->log.decided)) {
        note_lacking(core, message->from);
    }
}

void repair_receive_entries(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_entries *log = &message->log;
    struct repair *repair = &core->repair;
    // A node with lost slots never leads (E5), and writes only after its startup check (G2).
    CHECK(repair->is_active);
    CHECK(core->role == PAXOS_FOLLOWER);
    if (log->from > repair->last) {
        return;
    }
    if (message->entry_count == 0) {
        receive_nothing(core, message);
        return;
    }
    cs_slot last = log->from + message->entry_count;
    cs_slot upto = log->decided < last ? log->decided : last;
    struct walk walk = log_walk(&core->log, log->from, log->from_chain, message);
    bool differs = walk.result == WALK_CONFLICT || walk.result == WALK_MISMATCH;
    if (differs && walk.conflict_slot > log->decided) {
        note_lacking(core, message->from); // a different, undecided log
    } else if (differs && walk.result == WALK_MISMATCH &&
               walk.conflict_slot > core->log.decided) {
        // The decided log diverges before the lost slots. To find out where, ask the peers for all
        // slots that are not decided here.
        repair->tail_may_differ = true;
        drop_part(core);
        ask_next(core, true, 0);
    } else if (differs) {
        give_up_rest(core, message, upto);
    } else if (log->from == core->log.length && upto > core->log.length) {
        take_decided(core, message, upto < repair->last ? upto : repair->last);
    } else if (repair->tail_may_differ && walk.result == WALK_HELD &&
               upto > core->log.decided) {
        // The entries agree so far: perhaps the log is the decided one after all.
        core->log.decided = upto < core->log.length ? upto : core->log.length;
        repair->tail_may_differ = core->log.decided < core->log.length;
    } else if (walk.result == WALK_HELD || walk.result == WALK_GAP) {
        stage_copy(core, message);
    }
}
