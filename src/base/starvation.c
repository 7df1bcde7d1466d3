#include "base/starvation.h"

#include <stdatomic.h>

static _Atomic uint64_t report_count;

void starvation_report(void)
{
    (void)atomic_fetch_add_explicit(&report_count, 1, memory_order_relaxed);
}

bool starvation_poll(uint64_t *cursor)
{
    const uint64_t seen_count = *cursor;
    *cursor = atomic_load_explicit(&report_count, memory_order_relaxed);
    return *cursor != seen_count;
}
