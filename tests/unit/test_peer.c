/*
 * The way to one other node: it is found again after a stranger had its port, under a new
 * address, and whoever else answers there is named. Each is said once.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): RTLD_NEXT
#include "net/peers/peer.h"

#include "base/clock.h"
#include "unit/support/held_port.h"
#include "unit/support/name_server.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <zmq.h>

#include <cmocka.h>

enum { PATIENCE_MS = 10000, TEXT_BYTES = 8192 };

struct world {
    void *context;
    void *listener; // at the peer's port; NULL: nobody
    void *other;    // at its old address; NULL: nobody
    struct peer *peer;
    char port[8];
    FILE *log;       // stderr, while a test runs
    int real_stderr; // meanwhile
};

static int set_up(void **state)
{
    struct world *world = calloc(1, sizeof *world);
    assert_non_null(world);
    world->context = zmq_ctx_new();
    (void)snprintf(world->port, sizeof world->port, "%u", held_port_take().number);
    world->log = tmpfile();
    assert_non_null(world->log);
    world->real_stderr = dup(STDERR_FILENO);
    assert_true(dup2(fileno(world->log), STDERR_FILENO) >= 0);
    *state = world;
    return 0;
}

static void leave(void **socket_slot)
{
    if (*socket_slot != NULL) {
        int linger = 0;
        (void)zmq_setsockopt(*socket_slot, ZMQ_LINGER, &linger, sizeof linger);
        (void)zmq_close(*socket_slot);
    }
    *socket_slot = NULL;
}

static int tear_down(void **state)
{
    struct world *world = *state;
    (void)dup2(world->real_stderr, STDERR_FILENO);
    (void)close(world->real_stderr);
    (void)fclose(world->log);
    peer_close(&world->peer);
    leave(&world->listener);
    leave(&world->other);
    (void)zmq_ctx_term(world->context);
    free(world);
    return 0;
}

static void open_peer(struct world *world, const char *host)
{
    char endpoint[64];
    struct error error = {0};
    (void)snprintf(endpoint, sizeof endpoint, "tcp://%s:%s", host, world->port);
    struct peer_settings settings = {
        .name = "n1",
        .endpoint = endpoint,
        .frame_bytes_max = 4096,
        .queue_messages_max = 100,
    };
    world->peer = peer_open(world->context, &settings, &error);
    assert_non_null(world->peer);
}

/* The port was free a moment ago, but its last socket may still be closing. */
static void listen_as(struct world *world, int type, const char *ip)
{
    char endpoint[64];
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    (void)snprintf(endpoint, sizeof endpoint, "tcp://%s:%s", ip, world->port);
    world->listener = zmq_socket(world->context, type);
    assert_non_null(world->listener);
    enum { OPTION_METADATA = 95 }; // without the property the peer would be too old
    static const char PROPERTY[] = PEER_ATTACHMENTS_PROPERTY ":1";
    assert_int_equal(
        zmq_setsockopt(world->listener, OPTION_METADATA, PROPERTY, sizeof PROPERTY), 0);
    while (zmq_bind(world->listener, endpoint) != 0) {
        assert_true(clock_now_ms() < deadline_ms);
        (void)poll(NULL, 0, 1);
    }
}

/* Answers the empty frames that came to the ROUTER, as a node of this name does. */
static void answer_as(struct world *world, const char *name)
{
    char id[64];
    char frame[64];
    int bytes = 0;
    while ((bytes = zmq_recv(world->listener, id, sizeof id, ZMQ_DONTWAIT)) >= 0) {
        assert_int_equal(zmq_recv(world->listener, frame, sizeof frame, 0), 0);
        (void)zmq_send(world->listener, id, (size_t)bytes, ZMQ_SNDMORE);
        (void)zmq_send(world->listener, name, strlen(name), 0);
    }
}

static unsigned count_lines(struct world *world, const char *text)
{
    static char lines[TEXT_BYTES];
    unsigned count = 0;
    ssize_t bytes = pread(fileno(world->log), lines, sizeof lines - 1, 0);
    assert_true(bytes >= 0);
    lines[bytes] = '\0';
    for (char *at = strstr(lines, text); at != NULL; at = strstr(at + 1, text)) {
        count++;
    }
    return count;
}

/* Until the log has the text `count` times; `name`: of the node that listens, if one does. */
static void
run_until(struct world *world, const char *name, const char *text, unsigned count)
{
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    while (count_lines(world, text) < count) {
        if (clock_now_ms() >= deadline_ms) {
            fail_msg("%s: not %u times within %d ms", text, count, PATIENCE_MS);
        }
        (void)peer_receive_lost(world->peer);
        peer_reconnect(world->peer, clock_now_ms());
        if (name != NULL) {
            answer_as(world, name);
        }
        (void)poll(NULL, 0, 5);
    }
    assert_int_equal(count_lines(world, text), count);
}

static void a_peer_is_found_after_a_foreign_socket_had_its_port(void **state)
{
    struct world *world = *state;
    listen_as(world, ZMQ_PUB, "127.0.0.1");
    open_peer(world, "127.0.0.1");
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    while (!peer_receive_lost(world->peer)) { // libzmq has given it up
        assert_true(clock_now_ms() < deadline_ms);
        (void)poll(NULL, 0, 1);
    }
    leave(&world->listener);
    listen_as(world, ZMQ_ROUTER, "127.0.0.1");
    run_until(world, "n1", "event=peer_connected peer=n1", 1);
    assert_int_equal(count_lines(world, "event="),
                     1 + count_lines(world, "event=peer_absent"));
}

struct routing_id {
    char data[64];
    int bytes;
};

/* Returns the listener's name for the connection on which the empty frame arrives. */
static struct routing_id receive_id(struct world *world)
{
    struct routing_id id = {0};
    zmq_pollitem_t item = {.socket = world->listener, .events = ZMQ_POLLIN};
    assert_int_equal(zmq_poll(&item, 1, PATIENCE_MS), 1);
    id.bytes = zmq_recv(world->listener, id.data, sizeof id.data, 0);
    assert_int_equal(zmq_recv(world->listener, NULL, 0, 0), 0);
    return id;
}

/* Until its own connection is ready, an urgent frame takes the first one. */
static struct routing_id find_second_id(struct world *world,
                                        const struct routing_id *first)
{
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    struct routing_id id = *first;
    while (memcmp(&id, first, sizeof id) == 0) {
        assert_true(clock_now_ms() < deadline_ms);
        assert_true(peer_send_urgent(world->peer, view_of_text("")));
        id = receive_id(world);
    }
    return id;
}

static struct routing_id find_first_id(struct world *world)
{
    struct cs_buffer empty = {0};
    assert_true(peer_send_buffer(world->peer, &empty));
    return receive_id(world);
}

static void a_redial_leaves_the_connection_of_the_heartbeats_open(void **state)
{
    static const char TOO_LARGE[5000]; // a protocol error, after which libzmq gives up
    struct world *world = *state;
    listen_as(world, ZMQ_ROUTER, "127.0.0.1");
    open_peer(world, "127.0.0.1");
    run_until(world, "n1", "event=peer_connected", 1);
    const struct routing_id first = find_first_id(world);
    const struct routing_id second = find_second_id(world, &first);
    assert_true(zmq_send(world->listener, first.data, (size_t)first.bytes, ZMQ_SNDMORE) >
                0);
    assert_true(zmq_send(world->listener, TOO_LARGE, sizeof TOO_LARGE, 0) > 0);
    run_until(world, "n1", "event=peer_connected", 2);

    const struct routing_id new_first = find_first_id(world);
    assert_memory_not_equal(&new_first, &first, sizeof first);
    const struct routing_id new_second = find_second_id(world, &new_first);
    assert_memory_equal(&new_second, &second, sizeof second);
}

static void loss_and_return_are_said_once(void **state)
{
    struct world *world = *state;
    open_peer(world, "127.0.0.1");
    run_until(world, NULL, "warn event=peer_absent peer=n1 address=127.0.0.1:", 1);
    for (unsigned time = 1; time <= 2; time++) {
        listen_as(world, ZMQ_ROUTER, "127.0.0.1");
        run_until(world, "n1",
                  "info event=peer_connected peer=n1 address=127.0.0.1:", time);
        leave(&world->listener);
        run_until(world, NULL, "warn event=peer_lost peer=n1 address=127.0.0.1:", time);
        for (int i = 0; i < 300; i++) { // several attempts of libzmq and one of ours
            (void)peer_receive_lost(world->peer);
            peer_reconnect(world->peer, clock_now_ms());
            (void)poll(NULL, 0, 10);
        }
    }
    assert_int_equal(count_lines(world, "event="), 5);
}

static void whoever_else_answers_is_named_once(void **state)
{
    struct world *world = *state;
    open_peer(world, "127.0.0.1");
    listen_as(world, ZMQ_ROUTER, "127.0.0.1");
    run_until(world, "n2", "meaning=\"this address answers as n2, not n1\"", 1);
    run_until(world, "bad\nname", "answers as no node, not n1", 1);
    run_until(world, "n1", "event=peer_connected peer=n1", 1);
    assert_int_equal(count_lines(world, "event="), 3);
}

static void a_peer_is_found_under_the_new_address_of_its_name(void **state)
{
    struct world *world = *state;
    atomic_store(&moving_host_ip, NULL);
    open_peer(world, MOVING_HOST);
    assert_null(peer_address(world->peer));
    run_until(world, NULL, "warn event=peer_unknown peer=n1", 1);
    atomic_store(&moving_host_ip, "127.0.0.1");
    listen_as(world, ZMQ_ROUTER, "127.0.0.1");
    run_until(world, "n1", "event=peer_connected peer=n1 address=127.0.0.1:", 1);
    leave(&world->listener);
    atomic_store(&moving_host_ip, "127.0.0.3");
    listen_as(world, ZMQ_ROUTER, "127.0.0.3");
    run_until(world, "n1", "event=peer_connected peer=n1 address=127.0.0.3:", 1);
    // Nothing to find, nobody to ask.
    int questions = atomic_load(&name_server_questions);
    for (int i = 0; i < 300; i++) {
        peer_reconnect(world->peer, clock_now_ms());
        (void)poll(NULL, 0, 10);
    }
    assert_int_equal(atomic_load(&name_server_questions), questions);
}

/* Containers that start again may get each other's addresses. */
static void a_peer_is_found_when_its_old_address_answers_as_another(void **state)
{
    struct world *world = *state;
    atomic_store(&moving_host_ip, "127.0.0.1");
    open_peer(world, MOVING_HOST);
    listen_as(world, ZMQ_ROUTER, "127.0.0.1");
    run_until(world, "n2", "answers as n2, not n1", 1);
    world->other = world->listener; // goes on, and the connection to it stands
    atomic_store(&moving_host_ip, "127.0.0.3");
    listen_as(world, ZMQ_ROUTER, "127.0.0.3");
    run_until(world, "n1", "event=peer_connected peer=n1 address=127.0.0.3:", 1);
}

/* A dealer that is connected to itself receives its own empty name query. */
static void a_connection_that_echoes_the_name_query_is_replaced(void **state)
{
    struct world *world = *state;
    open_peer(world, "127.0.0.1");
    listen_as(world, ZMQ_ROUTER, "127.0.0.1");
    run_until(world, "", "answers as no node, not n1", 1);
    char first[64];
    char id[64];
    int first_bytes = 0;
    bool is_replaced = false;
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    while (!is_replaced) {
        assert_true(clock_now_ms() < deadline_ms);
        peer_reconnect(world->peer, clock_now_ms());
        int bytes = zmq_recv(world->listener, id, sizeof id, ZMQ_DONTWAIT);
        if (bytes <= 0) {
            (void)poll(NULL, 0, 5);
            continue;
        }
        if (first_bytes == 0) {
            first_bytes = bytes;
            memcpy(first, id, (size_t)bytes);
        }
        is_replaced = memcmp(first, id, (size_t)first_bytes) != 0;
        (void)zmq_send(world->listener, id, (size_t)bytes, ZMQ_SNDMORE);
        (void)zmq_send(world->listener, "", 0, 0);
        assert_int_equal(zmq_recv(world->listener, id, sizeof id, 0), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_peer_is_found_after_a_foreign_socket_had_its_port, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_redial_leaves_the_connection_of_the_heartbeats_open, set_up, tear_down),
        cmocka_unit_test_setup_teardown(loss_and_return_are_said_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(whoever_else_answers_is_named_once, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_peer_is_found_under_the_new_address_of_its_name,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_peer_is_found_when_its_old_address_answers_as_another, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_connection_that_echoes_the_name_query_is_replaced, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
