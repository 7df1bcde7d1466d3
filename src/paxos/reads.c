#include "paxos/core.h"

/*
 * Linearizable reads on every node. The leader confirms with a round of messages that it still
 * leads. One round is in flight at a time; reads that arrive meanwhile share the next (R1). Other
 * nodes ask the leader, one request at a time (R3).
 */

enum { FULL_ROUND_PERIOD = 64 }; // so that the fastest quorum is found again (R6)

static bool has_remote(const struct read_group *group)
{
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (group->remote[seat].is_waiting) {
            return true;
        }
    }
    return false;
}

void reads_add(struct paxos_core *core)
{
    core->effects->read_id = ++core->reads.last_id;
}

static void finish_own(struct paxos_core *core, uint64_t read_id, cs_slot slot)
{
    if (read_id > core->reads.done_id) {
        core->reads.done_id = read_id;
        core->effects->read_ready_id = read_id;
        core->effects->read_ready_slot = slot;
    }
}

void reads_forget_role(struct paxos_core *core)
{
    struct reads *reads = &core->reads;
    reads->flying = (struct read_group){0};
    reads->open = (struct read_group){0};
    reads->round = 0;
    reads->spare_seats = 0;
    reads->is_asking = false;
}

/* ---- leader ---- */

void reads_receive(struct paxos_core *core, const struct paxos_message *message)
{
    // Peers may know of a new leader before it has finished phase 1. The request then waits.
    bool may_lead = core->role == PAXOS_LEADER || core->role == PAXOS_PREPARING;
    if (!may_lead || !ballot_equal(message->ballot, core->proposer.ballot)) {
        return;
    }
    struct remote_read *remote = &core->reads.open.remote[message->from];
    remote->is_waiting = true;
    remote->boot = message->read.boot;
    remote->counter = message->read.counter;
}

/*
 * To save messages, a read round first goes only to the members that confirmed the last one.
 * Returns when the others get it too, so that a stalled member delays reads only briefly (R6);
 * UINT64_MAX: never.
 */
uint64_t reads_widen_ms(const struct paxos_core *core)
{
    const struct reads *reads = &core->reads;
    return reads->flying.is_active && reads->spare_seats != 0 ? reads->widen_ms
                                                              : UINT64_MAX;
}

/* Resends the round to peers that have not acked it. The ack may have been lost. */
static void repeat_round(struct paxos_core *core)
{
    core->reads.flying.sent_ms = core->now_ms;
    for (uint32_t seat = 0; seat < core->seat_count; seat++) {
        if (core->peers[seat].read_round_acked < core->reads.flying.round) {
            leader_probe(core, seat);
        }
    }
}

/* Starts a round for all waiting reads, which arrived before its first message (R1). */
static void launch(struct paxos_core *core)
{
    struct reads *reads = &core->reads;
    reads->flying = reads->open;
    reads->flying.is_active = true;
    reads->flying.read_id = reads->last_id;
    reads->round++;
    reads->flying.round = reads->round;
    reads->flying.slot = core->log.decided;
    reads->open = (struct read_group){0};
    reads->flying.sent_ms = core->now_ms;
    reads->widen_ms = core->now_ms + core->settings.read_widen_ms;
    leader_send_decide_to(core, ~reads->spare_seats); // empty Accepts carry the round
}

/* The mask of the members that have confirmed the round in flight, including the leader. */
static uint32_t find_confirming(const struct paxos_core *core)
{
    uint32_t confirmed = 1u << core->settings.seat;
    for (uint32_t seat = 0; seat < core->seat_count; seat++) {
        const struct peer *peer = &core->peers[seat];
        bool has_acked =
            peer->has_promised && peer->read_round_acked >= core->reads.flying.round;
        confirmed |= (uint32_t)has_acked << seat;
    }
    return confirmed;
}

static bool is_confirmed(const struct paxos_core *core)
{
    uint32_t confirmed = find_confirming(core);
    return quorum_accepts(paxos_config_voters(&core->config), confirmed);
}

static void confirm(struct paxos_core *core)
{
    struct read_group *group = &core->reads.flying;
    bool narrows =
        core->now_ms < core->reads.widen_ms && group->round % FULL_ROUND_PERIOD != 0;
    core->reads.spare_seats =
        narrows ? known_members_in_config(core) & ~find_confirming(core) : 0;
    for (uint32_t seat = 0; seat < core->seat_count; seat++) {
        if (!group->remote[seat].is_waiting) {
            continue;
        }
        leader_send_decide(core, seat); // it responds once it has applied the slot
        struct paxos_message *message = core_send_now(core, PAXOS_READ_REPLY, seat);
        message->ballot = core->proposer.ballot;
        message->read.boot = group->remote[seat].boot;
        message->read.counter = group->remote[seat].counter;
        message->read.slot = group->slot;
    }
    finish_own(core, group->read_id, group->slot);
    *group = (struct read_group){0};
}

static void pump_leader(struct paxos_core *core)
{
    struct reads *reads = &core->reads;
    // Until the inherited log is decided, `decided` may be below acknowledged writes (R2).
    if (core->log.decided < core->proposer.sync_length) {
        return;
    }
    if (reads->flying.is_active && is_confirmed(core)) {
        confirm(core);
    }
    bool is_wanted = reads->last_id > reads->done_id || has_remote(&reads->open);
    if (!reads->flying.is_active && is_wanted) {
        launch(core);
        if (is_confirmed(core)) {
            confirm(core); // a single-node cluster
        }
    } else if (core->now_ms >= reads_widen_ms(core)) {
        leader_send_decide_to(core, reads->spare_seats);
        reads->spare_seats = 0;
    } else if (reads->flying.is_active &&
               core->now_ms >= reads->flying.sent_ms + core->settings.resend_ms) {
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

void reads_receive_reply(struct paxos_core *core, const struct paxos_message *message)
{
    struct reads *reads = &core->reads;
    const struct paxos_read *read = &message->read;
    // Only the reply to the latest request counts (R3).
    if (reads->is_asking && read->boot == core->settings.boot &&
        read->counter == reads->counter && read->slot <= SLOT_MAX &&
        ballot_equal(message->ballot, reads->asked_ballot)) {
        reads->is_asking = false;
        finish_own(core, reads->asked_id, read->slot);
    }
}

static void pump_follower(struct paxos_core *core)
{
    struct reads *reads = &core->reads;
    uint32_t leader = core_seat_of(core, core->election.leader);
    if (reads->last_id == reads->done_id || leader == NO_SEAT ||
        leader == core->settings.seat) {
        return;
    }
    // The leader may need two rounds for its reply.
    uint64_t due_ms = reads->asked_ms + core->settings.read_retry_ms +
                      2 * (uint64_t)round_trips_longest_ms(core, election_heard(core));
    if (!reads->is_asking || !ballot_equal(reads->asked_ballot, core->election.leader)) {
        reads->is_asking = true;
        reads->counter++;
        reads->asked_id = reads->last_id;
        reads->asked_ballot = core->election.leader;
    } else if (!round_trips_is_overdue(core, leader, due_ms)) {
        return;
    }
    // An overdue request is repeated unchanged, so that a slow reply still counts (R3).
    reads->asked_ms = core->now_ms;
    struct paxos_message *message = core_send_now(core, PAXOS_READ, leader);
    message->ballot = core->election.leader;
    message->read.boot = core->settings.boot;
    message->read.counter = reads->counter;
}

void reads_pump(struct paxos_core *core)
{
    if (core->role == PAXOS_LEADER) {
        pump_leader(core);
    } else if (core->role == PAXOS_FOLLOWER) {
        pump_follower(core);
    }
}
