/*
 * node_quotas.c - makes limits apply to all gRPC threads together, without a lock. A sum changes
 * with every call, so each thread publishes its part only once a turn. A quota is counted at once.
 */
#include "etcd/grpc/node_quotas.h"

void node_quotas_publish(struct thread_state *thread)
{
    const uint64_t own[SUMS] = {[SUM_MEMORY] = thread->memory_bytes,
                                [SUM_STRANGERS] = thread->strangers_bytes,
                                [SUM_LASTING] = thread->lasting_bytes};
    memory_count(MEMORY_TRANSFERS, &thread->counted_bytes, thread->memory_bytes);
    for (int sum = 0; sum < SUMS; sum++) {
        if (own[sum] != thread->published[sum]) {
            thread->quotas->sums[sum] +=
                own[sum] - thread->published[sum]; // may wrap around
            thread->published[sum] = own[sum];
        }
    }
}

/*
 * The other threads' part of a sum. The caller adds its own, which is newer than the published one.
 */
uint64_t node_quotas_of_others(const struct thread_state *thread, enum sum sum)
{
    return thread->quotas->sums[sum] - thread->published[sum];
}

/*
 * Takes `amount` if it `fits`, unless another thread is next. A refused thread that holds less than
 * the average becomes next, so a busy one cannot starve it. False: try again in the next turn.
 */
bool node_quotas_take(struct thread_state *thread,
                      enum quota quota,
                      uint64_t amount,
                      bool fits)
{
    struct node_quotas *quotas = thread->quotas;
    const struct thread_state *next = quotas->next[quota];
    if (fits && (next == nullptr || next == thread)) {
        quotas->taken[quota] += amount;
        thread->taken[quota] += amount;
        thread->has_changed_quota = true;
        return true;
    }
    if (next == nullptr &&
        thread->taken[quota] * quotas->thread_count < quotas->taken[quota]) {
        (void)atomic_compare_exchange_strong(&quotas->next[quota], &next, thread);
    }
    // A release just before this mark has woken no thread, so the stream tries once more.
    if (!atomic_exchange(&quotas->has_waiter, true)) {
        thread->has_released = true;
    }
    return false;
}

/* Returns a call's part of a quota. The flags make streams that wait for it try again. */
void node_quotas_release(struct thread_state *thread, enum quota quota, uint64_t amount)
{
    if (amount > 0) {
        thread->quotas->taken[quota] -= amount;
        thread->taken[quota] -= amount;
        thread->has_changed_quota = thread->has_released = true;
    }
}

/* Gives up being next. Its waiting streams may be gone, and the claim would block the others. */
void node_quotas_withdraw(const struct thread_state *thread)
{
    for (int quota = 0; quota < QUOTAS; quota++) {
        if (thread->quotas->next[quota] == thread) {
            thread->quotas->next[quota] = nullptr;
        }
    }
}

/* True if this turn has changed a quota for which a thread waits, which has no event for that. */
bool node_quotas_must_wake(struct thread_state *thread)
{
    bool has_changed = thread->has_changed_quota;
    thread->has_changed_quota = false;
    return has_changed && atomic_exchange(&thread->quotas->has_waiter, false);
}
