/*
 * body.h - collects a request body without blocking, within limits of size, time and memory.
 *
 * An unread body would be parsed as the next request.
 *
 * Thread: a worker.
 */
#ifndef CONSENS_NET_HTTP_BODY_H
#define CONSENS_NET_HTTP_BODY_H

#include "net/http/chunks.h"
#include "net/http/parse.h"

enum {
    BODY_DISCARD_BYTES_MAX = 64 * 1024, // of a refused request, to keep its connection
    BODY_DEADLINE_MS = 30 * 1000,       // for the whole body
};

struct body { // starts zeroed, except `framing`
    struct framing framing;
    struct cs_buffer data;
    struct chunks chunks;
    const char *name; // for error messages; NULL: it has not begun
    uint64_t bytes_max;
    uint64_t deadline_ms; // after `began_ms`; 0: only what has arrived is read
    uint64_t began_ms;
    uint64_t active_ms;
    struct caller_key caller;
    struct share reservation; // of a large body
    uint64_t reserved_bytes;  // the same in the memory budget
    bool has_progress;        // since `active_ms`
    bool is_whole;
};

/* The memory that it can take while it arrives, before it needs a reservation. */
uint64_t body_count_unreserved(const struct body *body);
/* False: 413, and the connection must close. */
bool body_begin(struct body *body,
                const struct http_plan *plan,
                uint64_t deadline_ms,
                struct refusal *refusal);
/*
 * Reads a bounded part. Repeat it when the socket is readable, and several times a second. If it
 * fails, with 400, 413 or 429, the connection must close.
 */
enum http_step
body_receive(struct body *body, struct connection *connection, struct refusal *refusal);
/* Frees the data, and returns its part of the memory budget. */
void body_fini(struct body *body);

#endif
