/* etcd's series of the engine: they follow faults, and not the routine work of an operator. */
#include "unit/support/nodes.h"

#include "engine/replica/internal.h"
#include "protocol/wire/cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define CHANGES "etcd_server_leader_changes_seen_total"
#define FAILED  "etcd_server_proposals_failed_total"

static const char *const NAMES[] = {"n1", "n2", "n3"};
static struct nodes *nodes;
static uint32_t leader;
static uint32_t follower;
static uint32_t third;

static int set_up(void **state)
{
    (void)state;
    nodes = nodes_new(3);
    (void)nodes_run_until_led(nodes);
    nodes_run(nodes, 2000);
    leader = nodes_run_until_led(nodes);
    follower = (leader + 1) % 3;
    third = (leader + 2) % 3;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

static uint64_t submit(uint32_t seat, struct operation operation)
{
    const struct request request = {.ticket = ++nodes->last_ticket,
                                    .command.op = operation,
                                    .is_etcd = operation.number == OP_METRICS,
                                    .timeout_ms = 3000};
    nodes_request(nodes, seat, &request);
    return request.ticket;
}

static void run(uint32_t seat, struct operation operation)
{
    const struct nodes_answer *answer = nodes_await(nodes, submit(seat, operation), 3000);
    assert_false(response_is_error(answer->reply.result.status));
    nodes_run(nodes, 500);
}

/* The sum of the samples whose line begins so. The response must come at once. */
static uint64_t sum_of(uint32_t seat, const char *start)
{
    char wanted[100];
    uint64_t sum = 0;
    const struct nodes_answer *answer =
        nodes_answer_to(nodes, submit(seat, (struct operation){.number = OP_METRICS}));
    assert_non_null(answer);
    (void)snprintf(wanted, sizeof wanted, "\n%s", start);
    const char *at = strstr((const char *)answer->value.data, wanted);
    assert_non_null(at);
    for (; at != nullptr; at = strstr(at + 1, wanted)) {
        sum += strtoull(strchr(at, ' '), nullptr, 10);
    }
    return sum;
}

static void a_change_of_members_is_no_change_of_leader(void **state)
{
    (void)state;
    struct operation change = {.number = OP_MEMBER_DEMOTE,
                               .key = view_of_text(NAMES[third])};
    run(leader, change);
    assert_int_equal(sum_of(third, "etcd_server_is_learner"), 1);
    assert_int_equal(sum_of(third, "etcd_server_has_leader"), 1);
    assert_int_equal(sum_of(third, CHANGES), 1);
    change.number = OP_MEMBER_REMOVE;
    run(leader, change);
    assert_int_equal(sum_of(leader, CHANGES), 1);
    assert_int_equal(sum_of(follower, CHANGES), 1);
    assert_int_equal(sum_of(leader, "etcd_network_active_peers"), 1);
    run(leader,
        (struct operation){.number = OP_LEADER, .key = view_of_text(NAMES[follower])});
    assert_int_equal(sum_of(leader, CHANGES), 2);
    assert_int_equal(sum_of(follower, CHANGES), 2);
    assert_int_equal(sum_of(follower, "etcd_server_is_leader"), 1);
}

static void a_leader_without_a_quorum_is_none_and_its_writes_fail(void **state)
{
    (void)state;
    const struct operation put = {.number = OP_PUT, .key = view_of_text("a")};
    assert_true(sum_of(leader, "etcd_network_peer_round_trip_time_seconds_count") > 2);
    nodes_kill(nodes, follower);
    nodes_kill(nodes, third);
    uint64_t ticket = submit(leader, put);
    nodes_run(nodes, 1);
    assert_int_equal(sum_of(leader, "etcd_server_proposals_pending"), 1);
    assert_int_equal(sum_of(leader, FAILED), 0);
    (void)nodes_await(nodes, ticket, 4000);
    nodes_run(nodes, 2000);
    assert_int_equal(sum_of(leader, "etcd_server_proposals_pending"), 0);
    assert_int_equal(sum_of(leader, FAILED), 1);
    assert_int_equal(sum_of(leader, "etcd_server_has_leader"), 0);
    assert_int_equal(sum_of(leader, "etcd_server_is_leader"), 0);
    assert_int_equal(sum_of(leader, CHANGES), 1);
}

static void every_node_counts_keys_and_leases(void **state)
{
    (void)state;
    run(leader, (struct operation){.number = OP_LEASE_GRANT, .lease = 1, .amount = 2000});
    run(leader,
        (struct operation){.number = OP_PUT, .key = view_of_text("a"), .lease = 1});
    run(leader, (struct operation){.number = OP_PUT, .key = view_of_text("b")});
    run(leader, (struct operation){.number = OP_LEASE_GRANT, .lease = 2, .amount = 9000});
    run(leader, (struct operation){.number = OP_LEASE_REVOKE, .lease = 2});
    nodes_run(nodes, 2000);
    assert_int_equal(sum_of(third, "etcd_mvcc_put_total"), 2);
    assert_int_equal(sum_of(third, "etcd_mvcc_delete_total"), 1);
    assert_int_equal(sum_of(third, "etcd_debugging_mvcc_keys_total"), 1);
    assert_int_equal(sum_of(third, "etcd_debugging_lease_granted_total"), 2);
    assert_int_equal(sum_of(third, "etcd_debugging_lease_revoked_total"), 2);
    assert_int_equal(sum_of(third, "etcd_debugging_server_lease_expired_total"), 1);
}

static uint32_t troubles_of(uint32_t seat)
{
    struct cluster_report report;
    const struct nodes_answer *answer =
        nodes_answer_to(nodes, submit(seat, (struct operation){.number = OP_CLUSTER}));
    assert_true(cluster_report_unpack(answer->reply.result.value, &report));
    return report.problems & (PROBLEM_FULL | PROBLEM_NO_VOTE | PROBLEM_JOINING);
}

static void health_checks_learn_of_replicas_and_of_the_quota(void **state)
{
    (void)state;
    run(leader, (struct operation){.number = OP_MEMBER_DEMOTE,
                                   .key = view_of_text(NAMES[third])});
    assert_int_equal(troubles_of(third), PROBLEM_NO_VOTE);
    assert_int_equal(troubles_of(leader), 0);
    nodes->node[leader].replica->reports.limits[leader].bytes_max = 1;
    assert_int_equal(troubles_of(leader), PROBLEM_FULL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_change_of_members_is_no_change_of_leader),
        TEST(a_leader_without_a_quorum_is_none_and_its_writes_fail),
        TEST(every_node_counts_keys_and_leases),
        TEST(health_checks_learn_of_replicas_and_of_the_quota),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
