/*
 * router.c - opens and closes the ROUTER socket.
 */
#include "base/alloc.h"
#include "base/check.h"
#include "base/limits/descriptors.h"
#include "base/limits/memory.h"
#include "base/limits/starvation.h"
#include "base/socket.h"
#include "front/zmq/internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    HANDSHAKE_MS = 5 * 1000, // the time limit of the ZMTP handshake
    LISTEN_BACKLOG = 1024,
    // Of the node's own descriptors, this many may lie among those of clients. The others stay free
    // even if connections arrive faster than the monitor closes them.
    OWN_DESCRIPTORS = 192,
    CLOSE_LINGER_MS = 50, // for the last responses to leave
};

static_assert((int)ZAP_DEFER_MS < HANDSHAKE_MS, "a deferred handshake is still open");

/* False: errno says why. */
static bool bind_tcp(struct router *router)
{
    void *socket = polled_use(&router->socket);
    if (router_is_curve(router)) {
        socket_limit_frames(socket, LIMIT_CLIENT_FRAME_BYTES + CURVE_FRAME_BYTES);
        secure_open(router);
    } else {
        socket_limit_frames(socket, LIMIT_CLIENT_FRAME_BYTES);
        socket_set(socket, ZMQ_ROUTER_HANDOVER, 1); // for clients that reconnect
    }
    const uint64_t first_thread = 1; // the peers may have another
    CHECK(zmq_setsockopt(socket, ZMQ_AFFINITY, &first_thread, sizeof first_thread) == 0);
    socket_set(socket, ZMQ_IPV6, strchr(router->settings.endpoint, '[') != nullptr);
    socket_keep_alive(socket);
    socket_set(socket, ZMQ_HANDSHAKE_IVL, HANDSHAKE_MS);
    socket_set(socket, ZMQ_BACKLOG, LISTEN_BACKLOG);
    const struct inbox_settings inbox = {
        .endpoint = router->settings.endpoint,
        .is_curve = router_is_curve(router),
        .is_for_clients = true,
        .descriptor_max = descriptors_pool() + OWN_DESCRIPTORS,
        .has_handover = !router_is_curve(router),
        .capacity_bytes = memory_scale(LIMIT_CLIENT_INBOX_BYTES)};
    router->inbox = inbox_open(socket, &inbox);
    return router->inbox != nullptr;
}

/* False: errno says why. */
static bool open_sockets(struct router *router, void *zmq_context)
{
    const struct router_settings *settings = &router->settings;
    router->socket.handle = zmq_socket(zmq_context, ZMQ_ROUTER);
    return router->socket.handle != nullptr &&
           (settings->is_inner ||
            conn_monitor_open(&router->monitor, zmq_context, &router->socket));
}

static bool
bind_socket(struct router *router, void *zmq_context, char *out_error, size_t error_bytes)
{
    const struct router_settings *settings = &router->settings;
    if (!open_sockets(router, zmq_context)) {
        (void)snprintf(out_error, error_bytes,
                       "cannot open the socket for %s: %s. Raise the limit of open files "
                       "(ulimit -n)",
                       settings->is_inner ? "the HTTP workers" : "clients",
                       zmq_strerror(zmq_errno()));
        return false;
    }
    socket_set(polled_use(&router->socket), ZMQ_LINGER, 0);
    // A ROUTER drops responses above the high-water mark, and learns what a client has read only at
    // every half of the mark. The shares of unread bytes bound the queue instead (clients.h).
    socket_set(polled_use(&router->socket), ZMQ_SNDHWM, 0);
    socket_set(polled_use(&router->socket), ZMQ_RCVHWM, 0); // see net/handshake/inbox.h
    if (settings->is_inner
            ? zmq_bind(polled_use(&router->socket), settings->endpoint) != 0
            : !bind_tcp(router)) {
        const char *name =
            router_is_curve(router) ? curve_port_name(settings->curve.port) : "client";
        bind_error_format(name, settings->endpoint, zmq_errno(), out_error, error_bytes);
        return false;
    }
    return true;
}

struct router *router_open(void *zmq_context,
                           const struct router_settings *settings,
                           char *out_error,
                           size_t error_bytes)
{
    struct router *router = alloc_zeroed(1, sizeof *router);
    CHECK(settings->number < ROUTERS_MAX);
    router->settings = *settings;
    router->close_at_ms = router->rebind_at_ms = UINT64_MAX;
    (void)zmq_msg_init(&router->message);
    clients_init(&router->clients, !settings->is_inner);
    calls_init(&router->calls);
    STAILQ_INIT(&router->remainders);
    if (!bind_socket(router, zmq_context, out_error, error_bytes)) {
        router_close(&router);
    }
    return router;
}

void router_close(struct router **router_slot)
{
    struct router *router = *router_slot;
    if (router == nullptr) {
        return;
    }
    responses_flush(router);
    conn_monitor_close(&router->monitor);
    if (router->socket.handle != nullptr) {
        socket_set(polled_use(&router->socket), ZMQ_LINGER, CLOSE_LINGER_MS);
        // zmq_close() releases an inproc name asynchronously, but an engine that restarts in this
        // process needs it at once. On TCP, zmq_unbind() would drop the queued responses.
        if (router->settings.is_inner) {
            (void)zmq_unbind(polled_use(&router->socket), router->settings.endpoint);
        }
        (void)zmq_close(polled_use(&router->socket));
    }
    secure_close(router);
    inbox_close(&router->inbox);
    memory_count(MEMORY_TRANSFERS, &router->counted_bytes, 0);
    (void)zmq_msg_close(&router->message);
    intake_fini(router);
    calls_fini(&router->calls);
    clients_fini(&router->clients);
    buffer_fini(&router->envelope);
    buffer_fini(&router->orphans);
    buffer_fini(&router->bundle);
    buffer_fini(&router->scratch);
    buffer_fini(&router->branches);
    buffer_fini(&router->results);
    free(router->storage);
    free(router);
    *router_slot = nullptr;
}

struct polled_socket *router_socket(struct router *router)
{
    return &router->socket;
}

struct polled_socket *router_monitor_socket(struct router *router)
{
    return &router->monitor.events;
}

static void disconnect(void *monitor, const struct client *client)
{
    if (client->has_connection) {
        starvation_log_ended("zeromq");
        conn_monitor_shut_down(monitor, (int)client->descriptor);
    }
}

void router_tick(struct router *router, uint64_t now_ms)
{
    if (router->settings.is_inner) { // the other fronts end their own streams
        responses_flush(router);
        return;
    }
    clients_find_stalled(&router->clients, now_ms, disconnect, &router->monitor);
    conn_monitor_close_dead(&router->monitor, now_ms);
    conn_monitor_shed(&router->monitor, now_ms);
    inbox_review(router->inbox, &router->socket, now_ms);
    memory_count(MEMORY_TRANSFERS, &router->counted_bytes,
                 router->clients.load.response_bytes +
                     (router->inbox != nullptr ? inbox_held_bytes(router->inbox) : 0));
    if (router_is_curve(router)) {
        secure_tick(router, now_ms);
    }
}

uint64_t router_arrival_us(const struct router *router)
{
    return router->arrival_us;
}

uint32_t router_number_of(uint64_t client)
{
    return (uint32_t)(client >> HANDLE_BITS);
}
