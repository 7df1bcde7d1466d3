#include "net/peers/peer.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/log.h"
#include "base/socket.h"
#include "base/text.h"
#include "net/peers/address_choice.h"
#include "net/peers/dealer.h"
#include "net/peers/dialing.h"
#include "net/peers/lookup.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zmq.h>

enum {
    RETRY_MS = 2000,   // between lookups
    FITS_MS = 2000,    // a node that misses this one replies several times a second
    TOO_OLD_MS = 5000, // outlasts a reconnection, and the turn of another address
    NAME_BYTES = PEERS_NAME_BYTES,
    RESPONSE_BYTES = NAME_BYTES + sizeof PEER_SECURE_SUFFIX,
    DRAIN_MAX = 1024, // responses of one dealer at a time
    EVENTS = ZMQ_EVENT_CONNECTED | ZMQ_EVENT_HANDSHAKE_SUCCEEDED |
             ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH |
             ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_CONNECT_DELAYED |
             ZMQ_EVENT_CONNECT_RETRIED,
};

struct peer {
    char name[NAME_BYTES];
    void *dealer;
    void *urgent;          // a second dealer, for frames that must not queue
    void *monitor;         // a PAIR socket with events of the dealer's connections
    struct lookup *lookup; // NULL: the address is numeric
    struct address_choice choice;
    uint32_t port;
    struct address listener;
    struct address address;        // that is dialled; port 0: none yet
    char text[ADDRESS_TEXT_BYTES]; // the address, for log lines
    char dialled
        [DEALER_ENDPOINT_BYTES]; // the argument of the last zmq_connect(); "": none
    bool is_up;                  // the expected node has responded and is connected
    bool is_up_logged;
    bool has_come_up;          // since the last peer_take_arrival()
    bool is_backing_off;       // libzmq waits before its next attempt to connect
    bool is_missed;            // see peer_note_missed()
    bool is_stranger;          // another node has responded on this connection
    bool has_connected;        // by TCP, since the last peer_reconnect()
    uint64_t fits_until_ms;    // the node there has shown the right cluster and realm
    bool is_looped;            // a dealer is connected to itself
    bool is_state_logged;      // a node has responded, or its silence was logged
    bool is_secure;            // see peer_is_secure()
    uint64_t too_old_until_ms; // 0: its release is not known to be too old
    uint64_t retry_at_ms;      // while it is not heard
    uint64_t now_ms;           // of the last peer_reconnect()
    struct cs_buffer reply;    // not taken yet
    struct dialing dialing;
    uint64_t dial_at_ms; // the end of a pause after failed handshakes; 0: no pause
    uint64_t tried_ms;   // of the last dial, monitor event or maybe_redial()
    struct attempt {     // the dealer's current TCP connection
        uint64_t connected_ms;
        bool is_established; // its handshake has succeeded
        bool is_open;        // ... and it has not closed since
        enum dialing_failure failure;
    } attempt;
};

static bool has_keys(const struct peer *peer)
{
    return peer->dialing.keys != nullptr;
}

static bool
open_sockets(struct peer *peer, void *zmq_context, const struct peer_settings *settings)
{
    // zmq_close() releases an endpoint late, so its name is never used again.
    static atomic_ullong opened_count;
    char endpoint[DEALER_ENDPOINT_BYTES];
    (void)snprintf(endpoint, sizeof endpoint, "inproc://consens-peer-%llu",
                   atomic_fetch_add(&opened_count, 1));
    peer->dealer = dealer_open(zmq_context, settings);
    peer->urgent = dealer_open(zmq_context, settings);
    if (peer->dealer == nullptr || peer->urgent == nullptr ||
        zmq_socket_monitor(peer->dealer, endpoint, EVENTS) != 0) {
        return false;
    }
    peer->monitor = zmq_socket(zmq_context, ZMQ_PAIR);
    if (peer->monitor == nullptr) {
        return false;
    }
    socket_set(peer->monitor, ZMQ_RCVHWM,
               0); // a full queue would block libzmq's I/O thread
    socket_set(peer->monitor, ZMQ_LINGER, 0);
    return zmq_connect(peer->monitor, endpoint) == 0;
}

/* The monitor does not report connections that are closed in this way. */
static void hang_up(struct peer *peer)
{
    if (peer->dialled[0] != '\0') {
        (void)zmq_disconnect(peer->dealer, peer->dialled);
        (void)zmq_disconnect(peer->urgent, peer->dialled);
    }
    peer->dialled[0] = '\0';
    peer->attempt.is_open = peer->is_backing_off = false;
}

/* Connects to the address, replacing any earlier one. */
static void dial(struct peer *peer)
{
    const struct address *address = &peer->address;
    hang_up(peer);
    peer->dial_at_ms = 0;
    peer->tried_ms = peer->now_ms;
    dialing_prepare(&peer->dialing, peer->dealer);
    dialing_prepare(&peer->dialing, peer->urgent);
    address_format("", address, peer->text, sizeof peer->text);
    dealer_format_endpoint(address, &peer->listener, peer->dialled);
    peer->is_looped = false;
    // Only for IPv6: otherwise libzmq would open an IPv6 socket for an IPv4 address too.
    socket_set(peer->dealer, ZMQ_IPV6, address_is_ipv6(address));
    socket_set(peer->urgent, ZMQ_IPV6, address_is_ipv6(address));
    CHECK(zmq_connect(peer->dealer, peer->dialled) == 0);
    CHECK(zmq_connect(peer->urgent, peer->dialled) == 0);
}

static void dial_at(struct peer *peer, struct in6_addr ip)
{
    peer->address = (struct address){.ip = ip, .port = peer->port};
    peer->attempt = (struct attempt){.connected_ms = peer->now_ms};
    dial(peer);
}

struct peer *peer_open(void *zmq_context,
                       const struct peer_settings *settings,
                       struct error *out_error)
{
    struct address address = {};
    struct error why = {};
    if (!address_read("tcp://", settings->endpoint, &address, &why)) {
        (void)error_set(out_error, "cannot use the address %s of %s: %s",
                        settings->endpoint, settings->name, why.text);
        return nullptr;
    }
    struct peer *peer = alloc_zeroed(1, sizeof *peer);
    (void)snprintf(peer->name, sizeof peer->name, "%s", settings->name);
    dialing_init(&peer->dialing, settings->keys, settings->member_index,
                 settings->is_mixed);
    if (!open_sockets(peer, zmq_context, settings)) {
        (void)error_set(out_error,
                        "cannot open a socket to the other nodes: %s. Raise the limit "
                        "of open files (ulimit -n)",
                        zmq_strerror(zmq_errno()));
        peer_close(&peer);
        return nullptr;
    }
    // A descriptor reports input only after a read has found none.
    (void)zmq_recv(peer->monitor, nullptr, 0, ZMQ_DONTWAIT);
    peer->port = address.port;
    peer->listener = settings->listener;
    if (address.name[0] != '\0') {
        address.prefers_ipv6 = settings->is_ipv6_only;
        peer->lookup = lookup_new(&address, peer->name);
    } else {
        address_choice_set(&peer->choice, ADDRESS_CHOICE_NAME,
                           &(struct address_list){1, {address.ip}});
        CHECK(address_choice_step(&peer->choice, ADDRESS_CHOICE_SILENT, 0, &address.ip));
        dial_at(peer, address.ip);
    }
    return peer;
}

void peer_close(struct peer **peer_slot)
{
    struct peer *peer = *peer_slot;
    *peer_slot = nullptr;
    if (peer == nullptr) {
        return;
    }
    if (peer->dealer != nullptr) {
        (void)zmq_socket_monitor(peer->dealer, nullptr, 0);
        (void)zmq_close(peer->dealer);
    }
    if (peer->urgent != nullptr) {
        (void)zmq_close(peer->urgent);
    }
    if (peer->monitor != nullptr) {
        (void)zmq_close(peer->monitor);
    }
    lookup_destroy(&peer->lookup);
    buffer_fini(&peer->reply);
    free(peer);
}

void peer_descriptors(const struct peer *peer, int out_descriptors[PEER_SOCKETS])
{
    void *const sockets[PEER_SOCKETS] = {peer->monitor, peer->dealer, peer->urgent};
    for (size_t i = 0; i < PEER_SOCKETS; i++) {
        size_t bytes = sizeof out_descriptors[i];
        CHECK(zmq_getsockopt(sockets[i], ZMQ_FD, &out_descriptors[i], &bytes) == 0);
    }
}

const struct address *peer_address(const struct peer *peer)
{
    return peer->address.port == 0 ? nullptr : &peer->address;
}

bool peer_is_too_old(const struct peer *peer)
{
    return peer->now_ms < peer->too_old_until_ms;
}

/* Behind NAT a hint may lead to anybody, who gets nothing but the name query. */
static bool may_send(const struct peer *peer)
{
    return !peer_is_too_old(peer) &&
           (peer->is_up || !address_choice_is_guess(&peer->choice));
}

static bool peer_send(struct peer *peer, struct cs_view frame)
{
    return may_send(peer) &&
           zmq_send(peer->dealer, frame.data, frame.bytes, ZMQ_DONTWAIT) >= 0;
}

bool peer_send_buffer(struct peer *peer, struct cs_buffer *frame)
{
    if (frame->bytes < PEER_LARGE_FRAME_BYTES || !may_send(peer)) {
        return peer_send(peer, view_of_buffer(frame));
    }
    struct shared *taken = shared_take_buffer(frame);
    bool is_sent = dealer_send_shared(peer->dealer, taken);
    shared_release(&taken);
    return is_sent;
}

/* The queue's limit counts whole messages, so libzmq sends both parts or neither. */
bool peer_send_attached(struct peer *peer,
                        struct cs_view frame,
                        struct shared *attachment)
{
    return may_send(peer) &&
           zmq_send(peer->dealer, frame.data, frame.bytes, ZMQ_DONTWAIT | ZMQ_SNDMORE) >=
               0 &&
           dealer_send_shared(peer->dealer, attachment);
}

bool peer_send_urgent(struct peer *peer, struct cs_view frame)
{
    return (may_send(peer) &&
            zmq_send(peer->urgent, frame.data, frame.bytes, ZMQ_DONTWAIT) >= 0) ||
           peer_send(peer, frame);
}

/* The length of PEER_SECURE_SUFFIX if the response ends with it, otherwise 0. */
static int measure_suffix(const char *response, int bytes)
{
    const int length = (int)strlen(PEER_SECURE_SUFFIX);
    bool has_suffix =
        bytes > length && bytes <= RESPONSE_BYTES &&
        memcmp(response + bytes - length, PEER_SECURE_SUFFIX, (size_t)length) == 0;
    return has_suffix ? length : 0;
}

/* The name in a response, or "no node" if it is unfit for a log line. */
static void read_name(const char *text, int bytes, char out_name[NAME_BYTES])
{
    bool is_name = bytes > 0 && bytes < NAME_BYTES &&
                   text_is_graphic(view_of(text, (size_t)bytes), "\"");
    (void)snprintf(out_name, NAME_BYTES, "%.*s", is_name ? bytes : NAME_BYTES,
                   is_name ? text : "no node");
}

static void log_up(struct peer *peer)
{
    if (!peer->is_up_logged) {
        peer->is_up_logged = true;
        log_line(LOG_LEVEL_INFO, "event=peer_connected peer=%s address=%s", peer->name,
                 peer->text);
    }
}

static void note_stranger(struct peer *peer, const char *meaning)
{
    peer->is_stranger = true;
    peer->fits_until_ms = 0;
    if (address_choice_note_stranger(&peer->choice, meaning)) {
        log_line(LOG_LEVEL_WARN, "event=peer_mistaken peer=%s address=%s meaning=\"%s\"",
                 peer->name, peer->text, meaning);
    }
}

void peer_note_responder(struct peer *peer, const char *stranger)
{
    struct error meaning;
    if (!peer->is_up) {
        return; // the name comes first
    }
    if (stranger == nullptr) {
        peer->is_stranger = false;
        peer->fits_until_ms = peer->now_ms + FITS_MS;
        return;
    }
    (void)error_set(&meaning,
                    "the node at this address is named %s too, but it is %s. This node "
                    "goes on looking for the member",
                    peer->name, stranger);
    note_stranger(peer, meaning.text);
}

void peer_note_missed(struct peer *peer, bool is_missed)
{
    peer->is_missed = is_missed;
}

bool peer_is_roaming(const struct peer *peer)
{
    return peer->choice.is_roaming;
}

void peer_hint(struct peer *peer, struct in6_addr ip)
{
    address_choice_hint(&peer->choice, ip, peer->now_ms);
}

static void take_name(struct peer *peer, zmq_msg_t *message)
{
    const char *response = zmq_msg_data(message);
    int bytes = (int)zmq_msg_size(message);
    char name[NAME_BYTES];
    int suffix_bytes = measure_suffix(response, bytes);
    read_name(response, bytes - suffix_bytes, name);
    peer->is_looped = peer->is_looped || bytes == 0; // its own name query
    bool is_expected = strcmp(name, peer->name) == 0;
    peer->is_state_logged = true;
    // The response may come from a connection that this node has just closed.
    bool is_usable = !has_keys(peer) || peer->attempt.is_established;
    if (is_expected && !peer->is_up && is_usable) {
        peer->is_up = peer->has_come_up = true;
        peer->is_secure = suffix_bytes > 0;
        bool is_too_old = zmq_msg_gets(message, PEER_ATTACHMENTS_PROPERTY) == nullptr;
        peer->too_old_until_ms = is_too_old ? peer->now_ms + TOO_OLD_MS : 0;
        peer->is_stranger = false;
        dialing_succeed(&peer->dialing);
        if (!address_choice_had_stranger(&peer->choice)) {
            log_up(peer);
        }
    } else if (!is_expected) {
        struct error meaning = {};
        (void)error_set(&meaning, "this address answers as %s, not %s", name, peer->name);
        note_stranger(peer, meaning.text);
    }
}

/* The rest of a longer queue waits for the next peer_reconnect(). */
static void drain_dealer(struct peer *peer, void *dealer)
{
    zmq_msg_t message;
    (void)zmq_msg_init(&message);
    for (int i = 0; i < DRAIN_MAX; i++) {
        int bytes = zmq_msg_recv(&message, dealer, ZMQ_DONTWAIT);
        const char *response = zmq_msg_data(&message);
        if (bytes < 0) {
            break;
        }
        if (bytes > 1 && response[0] == PEER_REPLY_MARK) {
            peer->reply.bytes = 0;
            buffer_append(&peer->reply, response + 1, (size_t)bytes - 1);
        } else if (dealer == peer->dealer) {
            take_name(peer, &message);
        } else {
            peer->is_looped = true; // no node sends its name on this connection
        }
    }
    CHECK(zmq_msg_close(&message) == 0);
}

static void take_responses(struct peer *peer)
{
    drain_dealer(peer, peer->dealer);
    drain_dealer(peer, peer->urgent);
}

bool peer_take_reply(struct peer *peer, struct cs_buffer *out_frame)
{
    if (peer->reply.bytes == 0) {
        return false;
    }
    buffer_fini(out_frame);
    *out_frame = peer->reply;
    peer->reply = (struct cs_buffer){};
    return true;
}

static void mark_lost(struct peer *peer)
{
    // A response from the closed connection must not mark the peer as up afterwards.
    take_responses(peer);
    peer->is_up = peer->is_stranger = false;
    peer->fits_until_ms = 0;
    if (peer->is_up_logged) {
        peer->is_up_logged = false;
        log_line(LOG_LEVEL_WARN, "event=peer_lost peer=%s address=%s", peer->name,
                 peer->text);
    }
}

/* Returns true if the connection has closed. */
static bool take_event(struct peer *peer, uint16_t event, uint32_t value)
{
    struct attempt *attempt = &peer->attempt;
    peer->is_backing_off = event == ZMQ_EVENT_CONNECT_RETRIED;
    if (peer->is_backing_off || event == ZMQ_EVENT_CONNECT_DELAYED) {
        return false;
    }
    peer->tried_ms = peer->now_ms;
    attempt->is_open = event == ZMQ_EVENT_HANDSHAKE_SUCCEEDED;
    if (event == ZMQ_EVENT_CONNECTED) {
        *attempt = (struct attempt){.connected_ms = peer->now_ms};
        peer->has_connected = true;
    } else if (event == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
        attempt->is_established = true;
    } else if (event == ZMQ_EVENT_HANDSHAKE_FAILED_AUTH) {
        attempt->failure = DIALING_DENIED;
    } else if (event == ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL &&
               value == ZMQ_PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH) {
        attempt->failure = DIALING_MISMATCH;
    }
    return event == ZMQ_EVENT_DISCONNECTED;
}

/* False without a connection, and while its queue is full. */
static bool is_writable(void *dealer)
{
    int events = 0;
    size_t bytes = sizeof events;
    return zmq_getsockopt(dealer, ZMQ_EVENTS, &events, &bytes) == 0 &&
           (events & ZMQ_POLLOUT) != 0;
}

/*
 * A peer that hangs lets the handshake time out, which says nothing about its keys. Nor does a
 * handshake that just breaks off, while the second connection works with the same keys.
 */
static bool was_refused(const struct peer *peer)
{
    const struct attempt *attempt = &peer->attempt;
    uint64_t timeout_ms = (uint64_t)dealer_handshake_ms(has_keys(peer));
    return !attempt->is_established &&
           peer->now_ms - attempt->connected_ms < timeout_ms - timeout_ms / 4 &&
           (attempt->failure != DIALING_CLOSED || !is_writable(peer->urgent));
}

static void take_refusal(struct peer *peer, enum dialing_failure failure)
{
    uint64_t dial_at_ms = dialing_fail(&peer->dialing, failure, peer->now_ms);
    dialing_maybe_log(&peer->dialing, peer->name, peer->text, peer->now_ms);
    if (!has_keys(peer)) {
        return; // there is no other method to try
    }
    if (dial_at_ms <= peer->now_ms) {
        dial(peer);
    } else {
        hang_up(peer);
        peer->dial_at_ms = dial_at_ms;
    }
}

bool peer_receive_lost(struct peer *peer)
{
    bool is_lost = false;
    bool is_refused = false;
    enum dialing_failure failure = DIALING_CLOSED;
    uint16_t event = 0;
    uint32_t value = 0;
    // libzmq may have retried meanwhile. All these attempts count as one.
    while (dealer_receive_event(peer->monitor, &event, &value)) {
        if (take_event(peer, event, value)) {
            is_lost = is_lost || peer->attempt.is_established || !has_keys(peer);
            is_refused = was_refused(peer);
            failure = peer->attempt.failure;
        } else if (event == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
            is_refused = false;
            // is_writable() makes libzmq attach the new connection, which a send may put off.
            peer->has_come_up = is_writable(peer->dealer);
            // The response shows whether the peer is too old, before an election can involve it.
            (void)zmq_send(peer->dealer, "", 0, ZMQ_DONTWAIT);
            dialing_succeed(&peer->dialing);
        }
    }
    take_responses(peer);
    if (is_lost) {
        mark_lost(peer);
    }
    if (is_refused && peer->dial_at_ms == 0) {
        take_refusal(peer, failure);
    }
    return is_lost;
}

void peer_follow_keys(struct peer *peer)
{
    if (!dialing_follow_keys(&peer->dialing) && peer->address.port != 0) {
        mark_lost(peer);
        dial(peer);
    }
}

bool peer_is_secure(const struct peer *peer)
{
    return peer->is_secure;
}

bool peer_explain(const struct peer *peer, struct error *out)
{
    return dialing_explain(&peer->dialing, peer->name, peer->now_ms, out);
}

static enum address_choice_sign find_sign(const struct peer *peer)
{
    if (peer->is_up && (!peer->is_missed || peer->now_ms < peer->fits_until_ms)) {
        return ADDRESS_CHOICE_HEARD;
    }
    return peer->is_stranger     ? ADDRESS_CHOICE_STRANGER
           : peer->is_up         ? ADDRESS_CHOICE_NAMED
           : peer->has_connected ? ADDRESS_CHOICE_CONNECTED
                                 : ADDRESS_CHOICE_SILENT;
}

/* Returns true if the peer is heard. Otherwise it may dial another address. */
static bool follow_choice(struct peer *peer)
{
    struct in6_addr ip;
    enum address_choice_sign sign = find_sign(peer);
    peer->has_connected = false;
    if (peer->lookup != nullptr) {
        (void)lookup_take(peer->lookup, &peer->choice);
    }
    if (address_choice_step(&peer->choice, sign, peer->now_ms, &ip)) {
        mark_lost(peer);
        peer->reply.bytes = 0;
        dial_at(peer, ip);
    } else if (sign == ADDRESS_CHOICE_HEARD) {
        peer->is_stranger = false;
        log_up(peer);
    }
    return sign == ADDRESS_CHOICE_HEARD;
}

static void redial(struct peer *peer, void *dealer)
{
    (void)zmq_disconnect(dealer, peer->dialled);
    CHECK(zmq_connect(dealer, peer->dialled) == 0);
}

/*
 * libzmq reconnects by itself, but gives up after a protocol error. So a dealer that stays without
 * a connection for the time of a handshake dials again. The other dealer keeps its connection.
 */
static void maybe_redial(struct peer *peer)
{
    if (peer->dialled[0] == '\0' ||
        peer->now_ms < peer->tried_ms + (uint64_t)dealer_handshake_ms(has_keys(peer))) {
        return;
    }
    peer->tried_ms = peer->now_ms;
    if (!peer->attempt.is_open && !is_writable(peer->dealer)) {
        redial(peer, peer->dealer);
    }
    if (!is_writable(peer->urgent)) {
        redial(peer, peer->urgent);
    }
}

void peer_end_backoff(struct peer *peer)
{
    if (!peer->is_backing_off || peer->dialled[0] == '\0') {
        return;
    }
    peer->is_backing_off = false;
    redial(peer, peer->dealer);
    if (!is_writable(peer->urgent)) {
        redial(peer, peer->urgent);
    }
}

bool peer_take_arrival(struct peer *peer)
{
    bool has_come_up = peer->has_come_up;
    peer->has_come_up = false;
    return has_come_up;
}

void peer_reconnect(struct peer *peer, uint64_t now_ms)
{
    if (peer->now_ms == 0) { // peer_open() has no clock
        peer->tried_ms = now_ms;
        peer->attempt.connected_ms = now_ms;
    }
    if (peer->is_up && peer_is_too_old(peer)) {
        peer->too_old_until_ms = now_ms + TOO_OLD_MS;
    }
    peer->now_ms = now_ms;
    take_responses(peer);
    if (peer->dial_at_ms != 0 && now_ms >= peer->dial_at_ms) {
        dial(peer);
    }
    bool is_heard = follow_choice(peer);
    maybe_redial(peer);
    if (is_heard && !peer->is_looped) {
        return;
    }
    // The name query fails while there is no connection.
    bool is_connected = peer->is_up || zmq_send(peer->dealer, "", 0, ZMQ_DONTWAIT) >= 0;
    if (now_ms < peer->retry_at_ms) {
        return;
    }
    if (!is_connected && !peer->is_state_logged && peer->address.port != 0 &&
        peer->retry_at_ms != 0) {
        peer->is_state_logged = true;
        log_line(LOG_LEVEL_WARN, "event=peer_absent peer=%s address=%s", peer->name,
                 peer->text);
    }
    peer->retry_at_ms = now_ms + RETRY_MS;
    if (peer->lookup != nullptr) {
        lookup_start(peer->lookup);
    }
    if (peer->is_looped) {
        dial(peer);
    }
}
