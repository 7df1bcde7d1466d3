#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): POLLRDHUP
#include "front/rest/engine_client.h"

#include "base/alloc.h"
#include "base/bell.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/descriptors.h"
#include "base/socket.h"
#include "base/tsan.h"
#include "wire/caller.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <zmq.h>

struct engine_client {
    void *socket; // NULL: it uses a lane
    struct lane *lane;
    void *zmq_context;
    bool is_connected;
    bool has_bell;
    struct bell bell;
    const atomic_bool *is_stopping; // or NULL
    uint64_t last_id;               // ids begin at 1: 0 marks an unreadable request
    uint32_t pending_count;         // <= ENGINE_UNANSWERED_MAX
    uint64_t last_ticket;           // last_id as it was sent
    struct http_client *caller;     // watched while a call waits, or NULL
    int caller_descriptor;
    zmq_msg_t received; // backs the views of the last response
    struct cs_buffer packed;
};

struct engine_client *engine_client_open(void *zmq_context)
{
    CHECK(zmq_context != NULL);
    if (!descriptors_take(DESCRIPTORS_WORKERS)) {
        return NULL;
    }
    void *socket = zmq_socket(zmq_context, ZMQ_DEALER);
    if (socket == NULL) {
        descriptors_count(DESCRIPTORS_WORKERS, -1);
        return NULL;
    }
    socket_set(socket, ZMQ_LINGER, 0);
    socket_set(socket, ZMQ_SNDHWM, 0); // unlimited, as at the other end
    socket_set(socket, ZMQ_RCVHWM, 0);
    struct engine_client *client = alloc_zeroed(1, sizeof(*client));
    client->socket = socket;
    (void)zmq_msg_init(&client->received);
    return client;
}

struct engine_client *engine_client_open_lane(void *zmq_context, struct lane *lane)
{
    struct engine_client *client = alloc_bytes(sizeof(*client));
    *client = (struct engine_client){.lane = lane,
                                     .zmq_context = zmq_context,
                                     .is_connected = true};
    (void)zmq_msg_init(&client->received);
    return client;
}

void engine_client_close(struct engine_client **client)
{
    struct engine_client *closing = *client;
    *client = NULL;
    if (closing == NULL) {
        return;
    }
    (void)zmq_msg_close(&closing->received);
    if (closing->socket != NULL) {
        (void)zmq_close(closing->socket);
        descriptors_count(DESCRIPTORS_WORKERS, -1);
    }
    buffer_fini(&closing->packed);
    free(closing);
}

void engine_client_stop_with(struct engine_client *client, const atomic_bool *is_stopping)
{
    client->is_stopping = is_stopping;
}

void engine_client_watch(struct engine_client *client,
                         struct http_client *caller,
                         int descriptor)
{
    client->caller = caller;
    client->caller_descriptor = descriptor;
}

static void unpack_response(struct engine_client *client, struct response *out_response)
{
    struct cs_view bytes =
        view_of(zmq_msg_data(&client->received), zmq_msg_size(&client->received));
    TSAN_TAKE_OVER(zmq_msg_data(&client->received));
    bool is_unpacked = response_unpack(bytes, out_response);
    CHECK(is_unpacked);
    CHECK(out_response->id >= 1); // 0: the engine could not parse our request
    CHECK(out_response->id % ((uint64_t)1 << CLIENT_INNER_ID_BITS) <= client->last_id);
    CHECK(client->pending_count > 0);
    if (out_response->event == WATCH_EVENT_NONE) { // otherwise more responses follow
        client->pending_count--;
    }
}

// Collects late responses, but only once the limit is reached.
static bool is_below_limit(struct engine_client *client)
{
    struct response late;
    while (client->pending_count >= ENGINE_UNANSWERED_MAX &&
           zmq_msg_recv(&client->received, client->socket, ZMQ_DONTWAIT) >= 0) {
        unpack_response(client, &late);
    }
    return client->pending_count < ENGINE_UNANSWERED_MAX;
}

static bool send_packed(const struct engine_client *client)
{
    struct cs_view bytes = view_of_buffer(&client->packed);
    return client->lane != NULL
               ? lane_send(client->lane, client->zmq_context, CLIENT_INNER_ENDPOINT,
                           bytes)
               : zmq_send(client->socket, bytes.data, bytes.bytes, ZMQ_DONTWAIT) >= 0;
}

static void send_cancel(struct engine_client *client)
{
    const struct request cancel = {.ticket = client->last_ticket,
                                   .command = {.op.number = OP_CANCEL},
                                   .timeout_ms = 1};
    client->packed.bytes = 0;
    client_request_pack(&client->packed, &cancel);
    // This fails only if the context is terminating, which also ends the request.
    (void)send_packed(client);
}

// Waits until the socket is readable or the HTTP client disconnects.
static void poll_socket(struct engine_client *client, int timeout_ms)
{
    struct pollfd polled[] = {{.fd = engine_client_descriptor(client), .events = POLLIN},
                              {.fd = client->caller_descriptor, .events = POLLRDHUP}};
    int ready = poll(polled, client->caller != NULL ? 2 : 1, timeout_ms);
    if (ready > 0 && polled[1].revents != 0) {
        if (http_client_has_gone(client->caller)) {
            send_cancel(client);
        }
        client->caller = NULL;
    }
}

static bool waits_on_bell(const struct engine_client *client)
{
    return client->has_bell && client->caller == NULL;
}

// Waits for one slice at most.
static void await(struct engine_client *client, uint64_t left_ms)
{
    uint32_t timeout_ms = left_ms < ENGINE_SLICE_MS ? (uint32_t)left_ms : ENGINE_SLICE_MS;
    if (waits_on_bell(client)) {
        bell_wait(&client->bell, timeout_ms);
    } else {
        poll_socket(client, (int)timeout_ms);
    }
}

// False: timed out, stopping, or the context is terminating.
static bool receive_before(struct engine_client *client, uint64_t deadline_ms)
{
    while (zmq_msg_recv(&client->received, client->socket, ZMQ_DONTWAIT) < 0) {
        if (errno != EAGAIN && errno != EINTR) {
            return false;
        }
        uint64_t now_ms = clock_now_ms();
        bool is_stopping =
            client->is_stopping != NULL && atomic_load(client->is_stopping);
        if (now_ms >= deadline_ms || is_stopping) {
            return false;
        }
        await(client, deadline_ms - now_ms);
    }
    return true;
}

// Long polls and watches never call. They poll their descriptors, and need no bell.
static void add_bell(struct engine_client *client)
{
    struct bell *bell = &client->bell;
    bell_init(bell);
    client->has_bell = zmq_setsockopt(client->socket, ZMQ_ROUTING_ID, bell->name,
                                      sizeof bell->name) == 0;
}

bool engine_client_call(struct engine_client *client,
                        struct request *request,
                        uint64_t wait_ms,
                        struct response *out_response)
{
    uint64_t deadline_ms = clock_now_ms() + wait_ms;
    if (!client->is_connected) {
        add_bell(client);
    }
    if (!engine_client_send(client, request)) {
        return false;
    }
    if (waits_on_bell(client)) {
        await(client, wait_ms); // first, so that the socket is not found empty (bell.h)
    }
    while (receive_before(client, deadline_ms)) {
        unpack_response(client, out_response);
        if (out_response->id == request->ticket) {
            return true;
        }
        // Drop a late response to a call that has timed out.
    }
    if (client->caller != NULL) {
        send_cancel(client); // otherwise it could acquire a lock that nobody knows of
    }
    return false;
}

bool engine_client_send(struct engine_client *client, struct request *request)
{
    // An inproc connect does not need the engine yet; it fails only if the context is terminating.
    client->is_connected =
        client->is_connected || zmq_connect(client->socket, CLIENT_INNER_ENDPOINT) == 0;
    if (!client->is_connected || !is_below_limit(client)) {
        return false;
    }
    // The id of a long poll carries its descriptor, so that the engine can check the connection
    // again just before it proposes a write.
    bool has_descriptor = request->wait_ms > 0 && client->caller_descriptor > 0;
    uint64_t descriptor = has_descriptor ? (uint64_t)client->caller_descriptor : 0;
    request->ticket = descriptor << CLIENT_INNER_ID_BITS | (client->last_id + 1);
    struct cs_buffer *packed = &client->packed;
    packed->bytes = 0;
    caller_pack(packed, &request->caller);
    client_request_pack(packed, request);
    bool is_sent = send_packed(client);
    if (packed->capacity_bytes > HTTP_KEPT_BYTES_MAX || client->lane != NULL) {
        buffer_fini(packed);
    }
    client->last_id += is_sent ? 1 : 0;
    client->last_ticket = is_sent ? request->ticket : client->last_ticket;
    client->pending_count += is_sent ? 1 : 0;
    return is_sent;
}

bool engine_client_take(struct engine_client *client, struct response *out_response)
{
    if (client->lane != NULL
            ? !lane_take(client->lane, &client->received)
            : zmq_msg_recv(&client->received, client->socket, ZMQ_DONTWAIT) < 0) {
        return false;
    }
    unpack_response(client, out_response);
    return true;
}

void engine_client_cancel(struct engine_client *client)
{
    if (client->pending_count > 0) {
        send_cancel(client);
    }
}

int engine_client_descriptor(const struct engine_client *client)
{
    int descriptor = -1;
    size_t bytes = sizeof descriptor;
    int got = zmq_getsockopt(client->socket, ZMQ_FD, &descriptor, &bytes);
    CHECK(got == 0);
    return descriptor;
}

void engine_client_release(struct engine_client *client)
{
    (void)zmq_msg_close(&client->received);
    (void)zmq_msg_init(&client->received);
}
