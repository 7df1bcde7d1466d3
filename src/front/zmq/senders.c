/*
 * senders.c - with CURVE, a connection's User-Id is its key and a serial number, in hexadecimal.
 * The number counts the connections that had been accepted when the key was admitted. So a later
 * connection with the same descriptor is never taken for the sender of a message.
 */
#include "front/zmq/senders.h"

#include "base/clock.h"
#include "base/hex.h"

#include <stdio.h>
#include <string.h>

enum { TURN_CANCELS = 2048 }; // of abandoned watches: about 2 ms

struct user_id {
    uint8_t key[CURVE_KEY_BYTES];
    uint64_t serial;
};

static_assert(USER_ID_TEXT_BYTES == 2 * sizeof(struct user_id), "two digits a byte");
static_assert((int)USER_ID_TEXT_BYTES < ZAP_USER_ID_BYTES, "it fits into a reply");

void senders_set_user_id(const struct router *router, struct zap_request *request)
{
    struct user_id id = {.serial = router->clients.connections.serial};
    memcpy(id.key, request->key, sizeof id.key);
    hex_encode(view_of(&id, sizeof id), request->user_id);
}

/* libzmq puts the handler's User-Id in place of one that the client has sent. */
static struct client *find_with_key(struct router *router, struct cs_view routing_id)
{
    uint8_t name[CLIENT_NAME_BYTES_MAX];
    struct cs_view text = view_of_text(zmq_msg_gets(&router->message, "User-Id"));
    if (text.bytes != USER_ID_TEXT_BYTES || routing_id.bytes + text.bytes > sizeof name) {
        conn_monitor_shut_down(&router->monitor,
                               zmq_msg_get(&router->message, ZMQ_SRCFD));
        return nullptr;
    }
    memcpy(name, routing_id.data, routing_id.bytes);
    memcpy(name + routing_id.bytes, text.data, text.bytes);
    struct client *client =
        clients_get(&router->clients, view_of(name, routing_id.bytes + text.bytes));
    struct user_id id;
    if (!client->has_key && hex_decode(text, (uint8_t *)&id, sizeof id)) {
        memcpy(client->key, id.key, sizeof client->key);
        client->serial = id.serial;
        client->has_key = true;
    }
    return client->has_key ? client : nullptr;
}

struct client *senders_find(struct router *router,
                            struct cs_view routing_id,
                            const struct router_handler *handler)
{
    struct client *client = router_is_curve(router)
                                ? find_with_key(router, routing_id)
                                : clients_get(&router->clients, routing_id);
    if (client != nullptr && !client->has_connection && !router->settings.is_inner) {
        const char *address = zmq_msg_gets(&router->message, "Peer-Address");
        // An IPv4 address must look the same on every port, also on one that listens on [::].
        static const char MAPPED[] = "::ffff:";
        if (address != nullptr && strncmp(address, MAPPED, strlen(MAPPED)) == 0) {
            address += strlen(MAPPED);
        }
        (void)snprintf(client->address, sizeof client->address, "%s",
                       address != nullptr ? address : "");
        (void)senders_is_connected(router, client, handler);
    }
    return client;
}

struct caller senders_caller_of(const struct client *client)
{
    struct caller caller = {.address = view_of_text(client->address),
                            .source = (uint32_t)client->descriptor};
    if (client->has_key) {
        caller.kind = CREDENTIAL_KEY;
        caller.credential = view_of(client->key, sizeof client->key);
    }
    return caller;
}

void senders_cancel(struct router *router,
                    struct call *call,
                    const struct router_handler *handler)
{
    struct request request = {.command = {.op.number = OP_CANCEL}};
    handler->take(handler->context, handle_of(router, call), &request);
}

/* Queues the calls of a client that has disconnected; `client` may be NULL. */
static void orphan_calls(struct router *router, struct client *client)
{
    struct call *call = nullptr;
    if (client == nullptr) {
        return;
    }
    calls_abandon_watches(&router->calls, client, true);
    while ((call = calls_take_any(client)) != nullptr) {
        uint64_t handle = calls_handle(call);
        call->is_orphan = true;
        buffer_append(&router->orphans, &handle, sizeof handle);
    }
}

void senders_cancel_orphans(struct router *router, const struct router_handler *handler)
{
    struct cs_buffer *orphans = &router->orphans;
    // A cancel may send responses, which may queue further calls.
    for (size_t at = 0; at < orphans->bytes; at += sizeof(uint64_t)) {
        uint64_t handle = 0;
        memcpy(&handle, orphans->data + at, sizeof handle);
        struct call *call = calls_find(&router->calls, handle);
        if (call != nullptr) {
            router->arrival_us = clock_now_us();
            senders_cancel(router, call, handler);
        }
    }
    orphans->bytes = 0;
    struct call *watch = nullptr;
    while (router->abandoned_count < TURN_CANCELS &&
           (watch = calls_take_abandoned(&router->calls, &router->clients)) != nullptr) {
        router->abandoned_count++;
        router->arrival_us = clock_now_us();
        senders_cancel(router, watch, handler);
    }
}

void senders_end_mux_stream(struct router *router,
                            struct client *client,
                            const struct router_handler *handler)
{
    orphan_calls(router, client);
    senders_cancel_orphans(router, handler);
}

static void take_events(struct router *router)
{
    struct connections *connections = &router->clients.connections;
    struct conn_event event;
    while (conn_monitor_take(&router->monitor, &event)) {
        if (event.has_ended) {
            orphan_calls(router, connections_end(connections, event.descriptor));
        } else {
            connections_begin(connections, event.descriptor);
            inbox_note_connection((int)event.descriptor);
        }
    }
    router->is_monitor_behind = false;
}

void router_read_monitor(struct router *router, const struct router_handler *handler)
{
    take_events(router);
    senders_cancel_orphans(router, handler);
}

bool senders_owns_routing_id(struct router *router, const struct client *client)
{
    // The socket has not yet read past the last message of router->sender.
    if (router->is_monitor_behind && client != router->sender) {
        take_events(router);
    }
    return client->has_connection;
}

bool senders_is_connected(struct router *router,
                          struct client *client,
                          const struct router_handler *handler)
{
    int descriptor = zmq_msg_get(&router->message, ZMQ_SRCFD);
    if (descriptor < 0) {
        return true; // a thread of this process
    }
    // The descriptor may have been reused, so the close of its earlier connection must be seen
    // first.
    router_read_monitor(router, handler);
    bool is_back = client->has_connection && client->descriptor != (uint32_t)descriptor;
    struct client *gone = nullptr;
    if (!connections_assign(&router->clients.connections, client, (uint32_t)descriptor,
                            &gone)) {
        return false;
    }
    orphan_calls(router, gone);
    orphan_calls(router, is_back ? client : nullptr);
    senders_cancel_orphans(router, handler);
    return true;
}

void senders_dismiss_all(struct router *router, const struct router_handler *handler)
{
    const struct connections *connections = &router->clients.connections;
    router->arrival_us = clock_now_us();
    router_read_monitor(router, handler); // so that no response changes the table below
    for (uint32_t descriptor = 0; descriptor < connections->count; descriptor++) {
        struct client *client = connections->table[descriptor].client;
        struct call *call = nullptr;
        while (client != nullptr && (call = calls_take_any(client)) != nullptr) {
            senders_cancel(router, call, handler);
        }
        if (client != nullptr) {
            calls_abandon_watches(&router->calls, client, false);
        }
    }
    senders_cancel_orphans(router, handler);
}

void senders_end_connections(struct router *router, const struct router_handler *handler)
{
    struct connections *connections = &router->clients.connections;
    router_read_monitor(router, handler);
    for (uint32_t descriptor = 0; descriptor < connections->count; descriptor++) {
        orphan_calls(router, connections_end(connections, descriptor));
    }
    senders_cancel_orphans(router, handler);
}
