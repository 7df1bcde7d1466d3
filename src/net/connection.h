/*
 * connection.h - a client's connection: its socket, and the bytes received but not yet served.
 * With TLS, `input` holds decrypted bytes, and the functions here behave as they do without it.
 *
 * Thread: its one owner: the listener, a worker, or whoever holds its request while it waits.
 */
#ifndef CONSENS_NET_CONNECTION_H
#define CONSENS_NET_CONNECTION_H

#include "net/http.h"
#include "net/strangers.h"
#include "net/tls.h"

#include <netinet/in.h>

enum {
    // A head that does not fit is 400, so this exceeds our limit, for which we reply 414 or 431.
    CONNECTION_HEAD_BYTES_MAX = HTTP_HEAD_BYTES_MAX + HTTP_FIELDS_BYTES_MAX,
    CONNECTION_READ_PAUSE_MS = 5000, // the longest silence within a body
    CONNECTION_WRITE_PAUSE_MS = 6000,
};

TAILQ_HEAD(connection_list, connection);

struct connection {           // starts zeroed, except `descriptor`
    struct stranger stranger; // must come first
    TAILQ_ENTRY(connection) links;
    int descriptor;         // non-blocking
    bool is_etcd;           // it came to the etcd port
    bool is_new;            // nothing has been read, so it may begin with a handshake
    bool wants_tls;         // it does; the first byte is still unread
    struct tls *tls;        // or NULL
    struct cs_buffer input; // begins with the head of the current request
    size_t head_bytes;      // 0: the head is incomplete
    size_t scanned_bytes;   // of `input`, for the end of the head
    size_t taken_bytes;     // of `input` after the head, by the body
    size_t awaited_bytes;   // see connection_await_body(); or 0
    size_t reserved_bytes;  // see connection_reserve_output(); or 0
    uint64_t replied_ms;    // 0: never
    bool is_stranger;       // until a reply says otherwise (struct http_reply)
    char address[INET6_ADDRSTRLEN];
    // Of a request that waits without a worker, and is then parsed again:
    struct pool *pool; // has admitted it; or NULL
    bool is_overdue;   // was not admitted in time
    struct http_wait *wait;
    struct cs_buffer body; // with `wait`
    struct {               // for handshakes.c
        TAILQ_ENTRY(connection) links;
        uint32_t phase;
        uint64_t since_ms;
    } handshake;
    // For its owner:
    uint32_t state;
    uint64_t since_ms;
    size_t counted_bytes;
};

struct http_client {
    int descriptor;
    struct connection *secure; // NULL without TLS
    bool may_half_close; // otherwise a client that stops sending counts as disconnected
    size_t sent_bytes;   // of the reply, as a probe
};

/*
 * Reads what has arrived, up to the end of a head; never blocks. A head also ends where it is
 * certain to be refused. False: the client has closed the connection before a head ended. At the
 * start of a handshake, it only sets `wants_tls`.
 */
bool connection_receive_head(struct connection *connection);
/* Makes the current head count as incomplete, until `input` also holds its body. */
void connection_await_body(struct connection *connection, size_t body_bytes);
/* Whether a part of the next request has arrived. */
bool connection_has_input(const struct connection *connection);
/* The memory that this part, the state of TLS and the reserved output occupy. */
size_t connection_count_bytes(const struct connection *connection);

/*
 * A client can end TLS and leave the socket open. This reads far enough to notice that; the socket
 * then reports POLLRDHUP. Does nothing without TLS.
 */
void connection_notice_end(struct connection *connection);

/* Sends once, without blocking, and returns as send() does. `tls` may be NULL. */
ssize_t connection_send(int descriptor, struct tls *tls, struct cs_view bytes);

/*
 * Reads up to `bytes` that follow the head. Returns 0 at end-of-file, after a pause, or once
 * `until_ms` has passed or *is_ending is true. Bytes that are already in `input` are always read.
 */
size_t connection_read(struct connection *connection,
                       void *out,
                       size_t bytes,
                       uint64_t until_ms,
                       const atomic_bool *is_ending);

/*
 * Enlarges the socket's buffer, if necessary, so that it takes a last reply of this size at once.
 * connection_destroy() then discards what the client has not taken, which the kernel would keep.
 */
void connection_reserve_output(struct connection *connection, size_t bytes);
/* Ends the output. Any further input is then discarded, without TLS. */
void connection_begin_closing(struct connection *connection);
/* Whether the client has yet to acknowledge a part of the reserved output. */
bool connection_is_sending(const struct connection *connection);

/* False: the client has gone or does not read, or *is_ending became true while it waited. */
bool connection_write(const struct connection *connection,
                      struct cs_view bytes,
                      const atomic_bool *is_ending);

/* Drops the current request from `input`. A pipelined one may then be complete already. */
void connection_end_request(struct connection *connection);

/* Closes the descriptor and frees the connection. */
void connection_destroy(struct connection *connection);

/* Starts TCP keepalive after 10 idle seconds. `limit_option` says when TCP gives up. */
void connection_keep_alive(int descriptor, int interval_s, int limit_option, int limit);

#endif
