/*
 * undecided.h - copies of the requests whose credential this node can neither accept nor refuse yet
 * (U2). Strangers can fill only this small table, not that of the pending requests.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_UNDECIDED_H
#define CONSENS_SERVICE_UNDECIDED_H

#include "api/request.h"
#include "base/limits.h"

#include <bsd/sys/queue.h>

enum { UNDECIDED_MAX = 32, UNDECIDED_BYTES_MAX = 4 * LIMIT_COMMAND_BYTES };

struct undecided_request {
    TAILQ_ENTRY(undecided_request) links; // for a holder other than the table
    uint64_t client;
    uint64_t barrier_id;
    uint64_t arrival_ms;
    uint64_t deadline_ms;
    struct request request; // its views point into `data`
    size_t bytes;
    uint8_t data[];
};

TAILQ_HEAD(undecided_list, undecided_request);

struct undecided {
    struct undecided_request *requests[UNDECIDED_MAX]; // oldest first
    uint32_t count;
    size_t bytes;
};

/* A copy that is in no table. The caller sets the other fields, and frees it. */
struct undecided_request *undecided_copy(const struct request *request);

void undecided_fini(struct undecided *undecided);
/* Copies the request; the caller sets the other fields. NULL: the table is full. */
struct undecided_request *undecided_add(struct undecided *undecided,
                                        const struct request *request);
/* Removes a request from the table. The caller frees it. */
struct undecided_request *undecided_take(struct undecided *undecided, uint32_t index);

#endif
