/*
 * inflight.c - finds the writes that are certainly not applied after a change of leader, or after
 * the loss of a frame.
 *
 * The outcome of a write in flight under ballot b is unknown as long as a log with entries of b may
 * still win. The write is settled once this node has decided and applied a slot that was proposed
 * under a larger ballot c. Every chosen log then begins with the slots up to that one, and later
 * slots are proposed under c or a larger ballot (P2: a new leader takes the log with the largest
 * accepted ballot of a quorum; I3: so it holds every chosen entry). A command is proposed under
 * only one ballot (forward.c). So a write that is not applied by then never will be, and may be
 * submitted again.
 *
 * The leader of c knows the slots that were proposed under c: those above the log that it began
 * with. Another node counts a slot if an Accept or a vote of c decided it, and it lies above the
 * log that this node had when it accepted c.
 *
 * In an idle cluster, a node with unsettled writes asks the leader for an empty slot by sending a
 * FORWARD frame with an empty batch.
 *
 * Under one ballot, the leader accepts a node's frames only in ascending order, and proposes their
 * writes in that order. So once a write is applied, those of earlier frames that are not applied
 * never will be. If no later frame follows, forward.c repeats the last one.
 */
#include "engine/replica/inflight.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/extremes.h"
#include "engine/replica/inspect.h"

#include <stdlib.h>

void inflight_init(struct inflight *inflight, const struct paxos_recovered *recovered)
{
    *inflight = (struct inflight){.accepted = recovered->accepted,
                                  .accepted_length = recovered->length};
}

void inflight_add(struct inflight *inflight,
                  struct write_item *item,
                  enum write_state state,
                  struct paxos_ballot ballot)
{
    CHECK(item->state == WRITE_IDLE);
    CHECK(!item->is_foreign); // its own node tracks it
    item->state = state;
    item->ballot = ballot;
    LIST_INSERT_HEAD(&inflight->buckets[item->origin.request_id % INFLIGHT_BUCKETS], item,
                     in_flight);
    inflight->count++;
    if (!ballot_is(ballot, inflight->leader)) {
        inflight->open_count++;
    }
}

struct write_item *inflight_find(const struct inflight *inflight, uint64_t request_id)
{
    struct write_item *item =
        LIST_FIRST(&inflight->buckets[request_id % INFLIGHT_BUCKETS]);
    while (item != nullptr && item->origin.request_id != request_id) {
        item = LIST_NEXT(item, in_flight);
    }
    return item;
}

void inflight_forget(struct inflight *inflight, struct write_item *item)
{
    CHECK(write_item_is_in_flight(item));
    item->state = WRITE_IDLE;
    LIST_REMOVE(item, in_flight);
    inflight->count--;
    if (!ballot_is(item->ballot, inflight->leader)) {
        CHECK(inflight->open_count > 0);
        inflight->open_count--;
    }
}

static struct sent_write sent_write_of(const struct write_item *item)
{
    return (struct sent_write){.request_id = item->origin.request_id,
                               .sequence = item->state == WRITE_SENT ? item->sequence : 0,
                               .ballot = item->ballot};
}

/*
 * A request may end early, by its timeout or by the leader's result (T6). Its write must still
 * settle the frames before it, because the leader now ignores their repetition.
 */
void inflight_withdraw(struct inflight *inflight, struct write_item *item)
{
    struct sent_write sent = sent_write_of(item);
    if (sent.sequence >
        larger(inflight->applied_sequence, inflight->withdrawn.sequence)) {
        inflight->withdrawn = sent;
    }
    inflight_forget(inflight, item);
}

/* True if this step decided a slot that was proposed under view->accepted. */
static bool decides_own_slot(const struct inflight *inflight,
                             const struct paxos_view *view,
                             const struct paxos_event *event,
                             cs_slot decided_before)
{
    if (view->decided <= decided_before || !ballot_is(view->accepted, view->promised)) {
        return false;
    }
    if (view->role == PAXOS_LEADER) {
        return view->decided > view->sync_length;
    }
    // A sync decides only with the leader's vote (A12).
    const struct paxos_message *message = event->message;
    bool is_leaders =
        event->type == PAXOS_EVENT_PERSISTED ||
        (event->type == PAXOS_EVENT_MESSAGE &&
         (message->type == PAXOS_ACCEPT || message->type == PAXOS_ACCEPTED) &&
         ballot_is(message->ballot, view->accepted));
    return is_leaders && view->role == PAXOS_FOLLOWER &&
           view->decided > inflight->accepted_length;
}

void inflight_note_step(struct inflight *inflight,
                        const struct paxos_view *view,
                        const struct paxos_event *event,
                        cs_slot decided_before)
{
    if (!ballot_is(inflight->accepted, view->accepted)) {
        inflight->accepted = view->accepted;
        inflight->accepted_length = view->length;
        inflight->has_risen = false;
    }
    if (decides_own_slot(inflight, view, event, decided_before) &&
        paxos_ballot_compare(view->accepted, inflight->settled) > 0) {
        inflight->settled = view->accepted;
        inflight->has_risen = true;
    }
}

/* If the applied write skips a frame number, the writes of the skipped frames are lost. */
void inflight_note_applied(struct inflight *inflight, uint64_t request_id)
{
    const struct write_item *item = inflight_find(inflight, request_id);
    struct sent_write sent = item != nullptr ? sent_write_of(item) : inflight->withdrawn;
    if (sent.sequence == 0 || sent.request_id != request_id) {
        return;
    }
    if (sent.sequence > inflight->applied_sequence + 1) {
        inflight->gap_ballot = sent.ballot;
        inflight->gap_sequence = sent.sequence;
        inflight->has_risen = true;
    }
    inflight->applied_sequence = sent.sequence;
}

static bool is_sent_under(const struct write_item *item, struct paxos_ballot ballot)
{
    return item->state == WRITE_SENT && ballot_is(item->ballot, ballot);
}

/* True if a write of a later frame was applied, so that this one never will be. */
static bool is_overtaken(const struct inflight *inflight, const struct write_item *item)
{
    return is_sent_under(item, inflight->gap_ballot) &&
           item->sequence < inflight->gap_sequence;
}

static int compare_ids(const void *left, const void *right)
{
    return compare_numbers(*(const uint64_t *)left, *(const uint64_t *)right);
}

static void requeue(struct inflight *inflight,
                    struct write_item *item,
                    struct write_queue *queue,
                    const struct replica_observer *observer)
{
    bool is_dropped = is_overtaken(inflight, item) && item->is_cancelled;
    inflight_forget(inflight, item);
    if (is_dropped) {
        observer->write_refused(observer->context, item->origin.request_id, CS_NO_LEADER);
    } else {
        write_queue_push(queue, item);
    }
}

void inflight_requeue(struct inflight *inflight,
                      struct write_queue *queue,
                      const struct replica_observer *observer)
{
    bool has_work = inflight->has_risen && inflight->count > 0;
    inflight->has_risen = false;
    if (!has_work) {
        return;
    }
    CHECK(inflight->open_count <= inflight->count);
    CHECK(paxos_ballot_compare(inflight->settled, inflight->accepted) <= 0);
    uint64_t *lost_ids = alloc_zeroed(inflight->count, sizeof *lost_ids);
    size_t count = 0;
    for (uint32_t i = 0; i < INFLIGHT_BUCKETS; i++) {
        const struct write_item *item = nullptr;
        LIST_FOREACH(item, &inflight->buckets[i], in_flight)
        {
            if (paxos_ballot_compare(item->ballot, inflight->settled) < 0 ||
                is_overtaken(inflight, item)) {
                lost_ids[count++] = item->origin.request_id;
            }
        }
    }
    qsort(lost_ids, count, sizeof *lost_ids, compare_ids);
    for (size_t i = 0; i < count; i++) {
        struct write_item *item = inflight_find(inflight, lost_ids[i]);
        if (item != nullptr) { // the observer may have withdrawn it
            requeue(inflight, item, queue, observer);
        }
    }
    free(lost_ids);
}

/* Keeps the writes of the latest frame among those seen so far. Returns their number. */
static uint32_t keep_if_last(struct write_item *item,
                             struct write_item *kept[LIMIT_BATCH_COMMANDS],
                             uint32_t count)
{
    if (count > 0 && item->sequence < kept[0]->sequence) {
        return count;
    }
    count = count > 0 && item->sequence > kept[0]->sequence ? 0 : count;
    CHECK(count < LIMIT_BATCH_COMMANDS);
    kept[count] = item;
    return count + 1;
}

/* Rebuilds the last unanswered frame for a repetition, without its cancelled writes. */
uint64_t inflight_pack_last(struct inflight *inflight,
                            struct paxos_ballot ballot,
                            struct batch_builder *out_batch)
{
    struct write_item *items[LIMIT_BATCH_COMMANDS];
    uint32_t count = 0;
    for (uint32_t i = 0; i < INFLIGHT_BUCKETS; i++) {
        struct write_item *item = nullptr;
        LIST_FOREACH(item, &inflight->buckets[i], in_flight)
        {
            if (is_sent_under(item, ballot) && !item->is_cancelled) {
                count = keep_if_last(item, items, count);
            }
        }
    }
    batch_start(out_batch);
    for (uint32_t i = 0; i < count; i++) {
        batch_append(out_batch, &items[i]->origin,
                     view_of(items[i]->command, items[i]->command_bytes));
    }
    return count > 0 ? items[0]->sequence : 0;
}

static void count_open(struct inflight *inflight)
{
    inflight->open_count = 0;
    for (uint32_t i = 0; i < INFLIGHT_BUCKETS && inflight->count > 0; i++) {
        const struct write_item *item = nullptr;
        LIST_FOREACH(item, &inflight->buckets[i], in_flight)
        {
            inflight->open_count += !ballot_is(item->ballot, inflight->leader);
        }
    }
}

bool inflight_needs_slot(struct inflight *inflight,

                         struct paxos_ballot leader,
                         uint64_t now_ms)
{
    if (!ballot_is(inflight->leader, leader)) {
        inflight->leader = leader;
        inflight->ask_at_ms = now_ms;
        count_open(inflight);
    }
    return inflight->open_count > 0 && now_ms >= inflight->ask_at_ms;
}
