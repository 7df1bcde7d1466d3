/*
 * waiter_report.h - the writes that wait for a key, such as those of `consens lock`. Each node
 * holds its own in memory (queues.h), so the nodes' reports are added up (top_and_brake.h).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_REPORTS_WAITER_REPORT_H
#define CONSENS_ENGINE_SERVICE_REPORTS_WAITER_REPORT_H

#include "engine/service/access/usage.h"
#include "engine/service/pending/queues.h"

/* Appends this node's part: the writes that wait for `key`, or for the keys with that prefix. */
void waiter_report_write(const struct queues *queues,
                         const struct caller_usage *usage,
                         struct cs_view key,
                         struct cs_buffer *out);

struct waiter_reports {
    struct cs_view parts; // one after the other
    uint32_t unreached;   // the number of members without a part
    bool names_callers;
};

/* Appends the JSON of the response. */
void waiter_report_merge(const struct waiter_reports *reports, struct cs_buffer *out);

#endif
