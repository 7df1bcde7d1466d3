/* A client with one given endpoint learns the others, and uses them only if they are members. */
#include "base/clock.h"
#include "client/client.h"
#include "protocol/wire/endpoints.h"
#include "unit/support/client_hand.h"
#include "unit/support/fake_node.h"

#include <consens/client.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { NODES = 3, CLUSTER = 77, LIMIT_MS = 20 * 1000 };
enum { SLOW_TRIES = 6 }; // after so many, the back-off is at its maximum

struct world {
    struct fake_node nodes[NODES];
    struct endpoints_report reports[NODES]; // without members: the node refuses the poll
    bool is_closed[NODES];
    enum cs_status statuses[NODES]; // of gets
    uint32_t polls[NODES];
    uint32_t gets[NODES];
    consens_client_t *client;
};

static struct world world;

/* The node reports the nodes of the mask as the members. */
static void report(uint32_t node, uint64_t generation, uint32_t mask)
{
    struct endpoints_report *out = &world.reports[node];
    *out = (struct endpoints_report){.cluster = CLUSTER,
                                     .generation = generation,
                                     .is_ready = true};
    for (uint32_t i = 0; i < NODES; i++) {
        if ((mask >> i & 1u) != 0) {
            out->members[out->member_count++].client =
                view_of_text(world.nodes[i].endpoint);
        }
    }
}

static int open_world(void **state)
{
    (void)state;
    world = (struct world){};
    for (uint32_t i = 0; i < NODES; i++) {
        fake_node_open(&world.nodes[i]);
        world.nodes[i].shows_identity_requests = true;
        world.statuses[i] = CS_NOT_FOUND;
    }
    world.client = consens_client_new(world.nodes[0].endpoint, nullptr, 0);
    consens_client_set_discovery(world.client, true);
    return 0;
}

static void close_node(uint32_t node)
{
    if (!world.is_closed[node]) {
        fake_node_close(&world.nodes[node]);
    }
    world.is_closed[node] = true;
}

static int close_world(void **state)
{
    (void)state;
    consens_client_destroy(&world.client);
    for (uint32_t i = 0; i < NODES; i++) {
        close_node(i);
    }
    return 0;
}

static void serve(uint32_t node)
{
    if (world.is_closed[node] || fake_node_is_quiet(&world.nodes[node], 1)) {
        return;
    }
    struct fake_call call = fake_node_take(&world.nodes[node]);
    struct cs_buffer packed = {};
    struct response reply = {.result.status = world.statuses[node]};
    bool is_poll = call.request.command.op.number == OP_ENDPOINTS;
    if (is_poll) {
        endpoints_report_pack(&packed, &world.reports[node]);
        reply.result = (struct key_result){
            .status = world.reports[node].member_count > 0 ? CS_OK : CS_MALFORMED,
            .has_value = true,
            .value = view_of_buffer(&packed)};
    }
    (is_poll ? world.polls : world.gets)[node] += call.request.ticket != IDENTITY_ID;
    fake_node_answer(&world.nodes[node], &call, &reply);
    buffer_fini(&packed);
    fake_call_fini(&call);
}

static consens_future_t *send_get(uint32_t timeout_ms)
{
    consens_request_t *request = consens_request_get("k", 1);
    consens_request_set_timeout(request, timeout_ms);
    consens_future_t *future = consens_send(world.client, request);
    consens_request_destroy(&request);
    return future;
}

static enum consens_code await_code(consens_future_t **future)
{
    for (uint32_t turn = 0; !consens_future_wait(*future, 0); turn++) {
        serve(turn % NODES);
    }
    enum consens_code code = consens_future_get(*future)->code;
    consens_future_destroy(future);
    return code;
}

static enum consens_code get(uint32_t timeout_ms)
{
    consens_future_t *future = send_get(timeout_ms);
    return await_code(&future);
}

/* Sends gets, none of which may fail, until the client has handled a further poll of the node. */
static void await_poll(uint32_t node)
{
    uint32_t before = world.polls[node];
    uint64_t until_ms = clock_now_ms() + LIMIT_MS;
    while (world.polls[node] == before) {
        assert_true(clock_now_ms() < until_ms);
        assert_int_equal(get(LIMIT_MS), CONSENS_NOT_FOUND);
    }
    assert_int_equal(get(LIMIT_MS), CONSENS_NOT_FOUND);
}

static void every_member_is_replaced(void **state)
{
    (void)state;
    report(0, 1, 3);
    await_poll(0);
    assert_int_equal(world.polls[1] + world.gets[1], 0);
    report(1, 2, 6);
    close_node(0);
    await_poll(1);
    report(1, 1, 2); // an older list changes nothing
    await_poll(1);
    report(2, 3, 4);
    close_node(1);
    assert_int_equal(get(LIMIT_MS), CONSENS_NOT_FOUND);
    assert_int_equal(world.gets[2], 1);
}

static void another_cluster_and_a_joining_node_get_no_call(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < NODES; i++) {
        report(i, 1, 7);
    }
    world.reports[1].cluster = CLUSTER + 1;
    world.reports[2].cluster = 0;
    await_poll(0);
    world.statuses[0] = CS_NO_LEADER;
    for (int i = 0; i < 100 && (world.polls[1] == 0 || world.polls[2] == 0); i++) {
        assert_int_not_equal(get(200), CONSENS_NOT_FOUND);
    }
    assert_true(world.polls[1] > 0 && world.polls[2] > 0);
    assert_int_equal(world.gets[1] + world.gets[2], 0);
    world.reports[2].cluster = CLUSTER;
    assert_int_equal(get(LIMIT_MS), CONSENS_NOT_FOUND);
    assert_int_equal(world.gets[1], 0);

    consens_client_set_discovery(world.client, false);
    world.statuses[0] = CS_NOT_FOUND;
    world.gets[2] = 0;
    assert_int_equal(get(LIMIT_MS), CONSENS_NOT_FOUND);
    assert_int_equal(world.gets[2], 0);
}

static void the_given_endpoint_stays_although_no_member_has_it(void **state)
{
    (void)state;
    report(0, 1, 6);
    world.reports[0].members[2].client = view_of_text("nonsense");
    world.reports[0].member_count = 3;
    close_node(1);
    await_poll(0);
    world.statuses[0] = CS_NO_LEADER;
    assert_int_not_equal(get(200), CONSENS_NOT_FOUND);
    world.statuses[0] = CS_NOT_FOUND;
    assert_int_equal(get(LIMIT_MS), CONSENS_NOT_FOUND);
    assert_int_equal(world.gets[2], 0); // it refuses `endpoints`
}

static void answer_poll(struct client_hand *hand, const struct endpoints_report *report)
{
    struct cs_buffer packed = {};
    assert_int_equal(client_hand_take(hand, 0).command.op.number, OP_ENDPOINTS);
    endpoints_report_pack(&packed, report);
    const struct response reply = {.id = DISCOVERY_ID,
                                   .result.value = view_of_buffer(&packed)};
    client_hand_answer(hand, 0, &reply);
    buffer_fini(&packed);
}

static void the_client_returns_to_a_given_node_once_it_is_ready(void **state)
{
    struct client_hand *hand = *state;
    struct links *links = &hand->calls->links;
    struct discovery *discovery = &hand->calls->discovery;
    struct fake_node other;
    fake_node_open(&other);
    struct endpoints_report report = {.cluster = CLUSTER, .member_count = 1};
    report.members[0].client = view_of_text(other.endpoint);
    discovery_switch(discovery, links, true, 0);
    discovery_run(discovery, links, discovery_next_ms(discovery));
    answer_poll(hand, &report);
    links->preferred = links->given_count;
    for (uint64_t round = 1; round <= 2; round++) {
        link_close(&links->items[links->given_count]); // still connecting at each poll
        discovery_run(discovery, links, round * LIMIT_MS);
        report.is_ready = round == 2;
        answer_poll(hand, &report);
        assert_int_equal(links->preferred, report.is_ready ? 0 : links->given_count);
    }
    fake_node_close(&other);
}

/* Once retries are slower than polls, a poll follows each try to the same node. */
static void a_ready_node_that_refuses_does_not_keep_the_client(void **state)
{
    (void)state;
    report(0, 1, 1);
    report(1, 2, 3);
    await_poll(0);
    world.statuses[0] = CS_OVERLOADED;
    world.gets[0] = 0;
    consens_future_t *future = send_get(LIMIT_MS);
    while (world.gets[0] < SLOW_TRIES) {
        assert_false(consens_future_wait(future, 0));
        serve(0);
    }
    report(0, 2, 3);
    assert_int_equal(await_code(&future), CONSENS_NOT_FOUND);
    assert_int_equal(world.gets[1], 1);
}

static void a_report_may_have_further_fields_but_must_be_whole(void **state)
{
    (void)state;
    static const uint8_t bytes[] = {0x95, 7,   3,    1,    0x91, 0x93,
                                    0xa1, 'a', 0xa0, 0xc0, 0x90};
    struct endpoints_report read;
    assert_true(endpoints_report_unpack(view_of(bytes, sizeof bytes), &read));
    assert_true(read.cluster == 7 && read.generation == 3 && read.member_count == 1);
    assert_true(view_is_text(read.members[0].client, "a"));
    for (size_t size = 0; size < sizeof bytes; size++) {
        assert_false(endpoints_report_unpack(view_of(bytes, size), &read));
    }
}

static void an_inner_address_serves_where_the_advertised_one_leads_nowhere(void **state)
{
    (void)state;
    report(0, 1, 5);
    world.reports[0].members[1].inner = view_of_text(world.nodes[1].endpoint);
    world.reports[1] = world.reports[0];
    close_node(2);
    await_poll(0);
    close_node(0);
    await_poll(1);
}

enum { PROCESS = 5 };

/* A URL whose node has these tags, and which yields the ports of all nodes. */
static void locate(const struct endpoint *endpoint, struct host *host)
{
    (void)endpoint;
    *host = (struct host){.tags = {PROCESS, endpoints_tag_of(CLUSTER)}, .count = NODES};
    for (uint32_t i = 0; i < NODES; i++) {
        (void)snprintf(host->addresses[i], HOST_ADDRESS_BYTES, "%.64s",
                       world.nodes[i].endpoint);
    }
}

static void the_port_of_a_url_must_show_its_cluster_or_its_process(void **state)
{
    static const struct client_credential PLAIN;
    static struct endpoints url = {.count = 1,
                                   .items = {{.name = "url", .locate = locate}}};
    struct error error = {};
    (void)state;
    for (uint32_t i = 0; i < NODES; i++) {
        report(i, 1, 1u << i);
    }
    world.reports[0].cluster = CLUSTER + 1;
    world.reports[2].cluster = 0;
    world.reports[2].process_tag = PROCESS;
    consens_client_destroy(&world.client);
    world.client = client_new(&url, &PLAIN, &error);
    consens_client_set_discovery(world.client, false);
    assert_int_equal(get(LIMIT_MS), CONSENS_NOT_FOUND);
    close_node(1);
    consens_client_destroy(&world.client); // it would wait for node 2 to name a cluster
    world.client = client_new(&url, &PLAIN, &error);
    assert_int_equal(get(LIMIT_MS), CONSENS_NOT_FOUND);
    assert_int_equal(world.gets[0], 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_member_is_replaced),
        TEST(another_cluster_and_a_joining_node_get_no_call),
        TEST(the_given_endpoint_stays_although_no_member_has_it),
        TEST(an_inner_address_serves_where_the_advertised_one_leads_nowhere),
        TEST(the_port_of_a_url_must_show_its_cluster_or_its_process),
        CLIENT_HAND_TEST(the_client_returns_to_a_given_node_once_it_is_ready),
        TEST(a_ready_node_that_refuses_does_not_keep_the_client),
        cmocka_unit_test(a_report_may_have_further_fields_but_must_be_whole),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
