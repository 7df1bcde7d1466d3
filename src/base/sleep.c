#include "base/sleep.h"

#include "base/extremes.h"

#include <stdatomic.h>

uint64_t sleep_measure_ms(_Atomic uint64_t *awake_ms, uint64_t now_ms)
{
    const uint64_t gap_ms =
        minus(now_ms, atomic_load_explicit(awake_ms, memory_order_relaxed));
    if (gap_ms > 0 && gap_ms < SLEEP_MS) {
        atomic_store_explicit(awake_ms, now_ms, memory_order_relaxed);
    }
    return gap_ms;
}
