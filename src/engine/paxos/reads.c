#include "engine/paxos/core.h"

#include "base/extremes.h"

/*
 * Linearizable reads on every node. The leader confirms with a round of messages that it still
 * leads (R1). Other nodes ask the leader (R3), and their request may replace the round (R7). Rounds
 * and requests are numbered and paced alike (R8). Both take account of followers that may have
 * decided more than the leader (R9).
 */

enum {
    FULL_ROUND_PERIOD = 64, // so that the fastest quorum is found again (R6)
    ROUND_GAP_MIN_MS = 4,   // faster rounds gain less from overlapping than it costs (R8)
    // The gaps between READ_ROUNDS_MAX rounds then add up to the duration of one.
    ROUND_GAP_DIVISOR = READ_ROUNDS_MAX * READ_ROUNDS_MAX / 2,
};

void reads_add(struct paxos_core *core)
{
    core->effects->read_id = ++core->reads.last_id;
}

void reads_forget_role(struct paxos_core *core)
{
    struct reads *reads = &core->reads;
    reads->counter_base += reads->round;
    reads->round = reads->confirmed = 0;
    reads->asked_id = reads->done_id;
    reads->open.asking_members = 0;
    reads->spare_members = 0;
}

static const struct read_group *group_of(const struct reads *reads, uint64_t round)
{
    return &reads->flying[round % READ_ROUNDS_MAX];
}

static uint64_t count_flying(const struct reads *reads)
{
    return reads->round - reads->confirmed;
}

/* When the waiting reads get their round (R8); UINT64_MAX: none waits, or the ring is full. */
static uint64_t find_begin_ms(const struct reads *reads)
{
    uint64_t count = count_flying(reads);
    bool is_wanted = reads->last_id > reads->asked_id || reads->open.asking_members != 0;
    if (!is_wanted || count == READ_ROUNDS_MAX) {
        return UINT64_MAX;
    }
    uint64_t gap_ms =
        larger(ROUND_GAP_MIN_MS, count * reads->duration_ms / ROUND_GAP_DIVISOR);
    return count == 0 ? 0 : group_of(reads, reads->round)->began_ms + gap_ms;
}

/* A round covers all waiting reads, which arrived before its first message (R1, R3). */
static void begin_round(struct paxos_core *core)
{
    struct reads *reads = &core->reads;
    CHECK(count_flying(reads) < READ_ROUNDS_MAX); // it would overwrite the oldest
    reads->open.read_id = reads->asked_id = reads->last_id;
    reads->open.began_ms = reads->sent_ms = core->now_ms;
    reads->open.slot = core->log.decided;
    reads->open.holders = votes_find_holders(core);
    reads->open.vote = reads->open.holders != 0 ? core->proposer.vote : 0;
    reads->round++;
    reads->flying[reads->round % READ_ROUNDS_MAX] = reads->open;
    reads->open.asking_members = 0;
}

/* Confirms this node's reads of this round and of all earlier ones. */
static void end_round(struct paxos_core *core, uint64_t round, cs_slot slot)
{
    struct reads *reads = &core->reads;
    const struct read_group *group = group_of(reads, round);
    // Only a round in flight is confirmed, and it covers only reads that began before it (R1, R3).
    CHECK(round > reads->confirmed);
    CHECK(round <= reads->round);
    CHECK(group->read_id <= reads->asked_id);
    reads->confirmed = round;
    reads->duration_ms = core->now_ms - group->began_ms;
    lag_note_proof(core, slot, group->began_ms);
    if (group->read_id > reads->done_id) {
        reads->done_id = group->read_id;
        core->effects->read_ready_id = reads->done_id;
        core->effects->read_ready_slot = slot;
    }
}

/* ---- leader ---- */

void reads_receive(struct paxos_core *core, const struct paxos_message *message)
{
    // Peers may know of a new leader before it has finished phase 1. The request then waits.
    bool may_lead = core->role == PAXOS_LEADER || core->role == PAXOS_PREPARING;
    if (!may_lead || !ballot_equal(message->ballot, core->proposer.ballot)) {
        return;
    }
    core->reads.open.asking_members |= 1u << message->from;
    core->reads.open.requests[message->from] = message->read;
    votes_note_reader(core, message);
}

/*
 * To save messages, a read round first goes only to the members that confirmed the last one.
 * Returns when the others get it too, so that a stalled member delays reads only briefly (R6);
 * UINT64_MAX: never.
 */
static uint64_t find_widen_ms(const struct paxos_core *core)
{
    const struct reads *reads = &core->reads;
    return count_flying(reads) > 0 && reads->spare_members != 0
               ? group_of(reads, reads->round)->began_ms + core->settings.read_widen_ms
               : UINT64_MAX;
}

/* Resends the newest round to peers that have not acked it. The ack may have been lost. */
static void repeat_round(struct paxos_core *core)
{
    core->reads.sent_ms = core->now_ms;
    for (uint32_t member = 0; member < core->index_count; member++) {
        if (core->peers[member].read_round_acked < core->reads.round) {
            leader_probe(core, member);
        }
    }
}

/* The mask of the peers that have confirmed this round. */
static uint32_t find_confirming(const struct paxos_core *core, uint64_t round)
{
    uint32_t confirmed = 0;
    for (uint32_t member = 0; member < core->index_count; member++) {
        const struct peer *peer = &core->peers[member];
        bool has_acked = peer->has_promised && peer->read_round_acked >= round;
        confirmed |= (uint32_t)has_acked << member;
    }
    return confirmed;
}

static bool is_quorum_with(const struct paxos_core *core, uint32_t peers)
{
    uint32_t confirmed = peers | 1u << core->settings.member_index;
    return quorum_accepts(paxos_config_voters(&core->config), confirmed);
}

static void reply(struct paxos_core *core,
                  uint32_t member,
                  const struct paxos_read *request,
                  cs_slot slot)
{
    // A read's slot is decided, and covers the inherited log with its acknowledged writes (R2).
    CHECK(slot >= core->proposer.sync_length);
    CHECK(slot <= core->log.decided);
    if (core->peers[member].decided_told < slot) {
        leader_send_decide(core, member); // it responds once it has applied the slot
    }
    struct paxos_message *message = core_send_now(core, PAXOS_READ_REPLY, member);
    message->ballot = core->proposer.ballot;
    message->read = *request;
    message->read.slot = slot;
}

/* A request needs no round if its sender's confirmation completes a quorum (R7). */
static void reply_without_round(struct paxos_core *core)
{
    struct read_group *open = &core->reads.open;
    for (uint32_t member = 0; open->asking_members >> member != 0; member++) {
        struct paxos_read *request = &open->requests[member];
        bool confirms = request->slot != 0 && core->peers[member].has_promised;
        if (!mask_has(open->asking_members, member) || !confirms ||
            !is_quorum_with(core, 1u << member)) {
            continue;
        }
        if (votes_find_unheard(core, 1u << member) == 0) {
            reply(core, member, request, core->log.decided);
            open->asking_members &= ~(1u << member);
        } else {
            // The sender's disk or the next round ends its wait, whichever is faster (R9).
            votes_send(core, member, core->proposer.vote, request->counter);
            request->slot = 0;
        }
    }
}

/* A peer's last request covers its earlier ones, whose replies might not fit into the step. */
static void reply_up_to(struct paxos_core *core, uint64_t round)
{
    for (uint32_t replied = 0; round > core->reads.confirmed; round--) {
        const struct read_group *group = group_of(&core->reads, round);
        for (uint32_t member = 0; member < core->index_count; member++) {
            if (mask_has(group->asking_members & ~replied, member)) {
                reply(core, member, &group->requests[member], group->slot);
            }
        }
        replied |= group->asking_members;
    }
}

/* A round needs a quorum (R1), and each holder unless its slots are decided by now (R9). */
static bool try_confirm(struct paxos_core *core, uint64_t round)
{
    struct read_group *group = &core->reads.flying[round % READ_ROUNDS_MAX];
    uint32_t confirming = find_confirming(core, round);
    if (group->holders != 0) {
        group->slot = smaller(group->vote, core->log.decided);
    }
    return is_quorum_with(core, confirming) &&
           (group->vote <= core->log.decided ||
            (group->holders & votes_find_unheard(core, confirming)) == 0);
}

static void maybe_confirm(struct paxos_core *core)
{
    struct reads *reads = &core->reads;
    uint64_t round = reads->confirmed;
    while (round < reads->round && try_confirm(core, round + 1)) {
        round++;
    }
    if (round == reads->confirmed) {
        return;
    }
    // The leader's own reads cover the inherited log, too (R2).
    CHECK(group_of(reads, round)->slot >= core->proposer.sync_length);
    reply_up_to(core, round);
    end_round(core, round, group_of(reads, round)->slot);
    bool narrows = reads->duration_ms < core->settings.read_widen_ms &&
                   round % FULL_ROUND_PERIOD != 0;
    uint32_t needed = find_confirming(core, round) | 1u << core->settings.member_index;
    reads->spare_members = narrows ? known_members_in_config(core) & ~needed : 0;
}

static void pump_leader(struct paxos_core *core)
{
    struct reads *reads = &core->reads;
    // Until the inherited log is decided, `decided` may be below acknowledged writes (R2).
    if (core->log.decided < core->proposer.sync_length) {
        return;
    }
    reply_without_round(core);
    maybe_confirm(core);
    bool is_flying = count_flying(reads) > 0;
    if (core->now_ms >= find_begin_ms(reads)) {
        reads->spare_members &= is_flying ? 0 : ~votes_find_holders(core);
        begin_round(core);
        // empty Accepts carry the round
        leader_send_decide_to(core, ~reads->spare_members);
        maybe_confirm(core); // a single voter
    } else if (core->now_ms >= find_widen_ms(core)) {
        leader_send_decide_to(core, reads->spare_members);
        reads->spare_members = 0;
    } else if (is_flying && core->now_ms >= reads->sent_ms + core->settings.resend_ms) {
        repeat_round(core);
    }
}

void reads_receive_round_ack(struct paxos_core *core, const struct paxos_message *message)
{
    struct peer *peer = &core->peers[message->from];
    uint64_t round = message->round_ack.read_round;
    if (core->role == PAXOS_LEADER && round <= core->reads.round &&
        ballot_equal(message->ballot, core->proposer.ballot) &&
        round > peer->read_round_acked) {
        peer->read_round_acked = round;
    }
}

/* ---- other nodes ---- */

/* Only the reply to a request in flight counts (R3). */
static bool
is_awaited(const struct paxos_core *core, struct paxos_ballot ballot, uint64_t round)
{
    const struct reads *reads = &core->reads;
    return core->role == PAXOS_FOLLOWER && round > reads->confirmed &&
           round <= reads->round && ballot_equal(ballot, reads->asked_ballot);
}

void reads_receive_reply(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_read *read = &message->read;
    uint64_t round = read->counter - core->reads.counter_base;
    if (is_awaited(core, message->ballot, round) && read->boot == core->settings.boot &&
        read->slot <= SLOT_MAX) {
        // This node may have decided more than the leader (R9).
        end_round(core, round, larger(read->slot, group_of(&core->reads, round)->slot));
    }
}

void reads_receive_vote(struct paxos_core *core, const struct paxos_message *message)
{
    uint64_t round = message->accepted.read_round - core->reads.counter_base;
    if (is_awaited(core, message->ballot, round)) {
        core->reads.flying[round % READ_ROUNDS_MAX].vote = message->accepted.durable;
    }
}

/* The slot of a vote may never be chosen, so its reads wait here and can still be repeated. */
static void end_voted_round(struct paxos_core *core)
{
    for (uint64_t round = core->reads.round; round > core->reads.confirmed; round--) {
        cs_slot vote = group_of(&core->reads, round)->vote;
        if (vote != 0 && vote <= core->log.decided) {
            end_round(core, round, vote);
        }
    }
}

bool reads_can_confirm(const struct paxos_core *core, struct paxos_ballot ballot)
{
    return ballot_equal(core->promised, ballot) && ballot_equal(core->accepted, ballot) &&
           !members_abstains(core);
}

static void pump_follower(struct paxos_core *core)
{
    struct reads *reads = &core->reads;
    uint32_t leader = core_member_of(core, core->election.leader);
    if (reads->last_id == reads->done_id || leader == NO_MEMBER ||
        leader == core->settings.member_index) {
        return;
    }
    if (!ballot_equal(reads->asked_ballot, core->election.leader)) {
        reads_forget_role(core);
        reads->asked_ballot = core->election.leader;
    }
    // The leader may need two rounds for its reply.
    uint64_t due_ms = reads->sent_ms + core->settings.read_retry_ms +
                      2 * (uint64_t)round_trips_longest_ms(core, election_heard(core));
    if (core->now_ms >= find_begin_ms(reads)) {
        begin_round(core);
    } else if (!round_trips_is_overdue(core, leader, due_ms)) {
        return;
    }
    // An overdue request is repeated with its number, so that a slow reply still counts (R3).
    reads->sent_ms = core->now_ms;
    struct paxos_message *message = core_send_now(core, PAXOS_READ, leader);
    message->ballot = core->election.leader;
    message->read.boot = core->settings.boot;
    message->read.counter = reads->counter_base + reads->round;
    message->read.slot =
        reads_can_confirm(core, message->ballot) ? PAXOS_READ_CONFIRMS_VOTES : 0;
}

void reads_pump(struct paxos_core *core)
{
    if (core->role == PAXOS_LEADER) {
        pump_leader(core);
    } else if (core->role == PAXOS_FOLLOWER) {
        end_voted_round(core);
        pump_follower(core);
    }
}

uint64_t reads_next_ms(const struct paxos_core *core)
{
    uint64_t begin_ms = find_begin_ms(&core->reads);
    // A round that is due and has not begun waits for a leader, not for a tick.
    return smaller(begin_ms > core->now_ms ? begin_ms : UINT64_MAX, find_widen_ms(core));
}
