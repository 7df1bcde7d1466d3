/*
 * h2_connection.h - a connection of the etcd port that has begun HTTP/2, and has left the listener.
 * It is a non-blocking stream of bytes, with or without TLS.
 *
 * Thread: its one owner.
 */
#ifndef CONSENS_NET_HTTP_H2_CONNECTION_H
#define CONSENS_NET_HTTP_H2_CONNECTION_H

#include "base/limits/resources.h"
#include "net/http/tls.h"

#include <netinet/in.h>

#include <bsd/sys/queue.h>

struct connection;

struct h2_connection {
    uint32_t pass_count; // for its owner: the threads that have had no room for it
    STAILQ_ENTRY(h2_connection) links; // for its owner
    int descriptor;
    struct tls *tls;        // or NULL
    struct cs_buffer input; // has been read already, and begins with the preface
    char address[INET6_ADDRSTRLEN];
    struct share share;
    struct cs_view client_name; // as in struct http_request
    uint8_t name_bytes[TLS_NAME_BYTES];
};

/* Whether its first request head is the start of HTTP/2's preface, and its port takes that. */
bool h2_connection_is_wanted(const struct connection *connection);
/* Takes the socket, TLS and input out of the connection, and starts TCP keepalive. */
struct h2_connection *h2_connection_new(struct connection *connection);
/* Closes the socket. */
void h2_connection_destroy(struct h2_connection **h2);

/* Reads the socket at most once, and appends to `out`. False: the client has disconnected. */
bool h2_connection_receive(struct h2_connection *h2, struct cs_buffer *out);
/*
 * Sends what the socket takes, and removes that from *bytes. The next call must begin with the
 * rest. False: the client has disconnected.
 */
bool h2_connection_send(struct h2_connection *h2, struct cs_view *bytes);
/* Ends the output. The client can still send. */
void h2_connection_end(struct h2_connection *h2);

#endif
