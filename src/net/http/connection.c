#include "net/http/connection.h"

#include "base/alloc.h"
#include "base/limits/descriptors.h"
#include "base/limits/socket_memory.h"
#include "base/socket.h"

#include <errno.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum {
    PIECE_BYTES = 4096,
    SMALL_REPLY_BYTES = 4096, // fits the smallest send buffer
    BODY_PIECE_BYTES = 64 * 1024,
};

static atomic_uint visitor_count;

struct connection *connection_new(int descriptor,
                                  struct port_role role,
                                  const char address[INET6_ADDRSTRLEN])
{
    struct connection *connection = alloc_zeroed(1, sizeof *connection);
    connection->descriptor = descriptor;
    connection->role = role;
    memcpy(connection->address, address, sizeof connection->address);
    connection->share =
        limit_hold(&(struct limit_claim){RESOURCE_CONNECTIONS, .use = DESCRIPTORS_HTTP,
                                         .caller = {view_of_text(connection->address),
                                                    .connection = (uint32_t)descriptor}});
    return connection;
}

void connection_destroy(struct connection *connection)
{
    // First, because the next connection with this descriptor would join its counter.
    limit_return(&connection->share);
    connection_end_visit(connection);
    tls_destroy(connection->tls);
    if (connection_is_sending(connection)) {
        socket_discard_on_close(connection->descriptor);
    }
    if (connection->descriptor >= 0) { // unless an h2_connection has taken it
        socket_memory_close(connection->descriptor);
    }
    buffer_fini(&connection->input);
    free(connection);
}

bool connection_begin_visit(struct connection *connection)
{
    unsigned count = atomic_load(&visitor_count);
    while (!connection->is_visitor && count < CONNECTION_VISITORS_MAX) {
        connection->is_visitor =
            atomic_compare_exchange_weak(&visitor_count, &count, count + 1);
    }
    return connection->is_visitor;
}

void connection_end_visit(struct connection *connection)
{
    if (connection->is_visitor) {
        connection->is_visitor = false;
        (void)atomic_fetch_sub(&visitor_count, 1);
    }
}

/* ---- the head ---------------------------------------------------------------------- */

// Follows civetweb, which stops at an empty line or a control character.
static bool ends_head(const uint8_t *head, size_t index)
{
    uint8_t byte = head[index];
    if (byte == '\n') {
        return (index >= 1 && head[index - 1] == '\n') ||
               (index >= 3 && memcmp(head + index - 3, "\r\n\r", 3) == 0);
    }
    return (byte < ' ' && byte != '\r' && byte != '\t') || byte == 0x7f;
}

// Some clients send one CR LF after a body (RFC 9112, 2.2).
static void maybe_skip_line(struct connection *connection)
{
    struct cs_buffer *input = &connection->input;
    if (connection->may_skip_line && input->bytes >= 2) {
        connection->may_skip_line = false;
        if (memcmp(input->data, "\r\n", 2) == 0) {
            input->bytes -= 2;
            memmove(input->data, input->data + 2, input->bytes);
            connection->scanned_bytes = 0;
        }
    }
}

static void scan(struct connection *connection)
{
    const struct cs_buffer *input = &connection->input;
    maybe_skip_line(connection);
    if (input->bytes < connection->awaited_bytes) {
        return;
    }
    for (size_t i = connection->scanned_bytes; i < input->bytes; i++) {
        if (ends_head(input->data, i) || i + 1 == CONNECTION_HEAD_BYTES_MAX) {
            connection->head_bytes = i + 1;
            return;
        }
    }
    connection->scanned_bytes = input->bytes;
}

// Appends to the input. Returns as read() does.
static ssize_t receive_piece(struct connection *connection)
{
    if (connection->tls != nullptr) {
        return tls_receive(connection->tls, &connection->input);
    }
    uint8_t piece[PIECE_BYTES];
    ssize_t got = read(connection->descriptor, piece, sizeof piece);
    buffer_append(&connection->input, piece, got > 0 ? (size_t)got : 0);
    return got;
}

// False: the client has closed the connection.
static bool peek_first_byte(struct connection *connection)
{
    uint8_t first = 0;
    ssize_t got = recv(connection->descriptor, &first, 1, MSG_PEEK);
    connection->wants_tls = got == 1 && first == TLS_FIRST_BYTE;
    connection->is_new = got != 1 || connection->wants_tls;
    return got == 1 || (got < 0 && errno == EAGAIN);
}

bool connection_receive_head(struct connection *connection)
{
    if (connection->is_new) {
        bool is_open = peek_first_byte(connection);
        if (connection->is_new) {
            return is_open;
        }
    }
    while (connection->head_bytes == 0) {
        ssize_t got = receive_piece(connection);
        if (got <= 0) {
            return got < 0 && errno == EAGAIN;
        }
        scan(connection);
    }
    return true;
}

void connection_await_body(struct connection *connection, size_t body_bytes)
{
    connection->awaited_bytes = connection->head_bytes + body_bytes;
    connection->head_bytes = 0;
}

bool connection_lacks_tls(const struct connection *connection)
{
    return connection->tls == nullptr && connection->role.requires_tls;
}

bool connection_has_input(const struct connection *connection)
{
    return connection->input.bytes > 0 ||
           (connection->tls != nullptr && tls_has_partial_input(connection->tls));
}

size_t connection_count_bytes(const struct connection *connection)
{
    size_t bytes = connection->input.capacity_bytes + connection->reserved_bytes;
    if (connection->tls != nullptr) {
        bytes += TLS_STATE_BYTES;
        bytes += tls_has_partial_input(connection->tls) ? TLS_PARTIAL_BYTES : 0;
    }
    return bytes;
}

void connection_begin_closing(struct connection *connection)
{
    tls_destroy(connection->tls);
    connection->tls = nullptr;
    (void)shutdown(connection->descriptor, SHUT_WR);
    buffer_fini(&connection->input);
}

void connection_end_request(struct connection *connection)
{
    struct cs_buffer *input = &connection->input;
    size_t used_bytes = connection->head_bytes + connection->taken_bytes;
    input->bytes -= used_bytes;
    memmove(input->data, input->data + used_bytes, input->bytes);
    connection->head_bytes = 0;
    connection->scanned_bytes = 0;
    connection->taken_bytes = 0;
    connection->awaited_bytes = 0;
    connection->may_skip_line = true;
    scan(connection);
}

/* ---- the body and the reply -------------------------------------------------------- */

struct cs_view connection_unread(const struct connection *connection)
{
    size_t used_bytes = connection->head_bytes + connection->taken_bytes;
    return view_of(connection->input.data + used_bytes,
                   connection->input.bytes - used_bytes);
}

ssize_t connection_receive_body(struct connection *connection, size_t bytes)
{
    struct cs_buffer *input = &connection->input;
    input->bytes = connection->head_bytes;
    connection->taken_bytes = 0;
    if (connection->tls != nullptr || bytes <= PIECE_BYTES) {
        return receive_piece(connection);
    }
    bytes = bytes < BODY_PIECE_BYTES ? bytes : BODY_PIECE_BYTES;
    ssize_t got = read(connection->descriptor, buffer_extend(input, bytes), bytes);
    input->bytes -= bytes - (got > 0 ? (size_t)got : 0);
    return got;
}

ssize_t connection_send(int descriptor, struct tls *tls, struct cs_view bytes)
{
    return tls != nullptr
               ? tls_send(tls, bytes)
               : send(descriptor, bytes.data, bytes.bytes, MSG_NOSIGNAL | MSG_DONTWAIT);
}

static void reserve_output(struct connection *connection, size_t bytes)
{
    // The kernel counts its own overhead, and allocates only what is written.
    const int room = 2 * HTTP_STRANGER_BODY_BYTES_MAX;
    if (bytes > SMALL_REPLY_BYTES) {
        connection->reserved_bytes = bytes;
        socket_memory_remove(connection->descriptor); // the listener limits these
        (void)setsockopt(connection->descriptor, SOL_SOCKET, SO_SNDBUF, &room,
                         sizeof room);
        (void)setsockopt(connection->descriptor, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &room,
                         sizeof room);
    }
}

bool connection_is_sending(const struct connection *connection)
{
    int queued = 0; // the FIN counts as one byte
    return connection->reserved_bytes > 0 &&
           ioctl(connection->descriptor, SIOCOUTQ, &queued) == 0 && queued > 1;
}

// Returns the rest, which the socket has not taken.
static struct cs_view fill_socket(struct connection *connection, struct cs_view bytes)
{
    while (bytes.bytes > 0) {
        ssize_t sent = connection_send(connection->descriptor, connection->tls, bytes);
        if (sent <= 0) {
            break;
        }
        bytes = view_of(bytes.data + sent, bytes.bytes - (size_t)sent);
    }
    return bytes;
}

bool connection_send_at_once(struct connection *connection, struct cs_view bytes)
{
    reserve_output(connection, bytes.bytes);
    return fill_socket(connection, bytes).bytes == 0;
}

bool connection_send_to_visitor(struct connection *connection, struct cs_view bytes)
{
    struct cs_view rest = fill_socket(connection, bytes);
    if (rest.bytes > 0) {
        reserve_output(connection, bytes.bytes);
        (void)fill_socket(connection, rest);
    }
    return rest.bytes == 0;
}

/* ---- clients that disconnect ------------------------------------------------------- */

void connection_keep_alive(int descriptor, int interval_s, int limit_option, int limit)
{
    const int options[][3] = {{SOL_SOCKET, SO_KEEPALIVE, 1},
                              {IPPROTO_TCP, TCP_KEEPIDLE, 10},
                              {IPPROTO_TCP, TCP_KEEPINTVL, interval_s},
                              {IPPROTO_TCP, limit_option, limit}};
    for (size_t i = 0; i < sizeof options / sizeof options[0]; i++) {
        (void)setsockopt(descriptor, options[i][0], options[i][1], &options[i][2],
                         sizeof(int));
    }
}

bool connection_notice_end(struct connection *connection)
{
    bool may_read = connection->tls != nullptr &&
                    connection_unread(connection).bytes < CONNECTION_HEAD_BYTES_MAX;
    if (may_read) {
        (void)receive_piece(connection);
    }
    return may_read;
}
