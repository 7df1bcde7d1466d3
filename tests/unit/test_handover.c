/* Clients choose the leader, while others write; and what /-/members says. */
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static uint64_t ask_for(struct nodes *nodes, uint32_t seat, const char *name)
{
    const struct request request = {
        .ticket = ++nodes->last_ticket,
        .command = {.op.number = OP_LEADER, .op.key = view_of_text(name)},
        .timeout_ms = 3000,
    };
    nodes_request(nodes, seat, &request);
    return request.ticket;
}

static void
expect(struct nodes *nodes, uint64_t ticket, enum cs_status status, const char *text)
{
    const struct nodes_answer *answer = nodes_await(nodes, ticket, 4000);
    assert_int_equal(answer->reply.result.status, status);
    if (strstr((const char *)answer->value.data, text) == NULL) {
        fail_msg("\"%s\" is not in %s", text, (const char *)answer->value.data);
    }
}

static void any_node_hands_over_while_all_nodes_write(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    (void)nodes_run_until_led(nodes);
    for (uint32_t i = 1; i <= 9; i++) {
        uint64_t writes[12];
        char name[8];
        uint32_t asked = i / 3 % 3; // by turns the leader, its heir and the third
        (void)snprintf(name, sizeof name, "n%u", i % 3 + 1);
        for (uint32_t j = 0; j < 6; j++) {
            writes[j] = nodes_put(nodes, j % 3, "k", name);
        }
        uint64_t ask = ask_for(nodes, asked, name);
        nodes_run(nodes, 1);
        for (uint32_t j = 6; j < 12; j++) {
            writes[j] = nodes_put(nodes, j % 3, "k", name);
        }
        uint64_t read = nodes_get(nodes, asked, "k", REQUEST_LINEARIZABLE, 0);
        expect(nodes, ask, CS_OK, " lead");
        assert_int_equal(nodes_run_until_led(nodes), i % 3);
        for (uint32_t j = 0; j < 12; j++) {
            const struct nodes_answer *answer = nodes_await(nodes, writes[j], 300);
            assert_true(answer->reply.result.status == CS_CREATED ||
                        answer->reply.result.status == CS_UPDATED);
        }
        assert_int_equal(nodes_await(nodes, read, 300)->reply.result.status, CS_OK);
    }
    nodes_free(&nodes);
}

static void what_cannot_be_done_is_said(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    uint32_t leader = nodes_run_until_led(nodes);
    uint32_t silent = (leader + 1) % 3;
    char name[8];
    (void)snprintf(name, sizeof name, "n%u", leader + 1);
    nodes_run(nodes, 100);
    expect(nodes, ask_for(nodes, silent, name), CS_OK, "is already the leader");
    expect(nodes, ask_for(nodes, silent, "n"), CS_MALFORMED, "members are n1, n2, n3");
    expect(nodes, ask_for(nodes, silent, "n11"), CS_MALFORMED, "members are n1, n2, n3");
    (void)snprintf(name, sizeof name, "n%u", silent + 1);
    nodes_kill(nodes, silent);
    expect(nodes, ask_for(nodes, leader, name), CS_UNKNOWN, "It may still do so");
    expect(nodes, ask_for(nodes, leader, name), CS_PRECONDITION,
           " for 1 s. Nothing was changed");
    assert_int_equal(nodes_run_until_led(nodes), leader);
    nodes_kill(nodes, (leader + 2) % 3);
    nodes_run(nodes, 2000);
    expect(nodes, ask_for(nodes, leader, name), CS_NO_QUORUM, "cannot be reached");
    nodes_free(&nodes);
}

static void members_show_what_this_node_knows(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    // All have met, but no heartbeat was answered yet.
    expect(nodes, nodes_ask(nodes, 0, OP_MEMBERS), CS_OK,
           "{\"node\":\"n1\",\"leader\":null,\"members\":[{\"name\":\"n1\",\"seat\":0,"
           "\"role\":\"forming\",\"address\":\"n1\",\"durable\":0,\"decided\":0,"
           "\"behind\":null,\"unheard_ms\":null,\"round_trip_ms\":null,\"level\":8,"
           "\"version\":\"1.0-test\",\"url\":null,\"client\":null,"
           "\"client_secure\":null,\"peer\":\"n1\",\"membership\":\"voter\","
           "\"failures_tolerated_if_changed\":0,"
           "\"report\":{\"release\":\"1.0-test\",\"serves\":false,"
           "\"warnings\":[],\"hears\":[],\"clock_offset_ms\":0,"
           "\"problems\":null}},"
           "{\"name\":\"n2\",\"seat\":1,"
           "\"role\":null,\"address\":\"n2\",\"durable\":null,\"decided\":null,"
           "\"behind\":null,\"unheard_ms\":null,\"round_trip_ms\":null,\"level\":null,"
           "\"version\":null,\"url\":null,");
    uint32_t leader = nodes_run_until_led(nodes);
    (void)nodes_await(nodes, nodes_put(nodes, 0, "k", "v"), 1000);
    nodes_run(nodes, 300);
    for (uint32_t seat = 0; seat < 3; seat++) {
        char text[256];
        (void)snprintf(text, sizeof text,
                       "\"name\":\"n%u\",\"seat\":%u,\"role\":\"leader\","
                       "\"address\":\"n%u\",\"durable\":1,\"decided\":1,\"behind\":0,"
                       "\"unheard_ms\":null,\"round_trip_ms\":%s,\"level\":8,"
                       "\"version\":\"1.0-test\",",
                       leader + 1, leader, leader + 1, seat == leader ? "null" : "1");
        expect(nodes, nodes_ask(nodes, seat, OP_MEMBERS), CS_OK, text);
    }
    nodes_kill(nodes, (leader + 1) % 3);
    nodes_run(nodes, 1000);
    expect(nodes, nodes_ask(nodes, leader, OP_MEMBERS), CS_OK, "\"role\":\"unheard\"");
    expect(nodes, nodes_ask(nodes, leader, OP_MEMBERS), CS_OK,
           "\"durable\":1,\"decided\":1,"
           "\"behind\":null,\"unheard_ms\":");
    nodes_free(&nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_node_hands_over_while_all_nodes_write),
        cmocka_unit_test(what_cannot_be_done_is_said),
        cmocka_unit_test(members_show_what_this_node_knows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
