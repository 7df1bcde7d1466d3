// What an engine says of itself to Prometheus.
#include "engine/replica/internal.h"
#include "engine/service/state.h"
#include "front/zmq/router.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static void
assert_line(struct nodes *nodes, uint32_t seat, const char *line, bool is_there)
{
    uint64_t ask = nodes_ask(nodes, seat, OP_METRICS);
    assert_int_equal(nodes_status_of(nodes, ask), CS_OK);
    const char *text = (const char *)nodes_answer_to(nodes, ask)->reply.result.value.data;
    bool is_found = strstr(text, line) != NULL;
    if (is_found != is_there) {
        fail_msg("%s: %s\n%s", is_there ? "missing" : "unexpected", line, text);
    }
}

static void a_node_tells_how_its_cluster_is(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    uint32_t leader = nodes_run_until_led(nodes);
    uint32_t away = (leader + 1) % 3;
    char line[64];
    (void)nodes_await(nodes, nodes_put(nodes, leader, "k", "v"), 1000);
    nodes_run(nodes, 500);
    (void)snprintf(line, sizeof line, "\nconsens_peer_heard{peer=\"n%u\"} 1\n", away + 1);
    assert_line(nodes, leader, line, true);
    assert_line(nodes, leader, "\nconsens_is_leader 1\n", true);
    assert_line(nodes, leader, "\nconsens_ready 1\n", true);
    assert_line(nodes, leader, "\nconsens_keys 1\n", true);
    assert_line(nodes, leader, "\nconsens_warnings 0\n", true);
    assert_line(nodes, leader, "\nconsens_failures_tolerated 1\n", true);
    assert_line(nodes, away, "\nconsens_is_leader 0\n", true);
    nodes_kill(nodes, away);
    (void)nodes_await(nodes, nodes_put(nodes, leader, "k", "w"), 1000);
    nodes_run(nodes, 1000);
    assert_line(nodes, leader, line, false);
    assert_line(nodes, leader, "\nconsens_warnings 1\n", true);
    assert_line(nodes, leader, "\nconsens_failures_tolerated 0\n", true);
    (void)snprintf(line, sizeof line, "\nconsens_peer_lag_slots{peer=\"n%u\"} 1\n",
                   away + 1);
    assert_line(nodes, leader, line, true);
    (void)snprintf(line, sizeof line, "\nconsens_peer_heard{peer=\"n%u\"} 0\n", away + 1);
    assert_line(nodes, leader, line, true);
    nodes_free(&nodes);
}

static void a_node_tells_of_its_snapshots(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    struct replica *replica = nodes->node[0].replica;
    assert_line(nodes, 0, "\nconsens_snapshots_total 0\n", true);
    assert_line(nodes, 0, "\nconsens_snapshot_slot 0\n", true);
    assert_line(nodes, 0, "consens_snapshot_age_seconds", false);
    replica->saving.base.slot = 41;
    replica->saving.base_ms = replica->now_ms;
    replica->saving.compacted = 30;
    nodes_run(nodes, 2500);
    assert_line(nodes, 0, "\nconsens_snapshot_slot 41\n", true);
    assert_line(nodes, 0, "\nconsens_snapshot_age_seconds 2.", true);
    assert_line(nodes, 0, "\nconsens_log_first_slot 31\n", true);
    nodes_free(&nodes);
}

static void a_node_without_a_quorum_answers(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(3);
    nodes_kill(nodes, 1);
    nodes_kill(nodes, 2);
    nodes_run(nodes, 2000);
    assert_line(nodes, 0, "\nconsens_ready 0\n", true);
    assert_line(nodes, 0, "consens_lag_seconds", false);
    nodes_free(&nodes);
}

static void answers_are_told_by_operation_and_code(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    struct traffic *traffic = calloc(1, sizeof *traffic);
    assert_non_null(traffic);
    traffic->answers[OP_PUT][CS_CREATED] = 7;
    traffic->answers[0][CS_MALFORMED] = 2;
    traffic->answers[OP_GET][CS_NOT_FOUND] = 1;
    traffic->answers[OP_TXN][CS_PRECONDITION] = 1;
    traffic->answers[OP_LEASE_RENEW][CS_NO_QUORUM] = 3;
    traffic->answers[OP_INCR][CS_UNKNOWN] = 4;
    traffic->answers[OP_STATUS][CS_OK] = traffic->answers[OP_READY][CS_NO_QUORUM] = 100;
    traffic_count_failure(OP_PUT, CS_OVERLOADED);
    traffic_count_failure(OP_PUT, CS_UNKNOWN);
    traffic_count_failure(OP_READY, CS_STARTING);
    timings_add(&traffic->timings[OP_GET], 300);
    nodes->node[0].service->settings.traffic = traffic;
    assert_line(nodes, 0,
                "\nconsens_requests_total{operation=\"unreadable\",code=\"malformed\"} 2"
                "\nconsens_requests_total{operation=\"put\",code=\"created\"} 7\n",
                true);
    assert_line(nodes, 0, "total{operation=\"delete\"", false);
    assert_line(nodes, 0,
                "\nconsens_request_outcomes_total{outcome=\"served\"} 9"
                "\nconsens_request_outcomes_total{outcome=\"refused\"} 6"
                "\nconsens_request_outcomes_total{outcome=\"unknown\"} 5\n",
                true);
    assert_line(nodes, 0,
                "\nconsens_request_duration_seconds_bucket{operation=\"get\","
                "le=\"0.0005\"} 1\n",
                true);
    nodes_free(&nodes);
    free(traffic);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_tells_how_its_cluster_is),
        cmocka_unit_test(a_node_tells_of_its_snapshots),
        cmocka_unit_test(a_node_without_a_quorum_answers),
        cmocka_unit_test(answers_are_told_by_operation_and_code),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
