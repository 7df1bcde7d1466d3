/*
 * inquiries.h - the operations `callers` and `brake`, which concern every node's memory.
 *
 * The node that gets the request passes it to the peers that it hears. Each sets the brake, if
 * there is one, and reports its callers and brakes. The response is the sum, and names the members
 * that have not reported in time. Nothing goes through the log, so no quorum is needed.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_INQUIRIES_H
#define CONSENS_SERVICE_INQUIRIES_H

#include "service/access/brakes.h"
#include "service/pending/responder.h"

enum {
    INQUIRY_MS = 2000,
    INQUIRIES_MAX = 16, // beyond that, the oldest ends early
};

struct inquiry {
    uint64_t id; // 0: unused
    struct requester from;
    uint64_t deadline_ms;
    uint32_t awaited; // seats
    uint32_t reached;
    struct cs_buffer reports;
};

// They take no place among the waiters, which a caller may have filled.
struct inquiries {
    struct responder *responder;
    struct brakes *brakes;
    uint64_t last_id;
    uint32_t count;
    struct inquiry items[INQUIRIES_MAX];
};

void inquiries_fini(struct inquiries *inquiries);

void inquiries_add(struct inquiries *inquiries,
                   const struct requester *from,
                   const struct request *request);
void inquiries_receive(struct inquiries *inquiries, const struct peer_note *note);
/* Ends those whose deadline is `until_ms` or earlier. */
void inquiries_expire(struct inquiries *inquiries, uint64_t until_ms);

#endif
