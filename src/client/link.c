#include "client/link.h"

#include "base/check.h"
#include "base/extremes.h"
#include "base/socket.h"
#include "base/spare.h"
#include "client/transport.h"

#include <stdio.h>

enum {
    UNACKED_MS = 5000,   // detects a dead host; TCP's own timeout takes minutes
    BACKOFF_MIN_MS = 50, // pause before the next connection, doubled each time
    BACKOFF_MAX_MS = 1000,
    DOUBLINGS_MAX = 5,
    QUEUE_MESSAGES = 2 * CONSENS_IN_FLIGHT_MAX, // some belong to cancelled requests
    ZAP_DENIED = 400,
    EVENTS = ZMQ_EVENT_CONNECTED | ZMQ_EVENT_HANDSHAKE_SUCCEEDED |
             ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_CLOSED |
             ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL | ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL |
             ZMQ_EVENT_HANDSHAKE_FAILED_AUTH,
};

static int unread_messages_max = QUEUE_MESSAGES;

void link_limit_unread(int messages_max)
{
    unread_messages_max = messages_max;
}

static void set_options(void *dealer, const char *address)
{
    socket_set(dealer, ZMQ_IPV6, strchr(address, '[') != nullptr);
    socket_limit_frames(dealer, LINK_RESPONSE_BYTES_MAX + CURVE_FRAME_BYTES);
    socket_set(dealer, ZMQ_LINGER, 0);
    socket_set(dealer, ZMQ_IMMEDIATE, 1);
    socket_set(dealer, ZMQ_RECONNECT_IVL, -1);
    socket_set(dealer, ZMQ_TCP_MAXRT, UNACKED_MS);
    socket_set(dealer, ZMQ_SNDHWM, QUEUE_MESSAGES);
    socket_set(dealer, ZMQ_RCVHWM, unread_messages_max);
}

static bool open_monitor(struct link *link)
{
    char name[64];
    (void)snprintf(name, sizeof name, "inproc://monitor-%p-%u", (void *)link,
                   link->socket_count++);
    if (zmq_socket_monitor(link->dealer, name, EVENTS) != 0) {
        return false;
    }
    link->monitor = zmq_socket(link->zmq_context, ZMQ_PAIR);
    if (link->monitor == nullptr) {
        return false;
    }
    socket_set(link->monitor, ZMQ_LINGER, 0);
    return zmq_connect(link->monitor, name) == 0;
}

static void close_sockets(struct link *link)
{
    if (link->dealer != nullptr) {
        (void)zmq_socket_monitor(link->dealer, nullptr, 0);
        (void)zmq_close(link->dealer);
    }
    if (link->monitor != nullptr) {
        (void)zmq_close(link->monitor);
    }
    if (link->channel != nullptr) {
        link->origin->transport->close(link->channel);
    }
    link->channel = nullptr;
    link->dealer = nullptr;
    link->monitor = nullptr;
}

/* Always returns false. */
static bool set_error(struct link *link, enum link_denial denial, const char *error)
{
    link->denial = denial;
    link->error = error;
    return false;
}

/* Starts a connection with new sockets. Returns false and sets the error on failure. */
static bool dial(struct link *link, uint64_t now_ms)
{
    int type = link->is_asking ? ZMQ_STREAM : ZMQ_DEALER;
    close_sockets(link);
    if (link_has_transport(link)) {
        link->due_ms = UINT64_MAX; // the transport has its own timeout
        link->channel = link->origin->transport->open(link);
        return link->channel != nullptr ||
               set_error(link, LINK_NOT_DENIED, "too many files or threads are in use");
    }
    if (link->credential->forbids_plain) {
        return set_error(link, LINK_DENIED,
                         "this port is not encrypted, but the endpoints are https://");
    }
    // libzmq does not report when it runs out of file descriptors for the connection.
    link->dealer =
        spare_files(LINK_FILES) ? zmq_socket(link->zmq_context, type) : nullptr;
    if (link->dealer == nullptr) {
        return set_error(link, LINK_NOT_DENIED, "too many files are open");
    }
    set_options(link->dealer, link->address);
    if (!link->is_asking) {
        credential_apply(link->credential, link->key_index, link->dealer);
    }
    link->due_ms = now_ms + LINK_CONNECT_MS;
    return (open_monitor(link) && zmq_connect(link->dealer, link->address) == 0) ||
           set_error(link, LINK_NOT_DENIED, "the connection could not be opened");
}

void link_connect(struct link *link, void *zmq_context, uint64_t now_ms)
{
    CHECK(link->state == LINK_CLOSED);
    if (link->denial != LINK_NOT_DENIED) {
        credential_reload(link->credential);
    }
    link->zmq_context = zmq_context;
    link->keys_tried = 0;
    link->is_accepted = false;
    if (!dial(link, now_ms)) {
        link_fail(link, link->error, now_ms);
        return;
    }
    link->state = LINK_CONNECTING;
    link->since_ms = now_ms;
}

void link_close(struct link *link)
{
    close_sockets(link);
    link->is_asking = false;
    link->state = LINK_CLOSED;
}

void link_fail(struct link *link, const char *error, uint64_t now_ms)
{
    link_close(link);
    uint64_t doublings = smaller(link->failure_count, DOUBLINGS_MAX);
    uint64_t again_ms = (uint64_t)BACKOFF_MIN_MS << doublings;
    link->failure_count++;
    link->error = error;
    link->due_ms = now_ms + smaller(again_ms, BACKOFF_MAX_MS);
}

static bool send_with_password(struct link *link, struct cs_view bytes)
{
    const struct client_credential *credential = link->credential;
    zmq_msg_t message;
    if (zmq_msg_init_size(&message, credential->prefix_bytes + bytes.bytes) != 0) {
        return false;
    }
    uint8_t *data =
        memcpy(zmq_msg_data(&message), credential->prefix, credential->prefix_bytes);
    memcpy(data + credential->prefix_bytes, bytes.data, bytes.bytes);
    bool is_sent = zmq_msg_send(&message, link->dealer, ZMQ_DONTWAIT) >= 0;
    (void)zmq_msg_close(&message);
    return is_sent;
}

bool link_send(struct link *link, struct cs_view bytes)
{
    CHECK(link->state == LINK_READY);
    if (link->channel != nullptr) {
        return link->origin->transport->send(link->channel, bytes);
    }
    if (link->credential->prefix_bytes > 0) {
        return send_with_password(link, bytes);
    }
    return zmq_send(link->dealer, bytes.data, bytes.bytes, ZMQ_DONTWAIT) >= 0;
}

bool link_receive(struct link *link, zmq_msg_t *message, bool *out_is_one)
{
    if (link->is_asking || zmq_msg_recv(message, link->dealer, ZMQ_DONTWAIT) < 0) {
        return false;
    }
    // An empty delimiter frame may precede the response, as for REQ.
    bool is_delimiter = zmq_msg_size(message) == 0 && zmq_msg_more(message);
    if (is_delimiter && zmq_msg_recv(message, link->dealer, ZMQ_DONTWAIT) < 0) {
        return false;
    }
    *out_is_one = !zmq_msg_more(message);
    while (zmq_msg_more(message) &&
           zmq_msg_recv(message, link->dealer, ZMQ_DONTWAIT) >= 0) {
    }
    return true;
}

struct event {
    uint16_t kind; // 0: there is no event
    uint32_t value;
};

static struct event take_event(struct link *link)
{
    zmq_msg_t message;
    struct event event = {};
    (void)zmq_msg_init(&message);
    bool is_received = zmq_msg_recv(&message, link->monitor, ZMQ_DONTWAIT) >= 0;
    if (is_received && zmq_msg_size(&message) >= sizeof event.kind + sizeof event.value) {
        const uint8_t *bytes = zmq_msg_data(&message);
        memcpy(&event.kind, bytes, sizeof event.kind);
        memcpy(&event.value, bytes + sizeof event.kind, sizeof event.value);
    }
    while (is_received && zmq_msg_more(&message)) {
        is_received = zmq_msg_recv(&message, link->monitor, ZMQ_DONTWAIT) >= 0;
    }
    (void)zmq_msg_close(&message);
    return event;
}

static bool has_keys(const struct link *link)
{
    return link->credential->key_count > 0;
}

/* After a failed handshake: tries the next key, or asks for the greeting after the last one. */
static bool dial_next(struct link *link, uint64_t now_ms)
{
    link->key_index++;
    link->keys_tried++;
    link->is_asking = link->keys_tried >= link->credential->key_count;
    link->greeting = (struct greeting){};
    return dial(link, now_ms);
}

/* Sets the error of a link whose handshakes have all failed. Always returns false. */
static bool explain(struct link *link, enum greeting_result greeting)
{
    if (greeting == GREETING_CURVE && has_keys(link)) {
        bool is_first = link->denial == LINK_NOT_DENIED;
        return set_error(link, is_first ? LINK_SUSPECTED : LINK_DENIED,
                         link->credential->mismatch);
    }
    if (greeting == GREETING_CURVE) {
        return set_error(link, LINK_DENIED,
                         "the node is secure and needs a token, but none was given");
    }
    if (greeting == GREETING_PLAIN && has_keys(link)) {
        return set_error(
            link, LINK_DENIED,
            "this port is not encrypted, so the token was not used; if the "
            "node has no secret, connect without a token, and if it is being "
            "secured, use its client-secure address");
    }
    return set_error(link, LINK_NOT_DENIED, LINK_IS_OTHER);
}

static bool poll_greeting(struct link *link, uint64_t now_ms)
{
    bool is_over = now_ms >= link->due_ms;
    // The events come first, so that all bytes of a closed connection are read below.
    for (struct event event = take_event(link); event.kind != 0;
         event = take_event(link)) {
        is_over = is_over || (event.kind != ZMQ_EVENT_CONNECTED &&
                              event.kind != ZMQ_EVENT_HANDSHAKE_SUCCEEDED);
    }
    enum greeting_result greeting = greeting_poll(&link->greeting, link->dealer);
    return (greeting == GREETING_PENDING && !is_over) || explain(link, greeting);
}

static bool handle_failure(struct link *link, struct event event, uint64_t now_ms)
{
    if (event.kind == ZMQ_EVENT_DISCONNECTED) {
        return set_error(link, LINK_NOT_DENIED, "the connection was closed");
    }
    if (event.kind == ZMQ_EVENT_CLOSED) {
        return set_error(link, LINK_NOT_DENIED, "the connection was refused");
    }
    if (link->state == LINK_READY) { // its calls are lost, so it must not dial again
        return set_error(link, LINK_NOT_DENIED, LINK_IS_OTHER);
    }
    if (event.kind != ZMQ_EVENT_HANDSHAKE_FAILED_AUTH || !has_keys(link)) {
        return dial_next(link, now_ms);
    }
    if (event.value != ZAP_DENIED) {
        return set_error(link, LINK_NOT_DENIED, "the node could not check the token");
    }
    return set_error(link, LINK_UNKNOWN_USER,
                     "the node does not accept the token: it is unknown, revoked or for "
                     "HTTPS only");
}

bool link_poll(struct link *link, uint64_t now_ms)
{
    if (link->is_asking) {
        return poll_greeting(link, now_ms);
    }
    for (struct event event = take_event(link); event.kind != 0;
         event = take_event(link)) {
        if (event.kind == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
            link->state = LINK_READY;
            link->failure_count = 0;
            link->error = "";
            link->denial = LINK_NOT_DENIED;
        } else if (event.kind == ZMQ_EVENT_CONNECTED) {
            link->is_accepted = true;
        } else if (event.kind != ZMQ_EVENT_MONITOR_STOPPED) {
            return handle_failure(link, event, now_ms);
        }
    }
    if (link->state == LINK_CONNECTING && now_ms >= link->due_ms) {
        return set_error(link, LINK_NOT_DENIED,
                         has_keys(link)
                             ? "the connection attempt timed out; a node that "
                               "is starting or lacks a quorum may be unable to "
                               "check the token"
                             : "the connection attempt timed out");
    }
    return true;
}
