/*
 * renewals.c - limits the log time that passes while a write waits at the leader (T5).
 *
 * A renewal counts from the time of its slot. It may wait for that slot behind a full window, and
 * its client then waits for the syncs before it renews again. On a slow disk either can take longer
 * than the TTL. Each write allows some time to pass, so keys that nobody renews still expire.
 */
#include "base/extremes.h"
#include "engine/kv/txn/renewal.h"
#include "engine/replica/internal.h"

enum {
    TTL_PARTS = 4,        // one of them may pass until a renewal is decided
    ALLOWED_MIN_MS = 100, // tiny TTLs do not slow all others down
    // A long queue makes nodes refuse renewals, which the leader then never sees.
    QUEUED_MS = 1000,
    // The writes that the previous leader has lost return only after this slot (inflight.c).
    FIRST_SLOT_MS = 250,
    STOPPED_MS = 1, // a limit that has always been reached
};

static void set_limits(const struct kv *kv, struct write_item *item, uint64_t time_ms)
{
    item->is_timed = true;
    item->queued_limit_ms = time_ms + QUEUED_MS;
    item->undecided_limit_ms = UINT64_MAX;
    if (!item->may_renew) {
        return;
    }
    const struct command command = write_item_command(item);
    struct kv_renewal renewal = kv_renewal_of(kv, &command);
    if (renewal.ttl_ms != UINT64_MAX) {
        uint64_t part_ms = renewal.ttl_ms / TTL_PARTS;
        item->undecided_limit_ms =
            time_ms + (part_ms > ALLOWED_MIN_MS ? part_ms : ALLOWED_MIN_MS);
        item->queued_limit_ms = smaller(item->queued_limit_ms, item->undecided_limit_ms);
    }
    // Writes that arrive while time stands there do not prolong that: they may all be failing.
    if (renewal.deadline_ms > time_ms + 1) {
        item->queued_limit_ms = smaller(item->queued_limit_ms, renewal.deadline_ms - 1);
    }
}

void renewals_note_queued(struct replica *replica)
{
    struct renewals *renewals = &replica->renewals;
    if (replica->view.role != PAXOS_LEADER) {
        return;
    }
    uint64_t time_ms = paxos_log_time(replica->core, replica->now_ms);
    struct write_item *item = TAILQ_LAST(&replica->writes.items, write_items);
    for (; item != nullptr && !item->is_timed;
         item = TAILQ_PREV(item, write_items, in_queue)) {
        set_limits(replica->kv, item, time_ms);
        renewals->queue_limit_ms =
            smaller(renewals->queue_limit_ms, item->queued_limit_ms);
    }
}

void renewals_note_proposed(struct replica *replica, cs_slot slot, uint32_t count)
{
    uint64_t limit_ms =
        slot == replica->view.sync_length + 1
            ? paxos_log_time(replica->core, replica->now_ms) + FIRST_SLOT_MS
            : UINT64_MAX;
    const struct write_item *item = TAILQ_FIRST(&replica->writes.items);
    for (uint32_t i = 0; i < count; i++, item = TAILQ_NEXT(item, in_queue)) {
        limit_ms = smaller(limit_ms, item->undecided_limit_ms);
    }
    replica->renewals.slots[slot % LIMIT_WINDOW_ENTRIES] =
        (struct slot_limit){slot, limit_ms};
    replica->renewals.has_proposed = true;
}

/* Writes that time out in the queue keep their limit until the window opens. */
void renewals_note_left(struct replica *replica)
{
    struct renewals *renewals = &replica->renewals;
    bool is_idle = TAILQ_EMPTY(&replica->writes.items) && replica->view.can_propose;
    if (!renewals->has_proposed && !is_idle) {
        return;
    }
    const struct write_item *item = nullptr;
    renewals->has_proposed = false;
    renewals->queue_limit_ms = UINT64_MAX;
    TAILQ_FOREACH(item, &replica->writes.items, in_queue)
    {
        renewals->queue_limit_ms =
            smaller(renewals->queue_limit_ms, item->queued_limit_ms);
    }
}

uint64_t renewals_time_limit_ms(const struct replica *replica)
{
    const struct paxos_view *view = &replica->view;
    if (view->role != PAXOS_LEADER) {
        return 0;
    }
    if (space_is_for_deletes(replica)) {
        return STOPPED_MS; // renewals are refused (W6)
    }
    uint64_t limit_ms = replica->renewals.queue_limit_ms;
    for (cs_slot slot = view->decided + 1; slot <= view->length; slot++) {
        const struct slot_limit *own =
            &replica->renewals.slots[slot % LIMIT_WINDOW_ENTRIES];
        limit_ms = own->slot == slot ? smaller(limit_ms, own->time_ms) : limit_ms;
    }
    return limit_ms == UINT64_MAX ? 0 : limit_ms;
}
