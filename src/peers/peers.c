#include "peers/peers.h"

#include "base/check.h"
#include "base/log.h"
#include "peers/peer.h"
#include "peers/peer_port.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum { RECONNECT_POLL_MS = 100 }; // between two calls of peer_reconnect()

struct peers {
    struct peers_settings settings;
    struct peer_keys keys; // if there is a keyring
    struct peer_port *port;
    struct peer *others[PEERS_SEATS_MAX]; // by seat; NULL: this node's own
    bool has_secure_peer;
    uint64_t reconnect_at_ms;
    // This node's listen address, if other machines cannot reach it. Port 0: they can, or the
    // warning has been logged.
    struct address hidden;
};

static const struct peer_keys *keys_of(const struct peers *peers)
{
    return peers->settings.keyring == NULL ? NULL : &peers->keys;
}

static bool open_port(struct peers *peers, void *zmq_context, struct error *out_error)
{
    const struct peers_settings *settings = &peers->settings;
    const struct peer_port_settings port_settings = {
        .name = settings->names[settings->seat],
        .endpoint = settings->bind_endpoint,
        .frame_bytes_max = settings->frame_bytes_max,
        .queue_messages_max = settings->queue_messages_max,
        .keys = keys_of(peers),
        .zap = settings->zap,
        .is_mixed = settings->is_mixed,
    };
    peers->port = peer_port_open(zmq_context, &port_settings, out_error);
    return peers->port != NULL;
}

static bool open_others(struct peers *peers, void *zmq_context, struct error *out_error)
{
    const struct peers_settings *settings = &peers->settings;
    for (uint32_t seat = 0; seat < settings->seat_count; seat++) {
        struct peer_settings peer_settings = {
            .name = settings->names[seat],
            .endpoint = settings->endpoints[seat],
            .is_ipv6_only = settings->is_ipv6_only[seat],
            .frame_bytes_max = settings->frame_bytes_max,
            .queue_messages_max = settings->queue_messages_max,
            .keys = keys_of(peers),
            .seat = seat,
            .is_mixed = settings->is_mixed,
        };
        if (seat == settings->seat) {
            continue;
        }
        peers->others[seat] = peer_open(zmq_context, &peer_settings, out_error);
        if (peers->others[seat] == NULL) {
            return false;
        }
    }
    return true;
}

/*
 * A listener is unreachable from other machines if it is on a loopback address, unless the
 * configuration advertises another address, which must then be forwarded to it. The same holds if
 * it lacks the family of the advertised address.
 */
static void check_listener(struct peers *peers)
{
    const struct peers_settings *settings = &peers->settings;
    const char *advertised = settings->endpoints[settings->seat];
    struct address bound = {0};
    struct address given = {0};
    struct error ignored = {0};
    if (!address_read("tcp://", settings->bind_endpoint, &bound, &ignored) ||
        !address_read("tcp://", advertised, &given, &ignored)) {
        return;
    }
    if (address_is_loopback(&bound) && address_is_loopback(&given)) {
        peers->hidden = bound;
    }
    bool has_both = address_is_ipv6(&bound) && address_is_any(&bound);
    if (!has_both && address_is_ipv6(&bound) != address_is_ipv6(&given)) {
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
    CHECK(settings->seat_count <= PEERS_SEATS_MAX);
    CHECK(settings->seat < settings->seat_count);
    struct peers *peers = calloc(1, sizeof *peers);
    CHECK(peers != NULL);
    peers->settings = *settings;
    if (settings->keyring != NULL) {
        peer_keys_init(&peers->keys, settings->keyring, settings->names,
                       settings->seat_count, settings->seat);
    }
    if (!open_port(peers, zmq_context, out_error) ||
        !open_others(peers, zmq_context, out_error)) {
        peers_close(&peers);
        return NULL;
    }
    check_listener(peers);
    return peers;
}

void peers_close(struct peers **peers_slot)
{
    struct peers *peers = *peers_slot;
    if (peers == NULL) {
        return;
    }
    for (uint32_t seat = 0; seat < PEERS_SEATS_MAX; seat++) {
        peer_close(&peers->others[seat]);
    }
    peer_port_close(&peers->port);
    free(peers);
    *peers_slot = NULL;
}

uint32_t peers_sockets(struct peers *peers, void *out_sockets[PEERS_SOCKETS_MAX])
{
    uint32_t count = 0;
    out_sockets[count++] = peer_port_socket(peers->port);
    for (uint32_t seat = 0; seat < peers->settings.seat_count; seat++) {
        if (peers->others[seat] != NULL) {
            out_sockets[count++] = peer_monitor(peers->others[seat]);
        }
    }
    return count;
}

static bool is_isolated(const struct peers *peers)
{
    const struct fault_switch *faults = peers->settings.faults;
    return faults != NULL && atomic_load(&faults->is_isolated);
}

static bool may_send(const struct peers *peers, uint32_t seat, struct cs_view frame)
{
    CHECK(seat < peers->settings.seat_count);
    CHECK(seat != peers->settings.seat);
    CHECK(frame.bytes > 0 && frame.bytes <= peers->settings.frame_bytes_max);
    return !is_isolated(peers);
}

void peers_send(struct peers *peers, uint32_t seat, struct cs_view frame)
{
    if (may_send(peers, seat, frame)) {
        peer_send(peers->others[seat], frame);
    }
}

void peers_send_buffer(struct peers *peers, uint32_t seat, struct cs_buffer *frame)
{
    if (may_send(peers, seat, view_of_buffer(frame))) {
        peer_send_buffer(peers->others[seat], frame);
    }
}

void peers_send_urgent(struct peers *peers, uint32_t seat, struct cs_view frame)
{
    if (may_send(peers, seat, frame)) {
        peer_send_urgent(peers->others[seat], frame);
    }
}

bool peers_receive(struct peers *peers, struct cs_view *out_frame)
{
    while (peer_port_receive(peers->port, out_frame)) {
        if (is_isolated(peers)) {
            continue;
        }
        if (out_frame->bytes > 0) {
            return true;
        }
        peer_port_send_name(peers->port);
    }
    return false;
}

struct shared *peers_share_frame(struct peers *peers)
{
    return peer_port_share_frame(peers->port);
}

bool peers_receive_lost(struct peers *peers, uint32_t *out_seat)
{
    for (uint32_t seat = 0; seat < peers->settings.seat_count; seat++) {
        if (peers->others[seat] != NULL && peer_receive_lost(peers->others[seat])) {
            *out_seat = seat;
            return true;
        }
    }
    return false;
}

static bool is_on_this_machine(const struct address *address)
{
    if (address_is_loopback(address)) {
        return true;
    }
    // bind() succeeds only for addresses of this machine.
    const struct address any_port = {.ip = address->ip};
    struct sockaddr_storage at = {0};
    socklen_t at_bytes = address_to_socket(&any_port, &at);
    int probe = socket(at.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool is_bound = probe >= 0 && bind(probe, (void *)&at, at_bytes) == 0;
    if (probe >= 0) {
        (void)close(probe);
    }
    return is_bound;
}

/* The usual cause: Debian maps a machine's own name to 127.0.1.1. */
static void log_hidden(const struct peers *peers, uint32_t seat)
{
    const char *const *names = peers->settings.names;
    char own[ADDRESS_TEXT_BYTES];
    char other[ADDRESS_TEXT_BYTES];
    address_format("", &peers->hidden, own, sizeof own);
    address_format("", peer_address(peers->others[seat]), other, sizeof other);
    log_line(LOG_LEVEL_WARN, "event=hidden address=%s peer=%s peer_address=%s", own,
             names[seat], other);
    log_message(
        "%s listens for the other nodes on %s, which is reachable only from this "
        "machine, but %s is at %s and cannot connect to it. Often /etc/hosts maps a "
        "machine's own name to a loopback address (127.0.1.1): put the machine's real "
        "address there, or in this node's `peer` setting, and restart the node",
        names[peers->settings.seat], own, names[seat], other);
}

static void warn_if_hidden(struct peers *peers)
{
    for (uint32_t seat = 0; seat < peers->settings.seat_count; seat++) {
        const struct peer *peer = peers->others[seat];
        const struct address *address = peer == NULL ? NULL : peer_address(peer);
        if (peers->hidden.port != 0 && address != NULL && !is_on_this_machine(address)) {
            log_hidden(peers, seat);
            peers->hidden.port = 0;
        }
    }
}

static void reconnect_others(struct peers *peers, uint64_t now_ms)
{
    peers->has_secure_peer = false;
    for (uint32_t seat = 0; seat < peers->settings.seat_count; seat++) {
        struct peer *peer = peers->others[seat];
        if (peer != NULL) {
            peer_reconnect(peer, now_ms);
            peers->has_secure_peer = peers->has_secure_peer || peer_is_secure(peer);
        }
    }
}

static void follow_keyring(struct peers *peers)
{
    if (keys_of(peers) == NULL || !peer_keys_refresh(&peers->keys)) {
        return;
    }
    for (uint32_t seat = 0; seat < peers->settings.seat_count; seat++) {
        if (peers->others[seat] != NULL) {
            peer_follow_keys(peers->others[seat]);
        }
    }
}

bool peers_reconnect(struct peers *peers, uint64_t now_ms)
{
    follow_keyring(peers);
    if (now_ms >= peers->reconnect_at_ms) {
        peers->reconnect_at_ms = now_ms + RECONNECT_POLL_MS;
        reconnect_others(peers, now_ms);
        warn_if_hidden(peers);
    }
    return peer_port_update(peers->port, peers->has_secure_peer, now_ms);
}

bool peers_explain(const struct peers *peers, struct error *out)
{
    for (uint32_t seat = 0; seat < peers->settings.seat_count; seat++) {
        if (peers->others[seat] != NULL && peer_explain(peers->others[seat], out)) {
            return true;
        }
    }
    return false;
}
