/*
 * listener.h - one thread accepts all connections, and holds each while none of its requests is
 * being served. Once a whole head has arrived, it gives the connection to a worker. A
 * connection of the etcd port that begins HTTP/2 becomes an h2_connection instead, and no longer
 * counts.
 *
 * At the limit of connections, each new one replaces one that the listener holds:
 * 1. the oldest stranger of an address above its share (preauth.h);
 * 2. the oldest stranger or closing connection, if all strangers together exceed one share;
 * 3. otherwise the one that has waited longest, so that idle clients cannot lock out new ones.
 *    Among idle ones, those of the address with the most connections go first.
 * Below the limit the share does not apply, so that a proxy can open many connections at once.
 *
 * Thread: any; one thread starts, stops and destroys.
 */
#ifndef CONSENS_NET_HTTP_LISTENER_H
#define CONSENS_NET_HTTP_LISTENER_H

#include "net/http/connection.h"

struct listener_limits {
    uint32_t
        connections; // with those that workers hold; fewer if files or memory are short
    uint32_t address_share; // of strangers
    uint32_t grace_ms;      // a connection that has waited less is not replaced
    uint32_t handshakes;    // that have begun; further ones wait
    uint32_t stalled_ms;    // after which a handshake yields its place to a waiting one
    uint32_t handshake_ms;  // from when it gets a place to its end
    uint32_t idle_ms;       // until the first byte of a request; to take reserved output
    uint32_t first_head_ms; // from there to the end of the head
    uint32_t later_head_ms; // the same on a reused connection
    uint32_t closing_ms;    // for the client to close after the last reply
    // The memory of strangers, except for handshakes. As much again for the incomplete heads of
    // other connections, and for reserved output. Beyond each, the oldest of that kind is closed.
    size_t partial_bytes;
    uint32_t handshake_threads; // up to 1: the listener computes them itself
};

struct listener_workers { // any thread may call these; they must not block
    /* Takes a connection whose head has arrived. */
    void (*take)(void *context, struct connection *connection);
    void *context;
    /* Needed only with a port of etcd's API. */
    void (*take_h2)(void *context, struct h2_connection *h2);
    void *h2_context;
};

/*
 * Takes the listening sockets, even on failure. `certificates` is NULL if no port allows TLS.
 * NULL: no thread or descriptor is available.
 */
struct listener *listener_start(const struct ports *ports,
                                const struct listener_limits *limits,
                                struct certificates *certificates,
                                const struct listener_workers *workers);
/* Ends the thread and closes the ports. Workers may still return their connections. */
void listener_stop(struct listener *listener);
/* After listener_stop(), once no worker has a connection. */
void listener_destroy(struct listener **listener);
uint32_t listener_count_strangers(struct listener *listener);

/* ---- a worker or a stream returns its connection by one of these ------------------- */

/* Waits for the next request, which may have arrived in part or in whole. */
void listener_keep(struct listener *listener, struct connection *connection);
/* Closes it, but first discards input: unread bytes cause a reset, which can destroy the reply. */
void listener_drain(struct listener *listener, struct connection *connection);
/* Closes the descriptor at once. A duplicate of it stays usable. */
void listener_drop(struct listener *listener, struct connection *connection);

#endif
