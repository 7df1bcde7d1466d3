// also under: tsan
/*
 * Frames between two nodes over loopback: they arrive, they are lost rather than waited
 * for, and a closed connection is told.
 */
#include "base/clock.h"
#include "net/peers/peer.h"
#include "net/peers/peers.h"
#include "support/peers_send.h"
#include "unit/support/held_port.h"

#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <zmq.h>

#include <cmocka.h>

enum {
    PATIENCE_MS = 5000,
    MARK_MS = 500,
    FRAME_BYTES_MAX = 16 * 1024,
    QUEUE_MAX = 100,
    BREAK_MS = 2500
};

struct world {
    void *context;
    char endpoints[2][64];
    const char *list[2];
    struct peers *peers[2];
    struct peers *second; // of seat 1; NULL if none
    void *stranger;       // socket of no node; NULL if none
    struct error error;
    struct fault_switch faults; // of node 0
    uint32_t extra_frame_bytes; // beyond FRAME_BYTES_MAX, for nodes opened from now on
    unsigned marks;             // sent
};

static void find_endpoints(struct world *world)
{
    for (int i = 0; i < 2; i++) {
        (void)snprintf(world->endpoints[i], sizeof world->endpoints[i],
                       "tcp://127.0.0.1:%u", held_port_take().number);
        world->list[i] = world->endpoints[i];
    }
}

static const char *const NAMES[] = {"n0", "n1"};

static void open_node(struct world *world, uint32_t seat)
{
    struct peers_settings settings = {
        .name = NAMES[seat],
        .bind_endpoint = world->list[seat],
        .advertised_endpoint = world->list[seat],
        .frame_bytes_max = FRAME_BYTES_MAX + world->extra_frame_bytes,
        .queue_messages_max = QUEUE_MAX,
        .faults = seat == 0 ? &world->faults : NULL,
    };
    // The port was free a moment ago, but its old socket may still be closing.
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    do {
        world->peers[seat] = peers_open(world->context, &settings, &world->error);
    } while (world->peers[seat] == NULL && clock_now_ms() < deadline_ms);
    assert_non_null(world->peers[seat]);
    peers_route(world->peers[seat], 1 - seat, NAMES[1 - seat], world->list[1 - seat]);
}

static int set_up(void **state)
{
    struct world *world = calloc(1, sizeof *world);
    assert_non_null(world);
    world->context = zmq_ctx_new();
    find_endpoints(world);
    open_node(world, 0);
    *state = world;
    return 0;
}

static int tear_down(void **state)
{
    struct world *world = *state;
    peers_close(&world->peers[0]);
    peers_close(&world->peers[1]);
    peers_close(&world->second);
    if (world->stranger != NULL) { // zmq_ctx_term() waits for every socket
        (void)zmq_close(world->stranger);
    }
    (void)zmq_ctx_term(world->context);
    free(world);
    return 0;
}

static void wait_a_little(struct peers *peers)
{
    peers_reconnect(peers, clock_now_ms());
    zmq_pollitem_t item = {.socket = polled_use(peers_socket(peers)),
                           .events = ZMQ_POLLIN};
    (void)zmq_poll(&item, 1, 20);
}

/* Sends until one arrives: frames before the connection stands are lost by design. */
static struct cs_view exchange(struct world *world, uint32_t from, const char *text)
{
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    struct peers *to = world->peers[1 - from];
    struct cs_view frame = {0};
    while (clock_now_ms() < deadline_ms) {
        peers_send(world->peers[from], 1 - from, view_of_text(text));
        wait_a_little(to);
        if (peers_receive(to, &frame)) {
            return frame;
        }
    }
    fail_msg("no frame within %d ms", PATIENCE_MS);
    return frame;
}

static void drain(struct peers *peers)
{
    struct cs_view frame;
    while (peers_receive(peers, &frame)) {
    }
}

/* Until nothing of what was sent before is under way: frames of a connection keep their order. */
static void settle(struct world *world, uint32_t from)
{
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    struct peers *to = world->peers[1 - from];
    while (clock_now_ms() < deadline_ms) {
        char mark[32];
        size_t bytes = (size_t)snprintf(mark, sizeof mark, "mark-%u", ++world->marks);
        peers_send(world->peers[from], 1 - from, view_of(mark, bytes));
        uint64_t again_ms = clock_now_ms() + MARK_MS; // it may have been lost
        while (clock_now_ms() < again_ms) {
            struct cs_view frame = {0};
            wait_a_little(to);
            while (peers_receive(to, &frame)) {
                if (frame.bytes == bytes && memcmp(frame.data, mark, bytes) == 0) {
                    return;
                }
            }
        }
    }
    fail_msg("no mark within %d ms", PATIENCE_MS);
}

static void frames_arrive_both_ways(void **state)
{
    struct world *world = *state;
    open_node(world, 1);
    struct cs_view frame = exchange(world, 0, "to one");
    assert_int_equal(frame.bytes, 6);
    assert_memory_equal(frame.data, "to one", 6);
    frame = exchange(world, 1, "to zero");
    assert_memory_equal(frame.data, "to zero", 7);
}

static void a_new_connection_is_reported_at_both_ends(void **state)
{
    struct world *world = *state;
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    bool has_arrived[2] = {};
    assert_false(peers_take_arrival(world->peers[0]));
    open_node(world, 1);
    while (!has_arrived[0] || !has_arrived[1]) {
        assert_true(clock_now_ms() < deadline_ms);
        for (int i = 0; i < 2; i++) {
            wait_a_little(world->peers[i]);
            drain(world->peers[i]);
            (void)peers_receive_lost(world->peers[i], &(uint32_t){0});
            has_arrived[i] |= peers_take_arrival(world->peers[i]);
        }
    }
}

static void a_strangers_queries_cause_few_arrivals(void **state)
{
    struct world *world = *state;
    world->stranger = zmq_socket(world->context, ZMQ_DEALER);
    assert_int_equal(zmq_connect(world->stranger, world->list[0]), 0);
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    uint32_t count = 0;
    for (int i = 0; i < 4 * PEERS_MEMBERS_MAX; i++) {
        assert_int_equal(zmq_send(world->stranger, "", 0, 0), 0);
        while (zmq_recv(world->stranger, NULL, 0, ZMQ_DONTWAIT) < 0) {
            assert_true(clock_now_ms() < deadline_ms);
            (void)poll(NULL, 0, 1);
            drain(world->peers[0]);
        }
        count += peers_take_arrival(world->peers[0]);
    }
    assert_int_equal(count, 2 * PEERS_MEMBERS_MAX);
    peers_reconnect(world->peers[0], clock_now_ms());
    assert_true(peers_take_arrival(world->peers[0]));
}

static void a_large_frame_changes_its_owner(void **state)
{
    struct world *world = *state;
    struct cs_buffer sent = {0};
    (void)buffer_extend(&sent, FRAME_BYTES_MAX);
    memset(sent.data, 'x', sent.bytes);
    peers_send_buffer(world->peers[0], 1, &sent); // lost: the peer is absent
    assert_null(sent.data);
    open_node(world, 1);
    settle(world, 0);
    memset(buffer_extend(&sent, FRAME_BYTES_MAX), 'y', FRAME_BYTES_MAX);
    peers_send_buffer(world->peers[0], 1, &sent);
    assert_null(sent.data);
    struct cs_view frame = exchange(world, 0, "small"); // it follows the large one
    assert_int_equal(frame.bytes, FRAME_BYTES_MAX);
    assert_true(frame.data[0] == 'y' && frame.data[FRAME_BYTES_MAX - 1] == 'y');
    assert_null(peers_take_attachment(world->peers[1]));
}

/* Runs node 0 until it has found that node 1 is too old, or that it is not. */
static void await_too_old(struct world *world, bool is_expected)
{
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    uint32_t seat = 0;
    char route[256];
    while (peers_too_old(world->peers[0]) != (is_expected ? 1u << 1 : 0)) {
        assert_true(clock_now_ms() < deadline_ms);
        wait_a_little(world->peers[0]);
        (void)peers_receive_lost(world->peers[0], &seat);
        if (world->peers[1] != NULL) {
            drain(world->peers[1]);
            continue;
        }
        int bytes = zmq_recv(world->stranger, route, sizeof route, ZMQ_DONTWAIT);
        if (bytes > 0) {
            assert_int_equal(zmq_recv(world->stranger, NULL, 0, 0), 0); // the name query
            assert_int_equal(zmq_send(world->stranger, route, (size_t)bytes, ZMQ_SNDMORE),
                             bytes);
            assert_int_equal(zmq_send(world->stranger, "n1", 2, 0), 2);
        }
    }
}

static struct shared *make_payload(size_t bytes)
{
    struct cs_buffer buffer = {0};
    memset(buffer_extend(&buffer, bytes), 'p', bytes);
    return shared_take_buffer(&buffer);
}

static void an_attachment_arrives_with_its_frame_and_outlives_the_sockets(void **state)
{
    struct world *world = *state;
    open_node(world, 1);
    settle(world, 0);
    struct shared *sent = make_payload(PEER_LARGE_FRAME_BYTES);
    peers_send_attached(world->peers[0], 1, view_of_text("head"), sent);
    assert_true(view_is_text(exchange(world, 0, "next"), "head"));
    struct shared *kept = peers_take_attachment(world->peers[1]);
    assert_true(view_is_text(exchange(world, 0, "next"), "next"));
    assert_null(peers_take_attachment(world->peers[1]));
    peers_close(&world->peers[1]);
    assert_int_equal(view_compare(shared_view(kept), shared_view(sent)), 0);
    shared_release(&kept);
    shared_release(&sent);
}

static void a_port_without_the_property_gets_no_frame_until_it_is_upgraded(void **state)
{
    struct world *world = *state;
    world->stranger = zmq_socket(world->context, ZMQ_ROUTER);
    assert_int_equal(zmq_bind(world->stranger, world->list[1]), 0);
    await_too_old(world, true);
    struct shared *payload = make_payload(PEER_LARGE_FRAME_BYTES);
    peers_send(world->peers[0], 1, view_of_text("frame"));
    peers_send_urgent(world->peers[0], 1, view_of_text("heartbeat"));
    peers_send_attached(world->peers[0], 1, view_of_text("head"), payload);
    shared_release(&payload);
    assert_int_equal(peers_sent_to(world->peers[0], 1).dropped_frames, 3);
    (void)zmq_close(world->stranger);
    world->stranger = NULL;
    open_node(world, 1);
    await_too_old(world, false);
    assert_true(view_is_text(exchange(world, 0, "next"), "next"));
}

static void frames_to_a_stalled_peer_share_one_counted_payload(void **state)
{
    enum { BYTES = 2 * 1024 * 1024 }; // a full queue exceeds all buffers on the way
    struct world *world = *state;
    world->extra_frame_bytes = BYTES;
    open_node(world, 1);
    settle(world, 0);
    struct shared *payload = make_payload(BYTES);
    for (int i = 0; i < 2 * QUEUE_MAX; i++) {
        peers_send_attached(world->peers[0], 1, view_of_text("head"), payload);
    }
    shared_release(&payload);
    assert_int_equal(shared_charged_bytes(), BYTES);
    assert_true(peers_sent_to(world->peers[0], 1).dropped_frames > 0);
    peers_close(&world->peers[1]);
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    while (shared_charged_bytes() > 0) {
        assert_true(clock_now_ms() < deadline_ms);
        wait_a_little(world->peers[0]);
    }
}

static void frames_of_a_node_that_is_cut_off_are_dropped(void **state)
{
    struct world *world = *state;
    open_node(world, 1);
    settle(world, 0);
    settle(world, 1);
    atomic_store(&world->faults.is_isolated, true);
    struct cs_view frame = {0};
    for (int i = 0; i < 10; i++) {
        peers_send(world->peers[0], 1, view_of("out", 3));
        peers_send(world->peers[1], 0, view_of("in", 2));
        wait_a_little(world->peers[0]);
        assert_false(peers_receive(world->peers[0], &frame));
        wait_a_little(world->peers[1]);
        assert_false(peers_receive(world->peers[1], &frame));
    }
    atomic_store(&world->faults.is_isolated, false);
    frame = exchange(world, 0, "after");
    assert_memory_equal(frame.data, "after", 5);
    settle(world, 1); // what was still on its way is taken again
    frame = exchange(world, 1, "after");
    assert_memory_equal(frame.data, "after", 5);
}

static void frames_to_an_absent_peer_are_lost_at_once(void **state)
{
    struct world *world = *state;
    // A send that waited for the peer would never return.
    for (int i = 0; i < 10 * QUEUE_MAX; i++) {
        peers_send(world->peers[0], 1, view_of("x", 1));
    }
    // None of them waits for the peer to come.
    open_node(world, 1);
    struct cs_view frame = exchange(world, 0, "fresh");
    assert_memory_equal(frame.data, "fresh", 5);
}

static void closed_connection_is_told_with_its_seat(void **state)
{
    struct world *world = *state;
    open_node(world, 1);
    (void)exchange(world, 0, "hello");
    uint32_t seat = 9;
    assert_false(peers_receive_lost(world->peers[0], &seat));
    peers_close(&world->peers[1]);
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    while (!peers_receive_lost(world->peers[0], &seat) && clock_now_ms() < deadline_ms) {
        wait_a_little(world->peers[0]);
    }
    assert_int_equal(seat, 1);
    // And it is found again when it is back.
    open_node(world, 1);
    (void)exchange(world, 0, "hello again");
}

/* Somebody starts a node elsewhere under the name of a healthy one, and stops it again. */
static void a_second_process_of_a_seat_does_not_silence_the_first(void **state)
{
    struct world *world = *state;
    open_node(world, 1);
    settle(world, 1);
    struct peers *first = world->peers[1];
    const char *endpoint = world->list[1];
    world->list[1] = "tcp://127.0.0.1:*"; // any free port: nobody connects to it
    open_node(world, 1);
    settle(world, 1);
    world->second = world->peers[1];
    world->peers[1] = first;
    world->list[1] = endpoint;
    settle(world, 1);
    peers_close(&world->second);
    settle(world, 1);
}

static void frame_past_the_limit_never_arrives(void **state)
{
    struct world *world = *state;
    open_node(world, 1);
    settle(world, 0);
    void *stranger = zmq_socket(world->context, ZMQ_DEALER);
    world->stranger = stranger;
    int linger = 0;
    assert_int_equal(zmq_setsockopt(stranger, ZMQ_LINGER, &linger, sizeof linger), 0);
    assert_int_equal(zmq_connect(stranger, world->list[1]), 0);
    static char large[2 * FRAME_BYTES_MAX];
    assert_int_equal(zmq_send(stranger, large, sizeof large, 0), (int)sizeof large);
    // A small second part is no attachment; a proper frame after it arrives.
    assert_int_equal(zmq_send(stranger, "a", 1, ZMQ_SNDMORE), 1);
    assert_int_equal(zmq_send(stranger, "b", 1, 0), 1);
    struct cs_view frame = exchange(world, 0, "proper");
    assert_memory_equal(frame.data, "proper", 6);
}

/*
 * libzmq 4.3.4 aborts when its own heartbeat is due on a connection that broke while nobody
 * took its frames ("Assertion failed: !_io_error"). So there is none (peers.c).
 */
static void a_connection_that_breaks_under_a_full_queue_ends_nobody(void **state)
{
    struct world *world = *state;
    static const char big[FRAME_BYTES_MAX];
    open_node(world, 1);
    (void)exchange(world, 1, "hello");
    for (int i = 0; i < 50 * QUEUE_MAX; i++) {
        peers_send(world->peers[1], 0, view_of(big, sizeof big));
        if (i % QUEUE_MAX == 0) {
            (void)zmq_poll(NULL, 0, 2); // else most are lost here, not queued there
        }
    }
    peers_close(&world->peers[1]);
    (void)zmq_poll(NULL, 0,
                   BREAK_MS); // what may happen meanwhile is the end of this process
    drain(world->peers[0]);
    open_node(world, 1);
    struct cs_view frame;
    do { // what was on its way may still come
        frame = exchange(world, 1, "again");
    } while (frame.bytes == sizeof big);
    assert_int_equal(frame.bytes, strlen("again"));
}

/* Waits on the descriptor alone, as the engine does between two ticks. */
static void expect_reply(struct world *world, const char *text)
{
    struct peers *peers = world->peers[0];
    struct pollfd item = {.fd = peers_descriptor(peers), .events = POLLIN};
    struct cs_view frame = {0};
    uint32_t seat = 0;
    while (!peers_receive_reply(peers, &frame)) {
        assert_int_equal(poll(&item, 1, PATIENCE_MS), 1);
        assert_false(peers_receive_lost(peers, &seat));
    }
    assert_int_equal(frame.bytes, strlen(text));
    assert_memory_equal(frame.data, text, frame.bytes);
}

static void a_stranger_gets_a_reply_on_each_of_its_connections(void **state)
{
    struct world *world = *state;
    struct cs_view frame = {0};
    uint32_t seat = 0;
    open_node(world, 1);
    peers_route(world->peers[1], 0, NULL, NULL);
    settle(world, 0);
    for (int i = 0; i < 4; i++) {
        char text[] = {'n', (char)('0' + i), '\0'}; // a reply may look like a name
        uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
        (i % 2 ? peers_send_urgent : peers_send)(world->peers[0], 1, view_of_text("who"));
        assert_false(peers_receive_lost(world->peers[0], &seat));
        while (!peers_receive(world->peers[1], &frame)) {
            assert_true(clock_now_ms() < deadline_ms);
            wait_a_little(world->peers[1]);
        }
        peers_reply(world->peers[1], view_of_text(text));
        expect_reply(world, text);
    }
}

static void routes_come_and_go(void **state)
{
    struct world *world = *state;
    open_node(world, 1);
    peers_send(world->peers[0], 5, view_of_text("no route"));
    peers_route(world->peers[0], 1, "n1", "tcp://no port");
    peers_send(world->peers[0], 1, view_of_text("unusable route"));
    for (int i = 0; i < 20; i++) { // libzmq closes the earlier sockets late
        peers_route(world->peers[0], 1, "n1", world->list[i % 2]);
    }
    peers_route(world->peers[0], 1, NULL, NULL);
    peers_send(world->peers[0], 1, view_of_text("closed route"));
    peers_route(world->peers[0], 1, "n1", world->list[1]);
    assert_memory_equal(exchange(world, 0, "first").data, "first", 5);
    settle(world, 0);
    // Repeating the route keeps the connection, so one frame is enough.
    peers_route(world->peers[0], 1, "n1", world->list[1]);
    peers_send(world->peers[0], 1, view_of_text("kept"));
    assert_memory_equal(exchange(world, 0, "later").data, "kept", 4);
}

static void a_busy_port_fails_the_start_unless_it_is_optional(void **state)
{
    struct world *world = *state;
    struct peers_settings settings = {
        .name = "n1",
        .bind_endpoint = world->list[1],
        .advertised_endpoint = world->list[1],
        .frame_bytes_max = FRAME_BYTES_MAX,
        .queue_messages_max = QUEUE_MAX,
    };
    open_node(world, 1);
    assert_null(peers_open(world->context, &settings, &world->error));
    assert_non_null(strstr(world->error.text, world->list[1]));
    assert_non_null(strstr(world->error.text, "is in use"));
    settings.is_port_optional = true;
    world->second = world->peers[1];
    world->peers[1] = peers_open(world->context, &settings, &world->error);
    assert_non_null(world->peers[1]);
    peers_close(&world->second);
    settle(world, 0); // the port is bound once it is free
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(frames_arrive_both_ways, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_large_frame_changes_its_owner, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            an_attachment_arrives_with_its_frame_and_outlives_the_sockets, set_up,
            tear_down),
        cmocka_unit_test_setup_teardown(
            a_port_without_the_property_gets_no_frame_until_it_is_upgraded, set_up,
            tear_down),
        cmocka_unit_test_setup_teardown(
            frames_to_a_stalled_peer_share_one_counted_payload, set_up, tear_down),
        cmocka_unit_test_setup_teardown(frames_of_a_node_that_is_cut_off_are_dropped,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(frames_to_an_absent_peer_are_lost_at_once, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(closed_connection_is_told_with_its_seat, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            a_second_process_of_a_seat_does_not_silence_the_first, set_up, tear_down),
        cmocka_unit_test_setup_teardown(frame_past_the_limit_never_arrives, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            a_connection_that_breaks_under_a_full_queue_ends_nobody, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_stranger_gets_a_reply_on_each_of_its_connections, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_new_connection_is_reported_at_both_ends, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_strangers_queries_cause_few_arrivals, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(routes_come_and_go, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_busy_port_fails_the_start_unless_it_is_optional,
                                        set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
