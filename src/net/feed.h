/*
 * feed.h - supplies one civetweb worker with requests, as if they all came over one connection.
 *
 * civetweb gets exactly the head of a request, and then only the body bytes that it asks for. So
 * its buffer is empty after a request, and the next may come from another client. If there is any
 * doubt about that, civetweb gets end-of-file, and starts again with an empty buffer.
 *
 * Thread: a worker.
 */
#ifndef CONSENS_NET_FEED_H
#define CONSENS_NET_FEED_H

#include "net/listener.h"

struct feed { // starts zeroed, except the first five
    struct listener *listener;
    struct queue *queue;
    struct idle_list *idle_list;
    const atomic_uint *serving_count; // of all workers
    const atomic_bool *is_ending;     // once true, nothing blocks
    struct connection *serving;       // has the current request; or NULL
    struct connection *kept;          // had the last request; or NULL
    struct connection *admitted;      // has the next request, from pool_leave(); or NULL
    const char *buffer;               // civetweb's, where the head begins
    size_t fed_bytes;                 // of the head
    uint64_t body_until_ms;           // the deadline for reading from the socket
    bool is_client_busy;              // its request came soon after the last reply
    bool is_skipping;                 // civetweb gets zeros in place of the body
    bool is_at_end;                   // until feed_restart()
    bool is_dismissed;                // no further request will come
};

/* civetweb's recv(), for seam.h. Without a current request, it waits for one. */
size_t feed_read(void *feed, void *out, size_t bytes);
/* Sends a part of the reply. False: the connection is useless. */
bool feed_write(const struct feed *feed, struct cs_view bytes);
/* The same, but fails instead of waiting for the client. */
bool feed_write_at_once(const struct feed *feed, struct cs_view bytes);

/* Ends a request that civetweb has read to its last byte, and keeps its connection open. */
void feed_keep(struct feed *feed);
/* The same, but the connection passes to the caller, with the request still in its input. */
struct connection *feed_postpone(struct feed *feed);
/* Ends any request. Its connection passes to the caller, and civetweb must close its own. */
struct connection *feed_release(struct feed *feed);
/* Call when civetweb closes its connection. */
void feed_restart(struct feed *feed);

#endif
