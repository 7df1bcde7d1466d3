/*
 * feed.h - lets civetweb parse the heads of a worker's connections, as if they all came over one.
 * Its recv() is the worker's event loop, which returns when a head has arrived.
 *
 * civetweb gets exactly the head of a request, and filler in place of a small body. So its buffer
 * is empty after a request, and the next may come from another client. If there is any doubt about
 * that, civetweb gets end-of-file, and starts again with an empty buffer. Neither affects the
 * client's connection.
 *
 * Thread: a worker.
 */
#ifndef CONSENS_NET_HTTP_FEED_H
#define CONSENS_NET_HTTP_FEED_H

#include "net/http/worker.h"

enum feed_test { FEED_UNTESTED, FEED_TESTING, FEED_PASSED, FEED_MISREAD, FEED_BYPASSED };

struct feed { // starts zeroed, except `worker`
    struct worker *worker;
    _Atomic int test; // enum feed_test: the first heads are those of probe.h
    atomic_uint probe_index;
    struct connection probe;
    struct connection *serving; // has the head that civetweb is parsing; or NULL
    size_t fed_bytes;           // of that head
    size_t early_bytes;         // of filler, which follows that head in the same read
    bool is_skipping;           // civetweb gets filler
    bool is_at_end;             // until civetweb closes its connection
    bool is_dismissed;          // no further request will come
    struct parser parser;
    ptrdiff_t moved_bytes;       // see probe_find_fields()
    struct mg_request_info info; // a copy in our layout, if the fields have moved
    char filler[16 * 1024];      // for a larger body, a new connection costs less
};

/* civetweb's recv(), for seam.h. */
size_t feed_read(void *feed, void *out, size_t bytes);

/* Begins the request that civetweb has parsed. */
void feed_serve(struct feed *feed, struct mg_connection *conn);
/* Begins a request that civetweb has rejected with `status`. */
void feed_serve_error(struct feed *feed, struct mg_connection *conn, int status);
/*
 * Call when civetweb closes its connection. Begins the last request if civetweb has dropped it,
 * which happens if the target is * or absolute.
 */
void feed_end_connection(struct feed *feed, struct mg_connection *conn);

#endif
