/*
 * socket.h - helpers for ZeroMQ sockets and their connections. The options do not depend on user
 * input, so a rejected one is a bug.
 *
 * Thread: the one that owns the socket.
 */
#ifndef CONSENS_BASE_SOCKET_H
#define CONSENS_BASE_SOCKET_H

#include "base/bytes.h"
#include "base/check.h"

#include <stddef.h>
#include <stdint.h>
#include <zmq.h>

static inline void socket_set(void *socket, int option, int value)
{
    CHECK(zmq_setsockopt(socket, option, &value, sizeof value) == 0);
}

/* A larger frame closes its connection. */
static inline void socket_limit_frames(void *socket, int64_t bytes)
{
    CHECK(zmq_setsockopt(socket, ZMQ_MAXMSGSIZE, &bytes, sizeof bytes) == 0);
}

/*
 * Enables TCP keepalive. A node sends no ZeroMQ heartbeats: libzmq 4.3.4 aborts the process if one
 * is due on a connection that broke while its queue was full ("Assertion failed: !_io_error").
 */
static inline void socket_keep_alive(void *socket)
{
    socket_set(socket, ZMQ_TCP_KEEPALIVE, 1);
    socket_set(socket, ZMQ_TCP_KEEPALIVE_IDLE, 10); // seconds until the first probe,
    socket_set(socket, ZMQ_TCP_KEEPALIVE_INTVL, 5); // between probes,
    socket_set(socket, ZMQ_TCP_KEEPALIVE_CNT, 3);   // and unanswered probes
}

/*
 * Connects a DEALER without queue limits to an inproc endpoint, and adds it to the epoll instance
 * `poll` (-1: to none). It is edge-triggered, and sending may consume an edge, so drain the socket
 * after that. NULL: no socket is left.
 */
void *
socket_dealer_open(void *zmq_context, const char *endpoint, int poll, void *event_data);
/* Call it before closing `poll`. Accepts NULL. */
void socket_dealer_close(void *socket, int poll);

/* Sends without blocking. Takes the message, even if it fails. */
bool socket_send_message(void *socket, zmq_msg_t *message);
/* Sends without a copy and without blocking. Takes the buffer's memory, even if it fails. */
bool socket_send_buffer(void *socket, struct cs_buffer *buffer);

/* Explains an error of zmq_bind(). `what` names the endpoint's setting ("peer", "client"). */
void bind_error_format(const char *what,
                       const char *endpoint,
                       int error,
                       char *out_text,
                       size_t text_bytes);

/*
 * Asks the kernel whether the other end of a TCP connection has disconnected; the thread that reads
 * the connection may notice only later. True if the peer has shut down its sending half or reset
 * the connection, or if the descriptor is closed. A descriptor of 0 or less means no connection and
 * yields false. Any thread may call this.
 */
bool has_hung_up(int descriptor);

/* The kernel's cookie (SO_COOKIE). 0: the descriptor is no socket. */
uint64_t socket_identity(int descriptor);

/* Makes close() reset the connection. Otherwise the kernel keeps its output for minutes. */
void socket_discard_on_close(int descriptor);

struct sockaddr_storage;
enum { SOCKET_HOST_BYTES = 46 }; // INET6_ADDRSTRLEN
/* The IP address of an accepted client, or "unix". A mapped IPv4 address is written as IPv4. */
void socket_format_host(const struct sockaddr_storage *address,
                        char out[SOCKET_HOST_BYTES]);

#endif
