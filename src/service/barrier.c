#include "service/barrier.h"

void barrier_add(struct barrier *barrier, struct waiter *waiter)
{
    waiter->state = WAITER_NEW;
    waiter_list_push(&barrier->new, waiter);
}

static void refuse_all(struct barrier *barrier, struct waiter_list *list)
{
    for (struct waiter *waiter = list->first; waiter != NULL;) {
        struct waiter *next = waiter->list_next;
        if (!responder_awaits_leader(barrier->responder, &waiter->identity)) {
            responder_finish_error(barrier->responder, waiter, CS_NO_QUORUM);
        }
        waiter = next;
    }
}

bool barrier_flush(struct barrier *barrier)
{
    if (replica_lacks_quorum(barrier->replica)) {
        refuse_all(barrier, &barrier->new);
        refuse_all(barrier, &barrier->asked);
        refuse_all(barrier, &barrier->confirmed);
        return false;
    }
    uint32_t role = replica_view(barrier->replica)->role;
    bool may_ask = role != PAXOS_FORMING && role != PAXOS_GATED;
    if (barrier->new.first == NULL || !may_ask) {
        return false;
    }
    while (barrier->new.first != NULL) {
        struct waiter *waiter = barrier->new.first;
        waiter_list_remove(waiter);
        waiter->state = WAITER_ASKED;
        waiter->read_id = UINT64_MAX; // until note_id()
        waiter_list_push(&barrier->asked, waiter);
    }
    return true;
}

static void note_id(struct barrier *barrier, uint64_t read_id)
{
    struct waiter *waiter = barrier->asked.last;
    while (waiter != NULL && waiter->read_id == UINT64_MAX) {
        waiter->read_id = read_id;
        waiter = waiter->list_previous;
    }
}

static void confirm(struct barrier *barrier, uint64_t read_id, cs_slot slot)
{
    const struct waiter *last = barrier->confirmed.last;
    // A later slot is equally safe, and keeps the list sorted.
    slot = last != NULL && last->slot > slot ? last->slot : slot;
    struct waiter *waiter = barrier->asked.first;
    while (waiter != NULL && waiter->read_id <= read_id) {
        struct waiter *next = waiter->list_next;
        waiter_list_remove(waiter);
        waiter->state = WAITER_CONFIRMED;
        waiter->slot = slot;
        waiter_list_push(&barrier->confirmed, waiter);
        waiter = next;
    }
}

void barrier_advance(struct barrier *barrier, const struct read_barriers *barriers)
{
    if (barriers->asked_id != 0) {
        note_id(barrier, barriers->asked_id);
    }
    confirm(barrier, barriers->ready_id, barriers->ready_slot);
}

/* Overlaps the cache misses of the next reads. Other requests have an empty key there. */
static uint32_t prefetch_keys(const struct barrier *barrier)
{
    struct cs_view keys[KV_PREFETCH_KEYS];
    uint32_t count = 0;
    for (const struct waiter *waiter = barrier->confirmed.first;
         waiter != NULL && count < KV_PREFETCH_KEYS; waiter = waiter->list_next) {
        keys[count++] = waiter->read.op.key;
    }
    kv_prefetch(replica_state(barrier->replica), keys, count);
    return count;
}

struct waiter *barrier_take_passed(struct barrier *barrier)
{
    struct waiter *waiter = barrier->confirmed.first;
    if (waiter == NULL || waiter->slot > replica_applied(barrier->replica)) {
        barrier->prefetched_count = 0;
        return NULL;
    }
    if (barrier->prefetched_count == 0) {
        barrier->prefetched_count = prefetch_keys(barrier);
    }
    barrier->prefetched_count--;
    waiter_list_remove(waiter);
    return waiter;
}
