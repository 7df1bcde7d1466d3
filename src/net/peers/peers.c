#include "net/peers/peers.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/log.h"
#include "base/tsan.h"
#include "net/peers/peer.h"
#include "net/peers/peer_port.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    RECONNECT_POLL_MS = 100, // between two calls of peer_reconnect()
    ARRIVALS_MAX =
        2 * PEERS_MEMBERS_MAX, // in that time, because strangers may cause them
};

struct route {
    char name[PEERS_NAME_BYTES];
    char address[ADDRESS_NAMED_TEXT_BYTES]; // "": the member has no route
    bool is_failure_logged;
    struct peers_sent sent;
};

struct peers {
    void *zmq_context;
    struct peers_settings settings;
    struct peer_keys keys; // if there is a keyring
    struct peer_port *port;
    struct route routes[PEERS_MEMBERS_MAX];
    struct peer *others
        [PEERS_MEMBERS_MAX]; // by member index; NULL: no route, or it could not be opened
    int epoll;               // of the sockets of `others`
    struct cs_buffer reply;  // of the last peers_receive_reply()
    uint32_t reply_member;   // likewise
    uint32_t missed;         // see peers_note_missed()
    uint32_t roaming;        // see peers_roaming()
    struct address listener; // port 0: none
    bool can_reply;          // the last frame came from the port
    bool has_secure_peer;
    bool was_asked;         // for its name, since the last peers_take_arrival()
    uint32_t arrival_count; // since the last peer_reconnect()
    uint64_t reconnect_at_ms;
    // This node's listen address, if other machines cannot reach it. Port 0: they can, or the
    // warning has been logged.
    struct address hidden;
};

static const struct peer_keys *keys_of(const struct peers *peers)
{
    return peers->settings.keyring == nullptr ? nullptr : &peers->keys;
}

static bool open_port(struct peers *peers, struct error *out_error)
{
    const struct peers_settings *settings = &peers->settings;
    const struct peer_port_settings port_settings = {
        .name = settings->name,
        .endpoint = settings->bind_endpoint,
        .as_etcd = settings->as_etcd,
        .is_optional = settings->is_port_optional,
        .frame_bytes_max = settings->frame_bytes_max,
        .queue_messages_max = settings->queue_messages_max,
        .keys = keys_of(peers),
        .zap = settings->zap,
        .is_mixed = settings->is_mixed,
    };
    peers->port = peer_port_open(peers->zmq_context, &port_settings, out_error);
    return peers->port != nullptr;
}

static bool is_ipv6_only(const struct peers *peers, const char *name)
{
    for (size_t i = 0; i < PEERS_MEMBERS_MAX; i++) {
        const char *listed = peers->settings.ipv6_only_names[i];
        if (listed != nullptr && strcmp(listed, name) == 0) {
            return true;
        }
    }
    return false;
}

/* Adds the peer's sockets to the epoll set, or deletes them. False: it has failed for one. */
static bool watch(const struct peers *peers, const struct peer *peer, int operation)
{
    int descriptors[PEER_SOCKETS];
    bool is_done = true;
    peer_descriptors(peer, descriptors);
    for (size_t i = 0; i < PEER_SOCKETS; i++) {
        struct epoll_event event = {.events = EPOLLIN};
        is_done =
            epoll_ctl(peers->epoll, operation, descriptors[i], &event) == 0 && is_done;
    }
    return is_done;
}

static void close_other(struct peers *peers, uint32_t member)
{
    if (peers->others[member] != nullptr) {
        // zmq_close() closes the descriptors later, and signals them meanwhile.
        (void)watch(peers, peers->others[member], EPOLL_CTL_DEL);
        TSAN_HAND_OVER(TSAN_DESCRIPTORS);
        peer_close(&peers->others[member]);
    }
}

/* Opens the member's route unless it is open. After a failure, peers_reconnect() tries again. */
static void maybe_open_other(struct peers *peers, uint32_t member)
{
    struct route *route = &peers->routes[member];
    if (peers->others[member] != nullptr || route->address[0] == '\0') {
        return;
    }
    const struct peer_settings settings = {
        .name = route->name,
        .endpoint = route->address,
        .is_ipv6_only = is_ipv6_only(peers, route->name),
        .listener = peers->listener,
        .frame_bytes_max = peers->settings.frame_bytes_max,
        .queue_messages_max = peers->settings.queue_messages_max,
        .keys = keys_of(peers),
        .member_index = member,
        .is_mixed = peers->settings.is_mixed,
    };
    struct error why = {};
    peers->others[member] = peer_open(peers->zmq_context, &settings, &why);
    if (peers->others[member] != nullptr &&
        !watch(peers, peers->others[member], EPOLL_CTL_ADD)) {
        (void)error_set(&why, "cannot poll its sockets: out of memory or epoll watches");
        close_other(peers, member);
    }
    if (peers->others[member] == nullptr && !route->is_failure_logged) {
        route->is_failure_logged = true;
        log_line(LOG_LEVEL_ERROR, "event=peer_unusable peer=%s", route->name);
        log_message("%s", why.text);
    }
}

void peers_route(struct peers *peers,
                 uint32_t member,
                 const char *name,
                 const char *address)
{
    CHECK(member < PEERS_MEMBERS_MAX);
    struct route *old = &peers->routes[member];
    struct route route = {};
    if (address != nullptr && address[0] != '\0') {
        (void)snprintf(route.name, sizeof route.name, "%s", name);
        (void)snprintf(route.address, sizeof route.address, "%s", address);
    }
    if (strcmp(route.name, old->name) == 0 && strcmp(route.address, old->address) == 0) {
        return;
    }
    close_other(peers, member);
    *old = route;
    if (keys_of(peers) != nullptr) {
        peer_keys_set_name(&peers->keys, member, route.name);
    }
    maybe_open_other(peers, member);
    peers->reconnect_at_ms = 0; // begins the lookup of a host name
}

/*
 * A listener is unreachable from other machines if it is on a loopback address, unless the
 * configuration advertises another address, which must then be forwarded to it. The same holds if
 * it lacks the family of the advertised address.
 */
static void check_listener(struct peers *peers)
{
    const struct peers_settings *settings = &peers->settings;
    const char *advertised = settings->advertised_endpoint;
    struct address bound = {};
    struct address given = {};
    struct error ignored = {};
    if (!address_read("tcp://", settings->bind_endpoint, &bound, &ignored) ||
        !address_read("tcp://", advertised, &given, &ignored)) {
        return;
    }
    peers->listener = bound;
    const struct as_etcd *as_etcd = settings->as_etcd;
    if (as_etcd != nullptr &&
        (as_etcd->peer_listener_count > 0 || address_is_any(&bound))) {
        return; // it has further addresses, of either family
    }
    if (address_is_loopback(&bound) && address_is_loopback(&given)) {
        peers->hidden = bound;
    }
    bool has_both = address_is_ipv6(&bound) && address_is_any(&bound);
    if (!has_both && given.name[0] == '\0' &&
        address_is_ipv6(&bound) != address_is_ipv6(&given)) {
        log_line(LOG_LEVEL_WARN,
                 "event=family_mismatch peer=%s peer_advertise=%s meaning=\"one is IPv4 "
                 "and the other IPv6, so the other nodes cannot connect; listen on [::], "
                 "which accepts both\"",
                 settings->bind_endpoint, advertised);
    }
}

struct peers *peers_open(void *zmq_context,
                         const struct peers_settings *settings,
                         struct error *out_error)
{
    struct peers *peers = alloc_zeroed(1, sizeof *peers);
    peers->settings = *settings;
    peers->zmq_context = zmq_context;
    if (settings->keyring != nullptr) {
        peer_keys_init(&peers->keys, settings->keyring, settings->name);
    }
    peers->epoll = epoll_create1(EPOLL_CLOEXEC);
    if (peers->epoll < 0) {
        (void)error_set(
            out_error,
            "cannot poll the sockets to the other nodes (errno %d). Raise the "
            "limit of open files (ulimit -n)",
            errno);
    }
    if (peers->epoll < 0 || !open_port(peers, out_error)) {
        peers_close(&peers);
        return nullptr;
    }
    check_listener(peers);
    return peers;
}

void peers_close(struct peers **peers_slot)
{
    struct peers *peers = *peers_slot;
    if (peers == nullptr) {
        return;
    }
    for (uint32_t member = 0; member < PEERS_MEMBERS_MAX; member++) {
        close_other(peers, member);
    }
    peer_port_close(&peers->port);
    if (peers->epoll >= 0) {
        (void)close(peers->epoll);
    }
    buffer_fini(&peers->reply);
    free(peers);
    *peers_slot = nullptr;
}

struct polled_socket *peers_socket(const struct peers *peers)
{
    return peer_port_socket(peers->port);
}

int peers_descriptor(const struct peers *peers)
{
    return peers->epoll;
}

static bool is_isolated(const struct peers *peers)
{
    const struct fault_switch *faults = peers->settings.faults;
    return faults != nullptr && atomic_load(&faults->is_isolated);
}

static bool may_send(const struct peers *peers, uint32_t member, struct cs_view frame)
{
    CHECK(member < PEERS_MEMBERS_MAX);
    CHECK(frame.bytes > 0 && frame.bytes <= peers->settings.frame_bytes_max);
    return peers->others[member] != nullptr && !is_isolated(peers);
}

static void count(struct peers *peers, uint32_t member, size_t bytes, bool is_sent)
{
    struct peers_sent *sent = &peers->routes[member].sent;
    sent->bytes += is_sent ? bytes : 0;
    sent->dropped_frames += is_sent ? 0 : 1;
}

void peers_send_buffer(struct peers *peers, uint32_t member, struct cs_buffer *frame)
{
    size_t bytes = frame->bytes;
    bool is_sent = may_send(peers, member, view_of_buffer(frame)) &&
                   peer_send_buffer(peers->others[member], frame);
    count(peers, member, bytes, is_sent);
}

void peers_send_attached(struct peers *peers,
                         uint32_t member,
                         struct cs_view frame,
                         struct shared *attachment)
{
    bool is_sent = may_send(peers, member, frame) &&
                   peer_send_attached(peers->others[member], frame, attachment);
    count(peers, member, frame.bytes + shared_view(attachment).bytes, is_sent);
}

void peers_send_urgent(struct peers *peers, uint32_t member, struct cs_view frame)
{
    bool is_sent =
        may_send(peers, member, frame) && peer_send_urgent(peers->others[member], frame);
    count(peers, member, frame.bytes, is_sent);
}

struct peers_sent peers_sent_to(const struct peers *peers, uint32_t member)
{
    return peers->routes[member].sent;
}

bool peers_receive(struct peers *peers, struct cs_view *out_frame)
{
    while (peer_port_receive(peers->port, out_frame)) {
        if (is_isolated(peers)) {
            continue;
        }
        if (out_frame->bytes > 0) {
            peers->can_reply = true;
            return true;
        }
        peer_port_send_name(peers->port);
        peers->was_asked = true;
    }
    peers->can_reply = false;
    return false;
}

struct shared *peers_take_attachment(struct peers *peers)
{
    return peer_port_take_attachment(peers->port);
}

void peers_reply(struct peers *peers, struct cs_view frame)
{
    if (peers->can_reply && !is_isolated(peers)) {
        peer_port_reply(peers->port, frame);
    }
}

bool peers_receive_reply(struct peers *peers, struct cs_view *out_frame)
{
    peers->can_reply = false;
    for (uint32_t member = 0; member < PEERS_MEMBERS_MAX; member++) {
        // The frame moves here, because handling it may close its route.
        struct peer *peer = peers->others[member];
        if (peer != nullptr && peer_take_reply(peer, &peers->reply) &&
            !is_isolated(peers)) {
            *out_frame = view_of_buffer(&peers->reply);
            peers->reply_member = member;
            return true;
        }
    }
    return false;
}

void peers_note_responder(struct peers *peers, const char *stranger)
{
    if (peers->others[peers->reply_member] != nullptr) {
        peer_note_responder(peers->others[peers->reply_member], stranger);
    }
}

void peers_note_missed(struct peers *peers, uint32_t members)
{
    peers->missed = members;
}

uint32_t peers_roaming(const struct peers *peers)
{
    return peers->roaming;
}

uint32_t peers_too_old(const struct peers *peers)
{
    uint32_t mask = 0;
    for (uint32_t member = 0; member < PEERS_MEMBERS_MAX; member++) {
        const struct peer *peer = peers->others[member];
        mask |= (uint32_t)(peer != nullptr && peer_is_too_old(peer)) << member;
    }
    return mask;
}

void peers_hint(struct peers *peers, uint32_t member, struct in6_addr ip)
{
    CHECK(member < PEERS_MEMBERS_MAX);
    if (peers->others[member] != nullptr) {
        peer_hint(peers->others[member], ip);
    }
}

void peers_hint_caller(struct peers *peers, uint32_t member)
{
    struct in6_addr ip;
    if (peer_port_read_source(peers->port, &ip)) {
        peers_hint(peers, member, ip);
    }
}

bool peers_receive_lost(struct peers *peers, uint32_t *out_member)
{
    for (uint32_t member = 0; member < PEERS_MEMBERS_MAX; member++) {
        if (peers->others[member] != nullptr &&
            peer_receive_lost(peers->others[member])) {
            *out_member = member;
            return true;
        }
    }
    return false;
}

/* A node asks for the name as soon as it has connected, so it probably listens, too. */
bool peers_take_arrival(struct peers *peers)
{
    if (peers->arrival_count == ARRIVALS_MAX) {
        return false;
    }
    bool has_arrived = peers->was_asked;
    for (uint32_t member = 0; member < PEERS_MEMBERS_MAX; member++) {
        struct peer *peer = peers->others[member];
        if (peer != nullptr && peers->was_asked) {
            peer_end_backoff(peer);
        }
        has_arrived |= peer != nullptr && peer_take_arrival(peer);
    }
    peers->was_asked = false;
    peers->arrival_count += has_arrived;
    return has_arrived;
}

static bool is_on_this_machine(const struct address *address)
{
    if (address_is_loopback(address)) {
        return true;
    }
    // bind() succeeds only for addresses of this machine.
    const struct address any_port = {.ip = address->ip};
    struct sockaddr_storage at = {};
    socklen_t at_bytes = address_to_socket(&any_port, &at);
    int probe = socket(at.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool is_bound = probe >= 0 && bind(probe, (void *)&at, at_bytes) == 0;
    if (probe >= 0) {
        (void)close(probe);
    }
    return is_bound;
}

/* The usual cause: Debian maps a machine's own name to 127.0.1.1. */
static void log_hidden(const struct peers *peers, uint32_t member)
{
    const char *name = peers->routes[member].name;
    char own[ADDRESS_TEXT_BYTES];
    char other[ADDRESS_TEXT_BYTES];
    address_format("", &peers->hidden, own, sizeof own);
    address_format("", peer_address(peers->others[member]), other, sizeof other);
    log_line(LOG_LEVEL_WARN, "event=hidden address=%s peer=%s peer_address=%s", own, name,
             other);
    log_text(
        LOG_LEVEL_WARN,
        "%s listens for the other nodes on %s, which is reachable only from this "
        "machine, but %s is at %s and cannot connect to it. Often /etc/hosts maps a "
        "machine's own name to a loopback address (127.0.1.1): put the machine's real "
        "address there, or in this node's `peer` setting, and restart the node",
        peers->settings.name, own, name, other);
}

static void warn_if_hidden(struct peers *peers)
{
    for (uint32_t member = 0; member < PEERS_MEMBERS_MAX; member++) {
        const struct peer *peer = peers->others[member];
        const struct address *address = peer == nullptr ? nullptr : peer_address(peer);
        if (peers->hidden.port != 0 && address != nullptr &&
            !is_on_this_machine(address)) {
            log_hidden(peers, member);
            peers->hidden.port = 0;
        }
    }
}

static void reconnect_others(struct peers *peers, uint64_t now_ms)
{
    peers->has_secure_peer = false;
    peers->roaming = 0;
    for (uint32_t member = 0; member < PEERS_MEMBERS_MAX; member++) {
        maybe_open_other(peers, member);
        struct peer *peer = peers->others[member];
        if (peer != nullptr) {
            peer_note_missed(peer, (peers->missed >> member & 1u) != 0);
            peer_reconnect(peer, now_ms);
            peers->roaming |= (uint32_t)peer_is_roaming(peer) << member;
            peers->has_secure_peer = peers->has_secure_peer || peer_is_secure(peer);
        }
    }
}

static void follow_keyring(struct peers *peers)
{
    if (keys_of(peers) == nullptr || !peer_keys_refresh(&peers->keys)) {
        return;
    }
    for (uint32_t member = 0; member < PEERS_MEMBERS_MAX; member++) {
        if (peers->others[member] != nullptr) {
            peer_follow_keys(peers->others[member]);
        }
    }
}

void peers_reconnect(struct peers *peers, uint64_t now_ms)
{
    follow_keyring(peers);
    if (now_ms >= peers->reconnect_at_ms) {
        peers->reconnect_at_ms = now_ms + RECONNECT_POLL_MS;
        peers->arrival_count = 0;
        reconnect_others(peers, now_ms);
        warn_if_hidden(peers);
    }
    peer_port_update(peers->port, peers->has_secure_peer, now_ms);
}

bool peers_explain(const struct peers *peers, struct error *out)
{
    for (uint32_t member = 0; member < PEERS_MEMBERS_MAX; member++) {
        if (peers->others[member] != nullptr &&
            peer_explain(peers->others[member], out)) {
            return true;
        }
    }
    return false;
}
