/*
 * traffic.h - the responses that the front ends have sent since the start, for /-/metrics.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_PROTOCOL_WIRE_TRAFFIC_H
#define CONSENS_PROTOCOL_WIRE_TRAFFIC_H

#include "base/status.h"
#include "protocol/api/ops.h"
#include "protocol/wire/exposition.h"

struct traffic {
    // By operation and status. Operation 0: messages that were refused whole.
    uint64_t answers[OP_NUMBERS][CS_STATUS_COUNT];
    struct timings timings[OP_NUMBERS]; // from the message's arrival to its response
};

#endif
