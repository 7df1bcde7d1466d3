/*
 * node_quotas.c - makes limits apply to all gRPC threads together, without a lock. A sum changes
 * with every call, so each thread publishes its part only once a turn. A quota is counted at once.
 */
#include "etcd/grpc/node_quotas.h"

void node_quotas_publish(struct thread_state *hub)
{
    const uint64_t own[SUMS] = {[SUM_MEMORY] = hub->memory_bytes,
                                [SUM_STANDING] = hub->standing_bytes,
                                [SUM_STRANGERS] = hub->strangers_bytes,
                                [SUM_LASTING] = hub->lasting_bytes};
    memory_count(MEMORY_TRANSFERS, &hub->counted_bytes, hub->memory_bytes);
    for (int sum = 0; sum < SUMS; sum++) {
        if (own[sum] != hub->published[sum]) {
            hub->totals->sums[sum] += own[sum] - hub->published[sum]; // may wrap around
            hub->published[sum] = own[sum];
        }
    }
}

/*
 * The other threads' part of a sum. The caller adds its own, which is newer than the published one.
 */
uint64_t node_quotas_of_others(const struct thread_state *hub, enum sum sum)
{
    return hub->totals->sums[sum] - hub->published[sum];
}

/*
 * Takes `amount` if it `fits`, unless another thread is next. A refused thread that holds less than
 * the average becomes next, so a busy one cannot starve it. False: try again in the next turn.
 */
bool node_quotas_take(struct thread_state *hub,
                      enum quota quota,
                      uint64_t amount,
                      bool fits)
{
    struct node_quotas *totals = hub->totals;
    const struct thread_state *next = totals->next[quota];
    if (fits && (next == NULL || next == hub)) {
        totals->taken[quota] += amount;
        hub->taken[quota] += amount;
        hub->has_changed_quota = true;
        return true;
    }
    if (next == NULL && hub->taken[quota] * totals->thread_count < totals->taken[quota]) {
        (void)atomic_compare_exchange_strong(&totals->next[quota], &next, hub);
    }
    // A release just before this mark has woken no thread, so the stream tries once more.
    if (!atomic_exchange(&totals->has_waiter, true)) {
        hub->has_released = true;
    }
    return false;
}

void node_quotas_release(struct thread_state *hub, enum quota quota, uint64_t amount)
{
    if (amount > 0) {
        hub->totals->taken[quota] -= amount;
        hub->taken[quota] -= amount;
        hub->has_changed_quota = hub->has_released = true;
    }
}

/* Gives up being next. Its waiting streams may be gone, and the claim would block the others. */
void node_quotas_withdraw(const struct thread_state *hub)
{
    for (int quota = 0; quota < QUOTAS; quota++) {
        if (hub->totals->next[quota] == hub) {
            hub->totals->next[quota] = NULL;
        }
    }
}

/* True if this turn has changed a quota for which a thread waits, which has no event for that. */
bool node_quotas_must_wake(struct thread_state *hub)
{
    bool has_changed = hub->has_changed_quota;
    hub->has_changed_quota = false;
    return has_changed && atomic_exchange(&hub->totals->has_waiter, false);
}
