/* Nodes that run and can reach each other do so (Z9), or say what stops them (C8). */
#include "engine/paxos/member.h"
#include "engine/replica/internal.h"
#include "engine/service/members/advice.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { LONG_MS = 10 * 1000 }; // several trials of an address

static struct nodes *nodes;
static uint32_t
    lost_types; // mask of the message types that are lost from seat 2 to seat 0

static bool passes(void *context, const struct nodes_frame *queued)
{
    static struct wire_frame frame; // large
    (void)context;
    assert_int_equal(wire_unpack(view_of_buffer(&queued->bytes), &frame), WIRE_OK);
    return queued->from != 2 || queued->to != 0 || frame.kind != WIRE_CORE ||
           !mask_has(lost_types, frame.core.type);
}

static int begin(void **state)
{
    (void)state;
    lost_types = 0;
    nodes = nodes_new(3);
    nodes->filter = passes;
    (void)nodes_run_until_led(nodes);
    nodes_run(nodes, 1100); // until all have the cards
    return 0;
}

static int end(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

static struct address_book *book_of(uint32_t seat)
{
    return &nodes->node[seat].replica->members.address_book;
}

static void set_address(char *address, const char *text)
{
    (void)snprintf(address, MEMBER_ADDRESS_BYTES, "%s", text);
}

/* The next two watch the route from seat 0 to seat 2, which listens at "n3". */
static void await_route(const char *address)
{
    for (int ms = 0; ms < LONG_MS && strcmp(nodes->node[0].routes[2], address) != 0;
         ms++) {
        nodes_run(nodes, 1);
    }
    assert_string_equal(nodes->node[0].routes[2], address);
}

static void assert_route_stays(const char *address, int for_ms)
{
    for (int ms = 0; ms < for_ms; ms++) {
        nodes_run(nodes, 1);
        assert_string_equal(nodes->node[0].routes[2], address);
    }
}

static void restart(uint32_t seat)
{
    const struct replica *replica = nodes->node[seat].replica;
    const struct paxos_recovered recovered = {
        .config = *paxos_config_of(replica_core(replica)),
        .promised = replica_view(replica)->promised,
        .accepted = replica_view(replica)->accepted,
        .token = replica_view(replica)->last_token,
        .block = nodes->node[seat].block,
    };
    nodes_kill(nodes, seat);
    nodes_start(nodes, seat, &recovered, 2);
}

static void stated_address_stands_in_for_an_outdated_setting(void **state)
{
    (void)state;
    set_address(book_of(0)->dialed[2], "outdated");
    await_route("outdated");
    await_route("n3");
    assert_route_stays("n3", LONG_MS);
    assert_string_equal(book_of(0)->dialed[2], "outdated");
    nodes_kill(nodes, 2);
    await_route("outdated");
    assert_route_stays("outdated", LONG_MS);
}

static void relay_is_not_bypassed_when_a_partition_heals(void **state)
{
    (void)state;
    set_address(book_of(2)->infos[2].peer, "inner");
    set_address(book_of(0)->infos[2].peer, "inner");
    lost_types = UINT32_MAX;
    assert_route_stays("n3", LONG_MS);
    lost_types = 1u << PAXOS_HEARTBEAT_REPLY; // one direction connects first
    assert_route_stays("n3", 2000);
    lost_types = 0;
    assert_route_stays("n3", LONG_MS);
}

static void rival_at_the_stated_address_does_not_override_the_settings(void **state)
{
    (void)state;
    nodes_kill(nodes, 1); // it would vouch for the new process (G5)
    set_address(book_of(0)->dialed[2], "edited");
    await_route("edited");
    restart(2);
    assert_route_stays("edited", LONG_MS);
}

static void trial_of_an_address_outlasts_a_restart_of_its_member(void **state)
{
    (void)state;
    lost_types = UINT32_MAX;
    set_address(book_of(0)->infos[2].peer, "former");
    set_address(book_of(0)->dialed[2], "former");
    await_route("former");
    nodes_run(nodes, 2000);
    lost_types = 1u << PAXOS_HEARTBEAT_REPLY; // the trial begins, but cannot end
    await_route("n3");
    restart(2);
    nodes_run(nodes, 100);
    lost_types = 0;
    assert_route_stays("n3", LONG_MS);
    assert_string_equal(book_of(0)->dialed[2], "n3");
}

static void empty_nodes_name_the_learner_that_keeps_them_from_forming(void **state)
{
    (void)state;
    struct error advice = {};
    nodes_kill(nodes, 0);
    nodes_join(nodes, 0, 1);
    nodes_run(nodes, 20);
    nodes_kill(nodes, 1);
    nodes_kill(nodes, 2);
    nodes_run(nodes, 20);
    nodes_join(nodes, 1, 1);
    nodes_run(nodes, LONG_MS);
    assert_false(advice_add(nodes->node[1].replica, &advice)); // seat 2 may have data
    nodes_join(nodes, 2, 1);
    nodes_run(nodes, LONG_MS);
    assert_true(advice_add(nodes->node[1].replica, &advice));
    assert_non_null(strstr(advice.text, "restart n1 without --join"));
    nodes_kill(nodes, 0);
    nodes_start(nodes, 0, &(struct paxos_recovered){}, 2);
    (void)nodes_run_until_led(nodes);
}

static void order_at_n3(uint32_t operation, const char *name)
{
    const struct request request = {
        .ticket = ++nodes->last_ticket,
        .command.op = {.number = operation, .key = view_of_text(name)},
        .timeout_ms = LONG_MS,
    };
    nodes_request(nodes, 2, &request);
    assert_int_equal(nodes_await(nodes, request.ticket, LONG_MS)->reply.result.status,
                     CS_OK);
}

static void removed_voter_does_not_take_the_other_one_for_a_copy(void **state)
{
    (void)state;
    struct error advice = {};
    order_at_n3(OP_LEADER, "n3");
    order_at_n3(OP_MEMBER_REMOVE, "n2");
    // n1 learns late, as it does from a node with a slow disk.
    lost_types = 1u << PAXOS_CONFIG;
    order_at_n3(OP_MEMBER_REMOVE, "n1");
    nodes_run(nodes, 2000); // n3 replies to its former member for a few seconds
    assert_true(paxos_peer_status_of(replica_core(nodes->node[0].replica), 2).is_joining);
    if (advice_add(nodes->node[0].replica, &advice)) {
        fail_msg("%s", advice.text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(stated_address_stands_in_for_an_outdated_setting,
                                        begin, end),
        cmocka_unit_test_setup_teardown(relay_is_not_bypassed_when_a_partition_heals,
                                        begin, end),
        cmocka_unit_test_setup_teardown(
            rival_at_the_stated_address_does_not_override_the_settings, begin, end),
        cmocka_unit_test_setup_teardown(
            trial_of_an_address_outlasts_a_restart_of_its_member, begin, end),
        cmocka_unit_test_setup_teardown(
            empty_nodes_name_the_learner_that_keeps_them_from_forming, begin, end),
        cmocka_unit_test_setup_teardown(
            removed_voter_does_not_take_the_other_one_for_a_copy, begin, end),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
