// also under: tsan
/* Two nodes over loopback with secrets: which frames arrive, and how a refusal is explained. */
#include "base/clock.h"
#include "net/handshake/zap.h"
#include "net/peers/keys.h"
#include "net/peers/peers.h"
#include "support/peers_send.h"
#include "unit/support/held_port.h"
#include "unit/support/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <zmq.h>

#include <cmocka.h>

#define OLD "1111111111111111111111111111111111111111111111111111111111111111\n"
#define NEW "2222222222222222222222222222222222222222222222222222222222222222\n"

enum {
    PATIENCE_MS = 10000,
    CLOCK_SPEED = 5, // the nodes' time runs faster, so that failures are soon reported
    FRAME_BYTES_MAX = 4096,
    QUEUE_MAX = 100,
    ENDPOINT_BYTES = 64,
};

enum mode { OPEN, MIXED, SECURE };

struct node {
    void *context; // each has one ZAP handler
    struct zap *zap;
    struct keyring *keyring;
    struct peers *peers;
    const char *names[2];
    unsigned received; // frames
    size_t last_bytes;
};

struct world {
    char endpoints[2][ENDPOINT_BYTES];
    const char *list[2];
    struct node nodes[2];
};

static const char *const FILES[] = {"secret-0", "secret-1"};

static int set_up(void **state)
{
    struct world *world = calloc(1, sizeof *world);
    assert_non_null(world);
    for (int i = 0; i < 2; i++) {
        (void)snprintf(world->endpoints[i], sizeof world->endpoints[i],
                       "tcp://127.0.0.1:%u", held_port_take().number);
        world->list[i] = world->endpoints[i];
        world->nodes[i] = (struct node){.names = {"n0", "n1"}};
    }
    *state = world;
    return 0;
}

static void stop(struct node *node)
{
    if (node->context != nullptr) {
        peers_close(&node->peers);
        zap_close(&node->zap);
        keyring_close(&node->keyring);
        (void)zmq_ctx_term(node->context);
        node->context = nullptr;
    }
}

static int tear_down(void **state)
{
    struct world *world = *state;
    stop(&world->nodes[0]);
    stop(&world->nodes[1]);
    free(world);
    return 0;
}

static void start(struct world *world, uint32_t seat, enum mode mode, const char *secrets)
{
    struct node *node = &world->nodes[seat];
    struct error error = {};
    stop(node);
    node->context = zmq_ctx_new();
    node->zap = zap_open(node->context, &error);
    assert_non_null(node->zap);
    if (mode != OPEN) {
        scratch_write(FILES[seat], secrets);
        node->keyring = keyring_open(FILES[seat], &error);
        assert_non_null(node->keyring);
    }
    const struct peers_settings settings = {
        .name = node->names[seat],
        .bind_endpoint = world->list[seat],
        .advertised_endpoint = world->list[seat],
        .frame_bytes_max = FRAME_BYTES_MAX,
        .queue_messages_max = QUEUE_MAX,
        .keyring = node->keyring,
        .zap = node->zap,
        .is_mixed = mode == MIXED,
    };
    node->peers = peers_open(node->context, &settings, &error);
    assert_non_null(node->peers);
    peers_route(node->peers, 1 - seat, node->names[1 - seat], world->list[1 - seat]);
}

static uint64_t now_ms(void)
{
    return clock_now_ms() * CLOCK_SPEED;
}

static void change_secrets(struct world *world, uint32_t seat, const char *secrets)
{
    scratch_write(FILES[seat], secrets);
    keyring_poll(world->nodes[seat].keyring);
    keyring_poll(world->nodes[seat].keyring);
    peers_reconnect(world->nodes[seat].peers, now_ms());
}

/* One turn of both nodes. After one missed deadline, the remaining tests fail without waiting. */
static void turn(struct world *world, uint64_t deadline_ms)
{
    static bool is_late;
    is_late = is_late || clock_now_ms() >= deadline_ms;
    assert_false(is_late);
    for (uint32_t seat = 0; seat < 2; seat++) {
        struct node *node = &world->nodes[seat];
        struct cs_view frame = {};
        uint32_t lost = 0;
        zap_receive(node->zap, now_ms());
        while (peers_receive(node->peers, &frame)) {
            node->received++;
            node->last_bytes = frame.bytes;
        }
        while (peers_receive_lost(node->peers, &lost)) {
        }
        peers_reconnect(node->peers, now_ms());
    }
    (void)zmq_poll(nullptr, 0, 1);
}

/* Sends until a frame arrives. Its size differs from that of all earlier ones. */
static void deliver(struct world *world, uint32_t from, size_t bytes)
{
    static const uint8_t zeros[FRAME_BYTES_MAX];
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    while (world->nodes[1 - from].last_bytes != bytes) {
        peers_send(world->nodes[from].peers, 1 - from, view_of(zeros, bytes));
        turn(world, deadline_ms);
    }
}

static void deliver_both_ways(struct world *world)
{
    static size_t bytes = 100;
    bytes++;
    deliver(world, 0, bytes);
    deliver(world, 1, bytes);
}

/* Sends until the node explains a refusal with these words. None of these frames may arrive. */
static void expect_refusal(struct world *world, uint32_t from, const char *words)
{
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    const struct cs_view refused = view_of_text("no"); // shorter than all other frames
    struct error why = {};
    world->nodes[1 - from].last_bytes = 0;
    while (strstr(why.text, words) == nullptr) {
        peers_send(world->nodes[from].peers, 1 - from, refused);
        turn(world, deadline_ms);
        assert_int_not_equal(world->nodes[1 - from].last_bytes, refused.bytes);
        why.text[0] = '\0';
        (void)peers_explain(world->nodes[from].peers, &why);
    }
}

static bool is_curve(const struct node *node)
{
    int mechanism = 0;
    size_t bytes = sizeof mechanism;
    assert_int_equal(zmq_getsockopt(polled_use(peers_socket(node->peers)), ZMQ_MECHANISM,
                                    &mechanism, &bytes),
                     0);
    return mechanism == ZMQ_CURVE;
}

static void the_largest_frame_arrives_encrypted(void **state)
{
    struct world *world = *state;
    start(world, 0, SECURE, OLD);
    start(world, 1, SECURE, OLD);
    deliver(world, 0, FRAME_BYTES_MAX);
    deliver(world, 1, FRAME_BYTES_MAX);
    assert_true(is_curve(&world->nodes[0]) && is_curve(&world->nodes[1]));
}

static void a_wrong_secret_is_explained_until_it_is_replaced(void **state)
{
    struct world *world = *state;
    struct error why = {};
    start(world, 0, SECURE, OLD);
    start(world, 1, SECURE, NEW);
    expect_refusal(world, 0, "n1 refuses the handshake: it has another secret");
    expect_refusal(world, 1, "n0 refuses the handshake: it has another secret");
    change_secrets(world, 1, OLD);
    deliver_both_ways(world);
    assert_false(peers_explain(world->nodes[0].peers, &why));
    assert_false(peers_explain(world->nodes[1].peers, &why));
}

/* Dials node 0 with this key. True if a frame arrives, false if the handshake is denied. */
static bool
is_admitted(struct world *world, const uint8_t *server_key, struct curve_pair own)
{
    const uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    const char frame[] = "from a raw socket";
    void *context = zmq_ctx_new();
    (void)zmq_ctx_set(context, ZMQ_BLOCKY, 0);
    void *dealer = zmq_socket(context, ZMQ_DEALER);
    void *denials = zmq_socket(context, ZMQ_PAIR);
    assert_int_equal(
        zmq_socket_monitor(dealer, "inproc://denials", ZMQ_EVENT_HANDSHAKE_FAILED_AUTH),
        0);
    assert_int_equal(zmq_connect(denials, "inproc://denials"), 0);
    (void)zmq_setsockopt(dealer, ZMQ_CURVE_SERVERKEY, server_key, CURVE_KEY_BYTES);
    (void)zmq_setsockopt(dealer, ZMQ_CURVE_PUBLICKEY, own.public_key, CURVE_KEY_BYTES);
    (void)zmq_setsockopt(dealer, ZMQ_CURVE_SECRETKEY, own.secret_key, CURVE_KEY_BYTES);
    assert_int_equal(zmq_connect(dealer, world->list[0]), 0);
    (void)zmq_send(dealer, frame, sizeof frame, ZMQ_DONTWAIT);
    char event[8];
    world->nodes[0].last_bytes = 0;
    while (world->nodes[0].last_bytes != sizeof frame &&
           zmq_recv(denials, event, sizeof event, ZMQ_DONTWAIT) < 0) {
        turn(world, deadline_ms);
    }
    (void)zmq_socket_monitor(dealer, nullptr, 0);
    (void)zmq_close(dealer);
    (void)zmq_close(denials);
    (void)zmq_ctx_term(context);
    return world->nodes[0].last_bytes == sizeof frame;
}

static void the_public_key_of_a_node_admits_nobody(void **state)
{
    struct world *world = *state;
    struct peer_keys keys;
    start(world, 0, SECURE, OLD NEW);
    start(world, 1, SECURE, OLD NEW);
    peer_keys_init(&keys, world->nodes[1].keyring, "n1");
    peer_keys_set_name(&keys, 0, "n0");
    const uint8_t *server_key = keys.public_keys[0][0];
    assert_false(is_admitted(world, server_key, keys.common[1]));
    assert_true(is_admitted(world, server_key, keys.common[0]));
    assert_false(is_admitted(world, server_key, keys.own[0]));
}

static void a_secure_node_neither_dials_nor_accepts_plain(void **state)
{
    struct world *world = *state;
    start(world, 0, SECURE, OLD);
    start(world, 1, OPEN, nullptr);
    expect_refusal(world, 0, "no secret");
    expect_refusal(world, 1, "this node has no secret");
    start(world, 1, SECURE, OLD);
    deliver_both_ways(world);
}

/* The frames that node 0 receives before a mark. A connection keeps their order. */
static unsigned count_until_mark(struct world *world, size_t mark_bytes)
{
    static const uint8_t zeros[FRAME_BYTES_MAX];
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    world->nodes[0].received = 0;
    peers_send(world->nodes[1].peers, 0, view_of(zeros, mark_bytes));
    while (world->nodes[0].last_bytes != mark_bytes) {
        turn(world, deadline_ms);
    }
    return world->nodes[0].received - 1;
}

static void a_new_name_is_heard_also_across_a_rotation(void **state)
{
    struct world *world = *state;
    world->nodes[1].names[1] = "n9";
    start(world, 0, SECURE, OLD NEW);
    start(world, 1, SECURE, OLD NEW);
    deliver(world, 1, 50);
    peers_route(world->nodes[0].peers, 1, "n9", world->list[1]);
    deliver_both_ways(world);
    change_secrets(world, 0, NEW OLD);
    deliver_both_ways(world);
    start(world, 1, SECURE, OLD);
    expect_refusal(world, 1, "another secret");
}

static void frames_arrive_at_every_step_of_a_rotation(void **state)
{
    static const char *const STEPS[] = {OLD NEW, NEW OLD, NEW};
    struct world *world = *state;
    start(world, 0, SECURE, OLD);
    start(world, 1, SECURE, OLD);
    for (size_t i = 0; i < 2 * (sizeof STEPS / sizeof STEPS[0]); i++) {
        change_secrets(world, i % 2, STEPS[i / 2]);
        deliver_both_ways(world);
    }
}

static void a_dropped_line_closes_connections_in_both_directions(void **state)
{
    struct world *world = *state;
    start(world, 0, SECURE, OLD NEW);
    start(world, 1, SECURE, OLD);
    deliver_both_ways(world);
    change_secrets(world, 0, NEW);
    expect_refusal(world, 0, "another secret");
    expect_refusal(world, 1, "another secret");
}

/* Leaves frames of node 1 in the queue of node 0. */
static void fill_queue(struct world *world)
{
    zmq_pollitem_t item = {.socket = polled_use(peers_socket(world->nodes[0].peers)),
                           .events = ZMQ_POLLIN};
    (void)count_until_mark(world, 1000);
    for (int i = 0; i < 3; i++) {
        peers_send(world->nodes[1].peers, 0, view_of_text("queued"));
    }
    assert_int_equal(zmq_poll(&item, 1, PATIENCE_MS), 1);
}

static void queued_frames_of_a_dropped_line_do_not_count(void **state)
{
    struct world *world = *state;
    struct cs_view frame = {};
    start(world, 0, SECURE, OLD);
    start(world, 1, SECURE, OLD);
    deliver_both_ways(world);
    fill_queue(world);
    change_secrets(world, 0, NEW);
    assert_false(peers_receive(world->nodes[0].peers, &frame));
}

static void a_mixed_node_encrypts_its_port_while_a_peer_is_secure(void **state)
{
    static const enum mode MODES[] = {OPEN, MIXED, SECURE, MIXED, OPEN};
    struct world *world = *state;
    start(world, 0, MIXED, OLD);
    for (size_t i = 0; i < sizeof MODES / sizeof MODES[0]; i++) {
        uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
        start(world, 1, MODES[i], OLD);
        while (is_curve(&world->nodes[0]) != (MODES[i] == SECURE)) {
            turn(world, deadline_ms);
        }
        deliver_both_ways(world);
    }
}

static void a_mixed_node_stays_plain_for_a_peer_with_another_secret(void **state)
{
    struct world *world = *state;
    start(world, 0, MIXED, OLD);
    start(world, 1, SECURE, NEW);
    expect_refusal(world, 0, "another secret");
    expect_refusal(world, 1, "another secret");
    assert_false(is_curve(&world->nodes[0]));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_largest_frame_arrives_encrypted),
        TEST(a_wrong_secret_is_explained_until_it_is_replaced),
        TEST(the_public_key_of_a_node_admits_nobody),
        TEST(a_secure_node_neither_dials_nor_accepts_plain),
        TEST(a_new_name_is_heard_also_across_a_rotation),
        TEST(frames_arrive_at_every_step_of_a_rotation),
        TEST(a_dropped_line_closes_connections_in_both_directions),
        TEST(queued_frames_of_a_dropped_line_do_not_count),
        TEST(a_mixed_node_encrypts_its_port_while_a_peer_is_secure),
        TEST(a_mixed_node_stays_plain_for_a_peer_with_another_secret),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
