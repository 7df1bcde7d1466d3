/*
 * snapshot_receiver.c - receives a peer's snapshot (S6), because the other nodes have compacted
 * slots that this one lacks, because its own snapshot is lost (S7), or because a peer has imported
 * a better log of etcd (C14). The node then restarts with it.
 *
 * The file is requested range by range, and the snapshot worker writes it. The other nodes are
 * asked in turn until one has a snapshot; the leader comes last, as it has other work. A request is
 * repeated only when its response is known to be lost (A11). If a source falls silent, the next one
 * is asked. A partial copy is kept until another file begins.
 */
#include "base/check.h"
#include "base/extremes.h"
#include "engine/paxos/member.h"
#include "engine/replica/internal.h"

enum {
    REPEAT_MS = 500, // until an unanswered request is repeated
    REPEATS_MAX = 4, // repetitions before another node is asked
    TRIES_MAX = 1,   // the same, if the node has sent nothing yet
    PAUSE_MS = 1000, // after all nodes were asked
    // After a file that did not fit. Each request keeps its source from compacting for 30 s (S1).
    FULL_PAUSE_MS = 45 * 1000,
};

/*
 * The lowest slot of a snapshot that would help; 0: none is needed. One that is older than the
 * node's own would lose the slots between them.
 */
static cs_slot find_least(const struct replica *replica)
{
    cs_slot needed = replica->effects.pull.slot;
    if (replica->takeover.has_fetched) {
        return id_is_none(replica->takeover.wanted) ? 0 : replica->saving.base.slot;
    }
    if (needed == 0 && replica_has_state(replica)) {
        return 0;
    }
    cs_slot own = larger(replica->applied, replica->saving.base.slot);
    return larger(larger(needed, own), replica->receiver.least);
}

/* The need may have ended since the last tick, which would cancel the transfer. */
static bool would_help(const struct replica *replica, cs_slot slot)
{
    cs_slot least = find_least(replica);
    return least > 0 && slot >= least;
}

/* ---- asking ---- */

static void ask(struct replica *replica)
{
    struct receiver *receiver = &replica->receiver;
    bool continues =
        receiver->slot > 0 && receiver->member_index == receiver->slot_member;
    const struct wire_snapshot_ask request = {
        .from = replica->settings.core.member_index,
        .to = receiver->member_index,
        .cluster_id = paxos_config_of(replica->core)->cluster_id,
        .slot = continues ? receiver->slot : 0,
        .least = find_least(replica),
        .offset = continues ? receiver->offset : 0,
    };
    receiver->stage = RECEIVE_ASKING;
    receiver->asked_ms = replica->now_ms;
    wire_pack_snapshot_ask(&replica->output.frame, &request);
    output_send_frame(replica, request.to);
}

/*
 * Has the peers keep their logs, and the leader slow the writers (S14). A request would not do for
 * that: a node that has no space for the file sends those, too.
 */
static void report_copied(struct replica *replica)
{
    struct wire_snapshot_ask report = {
        .from = replica->settings.core.member_index,
        .cluster_id = paxos_config_of(replica->core)->cluster_id,
        .slot = RANGE_COPIED,
        .offset = RANGE_COPIED,
    };
    for (; report.to < PAXOS_MEMBERS_MAX; report.to++) {
        if (mask_has(replica->view.peers & replica->view.heard_mask, report.to)) {
            wire_pack_snapshot_ask(&replica->output.frame, &report);
            output_send_frame(replica, report.to);
        }
    }
}

/* The next node to ask in this round, or NO_MEMBER. */
static uint32_t choose_index(const struct replica *replica)
{
    const struct receiver *receiver = &replica->receiver;
    uint32_t chosen = NO_MEMBER;
    if (replica->takeover.has_fetched) {
        return mask_has(receiver->asked_members, replica->takeover.best)
                   ? NO_MEMBER
                   : replica->takeover.best;
    }
    for (uint32_t i = 1; i <= PAXOS_MEMBERS_MAX; i++) {
        uint32_t member_index = (receiver->member_index + i) % PAXOS_MEMBERS_MAX;
        const struct paxos_member member = paxos_member_of(replica->core, member_index);
        bool is_out = member_index == replica->settings.core.member_index ||
                      (receiver->asked_members >> member_index & 1u) != 0 ||
                      (replica->view.heard_mask >> member_index & 1u) == 0 ||
                      !member.is_answering;
        if (!is_out && (chosen == NO_MEMBER || chosen == replica->view.leader_index)) {
            chosen = member_index;
        }
    }
    return chosen;
}

static void ask_next(struct replica *replica)
{
    struct receiver *receiver = &replica->receiver;
    uint32_t member = choose_index(replica);
    receiver->repeats = 0;
    if (member == NO_MEMBER) {
        receiver->stage = RECEIVE_PAUSE;
        receiver->asked_members = 0;
        receiver->asked_ms = replica->now_ms;
        return;
    }
    receiver->member_index = member;
    receiver->asked_members |= 1u << member;
    ask(replica);
}

/* ---- the file ---- */

static void send_order(struct replica *replica, struct snapshot_order order)
{
    order.slot = replica->receiver.slot;
    replica->callbacks.order_snapshot(replica->callbacks.context, &order);
}

/* An unused copy would keep the space of the next snapshot (W9). */
static void discard(struct replica *replica)
{
    cs_slot slot = replica->receiver.slot;
    if (slot != replica->saving.base.slot && slot != replica->saving.head.slot) {
        send_order(replica, (struct snapshot_order){.kind = ORDER_DISCARD});
    }
}

/* True if the part begins a new file or continues the current one. */
static bool is_expected(const struct replica *replica,
                        const struct wire_snapshot_part *part)
{
    const struct receiver *receiver = &replica->receiver;
    uint64_t end = part->offset + part->data.bytes;
    bool is_whole =
        part->data.bytes > 0 && end >= part->offset && end <= part->file_bytes;
    bool continues = part->slot == receiver->slot && part->from == receiver->slot_member;
    return is_whole && would_help(replica, part->slot) &&
           (part->offset == 0 || (continues && part->offset == receiver->offset &&
                                  part->file_bytes == receiver->file_bytes));
}

void receiver_take_part(struct replica *replica, const struct wire_snapshot_part *part)
{
    struct receiver *receiver = &replica->receiver;
    if (receiver->stage != RECEIVE_ASKING || part->from != receiver->member_index ||
        part->offset == RANGE_COPIED) {
        return;
    }
    if (part->slot == 0) {
        receiver->slot =
            receiver->member_index == receiver->slot_member ? 0 : receiver->slot;
        ask_next(replica);
        return;
    }
    if (!is_expected(replica, part)) {
        return; // a late response; the request is repeated
    }
    if (part->offset == 0) {
        saves_abandon(replica); // the worker writes one file at a time
        receiver->slot = part->slot;
        receiver->slot_member = part->from;
        receiver->file_bytes = part->file_bytes;
    }
    CHECK(!saves_is_writing(&replica->saving));
    receiver->offset = part->offset + part->data.bytes;
    receiver->stage = RECEIVE_WRITING;
    receiver->asked_members = 0;
    send_order(replica, (struct snapshot_order){.kind = ORDER_COPY,
                                                .offset = part->offset,
                                                .bytes = part->file_bytes,
                                                .data = part->data});
}

static void request_next(struct replica *replica)
{
    struct receiver *receiver = &replica->receiver;
    CHECK(receiver->offset <= receiver->file_bytes);
    if (receiver->offset < receiver->file_bytes) {
        receiver->repeats = 0;
        ask(replica);
        return;
    }
    receiver->stage = RECEIVE_CHECKING;
    send_order(replica, (struct snapshot_order){.kind = ORDER_CHECK});
}

static void finish(struct replica *replica, const struct snapshot_head *head)
{
    struct receiver *receiver = &replica->receiver;
    struct paxos_id own = replica->takeover.has_fetched
                              ? replica->takeover.wanted
                              : paxos_config_of(replica->core)->cluster_id;
    bool is_ours = id_equal(head->cluster_id, own);
    if (!is_ours || !would_help(replica, head->slot)) {
        discard(replica);
        receiver->slot = 0;
        receiver->least = head->slot + 1;
        ask_next(replica);
        return;
    }
    receiver->slot = 0;
    receiver->stage = RECEIVE_DONE;
    receiver->done = snapshot_base_of(head);
    receiver->done.origin = replica->takeover.wanted;
}

void receiver_take_notice(struct replica *replica, const struct snapshot_notice *notice)
{
    struct receiver *receiver = &replica->receiver;
    bool is_waiting =
        receiver->stage == RECEIVE_WRITING || receiver->stage == RECEIVE_CHECKING;
    if (!is_waiting || notice->slot != receiver->slot) {
        return; // of a file that was abandoned
    }
    if (notice->kind == NOTICE_WRITTEN) {
        report_copied(replica);
        request_next(replica);
    } else if (notice->kind == NOTICE_FINISHED) {
        finish(replica, &notice->head);
    } else if (notice->head.level > LEVEL_OWN) { // no other copy would help (K3)
        replica->levels.needed = notice->head.level;
        set_halt(replica, PAXOS_HALT_UNREADABLE, replica->settings.core.member_index);
    } else if (notice->kind == NOTICE_ABORTED) {
        // If the copy was damaged, its source must take a new snapshot.
        receiver->least = receiver->stage == RECEIVE_CHECKING ? receiver->slot + 1 : 0;
        receiver->slot = 0;
        receiver->stage = RECEIVE_PAUSE;
        receiver->asked_ms = replica->now_ms;
        receiver->full_until_ms = replica->now_ms + FULL_PAUSE_MS;
    }
}

/* ---- time ---- */

static void cancel(struct replica *replica)
{
    if (replica->receiver.slot > 0) {
        send_order(replica, (struct snapshot_order){.kind = ORDER_ABANDON});
        discard(replica);
    }
    replica->receiver = (struct receiver){};
}

void receiver_note_lost(struct replica *replica, uint32_t member)
{
    if (replica->receiver.stage == RECEIVE_ASKING &&
        replica->receiver.member_index == member) {
        ask_next(replica);
    }
}

void receiver_forget(struct replica *replica, uint32_t member)
{
    struct receiver *receiver = &replica->receiver;
    if (receiver->stage == RECEIVE_ASKING && receiver->slot_member == member) {
        receiver->slot = 0;
    }
    receiver_note_lost(replica, member);
}

static void repeat_or_leave(struct replica *replica)
{
    struct receiver *receiver = &replica->receiver;
    bool has_begun =
        receiver->slot > 0 && receiver->member_index == receiver->slot_member;
    uint32_t repeats_max = has_begun ? REPEATS_MAX : TRIES_MAX;
    if (!paxos_member_of(replica->core, receiver->member_index).is_answering) {
        uint64_t patience_ms = (uint64_t)REPEAT_MS * (repeats_max + 1);
        if (replica->now_ms >= receiver->asked_ms + patience_ms) {
            ask_next(replica);
        }
    } else if (output_is_overdue(replica, receiver->member_index,
                                 receiver->asked_ms + REPEAT_MS)) {
        receiver->repeats++;
        if (receiver->repeats > repeats_max) {
            ask_next(replica);
        } else {
            ask(replica);
        }
    }
}

void receiver_tick(struct replica *replica)
{
    struct receiver *receiver = &replica->receiver;
    if (replica->callbacks.order_snapshot == nullptr || receiver->stage == RECEIVE_DONE) {
        return;
    }
    if (find_least(replica) == 0) {
        if (receiver->stage != RECEIVE_NONE) {
            cancel(replica); // the slots have arrived in another way
        }
        return;
    }
    uint64_t silent_ms = replica->now_ms - receiver->asked_ms;
    bool is_full = replica->now_ms < receiver->full_until_ms &&
                   !space_fits_snapshot(replica, receiver->file_bytes);
    if (receiver->stage == RECEIVE_NONE ||
        (receiver->stage == RECEIVE_PAUSE && silent_ms >= PAUSE_MS && !is_full)) {
        ask_next(replica);
    } else if (receiver->stage == RECEIVE_ASKING) {
        repeat_or_leave(replica);
    }
}
