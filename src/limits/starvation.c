/*
 * starvation.c - the engine signals here that unread events hold the memory that other watchers
 * need. The signal is a counter, not a flag, so that every front's thread sees each report.
 */
#include "limits/starvation.h"

#include "base/clock.h"
#include "base/log.h"

#include <stdatomic.h>

enum { LOG_EVERY_MS = 10 * 1000 };

static _Atomic uint64_t report_count;
static _Atomic uint64_t next_log_ms;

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

void starvation_log_ended(const char *protocol)
{
    const uint64_t now_ms = clock_now_ms();
    if (now_ms >= atomic_load(&next_log_ms)) {
        atomic_store(&next_log_ms, now_ms + LOG_EVERY_MS);
        log_line(
            LOG_LEVEL_WARN,
            "event=stalled_watcher_ended protocol=%s meaning=\"a client did not read "
            "its events, and the node needs their memory. Make the client read faster, "
            "or give the node more memory\"",
            protocol);
    }
}
