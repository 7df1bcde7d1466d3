/*
 * starvation.c - the engine signals here that unread events hold the memory that other watchers
 * need. The signal is a counter, not a flag, so that every front's thread sees each report.
 */
#include "base/limits/starvation.h"

#include "base/limits/resources.h"
#include "base/log.h"

#include <stdatomic.h>

static _Atomic uint64_t report_count;
static _Atomic uint64_t logged_ms;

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
    if (limit_may_log(&logged_ms)) {
        log_line(
            LOG_LEVEL_WARN,
            "event=stalled_watcher_ended protocol=%s meaning=\"a client did not read "
            "its events, and the node needs their memory. Make the client read faster, "
            "or give the node more memory\"",
            protocol);
    }
}
