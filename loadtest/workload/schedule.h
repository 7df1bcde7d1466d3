/*
 * schedule.h - the send times of an open loop. They depend only on the start and the rate, never
 * on responses. A stall of the server therefore shows in the latency of every message that was
 * due during it, which avoids coordinated omission (G. Tene).
 *
 * Thread: any.
 */
#ifndef CONSENS_LOADTEST_WORKLOAD_SCHEDULE_H
#define CONSENS_LOADTEST_WORKLOAD_SCHEDULE_H

#include "loadtest/now.h"

// Round robin: global message i is message i / threads of thread i % threads.
struct schedule {
    uint64_t start_ns;
    uint64_t rate;  // operations per second, of all threads
    uint64_t batch; // operations per message
    uint64_t threads;
    uint64_t thread;
};

/* Returns when this thread's message `index` is due. Rounding errors do not accumulate. */
static inline uint64_t schedule_due_ns(const struct schedule *schedule, uint64_t index)
{
    uint64_t operation = (index * schedule->threads + schedule->thread) * schedule->batch;
    return schedule->start_ns + operation / schedule->rate * NS_PER_S +
           operation % schedule->rate * NS_PER_S / schedule->rate;
}

/* Counts this thread's messages that are due before `end_ns`. */
static inline uint64_t schedule_count_before(const struct schedule *schedule,
                                             uint64_t end_ns)
{
    uint64_t low = 0;
    uint64_t high = 1;
    while (schedule_due_ns(schedule, high) < end_ns) {
        high *= 2;
    }
    while (low < high) {
        uint64_t middle = (low + high) / 2;
        if (schedule_due_ns(schedule, middle) < end_ns) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

#endif
