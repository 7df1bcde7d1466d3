/*
 * worker.h - one of civetweb's worker threads. It takes a request through parsing, admission and
 * the front's handler, and sends the reply.
 *
 * Thread: the worker's own.
 */
#ifndef CONSENS_NET_WORKER_H
#define CONSENS_NET_WORKER_H

#include "net/feed.h"
#include "net/parse.h"
#include "net/pool.h"

struct http { // shared by all workers; mutable members are atomic or have a lock
    const struct settings *settings;
    struct http_fronts fronts;
    struct certificates *certificates; // NULL: the node has no secret
    bool requires_tls;
    atomic_bool is_stopping; // each reply closes its connection
    atomic_bool is_ending;   // the time for replies is over
    atomic_uint serving_count;
    _Atomic uint64_t body_deadline_ms;
    struct pool regular;
    struct pool long_polls;
    struct queue queue;
    struct listener *listener;
    struct streams *streams;
    struct waits *waits;
    struct scaler *scaler;
    uint32_t port;
};

struct http_worker {
    struct http *http;
    void *state;      // the handler's
    void *etcd_state; // likewise; NULL until the worker first serves that port
    struct feed feed;
    struct parser parser;
    struct cs_buffer body;
    struct cs_buffer out;
    uint8_t
        client_name[TLS_NAME_BYTES]; // a copy, since a stream takes the connection's TLS
};

struct http_worker *worker_new(struct http *http, struct idle_list *idle_list);
void worker_destroy(struct http_worker *worker);

/* Serves the request that civetweb has parsed. */
void worker_serve(struct http_worker *worker, struct mg_connection *conn);

/* Replies to a request that civetweb has rejected with `status`. */
void worker_serve_error(struct http_worker *worker,
                        struct mg_connection *conn,
                        int status);

/*
 * Call when civetweb closes its connection. Serves the last request if civetweb has dropped it,
 * which happens if the target is * or absolute.
 */
void worker_end_connection(struct http_worker *worker, struct mg_connection *conn);

#endif
