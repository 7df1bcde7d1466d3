/*
 * zeromq.c - the driver for the client port. The clients of a thread share its connections, which
 * are DEALER sockets spread over the endpoints. The request id matches a response to its request:
 *
 *   id  the client's sequence number (32 bits) | client (16) | index in the batch (16)
 *
 * A connection that breaks, or that gets no response for a whole timeout, is replaced by one to
 * the next endpoint. Its requests in flight fail with an unknown outcome.
 */
#include "loadtest/drivers/driver.h"

#include "base/check.h"
#include "base/poll_set.h"
#include "loadtest/drivers/message.h"
#include "loadtest/now.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/timerfd.h>
#include <unistd.h>
#include <zmq.h>

enum { RECONNECT_MS = 50 };

static_assert(2 * PLAN_SOCKETS_MAX + 1 <= POLL_SET_MAX, "sockets, monitors, a timer");

struct connection {
    struct polled_socket socket;
    struct polled_socket monitor; // reports handshakes and disconnections
    uint32_t endpoint;
    bool has_handshake;
    uint64_t opened_ns;
    uint64_t last_response_ns; // opened_ns until the first response
};

struct zeromq {
    struct driver_setup setup;
    void *context;
    struct poll_set set;
    struct address addresses[PLAN_ENDPOINTS_MAX];
    struct connection connections[PLAN_SOCKETS_MAX];
    uint32_t connection_count;
    int timer;
    uint32_t *sequences; // by client
    bool *is_in_flight;
    struct cs_buffer bytes;
};

static struct connection *connection_of(struct zeromq *zeromq, uint32_t client)
{
    return &zeromq->connections[client % zeromq->connection_count];
}

static void open_connection(struct zeromq *zeromq, struct connection *connection)
{
    const int zero = 0;
    const int reconnect_ms = RECONNECT_MS;
    const int is_ipv6 = address_is_ipv6(&zeromq->addresses[connection->endpoint]);
    char address[ADDRESS_NAMED_TEXT_BYTES];
    address_format("tcp://", &zeromq->addresses[connection->endpoint], address,
                   sizeof address);
    connection->socket.handle = zmq_socket(zeromq->context, ZMQ_DEALER);
    CHECK(connection->socket.handle != nullptr);
    (void)zmq_setsockopt(polled_use(&connection->socket), ZMQ_IPV6, &is_ipv6,
                         sizeof is_ipv6);
    (void)zmq_setsockopt(polled_use(&connection->socket), ZMQ_LINGER, &zero, sizeof zero);
    (void)zmq_setsockopt(polled_use(&connection->socket), ZMQ_SNDHWM, &zero, sizeof zero);
    (void)zmq_setsockopt(polled_use(&connection->socket), ZMQ_RCVHWM, &zero, sizeof zero);
    (void)zmq_setsockopt(polled_use(&connection->socket), ZMQ_RECONNECT_IVL,
                         &reconnect_ms, sizeof reconnect_ms);
    credential_apply(&zeromq->setup.plan->curve, 0, polled_use(&connection->socket));
    char monitor[48];
    (void)snprintf(monitor, sizeof monitor, "inproc://monitor-%p",
                   polled_use(&connection->socket));
    const int events = ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_CONNECT_RETRIED |
                       ZMQ_EVENT_HANDSHAKE_SUCCEEDED;
    CHECK(zmq_socket_monitor(polled_use(&connection->socket), monitor, events) == 0);
    connection->monitor.handle = zmq_socket(zeromq->context, ZMQ_PAIR);
    CHECK(connection->monitor.handle != nullptr);
    CHECK(zmq_connect(polled_use(&connection->monitor), monitor) == 0);
    // command_line.c has validated the address.
    CHECK(zmq_connect(polled_use(&connection->socket), address) == 0);
    connection->has_handshake = false;
    connection->opened_ns = now_ns();
    connection->last_response_ns = connection->opened_ns;
}

/* Rebuilds the poll set after each reconnection, because a socket cannot be removed from it. */
static void make_poll_set(struct zeromq *zeromq)
{
    poll_set_close(&zeromq->set);
    for (uint32_t i = 0; i < zeromq->connection_count; i++) {
        (void)poll_set_add_socket(&zeromq->set, &zeromq->connections[i].socket);
    }
    for (uint32_t i = 0; i < zeromq->connection_count; i++) {
        (void)poll_set_add_socket(&zeromq->set, &zeromq->connections[i].monitor);
    }
    (void)poll_set_add_descriptor(&zeromq->set, zeromq->timer);
}

static void *zeromq_open(const struct driver_setup *setup)
{
    struct zeromq *zeromq = calloc(1, sizeof *zeromq);
    CHECK(zeromq != nullptr);
    zeromq->setup = *setup;
    CHECK(setup->plan->endpoint_count > 0);
    zeromq->context = zmq_ctx_new();
    CHECK(zeromq->context != nullptr);
    zeromq->sequences = calloc(setup->client_count, sizeof *zeromq->sequences);
    zeromq->is_in_flight = calloc(setup->client_count, sizeof *zeromq->is_in_flight);
    CHECK(zeromq->sequences != nullptr);
    CHECK(zeromq->is_in_flight != nullptr);
    for (uint32_t i = 0; i < setup->plan->endpoint_count; i++) {
        // libzmq keeps trying a name that is not known yet.
        (void)driver_resolve(&setup->plan->endpoints[i], &zeromq->addresses[i]);
    }
    uint32_t wanted =
        (setup->plan->connections + setup->plan->threads - 1) / setup->plan->threads;
    CHECK(wanted <= PLAN_SOCKETS_MAX); // command_line.c enforces this
    zeromq->connection_count =
        wanted > setup->client_count ? setup->client_count : wanted;
    for (uint32_t i = 0; i < zeromq->connection_count; i++) {
        zeromq->connections[i].endpoint =
            (setup->thread + i * setup->plan->threads) % setup->plan->endpoint_count;
        open_connection(zeromq, &zeromq->connections[i]);
    }
    zeromq->timer = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
    CHECK(zeromq->timer >= 0);
    make_poll_set(zeromq);
    return zeromq;
}

static void zeromq_start(void *state, uint32_t client)
{
    struct zeromq *zeromq = state;
    const struct plan *plan = zeromq->setup.plan;
    struct connection *connection = connection_of(zeromq, client);
    uint64_t id = (uint64_t)++zeromq->sequences[client] << 32 | (uint64_t)client << 16;
    zeromq->bytes.bytes = 0;
    if (plan->batch > 1) {
        message_pack_batch(&zeromq->bytes, plan->batch);
    }
    for (uint32_t i = 0; i < plan->batch; i++) {
        message_pack_request(&zeromq->bytes, id | i,
                             &zeromq->setup.clients[client].operations[i], plan->prefix);
    }
    zeromq->is_in_flight[client] = true;
    zeromq->setup.clients[client].endpoint = connection->endpoint;
    // Only a signal can make this fail, because the socket has no high-water mark.
    while (zmq_send(polled_use(&connection->socket), zeromq->bytes.data,
                    zeromq->bytes.bytes, 0) < 0 &&
           zmq_errno() == EINTR) {
    }
}

static void set_timer(const struct zeromq *zeromq, uint64_t until_ns)
{
    const struct itimerspec when = {.it_value = {.tv_sec = (time_t)(until_ns / NS_PER_S),
                                                 .tv_nsec = (long)(until_ns % NS_PER_S)}};
    (void)timerfd_settime(zeromq->timer, TFD_TIMER_ABSTIME, &when, nullptr);
}

/* libzmq does not reliably tell a missing token from a port of another protocol. */
static const char *disconnection_cause(const struct plan *plan,
                                       const struct connection *connection)
{
    if (connection->has_handshake) {
        return driver_result_text(DRIVER_DISCONNECTED);
    }
    return plan->token[0] == '\0'
               ? "the handshake failed: the node needs a token (--token-file), "
                 "or this is not its client port"
               : "the handshake failed: the node refuses the token, "
                 "or this is not its secure client port";
}

/* libzmq retries a refused connection, so a refusal counts only after RECONNECT_MS. */
static bool has_broken(const struct zeromq *zeromq, struct connection *connection)
{
    uint8_t event[64];
    const char *cause = nullptr;
    bool is_new = now_ns() - connection->opened_ns < RECONNECT_MS * NS_PER_MS;
    while (cause == nullptr && zmq_recv(polled_use(&connection->monitor), event,
                                        sizeof event, ZMQ_DONTWAIT) >= 0) {
        uint16_t kind = 0; // in the event's first frame; the second holds an address
        memcpy(&kind, event, sizeof kind);
        if (kind == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
            connection->has_handshake = true;
        } else if (kind == ZMQ_EVENT_DISCONNECTED) {
            cause = disconnection_cause(zeromq->setup.plan, connection);
        } else if (kind == ZMQ_EVENT_CONNECT_RETRIED && !is_new) {
            cause = "no connection could be made; check the host and the port";
        }
    }
    if (cause != nullptr) {
        driver_set_cause(&zeromq->setup, connection->endpoint, view_of_text(cause));
    }
    return cause != nullptr;
}

/* Returns the client that awaits this request id, or UINT32_MAX if none does. */
static uint32_t client_of(const struct zeromq *zeromq, uint64_t id)
{
    uint32_t client = (uint32_t)(id >> 16 & 0xffff);
    bool is_known = client < zeromq->setup.client_count && zeromq->is_in_flight[client] &&
                    zeromq->sequences[client] == (uint32_t)(id >> 32);
    return is_known ? client : UINT32_MAX;
}

/* Completes a client's message. Ignores malformed and late responses. */
static void receive(struct zeromq *zeromq, struct cs_view bytes)
{
    struct message_responses responses;
    struct driver_operation first = {};
    uint64_t id = 0;
    if (!message_open(bytes, &responses)) {
        return; // its operations time out
    }
    struct message_responses probe = responses;
    uint32_t client =
        message_unpack_response(&probe, &id, &first) ? client_of(zeromq, id) : UINT32_MAX;
    if (client == UINT32_MAX) {
        return;
    }
    uint32_t batch = zeromq->setup.plan->batch;
    struct driver_operation *operations = zeromq->setup.clients[client].operations;
    for (uint32_t i = 0; i < batch; i++) {
        uint64_t part = 0;
        if (responses.count != batch ||
            !message_unpack_response(&responses, &part, &operations[i]) ||
            part != (id | i)) {
            operations[i].result = DRIVER_GARBLED;
        }
    }
    zeromq->is_in_flight[client] = false;
    zeromq->setup.finish(zeromq->setup.context, client);
}

static void receive_all(struct zeromq *zeromq, struct connection *connection)
{
    zmq_msg_t message;
    (void)zmq_msg_init(&message);
    uint64_t now = now_ns();
    while (zmq_msg_recv(&message, polled_use(&connection->socket), ZMQ_DONTWAIT) >= 0) {
        connection->last_response_ns = now;
        receive(zeromq, view_of(zmq_msg_data(&message), zmq_msg_size(&message)));
    }
    polled_note_empty(&connection->socket);
    (void)zmq_msg_close(&message);
}

static void close_connection(struct connection *connection)
{
    (void)zmq_socket_monitor(polled_use(&connection->socket), nullptr, 0);
    (void)zmq_close(polled_use(&connection->monitor));
    (void)zmq_close(polled_use(&connection->socket));
}

static void reopen_connection(struct zeromq *zeromq, struct connection *connection)
{
    uint32_t index = (uint32_t)(connection - zeromq->connections);
    close_connection(connection);
    connection->endpoint =
        (connection->endpoint + 1) % zeromq->setup.plan->endpoint_count;
    open_connection(zeromq, connection);
    make_poll_set(zeromq);
    for (uint32_t i = index; i < zeromq->setup.client_count;
         i += zeromq->connection_count) {
        if (zeromq->is_in_flight[i]) {
            zeromq->is_in_flight[i] = false;
            for (uint32_t j = 0; j < zeromq->setup.plan->batch; j++) {
                zeromq->setup.clients[i].operations[j].result = DRIVER_DISCONNECTED;
            }
            zeromq->setup.finish(zeromq->setup.context, i);
        }
    }
}

static void zeromq_wait(void *state, uint64_t until_ns)
{
    struct zeromq *zeromq = state;
    uint64_t now = now_ns();
    uint64_t left_ns = until_ns > now ? until_ns - now : 0;
    uint64_t left_ms = (left_ns + NS_PER_MS - 1) / NS_PER_MS;
    // Milliseconds are too coarse for a schedule. Setting the timer also clears its last expiry.
    if (zeromq->setup.plan->rate > 0 && left_ns > 0) {
        set_timer(zeromq, until_ns);
    }
    poll_set_wait(&zeromq->set, left_ms);
    for (uint32_t i = 0; i < zeromq->connection_count; i++) {
        if (poll_set_is_ready(&zeromq->set, i)) {
            receive_all(zeromq, &zeromq->connections[i]);
        }
    }
    for (uint32_t i = 0; i < zeromq->connection_count; i++) {
        if (poll_set_is_ready(&zeromq->set, zeromq->connection_count + i) &&
            has_broken(zeromq, &zeromq->connections[i])) {
            reopen_connection(zeromq, &zeromq->connections[i]);
            return; // the poll set was rebuilt; the next wait reports the other events
        }
    }
}

static void zeromq_expire(void *state, uint32_t client)
{
    struct zeromq *zeromq = state;
    struct connection *connection = connection_of(zeromq, client);
    zeromq->is_in_flight[client] = false;
    if (now_ns() - connection->last_response_ns >=
        zeromq->setup.plan->timeout_ms * NS_PER_MS) {
        reopen_connection(zeromq, connection);
    }
}

static void zeromq_close(void *state)
{
    struct zeromq *zeromq = state;
    for (uint32_t i = 0; i < zeromq->connection_count; i++) {
        close_connection(&zeromq->connections[i]);
    }
    poll_set_close(&zeromq->set);
    (void)zmq_ctx_term(zeromq->context);
    (void)close(zeromq->timer);
    buffer_fini(&zeromq->bytes);
    free(zeromq->sequences);
    free(zeromq->is_in_flight);
    free(zeromq);
}

const struct driver driver_zeromq = {.open = zeromq_open,
                                     .start = zeromq_start,
                                     .wait = zeromq_wait,
                                     .expire = zeromq_expire,
                                     .close = zeromq_close};
