/*
 * top_and_brake.h - the operations `callers`, `brake` and `waiters`, which concern every node's
 * memory.
 *
 * The node that gets the request passes it to the peers that it hears. Each sets the brake, if
 * there is one, and reports its callers and brakes. The response is the sum, and names the members
 * that have not reported in time. Nothing goes through the log, so no quorum is needed.
 * `waiters` gathers the reports of waiter_report.h in the same way.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ADMIN_TOP_AND_BRAKE_H
#define CONSENS_ENGINE_SERVICE_ADMIN_TOP_AND_BRAKE_H

#include "engine/service/access/brakes.h"
#include "engine/service/pending/queues.h"
#include "engine/service/pending/responder.h"

enum {
    TOP_QUERY_MS = 2000,
    WAITERS_QUERY_MS = 500, // a person waits for it before a deletion
    TOP_AND_BRAKE_MAX = 16, // beyond that, the oldest ends early
};

struct top_query {
    uint64_t id; // 0: unused
    struct requester from;
    uint32_t operation;
    bool is_admin;
    struct wait_entry entry;
    uint32_t awaited; // mask of members
    uint32_t reached;
    struct cs_buffer reports;
};

// They take no place among the waiters, which a caller may have filled.
struct top_and_brake {
    struct responder *responder;
    struct brakes *brakes;
    const struct queues *queues;
    // Any reader may ask for waiters. Those queries have the odd ids, and so displace no other.
    uint64_t last_ids[2];
    struct top_query items[2 * TOP_AND_BRAKE_MAX];
};

void top_and_brake_add(struct top_and_brake *queries,
                       const struct requester *from,
                       const struct request *request);
void top_and_brake_receive(struct top_and_brake *queries, const struct peer_note *note);
/* Responds with the reports so far, and never refuses: a brake may already be set. */
void top_and_brake_finish(struct top_and_brake *queries, struct top_query *query);

#endif
