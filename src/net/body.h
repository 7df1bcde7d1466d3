/*
 * body.h - reads or discards a request body, within limits of size and time.
 *
 * An unread body would be parsed as the next request.
 *
 * Thread: a worker.
 */
#ifndef CONSENS_NET_BODY_H
#define CONSENS_NET_BODY_H

#include "net/feed.h"
#include "net/parse.h"

enum {
    BODY_DISCARD_BYTES_MAX = 64 * 1024, // of a refused request, to keep its connection
    BODY_DEADLINE_MS = 30 * 1000,       // for the whole body
};

struct body {
    struct mg_connection *conn;
    struct feed *feed;
    struct framing framing;
    uint64_t counted_bytes; // in the memory budget
    bool is_pending;        // bytes may remain that are worth discarding
};

/* Replaces the contents of `out`. False: 400, 413 or 429, and the connection must close. */
bool body_read(struct body *body,
               const struct http_plan *plan,
               uint64_t deadline_ms,
               struct cs_buffer *out,
               struct refusal *refusal);

/* Returns the body's part of the memory budget. */
void body_release(struct body *body);

/* Discards a small body that arrives in time, or leaves it pending. True: the body was empty. */
bool body_discard(struct body *body, uint32_t deadline_ms);

/* Makes civetweb count a small body as read, but leaves it unread. False: civetweb expects it. */
bool body_skip(struct body *body);

#endif
