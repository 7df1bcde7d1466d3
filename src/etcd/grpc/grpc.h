/*
 * grpc.h - serves gRPC and JSON on the HTTP/2 connections that the listener hands over.
 *
 * Thread: main, except grpc_take(). Each connection stays on one of its threads.
 */
#ifndef CONSENS_ETCD_GRPC_GRPC_H
#define CONSENS_ETCD_GRPC_GRPC_H

#include "etcd/api/etcd.h"

struct h2_connection; // net/http/h2_connection.h
struct http_fronts;   // net/http/http.h

struct grpc_setup {
    struct etcd *etcd;
    // Receives the numbers of connections and streams. While it has `is_catching_up`, new
    // connections wait and others get GOAWAY.
    struct progress *progress;
    const struct http_fronts
        *fronts;           // for all requests that are not gRPC; used at the start
    uint32_t asking_max;   // of those of strangers, at the engine at once
    uint32_t thread_count; // up to LIMIT_THREADS; 0 counts as 1
    bool has_strangers;    // the node demands a credential
};

/* The pointers in `setup` must outlive the result. NULL: no thread or socket is available. */
struct grpc *grpc_start(const struct grpc_setup *setup);
/* For struct http_fronts. Once the server drains, it closes the connection. Any thread. */
void grpc_take(void *grpc, struct h2_connection *h2);
/* Tells the clients to send further calls elsewhere (GOAWAY). Running calls go on. */
void grpc_drain(struct grpc *grpc);
/* Ends the remaining calls, and closes all connections. Takes up to half a second. */
void grpc_stop(struct grpc *grpc);
/* After grpc_stop(), once no thread can call grpc_take(). */
void grpc_destroy(struct grpc **grpc);

#endif
