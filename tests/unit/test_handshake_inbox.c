// also under: tsan
/*
 * The inbox of a real ROUTER, against ZMTP written by hand and against libzmq's CURVE.
 */
#include "net/handshake/inbox.h"

#include "base/clock.h"
#include "base/curve.h"
#include "base/socket.h"
#include "net/overrides/seam.h"

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

enum {
    PATIENCE_MS = 30 * 1000,
    QUIET_MS = 200,
    SHARE_BYTES = 64 * 1024,
    CAPACITY_BYTES = INBOX_SHARES * SHARE_BYTES,
    READ_COST_MAX = 8192 / 2 * 56, // one read of empty frames
    FLOOD_BYTES_MAX = 256 * 1024 * 1024,
    CONNECTIONS_MAX = 8,
    KEY_TEXT_BYTES = 41,
    MORE = 1,
    LONG = 2,
    COMMAND = 4,
};

#define BYTES(text) view_of(text, sizeof(text) - 1)
#define PING        "\x04\x07\x04PING\0\0"

struct world {
    void *context;
    void *router;
    struct inbox *inbox;
    char endpoint[64];
    char public_key[KEY_TEXT_BYTES];
    int connections[CONNECTIONS_MAX];
    uint32_t connection_count;
    uint64_t now_ms; // of the reviews
    uint64_t received_count;
};

static int set_up_with(void **state, bool is_curve)
{
    struct world *world = calloc(1, sizeof *world);
    assert_non_null(world);
    seam_replace_recv(nullptr, nullptr); // links the override of recv()
    world->context = zmq_ctx_new();
    assert_true(inbox_prepare_context(world->context));
    world->router = zmq_socket(world->context, ZMQ_ROUTER);
    socket_set(world->router, ZMQ_RCVHWM, 0);
    socket_set(world->router, ZMQ_LINGER, 0);
    socket_set(world->router, ZMQ_ROUTER_HANDOVER, !is_curve);
    if (is_curve) {
        char key[KEY_TEXT_BYTES];
        assert_int_equal(zmq_curve_keypair(world->public_key, key), 0);
        socket_set(world->router, ZMQ_CURVE_SERVER, 1);
        (void)zmq_setsockopt(world->router, ZMQ_CURVE_SECRETKEY, key, sizeof key);
    }
    const struct inbox_settings settings = {.endpoint = "tcp://127.0.0.1:*",
                                            .is_curve = is_curve,
                                            .has_handover = !is_curve,
                                            .capacity_bytes = CAPACITY_BYTES};
    world->inbox = inbox_open(world->router, &settings);
    assert_non_null(world->inbox);
    size_t bytes = sizeof world->endpoint;
    (void)zmq_getsockopt(world->router, ZMQ_LAST_ENDPOINT, world->endpoint, &bytes);
    *state = world;
    return 0;
}

static int set_up_plain(void **state)
{
    return set_up_with(state, false);
}

static int set_up_curve(void **state)
{
    return set_up_with(state, true);
}

static int tear_down(void **state)
{
    struct world *world = *state;
    while (world->connection_count > 0) {
        (void)close(world->connections[--world->connection_count]);
    }
    (void)zmq_close(world->router);
    inbox_close(&world->inbox);
    (void)zmq_ctx_term(world->context);
    free(world);
    return 0;
}

/* ---- the engine ---- */

static bool has_message(const struct world *world, long wait_ms)
{
    zmq_pollitem_t item = {.socket = world->router, .events = ZMQ_POLLIN};
    return zmq_poll(&item, 1, wait_ms) > 0;
}

static void review(struct world *world)
{
    struct polled_socket router = {.handle = world->router};
    world->now_ms += INBOX_REVIEW_MS;
    inbox_review(world->inbox, &router, world->now_ms);
}

/* Reads all messages, and lets the time between two reviews pass. */
static void turn(struct world *world)
{
    zmq_msg_t message;
    (void)zmq_msg_init(&message);
    (void)has_message(world, 1);
    while (zmq_msg_recv(&message, world->router, ZMQ_DONTWAIT) >= 0) {
        while (zmq_msg_more(&message) != 0) {
            assert_true(inbox_receive(world->inbox, world->router, &message));
        }
        world->received_count++;
    }
    (void)zmq_msg_close(&message);
    review(world);
}

#define UNTIL(condition, step)                                                           \
    for (uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS; !(condition); (step)) {    \
        assert_true(clock_now_ms() < deadline_ms);                                       \
    }

static uint64_t held(const struct world *world)
{
    return inbox_held_bytes(world->inbox);
}

/* ---- clients ---- */

static void send_all(int connection, struct cs_view bytes)
{
    assert_int_equal(send(connection, bytes.data, bytes.bytes, MSG_NOSIGNAL),
                     bytes.bytes);
}

static int dial(struct world *world)
{
    uint16_t port = (uint16_t)strtoul(strrchr(world->endpoint, ':') + 1, nullptr, 10);
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons(port),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int connection = socket(AF_INET, SOCK_STREAM, 0);
    assert_true(world->connection_count < CONNECTIONS_MAX);
    world->connections[world->connection_count++] = connection;
    assert_int_equal(connect(connection, (const void *)&address, sizeof address), 0);
    return connection;
}

static int greet(struct world *world)
{
    uint8_t greeting[64] = {[0] = 0xff, [9] = 0x7f, 3, 1, 'N', 'U', 'L', 'L'};
    uint8_t reply[sizeof greeting + 1]; // with the first byte of READY
    int connection = dial(world);
    send_all(connection, view_of(greeting, sizeof greeting));
    assert_int_equal(recv(connection, reply, sizeof reply, MSG_WAITALL), sizeof reply);
    return connection;
}

static int start_client(struct world *world)
{
    int connection = greet(world);
    send_all(connection, BYTES("\x04\x1c\x05READY\x0bSocket-Type\0\0\0\x06"
                               "DEALER"));
    return connection;
}

static void send_header(int connection, uint8_t flags, uint32_t bytes)
{
    const uint8_t header[9] = {[0] = flags | LONG,
                               [6] = (uint8_t)(bytes >> 16),
                               (uint8_t)(bytes >> 8),
                               (uint8_t)bytes};
    send_all(connection, view_of(header, sizeof header));
}

/* Repeats the bytes until the port takes no more. Returns how often they were sent whole. */
static uint64_t flood(int connection, struct cs_view bytes)
{
    static uint8_t many[64 * 1024];
    size_t many_bytes = sizeof many - sizeof many % bytes.bytes;
    for (size_t at = 0; at < many_bytes; at += bytes.bytes) {
        memcpy(many + at, bytes.data, bytes.bytes);
    }
    (void)setsockopt(connection, SOL_SOCKET, SO_SNDBUF, &(int){sizeof many}, sizeof(int));
    uint64_t sent = 0;
    while (poll(&(struct pollfd){.fd = connection, .events = POLLOUT}, 1, QUIET_MS) > 0) {
        size_t at = sent % many_bytes;
        ssize_t count =
            send(connection, many + at, many_bytes - at, MSG_DONTWAIT | MSG_NOSIGNAL);
        assert_true(count > 0);
        sent += (uint64_t)count;
        assert_true(sent < FLOOD_BYTES_MAX);
    }
    return sent / bytes.bytes;
}

static bool is_closed(int connection)
{
    uint8_t bytes[4096];
    ssize_t count = 0;
    do {
        count = recv(connection, bytes, sizeof bytes, MSG_DONTWAIT);
    } while (count > 0);
    return count == 0 || errno != EAGAIN;
}

static void reset_last(struct world *world)
{
    const struct linger now = {.l_onoff = 1};
    int connection = world->connections[--world->connection_count];
    (void)setsockopt(connection, SOL_SOCKET, SO_LINGER, &now, sizeof now);
    (void)close(connection);
}

static void *start_curve_client(struct world *world, int heartbeat_ms)
{
    char public_key[KEY_TEXT_BYTES];
    char secret_key[KEY_TEXT_BYTES];
    void *dealer = zmq_socket(world->context, ZMQ_DEALER);
    assert_int_equal(zmq_curve_keypair(public_key, secret_key), 0);
    (void)zmq_setsockopt(dealer, ZMQ_CURVE_PUBLICKEY, public_key, KEY_TEXT_BYTES);
    (void)zmq_setsockopt(dealer, ZMQ_CURVE_SECRETKEY, secret_key, KEY_TEXT_BYTES);
    (void)zmq_setsockopt(dealer, ZMQ_CURVE_SERVERKEY, world->public_key, KEY_TEXT_BYTES);
    socket_set(dealer, ZMQ_LINGER, 0);
    socket_set(dealer, ZMQ_RECONNECT_IVL, -1);
    socket_set(dealer, ZMQ_HEARTBEAT_IVL, heartbeat_ms);
    socket_set(dealer, ZMQ_HEARTBEAT_TIMEOUT, PATIENCE_MS);
    assert_int_equal(zmq_connect(dealer, world->endpoint), 0);
    return dealer;
}

/* ---- tests ---- */

static void a_fast_client_waits_at_its_share_and_loses_nothing(void **state)
{
    struct world *world = *state;
    uint64_t count = flood(start_client(world), BYTES("\0\x10sixteen bytes..."));
    UNTIL(held(world) > SHARE_BYTES / 2, poll(nullptr, 0, 1));
    assert_true(held(world) < SHARE_BYTES + READ_COST_MAX);
    UNTIL(world->received_count == count, turn(world));
    assert_true(held(world) < 100); // the last message may be incomplete
}

static void heartbeats_behind_a_full_inbox_survive_a_reset(void **state)
{
    struct world *world = *state;
    (void)flood(start_client(world), BYTES("\0\x01m" PING));
    reset_last(world);
    UNTIL(held(world) == 0, turn(world));
    assert_true(world->received_count > 0);
}

static void plain_heartbeats_are_free(void **state)
{
    struct world *world = *state;
    int connection = start_client(world);
    for (int i = 0; i < SHARE_BYTES / 16; i++) {
        send_all(connection, BYTES(PING));
    }
    send_all(connection, BYTES("\0\x01m"));
    UNTIL(world->received_count == 1, turn(world));
    assert_int_equal(held(world), 0);
}

static void an_endless_message_is_stopped_and_then_closed(void **state)
{
    struct world *world = *state;
    int connection = start_client(world);
    (void)flood(connection, BYTES("\x01\0"));
    assert_true(held(world) < SHARE_BYTES + READ_COST_MAX);
    UNTIL(is_closed(connection), turn(world));
    assert_true(world->now_ms >= (uint64_t)INBOX_STALLED_REVIEWS * INBOX_REVIEW_MS);
    UNTIL(held(world) == 0, turn(world));
}

static void send_zeros(int connection, size_t bytes)
{
    static const uint8_t zeros[CAPACITY_BYTES];
    send_all(connection, view_of(zeros, bytes));
}

static void a_slow_large_message_arrives_while_there_is_room(void **state)
{
    struct world *world = *state;
    int connection = start_client(world);
    send_header(connection, 0, 4 * SHARE_BYTES);
    send_zeros(connection, SHARE_BYTES);
    UNTIL(held(world) > 0, turn(world));
    for (int i = 0; i < 2 * INBOX_STALLED_REVIEWS; i++) {
        turn(world);
    }
    send_zeros(connection, (size_t)3 * SHARE_BYTES);
    UNTIL(world->received_count == 1, turn(world));
    assert_int_equal(held(world), 0);
}

static void a_frame_that_fills_the_inbox_delays_only_large_ones(void **state)
{
    struct world *world = *state;
    int stalled = start_client(world);
    send_header(stalled, 0, CAPACITY_BYTES + SHARE_BYTES);
    send_zeros(stalled, CAPACITY_BYTES);
    UNTIL(held(world) > CAPACITY_BYTES, poll(nullptr, 0, 1));
    int large = start_client(world);
    send_header(large, 0, 4 * INBOX_OWN_BYTES);
    send_zeros(large, (size_t)4 * INBOX_OWN_BYTES);
    send_all(start_client(world), BYTES("\0\x01m"));
    assert_true(has_message(world, PATIENCE_MS));
    turn(world);
    assert_false(has_message(world, QUIET_MS));
    assert_int_equal(world->received_count, 1);
    UNTIL(world->received_count == 2, turn(world));
    assert_true(is_closed(stalled));
    assert_false(is_closed(large));
}

static void a_stalled_frame_keeps_only_what_has_arrived(void **state)
{
    struct world *world = *state;
    int stalled = start_client(world);
    send_header(stalled, 0, CAPACITY_BYTES);
    send_zeros(stalled, SHARE_BYTES);
    UNTIL(held(world) > CAPACITY_BYTES, poll(nullptr, 0, 1));
    int large = start_client(world);
    send_header(large, 0, 4 * INBOX_OWN_BYTES);
    send_zeros(large, (size_t)4 * INBOX_OWN_BYTES);
    UNTIL(world->received_count == 1, turn(world));
    UNTIL(held(world) < (uint64_t)2 * SHARE_BYTES, turn(world));
    send_zeros(stalled, CAPACITY_BYTES - SHARE_BYTES);
    assert_true(has_message(world, PATIENCE_MS));
    turn(world);
    assert_int_equal(held(world), 0);
}

/* The engine's turn may end with the last message, before any receive has failed. */
static void a_broken_frame_is_released_without_a_further_message(void **state)
{
    struct world *world = *state;
    int broken = start_client(world);
    send_all(broken, BYTES("\0\x01m"));
    send_header(broken, 0, SHARE_BYTES);
    send_zeros(broken, SHARE_BYTES / 2);
    UNTIL(held(world) > SHARE_BYTES, poll(nullptr, 0, 1));
    zmq_msg_t message;
    (void)zmq_msg_init(&message);
    assert_true(zmq_msg_recv(&message, world->router, 0) > 0);
    assert_true(inbox_receive(world->inbox, world->router, &message));
    (void)zmq_msg_close(&message);
    reset_last(world);
    UNTIL(held(world) == 0, review(world));
}

static void a_new_connection_does_not_inherit_a_charge(void **state)
{
    struct world *world = *state;
    int first = start_client(world);
    send_header(first, MORE, SHARE_BYTES / 2);
    send_zeros(first, SHARE_BYTES / 2);
    assert_int_equal(shutdown(first, SHUT_WR), 0);
    UNTIL(is_closed(first), poll(nullptr, 0, 1));
    reset_last(world);
    send_all(start_client(world), BYTES("\0\x01m"));
    assert_true(has_message(world, PATIENCE_MS));
    assert_true(held(world) > SHARE_BYTES / 2);
    UNTIL(held(world) == 0, turn(world));
}

static void a_replaced_connection_is_closed_when_its_client_leaves(void **state)
{
    struct world *world = *state;
    int connections[2];
    for (uint32_t i = 0; i < 2; i++) {
        connections[i] = greet(world);
        send_all(connections[i], BYTES("\x04\x2a\x05READY\x0bSocket-Type\0\0\0\x06"
                                       "DEALER\x08Identity\0\0\0\x01x\0\x01m"));
        UNTIL(world->received_count == i + 1, turn(world));
    }
    send_all(connections[1], BYTES("\0\x01m"));
    UNTIL(world->received_count == 3, turn(world));
    send_all(connections[0], BYTES("\0\x01m"));
    assert_int_equal(shutdown(connections[0], SHUT_WR), 0);
    UNTIL(is_closed(connections[0]), turn(world));
    assert_int_equal(world->received_count, 3);
}

static void a_large_handshake_is_refused(void **state)
{
    struct world *world = *state;
    int connection = greet(world);
    send_header(connection, COMMAND, INBOX_HANDSHAKE_BYTES_MAX + 1);
    UNTIL(is_closed(connection), turn(world));
}

static void a_client_that_does_not_greet_as_zmtp_3_is_closed_unheard(void **state)
{
    struct world *world = *state;
    const struct cs_view clients[] = {
        BYTES("\x01\0\x02\0m"),
        BYTES("\xff\0\0\0\0\0\0\0\x01\0\x03\0mm"),
        BYTES("\xff\0\0\0\0\0\0\0\x01\x7f\0\x05\x01\0\x02\0m"),
        BYTES("\xff\0\0\0\0\0\0\0\x01\x7f\x01\x05\0\0\0\x01m"),
        // As ZMTP 1, "P" begins a frame of 80 bytes, and the body ends with a message.
        BYTES("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 29\r\n\r\n"
              "twenty-five bytes of text\x02\0m\n"),
    };
    for (size_t i = 0; i < sizeof clients / sizeof clients[0]; i++) {
        int connection = dial(world);
        uint8_t signature = 0;
        send_all(connection, clients[i]);
        assert_int_equal(recv(connection, &signature, 1, 0), 1);
        assert_int_equal(signature, 0xff);
        UNTIL(is_closed(connection), turn(world));
    }
    send_all(start_client(world), BYTES("\0\x01m"));
    UNTIL(world->received_count > 0, turn(world));
    assert_int_equal(world->received_count, 1);
}

static void encrypted_heartbeats_are_released(void **state)
{
    struct world *world = *state;
    void *dealer = start_curve_client(world, 1);
    UNTIL(held(world) > (uint64_t)2 * INBOX_OWN_BYTES, poll(nullptr, 0, 1));
    UNTIL(held(world) < INBOX_OWN_BYTES / 4, turn(world));
    assert_int_equal(zmq_send(dealer, "m", 1, 0), 1);
    UNTIL(world->received_count == 1, turn(world));
    (void)zmq_close(dealer);
}

static void encrypted_frames_of_a_heartbeats_size_are_not(void **state)
{
    struct world *world = *state;
    void *dealer = start_curve_client(world, 0);
    for (int i = 0; i < SHARE_BYTES / 10; i++) {
        assert_int_equal(zmq_send(dealer, "\x04PING\0", 7, ZMQ_SNDMORE), 7);
    }
    assert_int_equal(zmq_send(dealer, "m", 1, 0), 1);
    UNTIL(held(world) > SHARE_BYTES / 2, poll(nullptr, 0, 1));
    UNTIL(held(world) == 0, turn(world));
    assert_int_equal(world->received_count, 0);
    (void)zmq_close(dealer);
}

#define PLAIN(name) cmocka_unit_test_setup_teardown(name, set_up_plain, tear_down)
#define CURVE(name) cmocka_unit_test_setup_teardown(name, set_up_curve, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        PLAIN(a_fast_client_waits_at_its_share_and_loses_nothing),
        PLAIN(heartbeats_behind_a_full_inbox_survive_a_reset),
        PLAIN(plain_heartbeats_are_free),
        PLAIN(an_endless_message_is_stopped_and_then_closed),
        PLAIN(a_slow_large_message_arrives_while_there_is_room),
        PLAIN(a_frame_that_fills_the_inbox_delays_only_large_ones),
        PLAIN(a_stalled_frame_keeps_only_what_has_arrived),
        PLAIN(a_broken_frame_is_released_without_a_further_message),
        PLAIN(a_new_connection_does_not_inherit_a_charge),
        PLAIN(a_replaced_connection_is_closed_when_its_client_leaves),
        PLAIN(a_large_handshake_is_refused),
        PLAIN(a_client_that_does_not_greet_as_zmtp_3_is_closed_unheard),
        CURVE(encrypted_heartbeats_are_released),
        CURVE(encrypted_frames_of_a_heartbeats_size_are_not),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
