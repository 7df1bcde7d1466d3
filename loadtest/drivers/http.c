/*
 * http.c - the driver for HTTP/1.1. Each client has its own connection, and each thread one epoll
 * instance. After a connection breaks, the client's next request goes to the next endpoint.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): ppoll
#include "loadtest/drivers/http.h"

#include "base/check.h"
#include "base/entropy.h"
#include "base/extremes.h"
#include "loadtest/chance.h"
#include "loadtest/drivers/tls.h"
#include "loadtest/now.h"

#include <errno.h>
#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

enum { EVENTS_MAX = 256, READ_BYTES = 16 * 1024, CLOSED = -1 };

struct connection {
    int socket; // or CLOSED
    SSL *tls;   // NULL: plain, or TCP is still connecting
    bool is_connected;
    bool is_in_flight; // a request awaits its response
    bool wants_write;  // EPOLLOUT is registered
    uint32_t endpoint;
    struct cs_buffer out;
    size_t out_at;
    struct cs_buffer in;
};

struct http {
    struct driver_setup setup;
    const struct http_codec *codec;
    struct address addresses[PLAN_ENDPOINTS_MAX];
    struct connection *connections; // by client
    int epoll;
    struct chance keys; // not from the seed: a second run would only get replays
    char authorization[TOKEN_TEXT_BYTES + 32]; // a header line, or ""
};

static struct address resolve(const struct plan_endpoint *endpoint)
{
    struct address address = {};
    if (!driver_resolve(endpoint, &address)) {
        (void)fprintf(stderr, "loadtest: %s: no such host\n", endpoint->host);
        exit(2); // NOLINT(concurrency-mt-unsafe): nothing has been sent yet
    }
    return address;
}

static void *http_open(const struct driver_setup *setup)
{
    const struct plan *plan = setup->plan;
    struct http *http = calloc(1, sizeof *http);
    CHECK(http != nullptr);
    http->setup = *setup;
    http->keys = chance_from(entropy_draw_u64());
    CHECK(plan->endpoint_count > 0);
    http->codec = plan->protocol == PLAN_ETCD ? &http_etcd : &http_consens;
    http->connections = calloc(setup->client_count, sizeof *http->connections);
    CHECK(http->connections != nullptr);
    http->epoll = epoll_create1(EPOLL_CLOEXEC);
    CHECK(http->epoll >= 0);
    for (uint32_t i = 0; i < plan->endpoint_count; i++) {
        http->addresses[i] = resolve(&plan->endpoints[i]);
    }
    for (uint32_t i = 0; i < setup->client_count; i++) {
        http->connections[i].socket = CLOSED;
        http->connections[i].endpoint =
            (setup->thread + i * plan->threads) % plan->endpoint_count;
    }
    if (plan->token[0] != '\0') {
        CHECK(plan->tls != nullptr);
        (void)snprintf(http->authorization, sizeof http->authorization,
                       "Authorization: Bearer %s\r\n", plan->token);
    }
    return http;
}

static void update_epoll(struct http *http,
                         struct connection *connection,
                         int action,
                         bool wants_write)
{
    uint32_t events = EPOLLIN | (wants_write ? EPOLLOUT : 0U);
    struct epoll_event event = {.events = events, .data = {.ptr = connection}};
    CHECK(epoll_ctl(http->epoll, action, connection->socket, &event) == 0);
    connection->wants_write = wants_write;
}

static void close_connection(struct http *http, struct connection *connection)
{
    SSL_free(connection->tls);
    connection->tls = nullptr;
    if (connection->socket != CLOSED) {
        (void)close(connection->socket); // also removes it from epoll
    }
    connection->socket = CLOSED;
    connection->endpoint = (connection->endpoint + 1) % http->setup.plan->endpoint_count;
}

static void finish(struct http *http, struct connection *connection)
{
    connection->is_in_flight = false;
    http->setup.finish(http->setup.context, (uint32_t)(connection - http->connections));
}

static void fail(struct http *http, struct connection *connection, uint32_t result)
{
    close_connection(http, connection);
    if (connection->is_in_flight) {
        http->setup.clients[connection - http->connections].operations->result = result;
        finish(http, connection);
    }
}

static void send_request(struct http *http, struct connection *connection)
{
    size_t left = connection->out.bytes - connection->out_at;
    const uint8_t *from = connection->out.data + connection->out_at;
    ssize_t sent = connection->tls != nullptr
                       ? tls_client_send(connection->tls, from, left)
                       : send(connection->socket, from, left, MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN && errno != EINTR) {
        fail(http, connection, DRIVER_DISCONNECTED);
        return;
    }
    connection->out_at += sent > 0 ? (size_t)sent : 0;
    bool wants_write = connection->out_at < connection->out.bytes;
    if (wants_write != connection->wants_write) {
        update_epoll(http, connection, EPOLL_CTL_MOD, wants_write);
    }
}

/* Starts a non-blocking connect. epoll reports the socket as writable when it completes. */
static bool open_connection(struct http *http, struct connection *connection)
{
    const int one = 1;
    struct sockaddr_storage address;
    socklen_t bytes = address_to_socket(&http->addresses[connection->endpoint], &address);
    connection->socket =
        socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (connection->socket < 0) {
        connection->socket = CLOSED;
        return false;
    }
    (void)setsockopt(connection->socket, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    connection->is_connected = false;
    int result = connect(connection->socket, (const struct sockaddr *)&address, bytes);
    if (result != 0 && errno != EINPROGRESS) {
        return false; // fail() closes it
    }
    update_epoll(http, connection, EPOLL_CTL_ADD, true);
    return true;
}

/* Inserts a header line after the request line. */
static void insert_header(struct cs_buffer *request, struct cs_view line)
{
    const uint8_t *end = memchr(request->data, '\n', request->bytes);
    CHECK(end != nullptr);
    size_t at = (size_t)(end + 1 - request->data);
    size_t moved = request->bytes - at;
    (void)buffer_extend(request, line.bytes);
    memmove(request->data + at + line.bytes, request->data + at, moved);
    memcpy(request->data + at, line.data, line.bytes);
}

/* The key has the form of a UUID. */
static void add_idempotency_key(struct http *http, struct cs_buffer *request)
{
    char line[64];
    const unsigned long long high = chance_draw(&http->keys);
    const unsigned long long low = chance_draw(&http->keys);
    (void)snprintf(line, sizeof line,
                   "Idempotency-Key: %08llx-%04llx-%04llx-%04llx-%012llx\r\n", high >> 32,
                   high >> 16 & 0xffff, high & 0xffff, low >> 48, low & 0xffffffffffff);
    insert_header(request, view_of_text(line));
}

static void http_start(void *state, uint32_t client)
{
    struct http *http = state;
    struct connection *connection = &http->connections[client];
    connection->is_in_flight = true;
    http->setup.clients[client].endpoint = connection->endpoint;
    connection->out.bytes = 0;
    connection->out_at = 0;
    connection->in.bytes = 0;
    http->codec->pack_request(
        &connection->out, http->setup.clients[client].operations,
        http->setup.plan->prefix,
        http->setup.plan->endpoints[connection->endpoint].authority);
    const enum operation_kind kind = http->setup.clients[client].operations->kind;
    if (http->setup.plan->has_idempotency_keys && kind != OPERATION_GET &&
        kind != OPERATION_LOCAL) {
        add_idempotency_key(http, &connection->out);
    }
    if (http->authorization[0] != '\0') {
        insert_header(&connection->out, view_of_text(http->authorization));
    }
    if (connection->socket == CLOSED && !open_connection(http, connection)) {
        driver_set_cause_errno(&http->setup, connection->endpoint, errno);
        fail(http, connection, DRIVER_NOT_SENT);
        return;
    }
    if (connection->is_connected) {
        send_request(http, connection);
    }
}

/* Returns true once the TLS handshake is complete. */
static bool continue_handshake(struct http *http, struct connection *connection)
{
    const struct plan *plan = http->setup.plan;
    if (connection->tls == nullptr) {
        connection->tls = tls_client_new(plan->tls, connection->socket,
                                         plan->endpoints[connection->endpoint].host);
    }
    enum tls_client_step step = tls_client_handshake(connection->tls);
    if (step == TLS_CLIENT_FAILED) {
        driver_set_cause(&http->setup, connection->endpoint,
                         view_of_text("the TLS handshake failed"));
        fail(http, connection, DRIVER_NOT_SENT);
    } else if (step != TLS_CLIENT_READY) {
        update_epoll(http, connection, EPOLL_CTL_MOD, step == TLS_CLIENT_WANTS_WRITE);
    }
    return step == TLS_CLIENT_READY;
}

static void finish_connect(struct http *http, struct connection *connection)
{
    int error = 0;
    socklen_t bytes = sizeof error;
    (void)getsockopt(connection->socket, SOL_SOCKET, SO_ERROR, &error, &bytes);
    if (error != 0) {
        driver_set_cause_errno(&http->setup, connection->endpoint, error);
        fail(http, connection, DRIVER_NOT_SENT);
        return;
    }
    if (http->setup.plan->tls == nullptr || continue_handshake(http, connection)) {
        connection->is_connected = true;
        send_request(http, connection);
    }
}

/* Appends to the input, and returns as recv() does. Records that OpenSSL has read ahead are taken
 * too, because epoll does not report them. */
static ssize_t receive(struct connection *connection)
{
    size_t old_bytes = connection->in.bytes;
    ssize_t received = 0;
    do {
        uint8_t *to = buffer_extend(&connection->in, READ_BYTES);
        received = connection->tls != nullptr
                       ? tls_client_receive(connection->tls, to, READ_BYTES)
                       : recv(connection->socket, to, READ_BYTES, 0);
        connection->in.bytes -= READ_BYTES - (received > 0 ? (size_t)received : 0);
    } while (received > 0 && connection->tls != nullptr &&
             SSL_has_pending(connection->tls) == 1);
    return connection->in.bytes > old_bytes ? (ssize_t)(connection->in.bytes - old_bytes)
                                            : received;
}

static void receive_response(struct http *http, struct connection *connection)
{
    struct http_response response;
    ssize_t received = receive(connection);
    if (received < 0 && (errno == EAGAIN || errno == EINTR)) {
        return;
    }
    if (received <= 0 || !connection->is_in_flight) {
        fail(http, connection, DRIVER_DISCONNECTED);
        return;
    }
    switch (http_parse_response(connection->in.data, connection->in.bytes, &response)) {
    case HTTP_INCOMPLETE:
        return;
    case HTTP_GARBLED:
        fail(http, connection, DRIVER_GARBLED);
        return;
    case HTTP_COMPLETE:
        break;
    }
    http->codec->unpack_response(
        &response, http->setup.clients[connection - http->connections].operations);
    connection->in.bytes = 0;
    if (response.must_close) {
        close_connection(http, connection);
    }
    finish(http, connection);
}

static void
handle_events(struct http *http, struct connection *connection, uint32_t events)
{
    if (connection->socket == CLOSED) {
        return; // an earlier event has closed it
    }
    if (!connection->is_connected) {
        finish_connect(http, connection);
        return;
    }
    if ((events & EPOLLOUT) != 0) {
        send_request(http, connection);
    }
    if ((events & (EPOLLIN | EPOLLHUP | EPOLLERR)) != 0 && connection->socket != CLOSED) {
        receive_response(http, connection);
    }
}

static void http_wait(void *state, uint64_t until_ns)
{
    struct http *http = state;
    struct epoll_event events[EVENTS_MAX];
    uint64_t now = now_ns();
    uint64_t left_ns = until_ns > now ? until_ns - now : 0;
    if (left_ns > 0 && left_ns < NS_PER_MS) { // epoll_wait() counts whole milliseconds
        struct pollfd polled = {.fd = http->epoll, .events = POLLIN};
        (void)ppoll(&polled, 1, &(struct timespec){.tv_nsec = (long)left_ns}, nullptr);
    }
    int count = epoll_wait(http->epoll, events, EVENTS_MAX,
                           (int)smaller(left_ns / NS_PER_MS, INT_MAX));
    CHECK(count >= 0 || errno == EINTR);
    for (int i = 0; i < count; i++) {
        handle_events(http, events[i].data.ptr, events[i].events);
    }
}

/* Closes the connection, or a late response would be mistaken for that of the next request. */
static void http_expire(void *state, uint32_t client)
{
    struct http *http = state;
    http->connections[client].is_in_flight = false;
    close_connection(http, &http->connections[client]);
}

static void http_close(void *state)
{
    struct http *http = state;
    for (uint32_t i = 0; i < http->setup.client_count; i++) {
        close_connection(http, &http->connections[i]);
        buffer_fini(&http->connections[i].out);
        buffer_fini(&http->connections[i].in);
    }
    (void)close(http->epoll);
    free(http->connections);
    free(http);
}

const struct driver driver_http = {.open = http_open,
                                   .start = http_start,
                                   .wait = http_wait,
                                   .expire = http_expire,
                                   .close = http_close};
