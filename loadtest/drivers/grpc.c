/*
 * grpc.c - the driver for etcd's gRPC API. Clients share the connections of their
 * thread, with one HTTP/2 stream for each request. A connection that breaks is opened again, to
 * the next endpoint, when one of its clients sends.
 *
 * With watchers, a put ends when it has its response and every watcher has its event. A watcher
 * is never resumed: once one is refused or breaks, all further puts fail unsent. They time out
 * if a watcher gets an event twice or out of order.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): ppoll
#include "loadtest/drivers/driver.h"

#include "base/check.h"
#include "etcd/proto/message.h"
#include "loadtest/drivers/protobuf.h"
#include "loadtest/drivers/tls.h"
#include "loadtest/now.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <nghttp2/nghttp2.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    PREFIX_BYTES = 5, // of a gRPC message: a flag, and the length in big-endian order
    READ_BYTES = 64 * 1024,
    WINDOW_BYTES = 16 * 1024 * 1024,
};

struct connection {
    struct grpc *grpc;
    nghttp2_session *session; // NULL: closed
    int socket;
    SSL *tls;                       // NULL: plain
    enum tls_client_step handshake; // READY if plain
    uint32_t endpoint;              // of the last connection
    uint32_t next_endpoint;         // chooses the next one
    struct cs_buffer out;
};

struct stream { // of one client or watcher
    int32_t id; // 0: no request is in flight
    bool is_ok; // grpc-status was 0
    bool is_watch;
    bool is_created;        // a watch has had its first response
    uint32_t awaited_count; // the response and the events that a request still lacks
    uint64_t revision;      // of a watch's last event; UINT64_MAX after a wrong one
    size_t sent_bytes;
    struct cs_buffer request;
    struct cs_buffer response;
};

struct grpc {
    struct driver_setup setup;
    struct connection *connections;
    struct pollfd *polled; // by connection
    uint32_t connection_count;
    struct stream *streams; // the clients, then the watchers
    uint32_t stream_count;
    uint32_t created_count;
    bool has_lost_watch;
    struct cs_buffer value;
};

/* ---- completion ---- */

static void finish(struct grpc *grpc, uint32_t client, uint32_t result)
{
    struct driver_operation *operation = grpc->setup.clients[client].operations;
    operation->result = result;
    operation->revision = UINT64_MAX;
    operation->version = UINT64_MAX;
    grpc->streams[client].id = 0;
    grpc->setup.finish(grpc->setup.context, client);
}

static void set_cause(const struct connection *connection, struct cs_view cause)
{
    driver_set_cause(&connection->grpc->setup, connection->endpoint, cause);
}

static void count_event(struct grpc *grpc, uint64_t value)
{
    for (uint32_t client = 0; client < grpc->setup.client_count; client++) {
        struct stream *stream = &grpc->streams[client];
        if (stream->id != 0 && grpc->setup.clients[client].operations->value == value &&
            --stream->awaited_count == 0) {
            finish(grpc, client, CS_UPDATED);
        }
    }
}

static void parse_events(struct grpc *grpc, struct stream *watch)
{
    struct cs_buffer *in = &watch->response;
    size_t at = 0;
    while (in->bytes - at >= PREFIX_BYTES) {
        uint32_t length = 0;
        memcpy(&length, in->data + at + 1, sizeof length);
        struct cs_view response = view_of(in->data + at + PREFIX_BYTES, ntohl(length));
        if (response.bytes > in->bytes - at - PREFIX_BYTES) {
            break;
        }
        at += PREFIX_BYTES + response.bytes;
        grpc->created_count += watch->is_created ? 0U : 1U;
        watch->is_created = true;
        grpc->has_lost_watch |= protobuf_is_watch_canceled(response);
        struct protobuf_event event;
        while (protobuf_take_event(&response, &event)) {
            watch->revision =
                event.revision > watch->revision ? event.revision : UINT64_MAX;
            if (watch->revision != UINT64_MAX) {
                count_event(grpc, event.value);
            }
        }
    }
    in->bytes -= at;
    memmove(in->data, in->data + at, in->bytes);
}

/* ---- callbacks of nghttp2; an expired request has no stream ---- */

// NOLINTNEXTLINE(readability-function-size): the parameters are nghttp2's
static ssize_t on_read_body(nghttp2_session *session,
                            int32_t id,
                            uint8_t *out,
                            size_t bytes,
                            uint32_t *flags,
                            nghttp2_data_source *source,
                            void *connection)
{
    (void)source;
    (void)connection;
    struct stream *stream = nghttp2_session_get_stream_user_data(session, id);
    if (stream == nullptr) {
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    size_t left = stream->request.bytes - stream->sent_bytes;
    if (left <= bytes) {
        bytes = left;
        *flags |= NGHTTP2_DATA_FLAG_EOF;
        *flags |= stream->is_watch ? NGHTTP2_DATA_FLAG_NO_END_STREAM : 0U;
    }
    memcpy(out, stream->request.data + stream->sent_bytes, bytes);
    stream->sent_bytes += bytes;
    return (ssize_t)bytes;
}

// NOLINTNEXTLINE(readability-function-size): likewise
static int on_header(nghttp2_session *session,
                     const nghttp2_frame *frame,
                     const uint8_t *name,
                     size_t name_bytes,
                     const uint8_t *value,
                     size_t value_bytes,
                     uint8_t flags,
                     void *connection)
{
    (void)flags;
    if (view_is_text(view_of(name, name_bytes), "grpc-message") && value_bytes > 0) {
        set_cause(connection, view_of(value, value_bytes));
    }
    if (view_is_text(view_of(name, name_bytes), "grpc-status")) {
        struct stream *stream =
            nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);
        if (stream != nullptr) {
            stream->is_ok = view_is_text(view_of(value, value_bytes), "0");
        }
    }
    return 0;
}

static int on_data(nghttp2_session *session,
                   uint8_t flags,
                   int32_t id,
                   const uint8_t *data,
                   size_t bytes,
                   void *connection)
{
    (void)flags;
    struct stream *stream = nghttp2_session_get_stream_user_data(session, id);
    if (stream != nullptr && stream->response.bytes < WINDOW_BYTES) {
        buffer_append(&stream->response, data, bytes);
        if (stream->is_watch) {
            parse_events(((struct connection *)connection)->grpc, stream);
        }
    }
    return 0;
}

/* gRPC's codes do not tell whether a failed write was applied. */
static int
on_stream_close(nghttp2_session *session, int32_t id, uint32_t code, void *context)
{
    (void)code;
    struct grpc *grpc = ((struct connection *)context)->grpc;
    struct stream *stream = nghttp2_session_get_stream_user_data(session, id);
    if (stream == nullptr || stream->is_watch) {
        grpc->has_lost_watch |= stream != nullptr;
        return 0;
    }
    uint32_t client = (uint32_t)(stream - grpc->streams);
    const struct cs_buffer *response = &stream->response;
    uint32_t result = CS_UNKNOWN;
    if (stream->is_ok && response->bytes >= PREFIX_BYTES) {
        result = protobuf_read_result(
            grpc->setup.clients[client].operations->kind, grpc->setup.plan->key_count,
            view_of(response->data + PREFIX_BYTES, response->bytes - PREFIX_BYTES));
    }
    if (result != CS_UPDATED || --stream->awaited_count == 0) {
        finish(grpc, client, result);
    }
    return 0;
}

/* ---- connections ---- */

static void start_session(struct connection *connection)
{
    const nghttp2_settings_entry window = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
                                           WINDOW_BYTES};
    nghttp2_session_callbacks *callbacks = nullptr;
    CHECK(nghttp2_session_callbacks_new(&callbacks) == 0);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    CHECK(nghttp2_session_client_new(&connection->session, callbacks, connection) == 0);
    nghttp2_session_callbacks_del(callbacks);
    CHECK(nghttp2_submit_settings(connection->session, 0, &window, 1) == 0);
    CHECK(nghttp2_session_set_local_window_size(connection->session, 0, 0,
                                                WINDOW_BYTES) == 0);
}

/* Starts a non-blocking connect. poll() reports the socket as writable when it completes. */
static bool open_connection(struct connection *connection, const struct plan *plan)
{
    const int one = 1;
    struct address address = {};
    struct sockaddr_storage to;
    connection->endpoint = connection->next_endpoint++ % plan->endpoint_count;
    const struct plan_endpoint *endpoint = &plan->endpoints[connection->endpoint];
    if (!driver_resolve(endpoint, &address)) {
        set_cause(connection, view_of_text("no such host"));
        return false;
    }
    socklen_t bytes = address_to_socket(&address, &to);
    connection->socket =
        socket(to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (connection->socket < 0) {
        return false;
    }
    (void)setsockopt(connection->socket, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    // The first send reports a failure to connect.
    (void)connect(connection->socket, (const struct sockaddr *)&to, bytes);
    if (plan->tls != nullptr) {
        static const uint8_t protocols[] = {2, 'h', '2'};
        connection->tls = tls_client_new(plan->tls, connection->socket, endpoint->host);
        CHECK(SSL_set_alpn_protos(connection->tls, protocols, sizeof protocols) == 0);
        connection->handshake = TLS_CLIENT_WANTS_WRITE;
    }
    start_session(connection);
    return true;
}

static void close_connection(struct connection *connection)
{
    struct grpc *grpc = connection->grpc;
    nghttp2_session_del(connection->session);
    connection->session = nullptr;
    connection->out.bytes = 0;
    SSL_free(connection->tls);
    connection->tls = nullptr;
    (void)close(connection->socket);
    for (uint32_t i = (uint32_t)(connection - grpc->connections); i < grpc->stream_count;
         i += grpc->connection_count) {
        if (grpc->streams[i].is_watch) {
            grpc->has_lost_watch = true;
        } else if (grpc->streams[i].id != 0) {
            finish(grpc, i, DRIVER_DISCONNECTED);
        }
    }
}

/* Call this after a failed send or receive. It records the cause of a permanent error. */
static bool can_retry(const struct connection *connection)
{
    if (errno == EAGAIN || errno == EINTR) {
        return true;
    }
    driver_set_cause_errno(&connection->grpc->setup, connection->endpoint, errno);
    return false;
}

/* These three return false if the connection is lost. */
static bool send_frames(struct connection *connection)
{
    const uint8_t *frames = nullptr;
    ssize_t bytes = 0;
    while ((bytes = nghttp2_session_mem_send(connection->session, &frames)) > 0) {
        buffer_append(&connection->out, frames, (size_t)bytes);
    }
    if (bytes < 0 || connection->out.bytes == 0) {
        return bytes == 0;
    }
    bytes = connection->tls != nullptr
                ? tls_client_send(connection->tls, connection->out.data,
                                  connection->out.bytes)
                : send(connection->socket, connection->out.data, connection->out.bytes,
                       MSG_NOSIGNAL);
    if (bytes > 0) {
        connection->out.bytes -= (size_t)bytes;
        memmove(connection->out.data, connection->out.data + bytes,
                connection->out.bytes);
    }
    return bytes >= 0 || can_retry(connection);
}

static bool receive_frames(struct connection *connection)
{
    uint8_t frames[READ_BYTES];
    do { // poll() does not report the records that OpenSSL has read ahead
        ssize_t bytes = connection->tls != nullptr
                            ? tls_client_receive(connection->tls, frames, sizeof frames)
                            : recv(connection->socket, frames, sizeof frames, 0);
        if (bytes < 0) {
            return can_retry(connection);
        }
        if (bytes == 0 ||
            nghttp2_session_mem_recv(connection->session, frames, (size_t)bytes) < 0) {
            return false;
        }
    } while (connection->tls != nullptr && SSL_has_pending(connection->tls) == 1);
    return true;
}

static bool serve_connection(struct connection *connection, int events)
{
    if (connection->handshake != TLS_CLIENT_READY) {
        connection->handshake = tls_client_handshake(connection->tls);
        if (connection->handshake == TLS_CLIENT_FAILED) {
            set_cause(connection, view_of_text("no TLS connection could be made"));
        }
        return connection->handshake != TLS_CLIENT_FAILED;
    }
    return events == POLLOUT || receive_frames(connection);
}

/* ---- the driver ---- */

static nghttp2_nv header_of(const char *name, const char *value)
{
    return (nghttp2_nv){message_bytes(view_of_text(name)).data,
                        message_bytes(view_of_text(value)).data, strlen(name),
                        strlen(value),
                        NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE};
}

/* Returns false if there is no connection. */
static bool start_stream(struct grpc *grpc, uint32_t index)
{
    const struct plan *plan = grpc->setup.plan;
    struct connection *connection = &grpc->connections[index % grpc->connection_count];
    struct stream *stream = &grpc->streams[index];
    if (connection->session == nullptr && !open_connection(connection, plan)) {
        return false;
    }
    stream->is_watch = index >= grpc->setup.client_count;
    stream->awaited_count = 1 + plan->watchers;
    stream->is_ok = false;
    stream->sent_bytes = stream->request.bytes = stream->response.bytes = 0;
    *buffer_extend(&stream->request, PREFIX_BYTES) = 0;
    const char *path =
        stream->is_watch
            ? protobuf_pack_watch(plan->prefix, &stream->request)
            : protobuf_pack_request(plan->prefix, grpc->setup.clients[index].operations,
                                    &grpc->value, &stream->request);
    const uint32_t length = htonl((uint32_t)(stream->request.bytes - PREFIX_BYTES));
    memcpy(stream->request.data + 1, &length, sizeof length);
    const char *authority = plan->endpoints[connection->endpoint].authority;
    const nghttp2_nv headers[] = {header_of(":method", "POST"),
                                  header_of(":scheme", plan->is_https ? "https" : "http"),
                                  header_of(":path", path),
                                  header_of(":authority", authority),
                                  header_of("content-type", "application/grpc"),
                                  header_of("te", "trailers"),
                                  header_of("token", plan->token)};
    size_t count = sizeof headers / sizeof *headers - (plan->token[0] == '\0' ? 1 : 0);
    const nghttp2_data_provider body = {.read_callback = on_read_body};
    stream->id = nghttp2_submit_request(connection->session, nullptr, headers, count,
                                        &body, stream);
    if (stream->id < 0) { // the connection has run out of ids
        close_connection(connection);
    }
    return true;
}

static void grpc_start(void *state, uint32_t client)
{
    struct grpc *grpc = state;
    struct connection *connection = &grpc->connections[client % grpc->connection_count];
    if (grpc->setup.clients[client].operations->kind == OPERATION_CONNECT &&
        connection->session != nullptr) {
        close_connection(connection);
    }
    bool is_sent = !grpc->has_lost_watch && start_stream(grpc, client);
    grpc->setup.clients[client].endpoint = connection->endpoint;
    if (grpc->has_lost_watch &&
        grpc->setup.causes[connection->endpoint].text[0] == '\0') {
        set_cause(connection,
                  view_of_text("one of the watches was refused or has ended"));
    }
    if (!is_sent) {
        finish(grpc, client, DRIVER_NOT_SENT);
    }
}

static void grpc_wait(void *state, uint64_t until_ns)
{
    struct grpc *grpc = state;
    struct pollfd *polled = grpc->polled;
    for (uint32_t i = 0; i < grpc->connection_count; i++) {
        struct connection *connection = &grpc->connections[i];
        if (connection->session != nullptr && connection->handshake == TLS_CLIENT_READY &&
            !send_frames(connection)) {
            close_connection(connection);
        }
        bool wants_write =
            connection->out.bytes > 0 || connection->handshake == TLS_CLIENT_WANTS_WRITE;
        polled[i] = (struct pollfd){
            .fd = connection->session == nullptr ? -1 : connection->socket,
            .events = wants_write ? POLLIN | POLLOUT : POLLIN};
    }
    uint64_t now = now_ns();
    uint64_t left_ns = until_ns > now ? until_ns - now : 0;
    const struct timespec left = {.tv_sec = (time_t)(left_ns / NS_PER_S),
                                  .tv_nsec = (long)(left_ns % NS_PER_S)};
    (void)ppoll(polled, grpc->connection_count, &left, nullptr);
    for (uint32_t i = 0; i < grpc->connection_count; i++) {
        if (polled[i].revents != 0 &&
            !serve_connection(&grpc->connections[i], polled[i].revents)) {
            close_connection(&grpc->connections[i]);
        }
    }
}

static void start_watchers(struct grpc *grpc)
{
    const struct plan *plan = grpc->setup.plan;
    uint64_t until_ns = now_ns() + plan->timeout_ms * NS_PER_MS;
    for (uint32_t i = grpc->setup.client_count; i < grpc->stream_count; i++) {
        if (!start_stream(grpc, i)) {
            grpc->has_lost_watch = true;
        }
    }
    while (grpc->created_count < plan->watchers && !grpc->has_lost_watch &&
           now_ns() < until_ns) {
        grpc_wait(grpc, until_ns);
    }
}

static void *grpc_open(const struct driver_setup *setup)
{
    const struct plan *plan = setup->plan;
    struct grpc *grpc = calloc(1, sizeof *grpc);
    CHECK(grpc != nullptr);
    grpc->setup = *setup;
    grpc->stream_count = setup->client_count + plan->watchers;
    grpc->streams = calloc(grpc->stream_count, sizeof *grpc->streams);
    CHECK(grpc->streams != nullptr);
    grpc->connection_count = (plan->connections + plan->threads - 1) / plan->threads;
    grpc->connections = calloc(grpc->connection_count, sizeof *grpc->connections);
    grpc->polled = calloc(grpc->connection_count, sizeof *grpc->polled);
    CHECK(grpc->connections != nullptr);
    CHECK(grpc->polled != nullptr);
    for (uint32_t i = 0; i < grpc->connection_count; i++) {
        grpc->connections[i].grpc = grpc;
        grpc->connections[i].next_endpoint = setup->thread + i * plan->threads;
    }
    start_watchers(grpc);
    return grpc;
}

static void grpc_expire(void *state, uint32_t client)
{
    struct grpc *grpc = state;
    nghttp2_session *session = grpc->connections[client % grpc->connection_count].session;
    int32_t id = grpc->streams[client].id;
    grpc->streams[client].id = 0;
    (void)nghttp2_session_set_stream_user_data(session, id, nullptr);
    (void)nghttp2_submit_rst_stream(session, 0, id, NGHTTP2_CANCEL);
}

static void grpc_close(void *state)
{
    struct grpc *grpc = state;
    for (uint32_t i = 0; i < grpc->connection_count; i++) {
        if (grpc->connections[i].session != nullptr) {
            close_connection(&grpc->connections[i]);
        }
        buffer_fini(&grpc->connections[i].out);
    }
    for (uint32_t i = 0; i < grpc->stream_count; i++) {
        buffer_fini(&grpc->streams[i].request);
        buffer_fini(&grpc->streams[i].response);
    }
    buffer_fini(&grpc->value);
    free(grpc->streams);
    free(grpc->connections);
    free(grpc->polled);
    free(grpc);
}

const struct driver driver_grpc = {.open = grpc_open,
                                   .start = grpc_start,
                                   .wait = grpc_wait,
                                   .expire = grpc_expire,
                                   .close = grpc_close};
