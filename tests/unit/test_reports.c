/*
 * What nodes tell each other of their states: a node that applies a write differently than the
 * others is found while all run (S8).
 */
#include "engine/replica/internal.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { SLOTS = 8 }; // between checkpoints, as nodes_new() sets it

struct tap {
    uint32_t to[NODES_MAX];
    uint32_t all;
};

static bool watch(void *context, const struct nodes_frame *queued)
{
    struct tap *tap = context;
    tap->to[queued->to] += queued->kind == WIRE_REPORT;
    tap->all++;
    return true;
}

static void write_slots(struct nodes *nodes, uint32_t seat, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        (void)nodes_await(nodes, nodes_put(nodes, seat, "k", "v"), 2000);
    }
}

/* The node applies a write that is in no log, as if a command did not do the same everywhere. */
static void plant_difference(struct nodes *nodes, uint32_t seat)
{
    const struct command command = {.op.number = OP_PUT,
                                    .op.key = view_of_text("k"),
                                    .op.value = view_of_text("of this node only")};
    struct response response;
    kv_apply(nodes->node[seat].replica->kv, &command, 0, &response);
}

static void run_with_wrong(bool is_leader)
{
    struct nodes *nodes = nodes_new(3);
    uint32_t leader = nodes_run_until_led(nodes);
    uint32_t wrong = is_leader ? leader : (leader + 1) % 3;
    uint32_t other = (wrong + 1) % 3;
    uint32_t third = (wrong + 2) % 3;
    write_slots(nodes, leader, SLOTS);
    assert_int_equal(replica_differing(nodes->node[other].replica), 0);
    plant_difference(nodes, wrong);
    struct replica *replica = nodes->node[wrong].replica;
    for (uint32_t i = 0; i < SLOTS && replica_halt(replica) == PAXOS_HALT_NONE; i++) {
        (void)nodes_put(nodes, leader, "k", "v"); // if the leader halts, nobody answers
        nodes_run(nodes, 100); // until the followers hear that it is decided
    }
    assert_int_equal(replica_halt(replica), PAXOS_HALT_OUTVOTED);
    nodes_kill(nodes, wrong);
    // The others name it and go on.
    assert_int_equal(replica_differing(nodes->node[other].replica), 1u << wrong);
    assert_int_equal(replica_differing(nodes->node[third].replica), 1u << wrong);
    write_slots(nodes, other, 2 * SLOTS);
    assert_int_equal(replica_halt(nodes->node[other].replica), PAXOS_HALT_NONE);
    assert_int_equal(replica_halt(nodes->node[third].replica), PAXOS_HALT_NONE);
    nodes_free(&nodes);
}

static void a_node_with_another_state_halts_and_the_others_go_on(void **state)
{
    (void)state;
    run_with_wrong(false);
    run_with_wrong(true);
}

static void without_a_majority_both_are_named_and_go_on(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(2);
    uint32_t leader = nodes_run_until_led(nodes);
    plant_difference(nodes, 0);
    write_slots(nodes, leader, 2 * SLOTS);
    nodes_run(nodes, 100);
    for (uint32_t seat = 0; seat < 2; seat++) {
        struct replica *replica = nodes->node[seat].replica;
        assert_int_equal(replica_halt(replica), PAXOS_HALT_NONE);
        assert_int_equal(replica_differing(replica), 1u << (1 - seat));
        uint64_t ask = nodes_ask(nodes, seat, OP_STATUS);
        const char *text = (const char *)nodes_answer_to(nodes, ask)->value.data;
        assert_non_null(strstr(text, seat == 0
                                         ? "the state of n1 differs from that of n2"
                                         : "the state of n2 differs from that of n1"));
    }
    nodes_free(&nodes);
}

static void reports_are_few(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    struct tap tap = {0};
    nodes->filter = watch;
    nodes->context = &tap;
    uint32_t leader = nodes_run_until_led(nodes);
    nodes_run(nodes, 2000);
    tap = (struct tap){0};
    write_slots(nodes, leader, 5 * SLOTS);
    nodes_run(nodes, 200);
    // One from each other node for each checkpoint.
    assert_in_range(tap.to[0], 5, 2 * 6 + 2);
    assert_true(tap.all > 20 * (tap.to[0] + tap.to[1]) / 2);
    nodes_free(&nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_with_another_state_halts_and_the_others_go_on),
        cmocka_unit_test(without_a_majority_both_are_named_and_go_on),
        cmocka_unit_test(reports_are_few),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
