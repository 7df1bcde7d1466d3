/*
 * traffic.h - the responses that the front ends have sent since the start, for /-/metrics and
 * /-/activity.
 *
 * Thread: engine only, except traffic_count_failure().
 */
#ifndef CONSENS_PROTOCOL_WIRE_TRAFFIC_H
#define CONSENS_PROTOCOL_WIRE_TRAFFIC_H

#include "base/status.h"
#include "protocol/api/ops.h"
#include "protocol/wire/exposition.h"

enum { TRAFFIC_UNREAD = 0 }; // the operation of a message that was refused whole

struct traffic {
    uint64_t answers[OP_NUMBERS][CS_STATUS_COUNT]; // by operation and status
    // Of the served requests, from the message's arrival to its response. Refusals are fast, and
    // would make an outage look like a good latency.
    struct timings timings[OP_NUMBERS];
};

/*
 * The requests for keys and leases, on all interfaces. A request is served if the store has
 * evaluated it, even if its key is missing or its condition fails.
 */
struct traffic_sum {
    uint64_t reads; // these three were served
    uint64_t writes;
    uint64_t transactions;
    uint64_t refused; // certainly not applied
    uint64_t unknown; // of outcome
    struct timings timings;
};

/* Counts a request that a front has ended without a response from the engine. */
void traffic_count_failure(uint32_t operation, enum cs_status status);
struct traffic_sum traffic_sum_of(const struct traffic *traffic);

#endif
