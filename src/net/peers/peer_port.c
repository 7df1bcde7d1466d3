#include "net/peers/peer_port.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/socket.h"
#include "config/transport.h"
#include "net/handshake/inbox.h"
#include "net/handshake/listen_addresses.h"
#include "net/handshake/peer_tcp.h"
#include "net/handshake/preauth_limit.h"
#include "net/peers/dealer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    OPTION_METADATA = 95, // ZMQ_METADATA, which zmq.h declares only as a draft
    LISTEN_BACKLOG = 1024,
    BIND_QUIET_MS =
        2000, // zmq_unbind() frees the port late, so a bind may fail for a while
    LOG_INTERVAL_MS = 60 * 1000,
    TEXT_BYTES = 128,
    INBOX_BYTES =
        INBOX_SHARES * 16 * 1024 * 1024, // a share holds two windows of the leader
    OPTIONAL_BIND_MS = 1000, // between attempts to bind a port that was never bound
    LINE_ID_LENGTH = CURVE_KEY_BYTES * 5 / 4, // a public key as text
};

enum { BINDINGS_MAX = 1 + AS_ETCD_PEER_LISTENERS_MAX };

static_assert((int)BINDINGS_MAX <= (int)LISTEN_ADDRESSES_MAX, "one inbox serves all");

struct binding {
    char endpoint[SETTINGS_TEXT_BYTES];
    char bound[TEXT_BYTES];        // the endpoint as libzmq names it
    struct preauth_limit *preauth; // only with CURVE
};

struct peer_port {
    struct peer_port_settings settings;
    void *plain;                 // a ROUTER; NULL if only CURVE is allowed
    void *curve;                 // a ROUTER; NULL without a secret
    struct polled_socket router; // the one in use
    struct inbox *inbox;         // only without CURVE, which admits only members
    struct binding bindings[BINDINGS_MAX];
    uint32_t binding_count;
    uint32_t bound_count;                // they are bound in order
    uint8_t public_key[CURVE_KEY_BYTES]; // with CURVE
    char line_id[LINE_ID_LENGTH + 1];    // that key as text
    zmq_msg_t connection;                // of the last frame
    zmq_msg_t frame;
    zmq_msg_t attachment; // valid if the frame has a further part
    uint64_t now_ms;      // of the last update
    bool was_bound;
    uint64_t bind_at_ms; // the next attempt, unless it was ever bound
    uint64_t log_bind_at_ms;
};

/* The User-Id of a connection names the line of its keys. */
static enum zap_verdict judge(void *context, struct zap_request *request)
{
    const struct peer_port *port = context;
    if (!peer_keys_admit(port->settings.keys, request->key)) {
        return ZAP_REFUSE;
    }
    static_assert(sizeof request->user_id > LINE_ID_LENGTH, "a key fits a user id");
    const uint8_t *line_key = port->settings.keys->own[0].public_key;
    CHECK(zmq_z85_encode(request->user_id, line_key, CURVE_KEY_BYTES) != nullptr);
    return ZAP_ADMIT;
}

static bool is_curve(const struct peer_port *port)
{
    return port->router.handle == port->curve;
}

static void close_guards(struct peer_port *port)
{
    for (uint32_t i = 0; i < port->binding_count; i++) {
        preauth_limit_close(&port->bindings[i].preauth);
    }
}

/* Takes effect with the next bind. */
static void set_mechanism(struct peer_port *port, bool needs_curve)
{
    const struct peer_port_settings *settings = &port->settings;
    port->router.handle = needs_curve ? port->curve : port->plain;
    inbox_close(&port->inbox);
    if (!needs_curve) {
        close_guards(port);
        return;
    }
    const struct curve_pair *own = &settings->keys->own[0];
    memcpy(port->public_key, own->public_key, CURVE_KEY_BYTES);
    CHECK(zmq_z85_encode(port->line_id, own->public_key, CURVE_KEY_BYTES) != nullptr);
    zap_require(polled_use(&port->router), CURVE_PORT_PEER, own->secret_key);
    for (uint32_t i = 0; i < port->binding_count; i++) {
        struct binding *binding = &port->bindings[i];
        if (binding->preauth == nullptr) {
            binding->preauth = preauth_limit_open(CURVE_PORT_PEER, binding->endpoint);
        }
    }
}

static bool bind_endpoint(struct peer_port *port, const char *endpoint)
{
    socket_set(polled_use(&port->router), ZMQ_IPV6, strchr(endpoint, '[') != nullptr);
    if (is_curve(port)) {
        return zmq_bind(polled_use(&port->router), endpoint) == 0;
    }
    if (port->inbox != nullptr) {
        return inbox_bind(port->inbox, polled_use(&port->router), endpoint);
    }
    const struct inbox_settings inbox = {.endpoint = endpoint,
                                         .capacity_bytes = INBOX_BYTES};
    port->inbox = inbox_open(polled_use(&port->router), &inbox);
    return port->inbox != nullptr;
}

static bool bind_port(struct peer_port *port, struct error *out_error)
{
    for (; port->bound_count < port->binding_count; port->bound_count++) {
        struct binding *binding = &port->bindings[port->bound_count];
        size_t bytes = sizeof binding->bound;
        peer_tcp_begin_bind();
        bool is_bound = bind_endpoint(port, binding->endpoint);
        peer_tcp_end_bind();
        if (!is_bound) {
            bind_error_format(
                port->settings.as_etcd != nullptr ? "--listen-peer-urls" : "peer",
                binding->endpoint, zmq_errno(), out_error->text, sizeof out_error->text);
            return false;
        }
        CHECK(zmq_getsockopt(polled_use(&port->router), ZMQ_LAST_ENDPOINT, binding->bound,
                             &bytes) == 0);
    }
    port->was_bound = true;
    if (port->settings.keys != nullptr) {
        log_line(LOG_LEVEL_INFO, "event=peer_port transport=%s",
                 is_curve(port) ? "curve" : "plain");
    }
    return true;
}

static bool bind_first(struct peer_port *port, struct error *out_error)
{
    struct error why = {};
    if (port->settings.as_etcd != nullptr && port->settings.as_etcd->is_peer_closed) {
        return true;
    }
    if (port->binding_count == 0) {
        (void)error_set(&why, "this node has no peer address; set one with `peer`");
    } else if (bind_port(port, &why)) {
        return true;
    }
    if (!port->settings.is_optional) {
        return error_set(out_error, "%s", why.text);
    }
    log_line(LOG_LEVEL_WARN,
             "event=peer_port_closed meaning=\"this node serves, but no other node can "
             "join it\" reason=\"%s\"",
             why.text);
    return true;
}

/* Returns NULL if out of sockets. */
static void *
open_router(void *zmq_context, const struct peer_port_settings *settings, bool is_plain)
{
    uint32_t overhead_bytes = is_plain ? 0 : CURVE_FRAME_BYTES;
    void *router = zmq_socket(zmq_context, ZMQ_ROUTER);
    if (router == nullptr) {
        return nullptr;
    }
    dealer_set_shared_options(router, zmq_context, settings->keys != nullptr);
    socket_limit_frames(router, (int64_t)settings->frame_bytes_max + overhead_bytes);
    socket_set(router, ZMQ_RCVHWM, is_plain ? 0 : (int)settings->queue_messages_max);
    socket_set(router, ZMQ_SNDHWM, PEER_RESPONSES_MAX);
    socket_set(router, ZMQ_BACKLOG, LISTEN_BACKLOG);
    // libzmq takes this option even if it was built without its drafts.
    static const char PROPERTY[] = PEER_ATTACHMENTS_PROPERTY ":1";
    CHECK(zmq_setsockopt(router, OPTION_METADATA, PROPERTY, sizeof PROPERTY) == 0);
    return router;
}

/* A plain client can set its own User-Id, so the mechanisms never share a socket. */
static bool
open_routers(struct peer_port *port, void *zmq_context, struct error *out_error)
{
    const struct peer_port_settings *settings = &port->settings;
    bool needs_curve = settings->keys != nullptr;
    bool needs_plain = !needs_curve || settings->is_mixed;
    port->plain = needs_plain ? open_router(zmq_context, settings, true) : nullptr;
    port->curve = needs_curve ? open_router(zmq_context, settings, false) : nullptr;
    if ((needs_plain && port->plain == nullptr) ||
        (needs_curve && port->curve == nullptr)) {
        return error_set(out_error,
                         "cannot open the socket for the other nodes: %s. Raise the "
                         "limit of open files (ulimit -n)",
                         zmq_strerror(zmq_errno()));
    }
    set_mechanism(port, !needs_plain);
    return true;
}

static void add_binding(struct peer_port *port, const char *endpoint)
{
    char *added = port->bindings[port->binding_count].endpoint;
    if (port->settings.as_etcd != nullptr) {
        transport_widen(endpoint, added);
    } else {
        (void)snprintf(added, SETTINGS_TEXT_BYTES, "%s", endpoint);
    }
    bool is_new = added[0] != '\0';
    for (uint32_t i = 0; i < port->binding_count; i++) {
        is_new = is_new && strcmp(port->bindings[i].endpoint, added) != 0;
    }
    port->binding_count += is_new ? 1 : 0;
}

static void list_bindings(struct peer_port *port)
{
    const struct as_etcd *as_etcd = port->settings.as_etcd;
    if (as_etcd != nullptr && as_etcd->is_peer_closed) {
        return;
    }
    add_binding(port, port->settings.endpoint);
    for (uint32_t i = 0; as_etcd != nullptr && i < as_etcd->peer_listener_count; i++) {
        add_binding(port, as_etcd->peer_listeners[i]);
    }
}

struct peer_port *peer_port_open(void *zmq_context,
                                 const struct peer_port_settings *settings,
                                 struct error *out_error)
{
    struct peer_port *port = alloc_zeroed(1, sizeof *port);
    port->settings = *settings;
    list_bindings(port);
    (void)zmq_msg_init(&port->connection);
    (void)zmq_msg_init(&port->frame);
    (void)zmq_msg_init(&port->attachment);
    if (settings->keys != nullptr) {
        zap_serve(settings->zap, CURVE_PORT_PEER, judge, port);
    }
    if (!open_routers(port, zmq_context, out_error) || !bind_first(port, out_error)) {
        peer_port_close(&port);
    }
    return port;
}

void peer_port_close(struct peer_port **port_slot)
{
    struct peer_port *port = *port_slot;
    *port_slot = nullptr;
    if (port == nullptr) {
        return;
    }
    if (port->settings.keys != nullptr) {
        zap_serve(port->settings.zap, CURVE_PORT_PEER, nullptr, nullptr);
    }
    if (port->plain != nullptr) {
        (void)zmq_close(port->plain);
    }
    if (port->curve != nullptr) {
        (void)zmq_close(port->curve);
    }
    close_guards(port);
    inbox_close(&port->inbox);
    (void)zmq_msg_close(&port->connection);
    (void)zmq_msg_close(&port->frame);
    (void)zmq_msg_close(&port->attachment);
    free(port);
}

struct polled_socket *peer_port_socket(struct peer_port *port)
{
    return &port->router;
}

/* Reads the remaining parts of a message. False: they are anything but one large attachment. */
static bool receive_rest(struct peer_port *port)
{
    size_t count = 0;
    for (zmq_msg_t *part = &port->frame; zmq_msg_more(part) != 0; count++) {
        part = &port->attachment;
        if (!inbox_receive(port->inbox, polled_use(&port->router), part)) {
            return false;
        }
    }
    return count == 0 ||
           (count == 1 && zmq_msg_size(&port->attachment) >= PEER_LARGE_FRAME_BYTES);
}

/* The keys may have changed since the handshake, while the frame waited in the queue. */
static bool has_current_line(const struct peer_port *port)
{
    const char *user_id = zmq_msg_gets(&port->frame, "User-Id");
    return user_id != nullptr && strcmp(user_id, port->line_id) == 0;
}

bool peer_port_receive(struct peer_port *port, struct cs_view *out_frame)
{
    while (zmq_msg_recv(&port->connection, polled_use(&port->router), ZMQ_DONTWAIT) >=
           0) {
        if (zmq_msg_more(&port->connection) == 0) {
            continue;
        }
        if (!inbox_receive(port->inbox, polled_use(&port->router), &port->frame)) {
            return false;
        }
        if (!receive_rest(port)) {
            continue;
        }
        *out_frame = view_of(zmq_msg_data(&port->frame), zmq_msg_size(&port->frame));
        if (!is_curve(port) || has_current_line(port)) {
            return true;
        }
    }
    polled_note_empty(&port->router);
    return false;
}

/* Runs on any thread. */
static void free_message(void *message)
{
    CHECK(zmq_msg_close(message) == 0);
    free(message);
}

struct shared *peer_port_take_attachment(struct peer_port *port)
{
    if (zmq_msg_more(&port->frame) == 0) {
        return nullptr;
    }
    zmq_msg_t *message = alloc_bytes(sizeof *message);
    CHECK(zmq_msg_init(message) == 0);
    CHECK(zmq_msg_move(message, &port->attachment) == 0);
    return shared_adopt(view_of(zmq_msg_data(message), zmq_msg_size(message)),
                        free_message, message);
}

bool peer_port_read_source(const struct peer_port *port, struct in6_addr *out_ip)
{
    // libzmq's own property comes first, so the caller cannot replace it by one of its handshake.
    const char *ip = zmq_msg_gets(&port->frame, "Peer-Address");
    char text[ADDRESS_TEXT_BYTES];
    struct address address;
    struct error unused;
    if (ip == nullptr) {
        return false;
    }
    bool is_ipv6 = strchr(ip, ':') != nullptr;
    (void)snprintf(text, sizeof text, "%s%s%s:1", is_ipv6 ? "[" : "", ip,
                   is_ipv6 ? "]" : "");
    if (!address_read("", text, &address, &unused) || address.name[0] != '\0') {
        return false;
    }
    *out_ip = address.ip;
    return true;
}

static void respond(struct peer_port *port, const void *data, size_t bytes)
{
    if (zmq_send(polled_use(&port->router), zmq_msg_data(&port->connection),
                 zmq_msg_size(&port->connection), ZMQ_SNDMORE | ZMQ_DONTWAIT) >= 0) {
        (void)zmq_send(polled_use(&port->router), data, bytes, ZMQ_DONTWAIT);
    }
}

void peer_port_reply(struct peer_port *port, struct cs_view frame)
{
    const uint8_t mark = PEER_REPLY_MARK;
    struct cs_buffer reply = {};
    buffer_append(&reply, &mark, sizeof mark);
    buffer_append(&reply, frame.data, frame.bytes);
    respond(port, reply.data, reply.bytes);
    buffer_fini(&reply);
}

void peer_port_send_name(struct peer_port *port)
{
    const struct peer_port_settings *settings = &port->settings;
    bool is_secure = settings->keys != nullptr && !settings->is_mixed;
    char response[TEXT_BYTES];
    (void)snprintf(response, sizeof response, "%s%s", settings->name,
                   is_secure ? PEER_SECURE_SUFFIX : "");
    respond(port, response, strlen(response));
}

static bool is_outdated(const struct peer_port *port, bool needs_curve)
{
    const uint8_t *key = port->settings.keys->own[0].public_key;
    return needs_curve != is_curve(port) ||
           (needs_curve && memcmp(key, port->public_key, CURVE_KEY_BYTES) != 0);
}

/* libzmq closes the connections of an unbound socket only after their frames have been read. */
static void drain_unused(const struct peer_port *port)
{
    void *unused = is_curve(port) ? port->plain : port->curve;
    while (unused != nullptr && zmq_recv(unused, nullptr, 0, ZMQ_DONTWAIT) >= 0) {
    }
}

static void bind_again(struct peer_port *port)
{
    struct error why;
    port->bind_at_ms = port->was_bound ? 0 : port->now_ms + OPTIONAL_BIND_MS;
    if (!bind_port(port, &why) && port->was_bound &&
        port->now_ms >= port->log_bind_at_ms) {
        port->log_bind_at_ms = port->now_ms + LOG_INTERVAL_MS;
        log_line(
            LOG_LEVEL_ERROR,
            "event=peer_port_lost meaning=\"the other nodes cannot reach this node; it "
            "keeps trying to open the port\"");
        log_message("%s", why.text);
    }
}

static void unbind_all(struct peer_port *port)
{
    for (uint32_t i = 0; i < port->bound_count; i++) {
        CHECK(zmq_unbind(polled_use(&port->router), port->bindings[i].bound) == 0);
    }
    port->bound_count = 0;
}

static void follow_keys(struct peer_port *port, bool has_secure_peer)
{
    bool needs_curve = !port->settings.is_mixed || has_secure_peer;
    if (is_outdated(port, needs_curve)) {
        unbind_all(port);
        port->log_bind_at_ms = port->now_ms + BIND_QUIET_MS;
        set_mechanism(port, needs_curve);
    }
    drain_unused(port);
    for (uint32_t i = 0; i < port->binding_count; i++) {
        if (port->bindings[i].preauth != nullptr) {
            preauth_limit_review(port->bindings[i].preauth, port->now_ms);
        }
    }
}

void peer_port_update(struct peer_port *port, bool has_secure_peer, uint64_t now_ms)
{
    port->now_ms = now_ms;
    inbox_review(port->inbox, &port->router, now_ms);
    if (port->settings.keys != nullptr) {
        follow_keys(port, has_secure_peer);
    }
    if (port->bound_count < port->binding_count && now_ms >= port->bind_at_ms) {
        bind_again(port);
    }
}
