/*
 * server.h - the state that the server's threads share.
 *
 * Thread: any; mutable members are atomic or have a lock.
 */
#ifndef CONSENS_NET_HTTP_SERVER_H
#define CONSENS_NET_HTTP_SERVER_H

#include "net/http/listener.h"

enum { SERVER_WORKERS_MAX = 8 };

struct http {
    const struct settings *settings;
    struct http_fronts fronts;
    struct certificates *certificates; // NULL: no port takes TLS
    atomic_bool is_stopping;           // each reply closes its connection
    atomic_bool is_ending;             // the time for replies is over
    _Atomic uint64_t body_deadline_ms;
    atomic_uint free_count; // of the requests that admission.h has let in without a share
    struct worker *workers[SERVER_WORKERS_MAX];
    uint32_t worker_count;
    atomic_uint next_worker; // gets the next connection
    struct listener *listener;
    struct streams *streams;
    struct civetweb_threads *threads;
    uint32_t port;
};

#endif
