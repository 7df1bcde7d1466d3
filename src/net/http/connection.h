/*
 * connection.h - a client's connection: its socket, and the bytes received but not yet served.
 * With TLS, `input` holds decrypted bytes, and the functions here behave as they do without it.
 *
 * Thread: its one owner: the listener or a worker.
 */
#ifndef CONSENS_NET_HTTP_CONNECTION_H
#define CONSENS_NET_HTTP_CONNECTION_H

#include "base/limits/preauth.h"
#include "base/pool.h"
#include "net/http/http.h"
#include "net/http/ports.h"
#include "net/http/tls.h"

#include <netinet/in.h>

enum {
    // A head that does not fit is 400, so this exceeds our limit, for which we reply 414 or 431.
    CONNECTION_HEAD_BYTES_MAX = HTTP_HEAD_BYTES_MAX + HTTP_FIELDS_BYTES_MAX,
    CONNECTION_READ_PAUSE_MS = 5000, // the longest silence within a body
    CONNECTION_WRITE_PAUSE_MS = 6000,
    CONNECTION_VISITORS_MAX = 64, // a browser opens six connections
};

TAILQ_HEAD(connection_list, connection);

struct connection {                // starts zeroed, except `descriptor`
    struct preauth_entry stranger; // must come first
    TAILQ_ENTRY(connection) links;
    int descriptor;         // non-blocking
    struct port_role role;  // of the port that it came to
    bool is_new;            // nothing has been read, so it may begin with a handshake
    bool wants_tls;         // it does; the first byte is still unread
    struct tls *tls;        // or NULL
    struct cs_buffer input; // begins with the head of the current request
    size_t head_bytes;      // 0: the head is incomplete
    size_t scanned_bytes;   // of `input`, for the end of the head
    size_t taken_bytes;     // of `input` after the head, by the body
    size_t awaited_bytes;   // see connection_await_body(); or 0
    size_t reserved_bytes;  // see connection_send_at_once(); or 0
    bool may_skip_line;     // the input follows a request
    bool is_stranger;       // until a reply says otherwise (struct http_reply)
    bool is_refused;        // its caller has no share left
    bool is_visitor;        // see connection_begin_visit()
    char address[INET6_ADDRSTRLEN];
    struct share share;
    uint64_t memo; // see struct http_client
    // For its worker:
    struct job *job;  // or NULL
    uint32_t polled;  // the events
    bool has_hung_up; // the client has stopped sending
    bool is_reset;    // and reading
    struct {          // for handshakes.c
        TAILQ_ENTRY(connection) links;
        uint32_t phase;
        bool is_excess;
        bool is_polled; // its first step is over
        uint64_t since_ms;
        struct pool_job job; // has data while the pool has it
        bool has_result;     // of that job
        enum tls_step result;
    } handshake;
    // For its owner:
    uint32_t state;
    uint64_t since_ms;
    size_t counted_bytes;
};

/* Takes the descriptor, and counts it in the address's share of connections. */
struct connection *connection_new(int descriptor,
                                  struct port_role role,
                                  const char address[INET6_ADDRSTRLEN]);

/*
 * Reads what has arrived, up to the end of a head; never blocks. A head also ends where it is
 * certain to be refused. False: the client has closed the connection before a head ended. At the
 * start of a handshake, it only sets `wants_tls`.
 */
bool connection_receive_head(struct connection *connection);
/* Makes the current head count as incomplete, until `input` also holds its body. */
void connection_await_body(struct connection *connection, size_t body_bytes);
/* Whether it is plain, although its port takes only TLS. */
bool connection_lacks_tls(const struct connection *connection);
/* Whether a part of the next request has arrived. */
bool connection_has_input(const struct connection *connection);
/* The memory that this part, the state of TLS and the reserved output occupy. */
size_t connection_count_bytes(const struct connection *connection);

/*
 * A client can end TLS and leave the socket open. This reads far enough to notice that; the socket
 * then reports POLLRDHUP. False: it has read nothing, for lack of TLS or of room.
 */
bool connection_notice_end(struct connection *connection);

/* Sends once, without blocking, and returns as send() does. `tls` may be NULL. */
ssize_t connection_send(int descriptor, struct tls *tls, struct cs_view bytes);

/* The input after the head and `taken_bytes`. */
struct cs_view connection_unread(const struct connection *connection);
/* Once that is empty: reads the socket once for about `bytes` more. Returns as read() does. */
ssize_t connection_receive_body(struct connection *connection, size_t bytes);

/*
 * Sends a last reply without waiting, and enlarges the socket's buffer for that if necessary.
 * connection_destroy() then discards what the client has not taken, which the kernel would keep.
 */
bool connection_send_at_once(struct connection *connection, struct cs_view bytes);
/* The same, but it first tries the buffer as it is. False: this must be the last reply. */
bool connection_send_to_visitor(struct connection *connection, struct cs_view bytes);
/* Ends the output. Any further input is then discarded, without TLS. */
void connection_begin_closing(struct connection *connection);
/* Whether the client has yet to acknowledge a part of the reserved output. */
bool connection_is_sending(const struct connection *connection);

/*
 * A visitor is a stranger that keeps its connection, to fetch the next built-in file. Visitors are
 * not among the listener's strangers, so they have a limit of their own. False: it is reached.
 */
bool connection_begin_visit(struct connection *connection);
/* Frees its place, if it has one. connection_destroy() does that, too. */
void connection_end_visit(struct connection *connection);

/* Drops the current request from `input`. A pipelined one may then be complete already. */
void connection_end_request(struct connection *connection);

/* Closes the descriptor and frees the connection. */
void connection_destroy(struct connection *connection);

/* Starts TCP keepalive after 10 idle seconds. `limit_option` says when TCP gives up. */
void connection_keep_alive(int descriptor, int interval_s, int limit_option, int limit);

#endif
