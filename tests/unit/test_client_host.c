/*
 * Endpoints with host names: each address counts, and a name may get others while the client
 * lives. The name server is the test's.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): RTLD_NEXT
#include "client/endpoints.h"

#include "base/clock.h"
#include "unit/support/client_world.h"
#include "unit/support/name_server.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <zmq.h>

#include <cmocka.h>

static int set_up(void **state)
{
    atomic_store(&is_name_server_slow, false);
    atomic_store(&moving_host_ip, "127.0.0.1");
    return client_world_open(state);
}

static int tear_down(void **state)
{
    atomic_store(&is_name_server_slow, false);
    return client_world_close(state);
}

static const char *port_of(const struct fake_node *node)
{
    return strrchr(node->endpoint, ':') + 1;
}

/* A new client, of the name with this port and of whatever follows. */
static bool renew_client(struct client_world *world, const char *port, const char *rest)
{
    char endpoints[256];
    char error[256] = "";
    (void)snprintf(endpoints, sizeof endpoints, "tcp://" MOVING_HOST ":%s,%s", port,
                   rest);
    consens_client_destroy(&world->client);
    world->client = consens_client_new(endpoints, error, sizeof error);
    assert_true((world->client == NULL) == (strstr(error, MOVING_HOST) != NULL));
    return world->client != NULL;
}

static void assert_served(struct client_world *world, struct fake_node *node)
{
    consens_future_t *future = client_world_get(world);
    fake_node_serve(node, CS_NOT_FOUND);
    client_world_assert_end(future, CONSENS_NOT_FOUND, CONSENS_APPLIED_NO);
}

static void a_name_has_all_its_addresses_once_and_ipv6_last(void **state)
{
    (void)state;
    const struct endpoint named = {.address = {.port = 5, .name = MOVING_HOST}};
    struct task *errand = host_new(&named);
    struct host host;
    uint64_t deadline_ms = clock_now_ms() + FAKE_PATIENCE_MS;
    atomic_store(&moving_host_ip, "::1 10.0.0.7 10.0.0.8 10.0.0.7");
    task_start(errand);
    while (!host_take(errand, &host) && clock_now_ms() < deadline_ms) {
        (void)poll(NULL, 0, 1);
    }
    assert_string_equal(host.error, "");
    assert_int_equal(host.count, 3);
    assert_string_equal(host.addresses[0], "tcp://10.0.0.7:5");
    assert_string_equal(host.addresses[1], "tcp://10.0.0.8:5");
    assert_string_equal(host.addresses[2], "tcp://[::1]:5");
    task_destroy(&errand);
}

static void a_dead_address_of_a_name_leaves_the_others(void **state)
{
    struct client_world *world = *state;
    atomic_store(&moving_host_ip, "127.0.0.7 127.0.0.1");
    assert_true(renew_client(world, port_of(&world->nodes[0]), ""));
    assert_served(world, &world->nodes[0]);
}

static void a_name_is_looked_up_again_when_its_node_has_moved(void **state)
{
    struct client_world *world = *state;
    struct fake_node *node = &world->nodes[0];
    char moved[64];
    assert_true(renew_client(world, port_of(node), ""));
    assert_served(world, node);
    (void)snprintf(moved, sizeof moved, "tcp://127.0.0.8:%s", port_of(node));
    fake_node_close(node);
    node->context = zmq_ctx_new();
    node->router = zmq_socket(node->context, ZMQ_ROUTER);
    assert_int_equal(zmq_bind(node->router, moved), 0);
    atomic_store(&moving_host_ip, "127.0.0.8");
    assert_served(world, node);
}

static void a_name_that_nobody_knows_yet_is_looked_up_again(void **state)
{
    struct client_world *world = *state;
    atomic_store(&moving_host_ip, NULL);
    assert_false(renew_client(world, port_of(&world->nodes[0]), ""));
    assert_true(renew_client(world, port_of(&world->nodes[0]), "tcp://127.0.0.1:1"));
    consens_future_t *future = client_world_send(world, consens_request_get("k", 1), 50);
    assert_non_null(strstr(consens_future_get(future)->detail, MOVING_HOST));
    consens_future_destroy(&future);
    atomic_store(&moving_host_ip, "127.0.0.1");
    assert_served(world, &world->nodes[0]);
}

static void a_slow_name_server_holds_up_no_caller(void **state)
{
    struct client_world *world = *state;
    atomic_store(&is_name_server_slow, true);
    assert_true(renew_client(world, port_of(&world->nodes[0]), ""));
    consens_future_t *future = client_world_send(world, consens_request_get("k", 1), 50);
    const struct consens_answer *answer = consens_future_get(future);
    assert_non_null(strstr(answer->detail, "is being looked up"));
    client_world_assert_end(future, CONSENS_UNREACHABLE, CONSENS_APPLIED_NO);
    atomic_store(&is_name_server_slow, false);
    assert_served(world, &world->nodes[0]);
}

/* The preference rests on a link without an address, so the hung nodes keep their places. */
static void reconnections_to_hung_nodes_do_not_block_a_healthy_one(void **state)
{
    enum { HUNG_NODES = 3 };
    struct client_world *world = *state;
    char hung[HUNG_NODES][32];
    char rest[192];
    void *context = zmq_ctx_new();
    void *mute = zmq_socket(context, ZMQ_STREAM);
    for (int i = 0; i < HUNG_NODES; i++) {
        size_t bytes = sizeof hung[i];
        assert_int_equal(zmq_bind(mute, "tcp://127.0.0.1:*"), 0);
        assert_int_equal(zmq_getsockopt(mute, ZMQ_LAST_ENDPOINT, hung[i], &bytes), 0);
    }
    (void)snprintf(rest, sizeof rest, "%s,%s,%s,%s", hung[0], hung[1], hung[2],
                   world->nodes[0].endpoint);
    atomic_store(&moving_host_ip, NULL);
    assert_true(renew_client(world, "1", rest));
    consens_future_t *future =
        client_world_send(world, consens_request_get("k", 1), FAKE_PATIENCE_MS);
    fake_node_serve(&world->nodes[0], CS_NOT_FOUND);
    client_world_assert_end(future, CONSENS_NOT_FOUND, CONSENS_APPLIED_NO);
    (void)zmq_close(mute);
    (void)zmq_ctx_term(context);
}

#define HOST_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        HOST_TEST(a_name_has_all_its_addresses_once_and_ipv6_last),
        HOST_TEST(a_dead_address_of_a_name_leaves_the_others),
        HOST_TEST(a_name_is_looked_up_again_when_its_node_has_moved),
        HOST_TEST(a_name_that_nobody_knows_yet_is_looked_up_again),
        HOST_TEST(a_slow_name_server_holds_up_no_caller),
        HOST_TEST(reconnections_to_hung_nodes_do_not_block_a_healthy_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
