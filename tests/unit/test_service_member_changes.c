/* Requests that remove, promote and demote members, and the reports that follow the members. */
#include "engine/kv/state.h"
#include "engine/replica/internal.h"
#include "engine/service/members/member_set.h"
#include "engine/service/state.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static const char *const NAMES[] = {"n1", "n2", "n3"};

static struct nodes *nodes;

static uint64_t
order_view(uint32_t seat, uint32_t operation, struct cs_view name, uint64_t timeout_ms)
{
    const struct request request = {
        .ticket = ++nodes->last_ticket,
        .command.op = {.number = operation, .key = name},
        .timeout_ms = timeout_ms,
    };
    nodes_request(nodes, seat, &request);
    return request.ticket;
}

static uint64_t order(uint32_t seat, uint32_t operation, const char *name)
{
    return order_view(seat, operation, view_of_text(name), 3000);
}

/* Returns the value or the error message. */
static const char *expect(uint64_t ticket, enum cs_status status, const char *part)
{
    const struct nodes_answer *answer = nodes_await(nodes, ticket, 4000);
    const char *text = (const char *)answer->value.data;
    if (answer->reply.result.status != status || strstr(text, part) == nullptr) {
        fail_msg("expected %s with \"%s\", got %s: %s", status_word(status), part,
                 status_word(answer->reply.result.status), text);
    }
    return text;
}

static const char *expect_page(uint32_t seat, uint32_t operation, const char *part)
{
    return expect(nodes_ask(nodes, seat, operation), CS_OK, part);
}

/* Three voters, led by n1. */
static int start(void **state)
{
    (void)state;
    nodes = nodes_new(3);
    (void)nodes_run_until_led(nodes);
    expect(order(0, OP_LEADER, "n1"), CS_OK, "the leader");
    nodes_run(nodes, 300);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

static void a_replica_serves_and_counts_in_no_quorum(void **state)
{
    (void)state;
    expect(order(1, OP_MEMBER_DEMOTE, "n3"), CS_OK, "n3 is a replica");
    expect(order(2, OP_MEMBER_DEMOTE, "n3"), CS_OK, "n3 is a replica");
    expect_page(0, OP_STATUS, "use an odd number of voters");
    expect(order(2, OP_MEMBER_DEMOTE, "n1"), CS_OK, "n1 is a replica");
    nodes_run(nodes, 500);
    for (uint32_t seat = 0; seat < 3; seat++) {
        expect_page(seat, OP_STATUS,
                    "\"quorum\":1,\"failures_tolerated\":0,\"warnings\":[],\"health\":"
                    "\"ok\",\"summary\":\"The only voter is healthy, and the cluster "
                    "cannot lose it; n1 and n3 are replicas.\"");
        expect_page(seat, OP_METRICS,
                    "consens_member_info{member=\"n3\",membership=\"replica\"} 1\n");
        expect(nodes_put(nodes, seat, NAMES[seat], "v"), CS_CREATED, "");
    }
    expect_page(1, OP_MEMBERS, "\"peer\":\"n1\",\"membership\":\"replica\"");
    uint64_t *bytes_max = &nodes->node[2].replica->settings.state_bytes_max;
    *bytes_max = 1;
    expect_page(2, OP_STATUS, "Only voters limit writes");
    *bytes_max = 0;
    expect(order(1, OP_LEADER, "n3"), CS_PRECONDITION, "it has no vote");
    expect(order(0, OP_MEMBER_REMOVE, "n2"), CS_CHANGE_REFUSED, "it is the only voter");
    // Requests of one node take effect in their order.
    uint64_t promotion = order(0, OP_MEMBER_PROMOTE, "n3");
    uint64_t demotion = order(0, OP_MEMBER_DEMOTE, "n2");
    expect(promotion, CS_OK, "n3 is a voter");
    expect(demotion, CS_OK, "n2 is a replica");
    assert_int_equal(nodes_run_until_led(nodes), 2);
    nodes_kill(nodes, 0);
    nodes_run(nodes, 1500);
    expect(order(1, OP_MEMBER_PROMOTE, "n1"), CS_CHANGE_REFUSED, "is down or has not");
    nodes_kill(nodes, 2);
    nodes_run(nodes, 2500);
    expect(order(1, OP_MEMBER_PROMOTE, "n2"), CS_NO_QUORUM,
           "1 of 1 voters cannot be reached from n2 (no response from n3)");
}

static void expect_if_changed(uint32_t seat, const char *name, char count)
{
    static const char FIELD[] = "\"failures_tolerated_if_changed\":";
    char start[32];
    (void)snprintf(start, sizeof start, "{\"name\":\"%s\"", name);
    const char *member = strstr(expect_page(seat, OP_MEMBERS, start), start);
    assert_int_equal(strstr(member, FIELD)[strlen(FIELD)], count);
}

static void the_members_say_how_many_failures_a_change_leaves(void **state)
{
    (void)state;
    expect_page(1, OP_STATUS, "\"failures_tolerated\":1");
    expect_if_changed(1, "n3", '0');
    expect(order(0, OP_MEMBER_DEMOTE, "n3"), CS_OK, "n3 is a replica");
    nodes_run(nodes, 1500);
    for (uint32_t seat = 0; seat < 3; seat++) {
        expect_if_changed(seat, "n2", '0');
        expect_if_changed(seat, "n3", '1');
    }
    nodes_kill(nodes, 2);
    nodes_run(nodes, 1500);
    expect_if_changed(1, "n3", '0');
}

static void a_removed_leader_responds_and_leaves_a_gap(void **state)
{
    (void)state;
    uint64_t read = nodes_get(nodes, 0, "k", REQUEST_LOCAL, 99);
    uint64_t removal = order(0, OP_MEMBER_REMOVE, "n1");
    uint64_t repetition = order(0, OP_MEMBER_REMOVE, "n1");
    uint64_t other = order(0, OP_MEMBER_REMOVE, "n2");
    expect(removal, CS_OK, "n1 is no longer a member");
    expect(repetition, CS_OK, "n1 is no longer a member");
    expect(other, CS_STOPPING, "n1 is no longer a member; use another node");
    expect(read, CS_STOPPING, "n1 is no longer a member; use another node");
    assert_int_equal(replica_halt(nodes->node[0].replica), PAXOS_HALT_REMOVED);
    expect(nodes_put(nodes, 0, "k", "v"), CS_STOPPING, "n1 is no longer a member");
    nodes_kill(nodes, 0);
    nodes_run(nodes, 500);
    for (uint32_t page = OP_STATUS; page <= OP_MEMBERS; page++) {
        assert_null(strstr(expect_page(2, page, ""), "n1"));
    }
    expect_page(1, OP_MEMBERS, "\"members\":[{\"name\":\"n2\",\"seat\":1,");
    expect_page(1, OP_STATUS, "Both nodes are up");
    expect(order(1, OP_LEADER, "n1"), CS_MALFORMED, "the members are n2, n3");
    expect(order(1, OP_MEMBER_REMOVE, "n1"), CS_NOT_FOUND, "");
    expect(order(1, OP_MEMBER_PROMOTE, "n1"), CS_NOT_FOUND, "");
    expect(order_view(1, OP_MEMBER_REMOVE, view_of("n3\0x", 4), 3000), CS_NOT_FOUND, "");
    assert_int_equal(member_set_of_members(nodes->node[1].replica), 6);
}

static void a_working_voter_stays_while_another_is_down(void **state)
{
    (void)state;
    nodes_kill(nodes, 2);
    nodes_run(nodes, 1500);
    expect(order(1, OP_MEMBER_REMOVE, "n2"), CS_CHANGE_REFUSED,
           "n2 cannot be removed: the voter n3 is down");
    expect(order(1, OP_MEMBER_REMOVE, "n3"), CS_OK, "n3 is no longer a member");
    expect(order(0, OP_MEMBER_REMOVE, "n2"), CS_OK, "n2 is no longer a member");
    expect_page(0, OP_STATUS, "The only node is healthy");
}

static void a_new_node_is_not_ready_before_it_votes(void **state)
{
    (void)state;
    nodes_kill(nodes, 2);
    nodes_run(nodes, 1500);
    nodes_join(nodes, 3, 1);
    nodes_run(nodes, 5000);
    expect(nodes_put(nodes, 3, "k", "v"), CS_CREATED, "");
    expect(nodes_ask(nodes, 3, OP_READY), CS_STARTING,
           "n4 serves requests, but has no vote");
    expect_page(3, OP_STATUS, "n4 is a learner and waits for its vote");
    expect(order(3, OP_MEMBER_REMOVE, "n3"), CS_OK, "n3 is no longer a member");
    nodes_run(nodes, 1000);
    expect_page(3, OP_READY, "");
    expect_page(3, OP_STATUS, "All 3 nodes are healthy");
}

static void only_a_request_that_was_never_sent_gets_503(void **state)
{
    (void)state;
    uint64_t sent = order_view(1, OP_MEMBER_DEMOTE, view_of_text("n3"), 100);
    uint64_t queued = order_view(1, OP_MEMBER_DEMOTE, view_of_text("n2"), 50);
    nodes_kill(nodes, 0);
    nodes_kill(nodes, 2);
    // The leader may repeat its verdict on an earlier request.
    const struct paxos_change earlier = {.id = 1, .verdict = PAXOS_VERDICT_DONE};
    member_changes_take_verdict(&nodes->node[1].service->changes, &earlier);
    expect(queued, CS_TIMED_OUT, "Nothing was changed");
    expect(sent, CS_UNKNOWN, "it may still do so");
}

static void the_loss_of_the_quorum_ends_all_requests(void **state)
{
    (void)state;
    uint64_t sent = order(1, OP_MEMBER_DEMOTE, "n3");
    uint64_t queued = order(1, OP_MEMBER_DEMOTE, "n2");
    nodes_kill(nodes, 0);
    nodes_kill(nodes, 2);
    expect(sent, CS_UNKNOWN, "it may still do so");
    expect(queued, CS_NO_QUORUM, "2 of 3 nodes cannot be reached");
}

static bool hides_n3_once_formed(void *context, const struct nodes_frame *frame)
{
    (void)context;
    bool has_formed =
        replica_view(nodes->node[frame->from].replica)->role > PAXOS_RECOVERING;
    return !has_formed || (frame->from != 2 && frame->to != 2);
}

static void a_founder_that_has_never_voted_can_be_removed(void **state)
{
    (void)state;
    nodes = nodes_new(3);
    nodes->filter = hides_n3_once_formed;
    expect(order(0, OP_MEMBER_REMOVE, "n3"), CS_OK, "n3 is no longer a member");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
    const struct CMUnitTest tests[] = {
        TEST(a_replica_serves_and_counts_in_no_quorum),
        TEST(the_members_say_how_many_failures_a_change_leaves),
        TEST(a_removed_leader_responds_and_leaves_a_gap),
        TEST(a_working_voter_stays_while_another_is_down),
        TEST(a_new_node_is_not_ready_before_it_votes),
        TEST(only_a_request_that_was_never_sent_gets_503),
        TEST(the_loss_of_the_quorum_ends_all_requests),
        cmocka_unit_test_teardown(a_founder_that_has_never_voted_can_be_removed, stop),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
