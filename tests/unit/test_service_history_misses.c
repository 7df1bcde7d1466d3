/* Requests for revisions that the history has dropped: their count, and when they warn. */
#include "base/limits.h"
#include "engine/kv/state.h"
#include "engine/replica/internal.h"
#include "engine/service/state.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void write_much(struct nodes *nodes)
{
    for (int i = 0; i < 100; i++) {
        (void)nodes_await(nodes, nodes_put(nodes, 0, "k", "a value of some length"),
                          1000);
    }
}

/* Its history holds fewer than 100 changes. */
static struct nodes *begin(const char *etcd_url)
{
    struct nodes *nodes = nodes_new(1);
    kv_keep_history(nodes->node[0].replica->kv,
                    (struct history_limits){.bytes_max = 2048});
    (void)nodes_run_until_led(nodes);
    nodes->node[0].service->settings.etcd_url = etcd_url;
    write_much(nodes);
    return nodes;
}

static enum cs_status read_at(struct nodes *nodes, uint64_t revision)
{
    const struct request request = {
        .ticket = ++nodes->last_ticket,
        .command.op = {.number = OP_GET, .key = view_of_text("k")},
        .past.revision = revision,
        .timeout_ms = 1000};
    nodes_request(nodes, 0, &request);
    return nodes_await(nodes, request.ticket, 1000)->reply.result.status;
}

static bool shows(struct nodes *nodes, uint32_t operation, const char *text)
{
    const struct nodes_answer *answer =
        nodes_answer_to(nodes, nodes_ask(nodes, 0, operation));
    return strstr((const char *)answer->value.data, text) != nullptr;
}

static bool warns(struct nodes *nodes)
{
    return shows(nodes, OP_STATUS, "Raise server/limits/history");
}

static void a_short_history_warns_only_while_clients_miss(void **state)
{
    (void)state;
    struct nodes *nodes = begin("http://n1");
    assert_int_equal(read_at(nodes, 99), CS_OK);
    assert_int_equal(read_at(nodes, 999), CS_FUTURE_REVISION);
    assert_false(warns(nodes));
    assert_int_equal(read_at(nodes, 1), CS_CHANGES_LOST);
    assert_true(warns(nodes));
    assert_true(
        shows(nodes, OP_METRICS, "\nconsens_history_misses_total{kind=\"read\"} 1\n"));
    nodes_run(nodes, LIMIT_HISTORY_MS);
    assert_true(shows(nodes, OP_STATUS, "\"age_seconds\":300,"));
    write_much(nodes);
    assert_false(warns(nodes));
    assert_int_equal(read_at(nodes, 2), CS_CHANGES_LOST); // older than five minutes
    assert_false(warns(nodes));
    assert_int_equal(read_at(nodes, 101), CS_CHANGES_LOST);
    assert_true(warns(nodes));
    assert_true(shows(nodes, OP_STATUS, "\"misses\":3"));
    nodes_free(&nodes);
}

static void a_node_without_the_etcd_port_only_counts(void **state)
{
    (void)state;
    struct nodes *nodes = begin(nullptr);
    assert_int_equal(read_at(nodes, 1), CS_CHANGES_LOST);
    assert_true(shows(nodes, OP_STATUS, "\"misses\":1"));
    assert_false(warns(nodes));
    nodes_free(&nodes);
}

static void a_compacted_revision_is_no_miss(void **state)
{
    (void)state;
    struct nodes *nodes = begin("http://n1");
    struct replica *replica = nodes->node[0].replica;
    struct history_misses *misses = &nodes->node[0].service->responder.misses;
    replica->kv->compacted_revisions = 10 + 1;
    for (uint64_t revision = 1; revision <= 10; revision++) {
        history_misses_note(misses, replica, MISS_READ, revision);
        history_misses_note(misses, replica, MISS_WATCH,
                            revision - 1); // it starts at `revision`
    }
    assert_int_equal(misses->counts[MISS_READ], 1);
    assert_int_equal(misses->counts[MISS_WATCH], 1);
    nodes_free(&nodes);
}

static const struct nodes *clocked;
static uint64_t skipped_ms;

static uint64_t wall_us(void)
{
    return (clocked->now_ms + skipped_ms) * 1000;
}

static void the_reach_is_that_of_reads(void **state)
{
    (void)state;
    struct nodes *nodes = begin(nullptr);
    assert_true(shows(nodes, OP_STATUS, "\"history_since\":null"));
    clocked = nodes;
    skipped_ms = 3600500 - nodes->now_ms;
    nodes->node[0].service->reads.times.wall_us = wall_us;
    nodes_run(nodes, 17000);
    assert_true(shows(nodes, OP_STATUS, "\"history_since\":\"1970-01-01T01:00:01Z"));
    char large[4096] = {};
    memset(large, 'x', sizeof large - 1);
    (void)nodes_await(nodes, nodes_put(nodes, 0, "k", large), 1000);
    (void)nodes_await(nodes, nodes_put(nodes, 0, "other", "v"), 1000);
    (void)nodes_await(nodes, nodes_delete(nodes, 0, "k"), 1000);
    nodes_run(nodes, 5000);
    assert_int_equal(read_at(nodes, 102), CS_CHANGES_LOST);
    assert_true(shows(nodes, OP_STATUS, "\"age_seconds\":0,\"oldest_revision\":103"));
    assert_true(shows(nodes, OP_STATUS, "\"history_since\":\"1970-01-01T01:00:18Z"));
    (void)nodes_await(nodes, nodes_put(nodes, 0, "k", "v"), 1000);
    nodes_run(nodes, 1000);
    skipped_ms += 600000; // as in a downtime, which log time omits
    nodes_run(nodes, 1000);
    assert_true(shows(nodes, OP_STATUS, "\"age_seconds\":601,"));
    nodes_free(&nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_short_history_warns_only_while_clients_miss),
        cmocka_unit_test(a_node_without_the_etcd_port_only_counts),
        cmocka_unit_test(the_reach_is_that_of_reads),
        cmocka_unit_test(a_compacted_revision_is_no_miss),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
