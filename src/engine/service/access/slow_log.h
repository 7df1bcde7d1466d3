/*
 * slow_log.h - at most one line a second about slow requests. The slowest is often only a victim,
 * so the line also names the caller with the most work, and its costliest request.
 *
 *   event=slow_requests count=3 ms=812 caller="10.0.0.7" operation=put key="a" work_us=2
 *       busiest="ci@10.0.0.9" busiest_operation=list busiest_key="jobs/" busiest_work_us=9100
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ACCESS_SLOW_LOG_H
#define CONSENS_ENGINE_SERVICE_ACCESS_SLOW_LOG_H

#include "engine/service/access/usage.h"

enum { SLOW_REQUEST_MS = 250, SLOW_PERIOD_MS = 1000 };

struct slow_log {
    uint64_t count; // since the last line
    uint64_t due_ms;
    // The slowest of them
    uint64_t took_ms;
    uint16_t row;
    struct usage_sample sample;
};

/* Counts a slow request. True: it is the slowest so far, and the caller sets `row` and `sample`. */
bool slow_log_add(struct slow_log *slow, uint64_t took_ms, uint64_t now_ms);
/* Call in each turn. */
void slow_log_flush(struct slow_log *slow,
                    const struct caller_usage *usage,
                    const struct service_callbacks *callbacks,
                    uint64_t now_ms);

#endif
