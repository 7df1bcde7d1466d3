#include "engine/service/pending/barrier.h"

#include "base/extremes.h"
#include "engine/service/members/unavailability.h"

enum {
    REFRESH_BEATS = 12,   // a quiet follower hears a quorum within ten (E12)
    REFRESH_MAX_MS = 600, // the record of times needs a lag below a second (H7)
};

static uint64_t next_id(const struct barrier *barrier)
{
    return barrier->asked_id + 1;
}

uint64_t barrier_want(struct barrier *barrier)
{
    barrier->is_wanted = true;
    return next_id(barrier);
}

/* NULL: the barrier has not passed. */
static const struct confirmed_barrier *find_passed(const struct barrier *barrier,
                                                   uint64_t id)
{
    for (uint32_t i = 0; i < barrier->confirmed_count; i++) {
        const struct confirmed_barrier *confirmed = &barrier->confirmed[i];
        if (confirmed->slot > replica_applied(barrier->replica)) {
            break;
        }
        if (confirmed->id >= id) {
            return confirmed;
        }
    }
    return nullptr;
}

bool barrier_has_passed(const struct barrier *barrier, uint64_t id)
{
    return find_passed(barrier, id) != nullptr;
}

uint64_t barrier_last_passed(const struct barrier *barrier)
{
    uint64_t id = 0;
    for (uint32_t i = 0; i < barrier->confirmed_count &&
                         barrier->confirmed[i].slot <= replica_applied(barrier->replica);
         i++) {
        id = barrier->confirmed[i].id;
    }
    return id;
}

/* ---- pending requests ---- */

void barrier_add(struct barrier *barrier, struct waiter *waiter)
{
    waiter->state = WAITER_BARRIER;
    waiter->barrier_id = next_id(barrier);
    waiter_list_push(&barrier->waiting, waiter);
}

/* Overlaps the cache misses of the next reads. Other requests have an empty key there. */
static uint32_t prefetch_keys(const struct barrier *barrier)
{
    struct cs_view keys[KV_PREFETCH_KEYS];
    uint32_t count = 0;
    for (const struct waiter *waiter = barrier->waiting.first;
         waiter != nullptr && count < KV_PREFETCH_KEYS; waiter = waiter->list_next) {
        keys[count++] = waiter->read.op.key;
        prefetch(&waiter->read, sizeof waiter->read);
    }
    kv_prefetch(replica_state(barrier->replica), keys, count);
    return count;
}

struct waiter *barrier_take_passed(struct barrier *barrier)
{
    struct waiter *waiter = barrier->waiting.first;
    const struct confirmed_barrier *passed =
        waiter != nullptr ? find_passed(barrier, waiter->barrier_id) : nullptr;
    if (passed == nullptr) {
        barrier->prefetched_count = 0;
        return nullptr;
    }
    if (barrier->prefetched_count == 0) {
        barrier->prefetched_count = prefetch_keys(barrier);
    }
    barrier->prefetched_count--;
    waiter_list_remove(waiter);
    waiter->slot = passed->slot;
    return waiter;
}

static void refuse_waiting(struct barrier *barrier)
{
    for (struct waiter *waiter = barrier->waiting.first; waiter != nullptr;) {
        struct waiter *next = waiter->list_next;
        enum cs_status refusal = responder_refusal(barrier->responder, &waiter->identity);
        if (refusal != CS_OK) {
            responder_finish_error(barrier->responder, waiter, refusal);
        }
        waiter = next;
    }
}

/* ---- the replica ---- */

static bool may_ask(const struct barrier *barrier)
{
    return unavailability_find(barrier->replica, UNAVAILABILITY_STARTING) == 0;
}

/*
 * When a barrier must bound the lag, because heartbeats have not (R4): this node hears no quorum,
 * its rounds are long, or slots stay undecided. Not sooner: it wakes an idle cluster.
 */
static uint64_t find_refresh_ms(const struct barrier *barrier)
{
    const struct replica *replica = barrier->replica;
    if (replica_view(replica)->leader_index == NO_MEMBER) {
        return UINT64_MAX;
    }
    uint64_t beat_ms = replica_settings_of(replica)->core.heartbeat_ms;
    uint64_t fresh_ms = minus(replica_now_ms(replica), replica_lag_ms(replica));
    return larger(fresh_ms, barrier->asked_ms) +
           smaller(REFRESH_BEATS * beat_ms, REFRESH_MAX_MS);
}

uint64_t barrier_next_ms(const struct barrier *barrier)
{
    if (!may_ask(barrier)) {
        return UINT64_MAX;
    }
    uint64_t now_ms = replica_now_ms(barrier->replica);
    return barrier->is_wanted ? now_ms : larger(find_refresh_ms(barrier), now_ms);
}

/* The last barrier that has passed stands for all before it. */
static void forget_passed(struct barrier *barrier)
{
    struct confirmed_barrier *confirmed = barrier->confirmed;
    uint32_t first = 0;
    while (first + 1 < barrier->confirmed_count &&
           confirmed[first + 1].slot <= replica_applied(barrier->replica)) {
        first++;
    }
    if (first > 0) {
        barrier->confirmed_count -= first;
        memmove(confirmed, confirmed + first,
                barrier->confirmed_count * sizeof *confirmed);
    }
}

void barrier_flush(struct barrier *barrier)
{
    const struct waiter *last = barrier->waiting.last;
    bool has_new = last != nullptr && last->barrier_id == next_id(barrier);
    forget_passed(barrier);
    if (replica_refusal(barrier->replica, QUORUM_PATIENCE_MS) != CS_OK) {
        refuse_waiting(barrier);
        has_new = false;
    }
    uint64_t now_ms = replica_now_ms(barrier->replica);
    if ((has_new && may_ask(barrier)) || now_ms >= barrier_next_ms(barrier)) {
        barrier->asked_ms = now_ms;
        replica_ask_barrier(barrier->replica);
    }
}

void barrier_advance(struct barrier *barrier, const struct read_barriers *barriers)
{
    if (barriers->asked_id != 0) {
        barrier->asked_id = barriers->asked_id;
        barrier->is_wanted = false;
    }
    if (barriers->ready_id != 0) {
        // A later slot is equally safe. The oldest stay, so a node that always lags gets there.
        barrier->confirmed_count += barrier->confirmed_count < BARRIERS_CONFIRMED_MAX;
        barrier->confirmed[barrier->confirmed_count - 1] =
            (struct confirmed_barrier){barriers->ready_id, barriers->ready_slot};
    }
}
