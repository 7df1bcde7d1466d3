/*
 * conn_monitor.h - reports connections that open and close, and closes two kinds that libzmq would
 * keep.
 *
 * Excess connections: libzmq accepts every connection. One beyond its address's share of the open
 * files or of the memory budget (B5) is shut down as soon as libzmq reports it, and its
 * client reconnects later.
 *
 * Dead connections: a host that loses power or its network never closes them. TCP keepalive detects
 * idle ones within 25 s, but TCP retransmits a response in flight for about 15 minutes.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_FRONT_ZMQ_CONN_MONITOR_H
#define CONSENS_FRONT_ZMQ_CONN_MONITOR_H

#include "base/bytes.h"
#include "base/limits/socket_memory.h"
#include "base/poll_set.h"

#include <stdint.h>

// libzmq's buffers and pipes, and the router's record of the client.
enum { CONN_MONITOR_CONNECTION_BYTES = 40 * 1024 + SOCKET_MEMORY_IDLE_BYTES };

struct conn_monitor {
    struct polled_socket *socket;
    struct polled_socket events; // receives libzmq's events
    struct cs_buffer shares;    // a struct share for each descriptor; empty: it is closed
    uint64_t counted_bytes;     // in MEMORY_CONNECTIONS
    uint64_t closed_count;      // since the last log line
    _Atomic uint64_t logged_ms; // time of that log line
    uint32_t silent_ms;         // a client that acknowledges nothing for so long is dead
    uint32_t highest;           // the highest descriptor of any connection so far
    uint32_t next;              // the next descriptor to scan
    uint64_t scan_at_ms;
    uint64_t shed_at_ms;
};

/* Call this before the ROUTER is bound. */
bool conn_monitor_open(struct conn_monitor *monitor,
                       void *zmq_context,
                       struct polled_socket *socket);
/* Call this before the ROUTER is closed. */
void conn_monitor_close(struct conn_monitor *monitor);

struct conn_event {
    uint32_t descriptor;
    bool has_ended; // false: the connection was accepted
};

/* Takes libzmq's next event. False: none is queued. */
bool conn_monitor_take(struct conn_monitor *monitor, struct conn_event *out_event);
/* Closes a connection of this port. libzmq then reports its end. */
void conn_monitor_shut_down(const struct conn_monitor *monitor, int descriptor);
/* Scans the next few connections and closes those of dead clients. */
void conn_monitor_close_dead(struct conn_monitor *monitor, uint64_t now_ms);
/* Closes a few of the connections that limit_must_shed() names. */
void conn_monitor_shed(struct conn_monitor *monitor, uint64_t now_ms);

#endif
