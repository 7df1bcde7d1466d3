#include "net/peers/dealer.h"

#include "base/check.h"
#include "base/socket.h"
#include "base/tsan.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <zmq.h>

enum {
    RECONNECT_MS = 20,         // libzmq's initial backoff: finds a restarted peer quickly
    RECONNECT_MAX_MS = 200,    // ... and its maximum
    CONNECT_MS = 1000,         // timeout of one attempt
    UNACKED_MS = 1500,         // a connection closes if TCP gets no ACK for this long
    HANDSHAKE_MS = 2000,       // ... or if the other end accepts it and stays silent
    CURVE_HANDSHAKE_MS = 4000, // CURVE needs more round trips
};

int dealer_handshake_ms(bool has_secret)
{
    return has_secret ? CURVE_HANDSHAKE_MS : HANDSHAKE_MS;
}

void dealer_set_shared_options(void *socket, void *zmq_context, bool has_secret)
{
    const uint64_t last_thread = UINT64_C(1)
                                 << (zmq_ctx_get(zmq_context, ZMQ_IO_THREADS) - 1);
    CHECK(zmq_setsockopt(socket, ZMQ_AFFINITY, &last_thread, sizeof last_thread) == 0);
    socket_set(socket, ZMQ_LINGER, 0);
    socket_set(socket, ZMQ_TCP_MAXRT, UNACKED_MS);
    socket_keep_alive(socket);
    socket_set(socket, ZMQ_HANDSHAKE_IVL, dealer_handshake_ms(has_secret));
}

void *dealer_open(void *zmq_context, const struct peer_settings *settings)
{
    void *dealer = zmq_socket(zmq_context, ZMQ_DEALER);
    if (dealer == nullptr) {
        return nullptr;
    }
    dealer_set_shared_options(dealer, zmq_context, settings->keys != nullptr);
    socket_limit_frames(dealer, settings->frame_bytes_max);
    socket_set(dealer, ZMQ_IMMEDIATE, 1);
    socket_set(dealer, ZMQ_RECONNECT_IVL, RECONNECT_MS);
    socket_set(dealer, ZMQ_RECONNECT_IVL_MAX, RECONNECT_MAX_MS);
    socket_set(dealer, ZMQ_CONNECT_TIMEOUT, CONNECT_MS);
    socket_set(dealer, ZMQ_SNDHWM, (int)settings->queue_messages_max);
    socket_set(dealer, ZMQ_RCVHWM, PEER_RESPONSES_MAX);
    return dealer;
}

/* True if a connection to the address would come from the same address. Sends nothing. */
static bool is_own_source(const struct address *address)
{
    struct sockaddr_storage to = {};
    struct sockaddr_storage from = {};
    socklen_t to_bytes = address_to_socket(address, &to);
    socklen_t from_bytes = sizeof from;
    int probe = socket(to.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool is_own = probe >= 0 && connect(probe, (void *)&to, to_bytes) == 0 &&
                  getsockname(probe, (void *)&from, &from_bytes) == 0;
    if (is_own) {
        const struct address source = address_of_socket((void *)&from);
        is_own = address_has_same_ip(&source, address);
    }
    if (probe >= 0) {
        (void)close(probe);
    }
    return is_own;
}

/*
 * If the address is local and no process listens on the port, the kernel may choose that same port
 * as the source. TCP then connects the socket to itself (simultaneous open), and the peer finds its
 * port in use. A different source address prevents this. For ::1 there is none, but libzmq binds a
 * source with SO_REUSEADDR, which leaves the port to the peer; `is_looped` ends the connection.
 */
static const char *choose_source(const struct address *address)
{
    const struct address localhost = address_of_ipv4(INADDR_LOOPBACK, 0);
    if (!is_own_source(address)) {
        return "";
    }
    if (address_is_ipv6(address)) {
        return "[::1]:0;";
    }
    return address_has_same_ip(address, &localhost) ? "127.0.0.2:0;" : "127.0.0.1:0;";
}

/* On one machine the listener's address is the best source: the peer may call it back (G9). */
void dealer_format_endpoint(const struct address *address,
                            const struct address *listener,
                            char out[DEALER_ENDPOINT_BYTES])
{
    char to[ADDRESS_TEXT_BYTES];
    address_format("", address, to, sizeof to);
    if (listener->port != 0 && !address_is_any(listener) &&
        !address_has_same_ip(listener, address) &&
        address_is_ipv6(listener) == address_is_ipv6(address) &&
        (address_is_loopback(address) || is_own_source(address))) {
        char from[ADDRESS_TEXT_BYTES];
        address_format("", &(struct address){.ip = listener->ip}, from, sizeof from);
        (void)snprintf(out, DEALER_ENDPOINT_BYTES, "tcp://%.56s;%.56s", from, to);
    } else {
        (void)snprintf(out, DEALER_ENDPOINT_BYTES, "tcp://%s%s", choose_source(address),
                       to);
    }
}

/* libzmq calls this on the thread that closes the message. */
static void release_sent(void *data, void *reference)
{
    struct shared *bytes = reference;
    (void)data;
    TSAN_TAKE_OVER(bytes);
    shared_release(&bytes);
}

bool dealer_send_shared(void *dealer, struct shared *bytes)
{
    const struct cs_view view = shared_view(bytes);
    // libzmq only reads it, also with CURVE, but takes no const pointer.
    void *data = nullptr;
    memcpy(&data, &view.data, sizeof data);
    zmq_msg_t message;
    shared_charge(bytes);
    CHECK(zmq_msg_init_data(&message, data, view.bytes, release_sent,
                            shared_retain(bytes)) == 0);
    TSAN_HAND_OVER(bytes);
    return socket_send_message(dealer, &message);
}

/* An event has two parts: number and value, then the address. */
bool dealer_receive_event(void *monitor, uint16_t *out_event, uint32_t *out_value)
{
    char part[DEALER_ENDPOINT_BYTES];
    if (zmq_recv(monitor, part, sizeof part, ZMQ_DONTWAIT) < 0) {
        return false;
    }
    memcpy(out_event, part, sizeof *out_event);
    memcpy(out_value, part + sizeof *out_event, sizeof *out_value);
    return zmq_recv(monitor, part, sizeof part, ZMQ_DONTWAIT) >= 0;
}
