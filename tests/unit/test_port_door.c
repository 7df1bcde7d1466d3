/*
 * The door of the client port, with connections that say nothing at all.
 */
#include "base/limits/descriptors.h"
#include "front/zmq/conn_monitor.h"

#include "base/clock.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <zmq.h>

#include <cmocka.h>

enum { PATIENCE_MS = 10 * 1000, QUIET_MS = 200, ROOM = 7, CONNECTIONS = 30 };

struct world {
    void *context;
    void *router;
    struct polled_socket polled;
    struct conn_monitor door;
    struct sockaddr_in address;
    int connections[CONNECTIONS];
};

static int set_up(void **state)
{
    struct world *world = calloc(1, sizeof *world);
    char endpoint[64];
    size_t bytes = sizeof endpoint;
    assert_non_null(world);
    (void)signal(SIGPIPE, SIG_IGN);
    world->context = zmq_ctx_new();
    world->router = zmq_socket(world->context, ZMQ_ROUTER);
    descriptors_set_pool(ROOM);
    world->polled.handle = world->router;
    assert_true(conn_monitor_open(&world->door, world->context, &world->polled));
    assert_int_equal(zmq_bind(world->router, "tcp://127.0.0.1:*"), 0);
    (void)zmq_getsockopt(world->router, ZMQ_LAST_ENDPOINT, endpoint, &bytes);
    world->address.sin_family = AF_INET;
    world->address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    world->address.sin_port =
        htons((uint16_t)strtoul(strrchr(endpoint, ':') + 1, NULL, 10));
    for (int i = 0; i < CONNECTIONS; i++) {
        world->connections[i] = -1;
    }
    *state = world;
    return 0;
}

static void drop(struct world *world, int from, int to)
{
    for (int i = from; i < to; i++) {
        if (world->connections[i] >= 0) {
            (void)close(world->connections[i]);
        }
        world->connections[i] = -1;
    }
}

static int tear_down(void **state)
{
    struct world *world = *state;
    drop(world, 0, CONNECTIONS);
    conn_monitor_close(&world->door);
    (void)zmq_close(world->router);
    (void)zmq_ctx_term(world->context);
    free(world);
    return 0;
}

static void start_connection(struct world *world, int index)
{
    int connection = socket(AF_INET, SOCK_STREAM, 0);
    assert_true(connection >= 0);
    assert_int_equal(connect(connection, (void *)&world->address, sizeof world->address),
                     0);
    world->connections[index] = connection;
}

static void watch(struct world *world)
{
    struct conn_event report;
    while (conn_monitor_take(&world->door, &report)) {
    }
}

/* Whether it ends within so long; what is read before is ZeroMQ's greeting. */
static bool ends(struct world *world, int index, uint64_t within_ms)
{
    uint64_t until_ms = clock_now_ms() + within_ms;
    while (clock_now_ms() < until_ms) {
        char bytes[64];
        struct pollfd item = {.fd = world->connections[index], .events = POLLIN};
        watch(world);
        if (poll(&item, 1, 5) > 0 && recv(item.fd, bytes, sizeof bytes, 0) <= 0) {
            return true;
        }
    }
    return false;
}

static void connections_leave_descriptors_to_others(void **state)
{
    struct world *world = *state;
    for (int i = 0; i < CONNECTIONS; i++) {
        start_connection(world, i);
    }
    assert_true(ends(world, CONNECTIONS - 1, PATIENCE_MS));
    assert_false(ends(world, 0, QUIET_MS));
    assert_true(world->door.logged_ms > 0);
    drop(world, 1, CONNECTIONS);
    uint64_t until_ms = clock_now_ms() + PATIENCE_MS; // for their other ends to close
    while (descriptors_used(DESCRIPTORS_ZMQ) > 1) {
        watch(world);
        assert_true(clock_now_ms() < until_ms);
    }
    start_connection(world, 1);
    assert_false(ends(world, 1, QUIET_MS));
}

/* The connection's machine drops all packets, so it confirms none. Unlike a socket filter, a least
 * time to live that no packet has needs no privilege. */
static void go_dead(int connection)
{
    int ttl_min = 255;
    assert_int_equal(
        setsockopt(connection, IPPROTO_IP, IP_MINTTL, &ttl_min, sizeof ttl_min), 0);
}

static void a_client_that_died_with_something_unread_is_dropped(void **state)
{
    struct world *world = *state;
    uint8_t greeting[64] = {0xff, [9] = 0x7f, [10] = 3, [12] = 'N', 'U', 'L', 'L'};
    uint8_t signature[10];
    start_connection(world, 0);
    start_connection(world, 1);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(
            recv(world->connections[i], signature, sizeof signature, MSG_WAITALL),
            sizeof signature);
        watch(world);
    }
    // The kernel gives the lowest free numbers, so the second connection has the highest.
    int other_end = (int)world->door.highest;
    world->door.silent_ms = 100;
    go_dead(world->connections[1]);
    for (int i = 0; i < 2; i++) { // libzmq answers with the rest of its own greeting
        assert_int_equal(send(world->connections[i], greeting, sizeof greeting, 0),
                         sizeof greeting);
    }
    uint64_t until_ms = clock_now_ms() + PATIENCE_MS;
    uint64_t look_ms = 0;
    while (fcntl(other_end, F_GETFD) >= 0) {
        assert_true(clock_now_ms() < until_ms);
        look_ms += 10000; // each look is due
        conn_monitor_close_dead(&world->door, look_ms);
        (void)poll(NULL, 0, 1);
    }
    assert_false(ends(world, 0, QUIET_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(connections_leave_descriptors_to_others, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            a_client_that_died_with_something_unread_is_dropped, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
