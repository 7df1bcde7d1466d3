/* /-/ready, failures_tolerated and warnings say what a request would meet (H1). */
#include "engine/replica/internal.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static void expect(struct nodes *nodes,
                   uint32_t seat,
                   uint32_t operation,
                   enum cs_status status,
                   const char *text)
{
    uint64_t ticket = nodes_ask(nodes, seat, operation);
    const struct nodes_answer *answer = nodes_await(nodes, ticket, 1);
    if (answer->reply.result.status != status ||
        strstr((const char *)answer->value.data, text) == nullptr) {
        fail_msg("\"%s\" is not in %s", text, (const char *)answer->value.data);
    }
}

#define EXPECT_SUMMARY(nodes, seat, health, ...)                                         \
    do {                                                                                 \
        struct error wanted = {"\"health\":\"" health "\",\"summary\":\""};              \
        error_add(&wanted, __VA_ARGS__);                                                 \
        expect(nodes, seat, OP_STATUS, CS_OK, wanted.text);                              \
    } while (0)

#define NO_RESERVE ": the cluster works, but cannot lose another node.\""

static struct nodes *make_ready(uint32_t *out_leader)
{
    struct nodes *nodes = nodes_new(3);
    *out_leader = nodes_run_until_led(nodes);
    (void)nodes_await(nodes, nodes_put(nodes, *out_leader, "k", "v"), 1000);
    nodes_run(nodes, 200);
    for (uint32_t seat = 0; seat < 3; seat++) {
        expect(nodes, seat, OP_READY, CS_OK, "");
        expect(nodes, seat, OP_STATUS, CS_OK, "\"failures_tolerated\":1,\"warnings\":[]");
        EXPECT_SUMMARY(nodes, seat, "ok",
                       "All 3 nodes are healthy, and the cluster can lose 1.\"");
    }
    return nodes;
}

struct tamper {
    struct nodes *nodes;
    uint32_t seats; // mask
};

static struct wire_frame contents;

/* The heartbeats of these seats say that they are learners, and they acknowledge nothing. */
static bool make_learners(void *context, const struct nodes_frame *frame)
{
    const struct tamper *tamper = context;
    struct paxos_message *message = &contents.core;
    if ((tamper->seats >> frame->from & 1u) == 0 || frame->kind != WIRE_CORE) {
        return true;
    }
    assert_int_equal(wire_unpack(view_of_buffer(&frame->bytes), &contents), WIRE_OK);
    if (message->type == PAXOS_HEARTBEAT_REPLY) {
        struct cs_buffer bytes = {};
        message->heartbeat_reply.recovering = message->heartbeat_reply.abstains = 1;
        message->heartbeat_reply.happy = 0;
        wire_pack_core(&bytes, message, nullptr, nullptr);
        nodes_deliver(tamper->nodes, frame->to, view_of_buffer(&bytes));
        buffer_fini(&bytes);
    }
    return message->type <= PAXOS_HEARTBEAT;
}

static void a_learner_is_no_reserve(void **state)
{
    (void)state;
    uint32_t leader = 0;
    struct nodes *nodes = make_ready(&leader);
    struct tamper tamper = {.nodes = nodes, .seats = 1u << (leader + 1) % 3};
    nodes->filter = make_learners;
    nodes->context = &tamper;
    nodes_run(nodes, 300);
    for (uint32_t i = 0; i < 3; i += 2) {
        uint32_t seat = (leader + i) % 3;
        expect(nodes, seat, OP_READY, CS_OK, "");
        expect(nodes, seat, OP_STATUS, CS_OK, "\"failures_tolerated\":0");
        expect(nodes, seat, OP_STATUS, CS_OK, "does not vote");
        EXPECT_SUMMARY(nodes, seat, "degraded", "n%u does not vote" NO_RESERVE,
                       (leader + 1) % 3 + 1);
    }
    nodes_free(&nodes);
}

static void a_leader_among_learners_is_not_ready_and_refuses_for_certain(void **state)
{
    (void)state;
    uint32_t leader = 0;
    struct nodes *nodes = make_ready(&leader);
    struct tamper tamper = {.nodes = nodes, .seats = 7u & ~(1u << leader)};
    nodes->filter = make_learners;
    nodes->context = &tamper;
    nodes_run(nodes, 150);
    assert_false(health_is_ready(nodes->node[leader].replica));
    nodes_run(nodes, 1500);
    expect(nodes, leader, OP_READY, CS_NO_QUORUM, "do not vote");
    EXPECT_SUMMARY(nodes, leader, "down", "n%u has no quorum and cannot serve: n",
                   leader + 1);
    uint64_t write = nodes_put(nodes, leader, "k", "w");
    assert_int_equal(nodes_await(nodes, write, 10)->reply.result.status, CS_NO_QUORUM);
    nodes_free(&nodes);
}

static void no_node_is_ready_while_most_disks_hang(void **state)
{
    (void)state;
    uint32_t leader = 0;
    struct nodes *nodes = make_ready(&leader);
    nodes->node[(leader + 1) % 3].is_disk_held = true;
    nodes->node[(leader + 2) % 3].is_disk_held = true;
    (void)nodes_put(nodes, leader, "k", "w");
    nodes_run(nodes, 1010);
    for (uint32_t seat = 0; seat < 3; seat++) {
        expect(nodes, seat, OP_READY, CS_NO_QUORUM, "Check the disks");
        expect(nodes, seat, OP_STATUS, CS_OK, "Check the disks");
        EXPECT_SUMMARY(nodes, seat, "down", "n%u cannot get its writes stored", seat + 1);
    }
    nodes->node[(leader + 1) % 3].is_disk_held = false;
    nodes->node[(leader + 2) % 3].is_disk_held = false;
    nodes_run(nodes, 1500);
    for (uint32_t seat = 0; seat < 3; seat++) {
        expect(nodes, seat, OP_READY, CS_OK, "");
    }
    nodes_free(&nodes);
}

static void a_follower_whose_disk_hangs_is_no_reserve(void **state)
{
    (void)state;
    uint32_t leader = 0;
    struct nodes *nodes = make_ready(&leader);
    nodes->node[(leader + 1) % 3].is_disk_held = true;
    (void)nodes_put(nodes, leader, "k", "w");
    nodes_run(nodes, 3500);
    for (uint32_t seat = 0; seat < 3; seat++) {
        expect(nodes, seat, OP_STATUS, CS_OK,
               "\"failures_tolerated\":0,\"warnings\":[\"n");
        expect(nodes, seat, OP_STATUS, CS_OK,
               "cannot keep up with the committed writes. It has stopped storing "
               "writes. Check its disk");
        if (seat != (leader + 1) % 3) {
            EXPECT_SUMMARY(nodes, seat, "degraded",
                           "n%u has stopped storing writes" NO_RESERVE,
                           (leader + 1) % 3 + 1);
        }
    }
    nodes->node[(leader + 1) % 3].is_disk_held = false;
    nodes_run(nodes, 500);
    expect(nodes, leader, OP_STATUS, CS_OK, "\"failures_tolerated\":1,\"warnings\":[]");
    nodes_free(&nodes);
}

static bool cut_link(void *context, const struct nodes_frame *frame)
{
    const struct tamper *tamper = context;
    return (1u << frame->from | 1u << frame->to) != tamper->seats;
}

static void a_node_that_only_a_third_one_reaches_is_named_as_unreachable(void **state)
{
    (void)state;
    uint32_t leader = 0;
    struct nodes *nodes = make_ready(&leader);
    struct tamper tamper = {.nodes = nodes, .seats = 7u & ~(1u << (leader + 1) % 3)};
    nodes->filter = cut_link;
    nodes->context = &tamper;
    nodes_run(nodes, 1000);
    for (int i = 0; i < 20; i++) {
        nodes_run(nodes, 100);
        expect(nodes, leader, OP_STATUS, CS_OK, "cannot be reached");
    }
    nodes_free(&nodes);
}

/* Returns a node that has started, serves, and has no link to the other follower. */
static uint32_t start_behind_a_cut(struct tamper *tamper)
{
    uint32_t leader = 0;
    struct nodes *nodes = make_ready(&leader);
    uint32_t seat = (leader + 1) % 3;
    *tamper = (struct tamper){.nodes = nodes, .seats = 7u & ~(1u << leader)};
    nodes->filter = cut_link;
    nodes->context = tamper;
    nodes_run(nodes, 2000);
    expect(nodes, seat, OP_READY, CS_OK, ""); // it was in touch once
    // As after a start.
    nodes->node[seat].replica->members.is_in_touch = false;
    nodes->node[seat].replica->members.led_ms = 0;
    nodes_run(nodes, 2000);
    assert_true(health_is_ready(nodes->node[seat].replica));
    expect(nodes, seat, OP_READY, CS_STARTING, "is not in touch with n");
    return seat;
}

static void a_started_node_is_ready_once_it_reaches_whom_the_leader_hears(void **state)
{
    (void)state;
    struct tamper tamper;
    uint32_t seat = start_behind_a_cut(&tamper);
    tamper.seats = 0;
    nodes_run(tamper.nodes, 500);
    expect(tamper.nodes, seat, OP_READY, CS_OK, "");
    nodes_free(&tamper.nodes);
    seat = start_behind_a_cut(&tamper);
    nodes_kill(tamper.nodes, (seat + 1) % 3);
    nodes_run(tamper.nodes, 2000);
    expect(tamper.nodes, seat, OP_READY, CS_OK, "");
    nodes_free(&tamper.nodes);
}

static void a_broken_link_delays_readiness_only_up_to_a_limit(void **state)
{
    (void)state;
    struct tamper tamper;
    uint32_t seat = start_behind_a_cut(&tamper);
    nodes_run(tamper.nodes, PEER_ADDRESSES_PATIENCE_MS - 3000);
    expect(tamper.nodes, seat, OP_READY, CS_STARTING, "at most 30 s");
    nodes_run(tamper.nodes, 2000);
    expect(tamper.nodes, seat, OP_READY, CS_OK, "");
    nodes_free(&tamper.nodes);
}

/* These seats get heartbeats, but no entries. */
static bool hold_entries(void *context, const struct nodes_frame *frame)
{
    const struct tamper *tamper = context;
    if ((tamper->seats >> frame->to & 1u) == 0 || frame->kind != WIRE_CORE) {
        return true;
    }
    assert_int_equal(wire_unpack(view_of_buffer(&frame->bytes), &contents), WIRE_OK);
    return contents.core.entry_count == 0;
}

static void a_follower_that_lags_is_not_ready(void **state)
{
    (void)state;
    uint32_t leader = 0;
    struct nodes *nodes = make_ready(&leader);
    uint32_t late = (leader + 1) % 3;
    struct tamper tamper = {.nodes = nodes, .seats = 1u << late};
    nodes->filter = hold_entries;
    nodes->context = &tamper;
    (void)nodes_put(nodes, leader, "k", "w");
    nodes_run(nodes, 1010);
    expect(nodes, late, OP_READY, CS_STARTING, "is catching up");
    EXPECT_SUMMARY(nodes, late, "down", "n%u is catching up", late + 1);
    expect(nodes, leader, OP_READY, CS_OK, "");
    nodes->filter = nullptr;
    nodes_run(nodes, 500);
    expect(nodes, late, OP_READY, CS_OK, "");
    nodes_free(&nodes);
}

static void the_summary_counts_down_as_nodes_fail(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(5);
    EXPECT_SUMMARY(nodes, 0, "down", "n1 is waiting for the cluster to form");
    (void)nodes_run_until_led(nodes);
    nodes_run(nodes, 500);
    EXPECT_SUMMARY(nodes, 0, "ok",
                   "All 5 nodes are healthy, and the cluster can lose 2.");
    nodes_kill(nodes, 4);
    nodes_run(nodes, 2000);
    EXPECT_SUMMARY(nodes, 0, "degraded",
                   "n5 is unreachable: the cluster works, and can lose 1 more.\"");
    nodes_kill(nodes, 3);
    nodes_run(nodes, 2000);
    EXPECT_SUMMARY(nodes, 0, "degraded", "n4 and n5 are unreachable" NO_RESERVE);
    nodes_kill(nodes, 2);
    nodes_run(nodes, 2000);
    EXPECT_SUMMARY(nodes, 0, "down",
                   "n1 has no quorum and cannot serve: n3, n4 and n5 are unreachable.\"");
    nodes_free(&nodes);
}

static void a_small_cluster_is_healthy_only_without_warnings(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    (void)nodes_run_until_led(nodes);
    nodes_run(nodes, 500);
    EXPECT_SUMMARY(nodes, 0, "ok",
                   "The only node is healthy, and the cluster cannot lose it.\"");
    nodes_free(&nodes);
    nodes = nodes_new(2);
    (void)nodes_run_until_led(nodes);
    nodes_run(nodes, 500);
    EXPECT_SUMMARY(nodes, 0, "degraded",
                   "Both nodes are up, and the cluster cannot lose either; "
                   "1 warning needs attention.\"");
    nodes_free(&nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_learner_is_no_reserve),
        cmocka_unit_test(a_leader_among_learners_is_not_ready_and_refuses_for_certain),
        cmocka_unit_test(no_node_is_ready_while_most_disks_hang),
        cmocka_unit_test(a_follower_whose_disk_hangs_is_no_reserve),
        cmocka_unit_test(a_node_that_only_a_third_one_reaches_is_named_as_unreachable),
        cmocka_unit_test(a_started_node_is_ready_once_it_reaches_whom_the_leader_hears),
        cmocka_unit_test(a_broken_link_delays_readiness_only_up_to_a_limit),
        cmocka_unit_test(a_follower_that_lags_is_not_ready),
        cmocka_unit_test(the_summary_counts_down_as_nodes_fail),
        cmocka_unit_test(a_small_cluster_is_healthy_only_without_warnings),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
