/*
 * top_and_brake.h - the operations `callers` and `brake`, which concern every node's memory.
 *
 * The node that gets the request passes it to the peers that it hears. Each sets the brake, if
 * there is one, and reports its callers and brakes. The response is the sum, and names the members
 * that have not reported in time. Nothing goes through the log, so no quorum is needed.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ADMIN_TOP_AND_BRAKE_H
#define CONSENS_ENGINE_SERVICE_ADMIN_TOP_AND_BRAKE_H

#include "engine/service/access/brakes.h"
#include "engine/service/pending/responder.h"

enum {
    TOP_QUERY_MS = 2000,
    TOP_AND_BRAKE_MAX = 16, // beyond that, the oldest ends early
};

struct top_query {
    uint64_t id; // 0: unused
    struct requester from;
    bool is_brake;
    struct wait_entry entry;
    uint32_t awaited; // mask of members
    uint32_t reached;
    struct cs_buffer reports;
};

// They take no place among the waiters, which a caller may have filled.
struct top_and_brake {
    struct responder *responder;
    struct brakes *brakes;
    uint64_t last_id;
    struct top_query items[TOP_AND_BRAKE_MAX];
};

void top_and_brake_add(struct top_and_brake *queries,
                       const struct requester *from,
                       const struct request *request);
void top_and_brake_receive(struct top_and_brake *queries, const struct peer_note *note);
/* Responds with the reports so far, and never refuses: a brake may already be set. */
void top_and_brake_finish(struct top_and_brake *queries, struct top_query *query);

#endif
