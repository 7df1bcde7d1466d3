/*
 * status.h - responses from the node's own view: /-/status, /-/members, /-/ready, /-/metrics
 * and /-/whoami.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_REPORTS_STATUS_H
#define CONSENS_ENGINE_SERVICE_REPORTS_STATUS_H

#include "engine/service/reports/node_stats.h"
#include "engine/service/reports/overview.h"
#include "engine/service/results/history_misses.h"

struct status_facts {
    const struct replica *replica;
    const struct service_settings *settings;
    // These four are filled in only for the operations that need the right `monitor`.
    const struct security_stats *stats;
    const struct overview *overview;
    struct cs_view warnings; // of warnings_collect()
    uint32_t warning_count;
    const struct callers *callers;
    const struct history_misses *misses;
    const struct user *user; // that asks; NULL: none
    uint32_t requests_waiting;
    uint32_t watches;
    uint32_t brakes;
    uint32_t anonymous_open; // the waiting requests and watches without a credential
    uint64_t reads_answered;
    uint64_t requests_refused;
    uint32_t writes_pending;
    uint64_t writes_failed;
};

/* `operation` is of the kind OP_IS_LOCAL. Returns the status of the response. */
enum cs_status
status_write(const struct status_facts *facts, uint32_t operation, struct cs_buffer *out);

#endif
