/*
 * top_json.h - the JSON of the operations `callers` and `brake` (config/docs/admin-api.md).
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_TOP_JSON_H
#define CONSENS_PROTOCOL_WIRE_TOP_JSON_H

#include "base/bytes.h"
#include "base/error.h"

enum {
    TOP_JSON_BYTES_MAX =
        1024, // of a brake's JSON: every release takes so much in a frame
    TOP_JSON_CALLERS_MAX = 100,
    BRAKE_CALLER_BYTES = 320,
    BRAKE_RATE_MAX = 1000 * 1000,
    BRAKE_SECONDS_MAX = 24 * 3600,
};

struct brake_order {
    char caller[BRAKE_CALLER_BYTES]; // USER, ADDRESS or USER@ADDRESS
    uint64_t rate;                   // requests per second, on each node
    uint64_t seconds;                // 0 removes the brake
};

/* An IPv6 address gets the spelling that the ports use. */
bool brake_order_read(struct cs_view json,
                      struct brake_order *out,
                      struct error *out_error);

/* Orders the callers. A leak does no work, so 2 kB of memory count as a microsecond. */
static inline uint64_t
top_json_load_of(uint64_t work_us, uint64_t held_bytes, uint64_t waiting)
{
    return work_us + held_bytes / 2000 + waiting;
}

/* Appends the sum of the nodes' reports, which take a line each. Malformed ones add nothing. */
void top_json_merge(struct cs_view reports, struct cs_buffer *out);

#endif
