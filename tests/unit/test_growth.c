/* Writes that would take the state past the smallest limit among the nodes (S9). */
#include "engine/paxos/core.h"
#include "engine/replica/internal.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum {
    LIMIT_BYTES = 1000,
    REPORT_MS = 1500, // until every node has told its limit
};

static char value[300]; // a text of 299 characters

/* Three nodes; one of them, which does not lead, has room for LIMIT_BYTES. */
static struct nodes *begin(uint32_t *out_leader, uint32_t *out_small)
{
    struct nodes *nodes = nodes_new(3);
    memset(value, 'x', sizeof value - 1);
    *out_leader = nodes_run_until_led(nodes);
    *out_small = (*out_leader + 1) % 3;
    struct reports *reports = &nodes->node[*out_small].replica->reports;
    reports->limits[*out_small].bytes_max = LIMIT_BYTES;
    nodes_run(nodes, REPORT_MS);
    return nodes;
}

static enum cs_status put(struct nodes *nodes, uint32_t seat, const char *key, int bytes)
{
    char text[sizeof value];
    (void)snprintf(text, sizeof text, "%.*s", bytes, value);
    return nodes_await(nodes, nodes_put(nodes, seat, key, text), 1000)
        ->reply.result.status;
}

static void only_writes_that_need_more_room_are_refused(void **state)
{
    (void)state;
    uint32_t leader = 0;
    uint32_t small = 0;
    struct nodes *nodes = begin(&leader, &small);
    const struct kv *kv = nodes->node[leader].replica->kv;
    uint32_t other = 3 - leader - small;
    assert_int_equal(put(nodes, leader, "a", 200), CS_CREATED);
    assert_int_equal(put(nodes, other, "b", 200), CS_CREATED);
    assert_int_equal(put(nodes, leader, "c", 200), CS_CREATED);
    nodes_run(nodes, 200); // until all have applied the same
    uint64_t bytes = kv_bytes(kv);
    assert_in_range(bytes, LIMIT_BYTES * 3 / 4, LIMIT_BYTES);
    for (uint32_t seat = 0; seat < 3; seat++) { // the leader and the others say the same
        uint64_t ticket = nodes_put(nodes, seat, "d", value + sizeof value / 3);
        const struct nodes_answer *answer = nodes_await(nodes, ticket, 1000);
        char expected[128];
        (void)snprintf(expected, sizeof expected,
                       "the data takes %llu bytes, and n%u allows at most 1000 ",
                       (unsigned long long)bytes, small + 1);
        assert_int_equal(answer->reply.result.status, CS_MEMORY_FULL);
        assert_non_null(strstr((const char *)answer->value.data, expected));
    }
    assert_int_equal(put(nodes, leader, "a", 299), CS_UPDATED); // just fits
    assert_int_equal(put(nodes, other, "b", 299), CS_MEMORY_FULL);
    assert_int_equal(put(nodes, other, "b", 200), CS_UPDATED);
    assert_int_equal(put(nodes, leader, "b", 1), CS_UPDATED);
    uint64_t removed = nodes_delete(nodes, leader, "a");
    assert_int_equal(nodes_await(nodes, removed, 1000)->reply.result.status, CS_DELETED);
    assert_int_equal(put(nodes, other, "d", 200), CS_CREATED);
    assert_true(kv_bytes(kv) <= LIMIT_BYTES);
    nodes_free(&nodes);
}

static bool is_refused_with(struct nodes *nodes, uint32_t seat, const char *words)
{
    const struct nodes_answer *answer =
        nodes_await(nodes, nodes_put(nodes, seat, "d", value), 1000);
    assert_int_equal(answer->reply.result.status, CS_MEMORY_FULL);
    return strstr((const char *)answer->value.data, words) != NULL;
}

static void the_refusal_names_the_setting_that_limits_the_data(void **state)
{
    (void)state;
    uint32_t leader = 0;
    uint32_t small = 0;
    struct nodes *nodes = begin(&leader, &small);
    struct replica_settings *settings = &nodes->node[leader].replica->settings;
    assert_int_equal(put(nodes, leader, "a", 299), CS_CREATED);
    assert_int_equal(put(nodes, leader, "b", 299), CS_CREATED);
    settings->quota_bytes = LIMIT_BYTES;
    assert_true(is_refused_with(nodes, leader, "--quota-backend-bytes allows"));
    settings->quota_bytes = 2 * LIMIT_BYTES;
    assert_true(is_refused_with(nodes, leader, "--quota-backend-bytes or the memory"));
    settings->state_bytes_max = LIMIT_BYTES;
    assert_false(is_refused_with(nodes, leader, "--quota-backend-bytes"));
    nodes_free(&nodes);
}

static void a_queue_of_small_writes_does_not_pass_the_limit(void **state)
{
    (void)state;
    enum { WRITES = 40 };
    uint32_t leader = 0;
    uint32_t small = 0;
    struct nodes *nodes = begin(&leader, &small);
    uint64_t tickets[WRITES];
    uint32_t counts[CS_STATUS_COUNT] = {0};
    for (int i = 0; i < WRITES; i++) {
        char key[16];
        (void)snprintf(key, sizeof key, "key-%d", i);
        tickets[i] = nodes_put(nodes, i % 2 == 0 ? leader : 3 - leader - small, key, "v");
        if (i % 8 == 0) {
            nodes_flush(nodes, leader); // some are proposed, and not applied yet
        }
    }
    nodes_run(nodes, 200);
    for (int i = 0; i < WRITES; i++) {
        counts[nodes_status_of(nodes, tickets[i])]++;
    }
    assert_int_equal(counts[CS_CREATED] + counts[CS_MEMORY_FULL], WRITES);
    assert_in_range(counts[CS_CREATED], 5, WRITES / 2);
    assert_true(kv_bytes(nodes->node[leader].replica->kv) <= LIMIT_BYTES);
    // Nothing is under way any more, so there is room up to the limit.
    int added = 0;
    char key[] = "a";
    while (put(nodes, leader, key, 1) == CS_CREATED) {
        key[0]++;
        added++;
    }
    uint64_t bytes = kv_bytes(nodes->node[leader].replica->kv);
    assert_in_range(bytes, LIMIT_BYTES - kv_growth_max(1, 2) + 1, LIMIT_BYTES);
    assert_true(added < WRITES);
    nodes_free(&nodes);
}

static void a_node_that_is_not_heard_sets_no_limit(void **state)
{
    (void)state;
    uint32_t leader = 0;
    uint32_t small = 0;
    struct nodes *nodes = begin(&leader, &small);
    assert_int_equal(put(nodes, leader, "a", 299), CS_CREATED);
    assert_int_equal(put(nodes, leader, "b", 299), CS_CREATED);
    assert_int_equal(put(nodes, leader, "c", 299), CS_MEMORY_FULL);
    uint64_t ask = nodes_ask(nodes, leader, OP_STATUS);
    const char *text = (const char *)nodes_answer_to(nodes, ask)->value.data;
    assert_non_null(strstr(text, "\"bytes_max\":1000,"));
    nodes_kill(nodes, small);
    nodes_run(nodes, 1000);
    assert_int_equal(put(nodes, leader, "c", 299), CS_CREATED);
    nodes_free(&nodes);
}

static void the_limit_of_a_disk_outlasts_a_restart_of_its_node(void **state)
{
    (void)state;
    uint32_t leader = 0;
    uint32_t small = 0;
    struct nodes *nodes = begin(&leader, &small);
    reports_set_disk(nodes->node[small].replica, LIMIT_BYTES - 1);
    nodes_run(nodes, 1000);
    assert_int_equal(put(nodes, leader, "a", 299), CS_CREATED);
    assert_int_equal(put(nodes, leader, "b", 299), CS_CREATED);
    nodes_kill(nodes, small);
    nodes_run(nodes, 59 * 1000);
    assert_int_equal(put(nodes, 3 - leader - small, "c", 299), CS_DISK_FULL);
    nodes_run(nodes, 3 * 1000);
    assert_int_equal(put(nodes, leader, "c", 299), CS_CREATED);
    nodes_free(&nodes);
}

static void a_node_that_restarts_unnoticed_is_told_the_limits_again(void **state)
{
    (void)state;
    uint32_t leader = 0;
    uint32_t small = 0;
    struct nodes *nodes = begin(&leader, &small);
    uint32_t other = 3 - leader - small;
    struct replica *replica = nodes->node[other].replica;
    // The traces of a restart: it has forgotten the limit, and its peer knows an earlier boot.
    replica->reports.limits[small].bytes_max = UINT64_MAX;
    replica->reports.reported_mask = 0;
    nodes->node[small].replica->reports.boots[other]--;
    nodes_run(nodes, 500);
    assert_int_equal(replica_state_limit(replica).bytes_max, LIMIT_BYTES);
    nodes_free(&nodes);
}

static void confine(struct nodes *nodes, uint32_t seat)
{
    nodes->node[seat].replica->space.budget.is_confined = true;
    reports_set_disk(nodes->node[seat].replica, LIMIT_BYTES - 1);
    nodes_run(nodes, 1000);
}

static void a_filled_volume_limits_the_state_only_if_a_quorum_needs_it(void **state)
{
    (void)state;
    uint32_t leader = 0;
    uint32_t small = 0;
    struct nodes *nodes = begin(&leader, &small);
    uint32_t other = 3 - leader - small;
    const struct replica *replica = nodes->node[leader].replica;
    confine(nodes, small);
    assert_true(replica_state_limit(replica).bytes_max > LIMIT_BYTES);
    nodes_kill(nodes, other);
    nodes_run(nodes, 3000);
    assert_int_equal(replica_state_limit(replica).bytes_max, LIMIT_BYTES - 1);
    nodes_free(&nodes);

    nodes = begin(&leader, &small);
    confine(nodes, small);
    confine(nodes, 3 - leader - small);
    assert_int_equal(put(nodes, leader, "a", 299), CS_CREATED);
    assert_int_equal(put(nodes, leader, "b", 299), CS_CREATED);
    assert_int_equal(put(nodes, leader, "c", 299), CS_DISK_FULL);
    nodes_free(&nodes);
}

/* Sets the limit of a node's memory or disk, as a restart would. */
static void
set_limit(struct nodes *nodes, uint32_t seat, uint64_t bytes, bool is_for_disk)
{
    struct replica *replica = nodes->node[seat].replica;
    replica->settings.state_bytes_max = is_for_disk ? 0 : bytes;
    reports_set_disk(replica, is_for_disk ? bytes : UINT64_MAX);
    nodes_run(nodes, 1000);
}

static void
a_voter_that_cannot_hold_the_data_stops_writes_only_if_it_is_needed(void **state)
{
    (void)state;
    for (int is_for_disk = 0; is_for_disk < 2; is_for_disk++) {
        uint32_t leader = 0;
        uint32_t small = 0;
        struct nodes *nodes = begin(&leader, &small);
        uint32_t other = 3 - leader - small;
        enum cs_status full = is_for_disk ? CS_DISK_FULL : CS_MEMORY_FULL;
        assert_int_equal(put(nodes, leader, "a", 299), CS_CREATED);
        assert_int_equal(put(nodes, leader, "b", 299), CS_CREATED);
        uint64_t bytes = kv_bytes(nodes->node[leader].replica->kv);
        set_limit(nodes, small, bytes - 10, is_for_disk); // it is at its quota
        assert_int_equal(put(nodes, other, "c", 1), full);
        set_limit(nodes, small, bytes / 2, is_for_disk);
        assert_int_equal(put(nodes, other, "c", 1), CS_CREATED);
        nodes_kill(nodes, other);
        nodes_run(nodes, 3000);
        assert_int_equal(put(nodes, leader, "d", 1), full);
        nodes_free(&nodes);
    }
}

/* A put with a life time: from a follower it comes to the leader in the form of a txn. */
static enum cs_status put_with_life(struct nodes *nodes, uint32_t seat, const char *key)
{
    const struct request request = {.ticket = ++nodes->last_ticket,
                                    .command = {.op.number = OP_PUT,
                                                .op.key = view_of_text(key),
                                                .op.value = view_of_text(value),
                                                .op.ttl_ms = 60000},
                                    .timeout_ms = 1000};
    nodes_request(nodes, seat, &request);
    return nodes_await(nodes, request.ticket, 1000)->reply.result.status;
}

static void a_txn_needs_room_for_its_values(void **state)
{
    (void)state;
    uint32_t leader = 0;
    uint32_t small = 0;
    struct nodes *nodes = begin(&leader, &small);
    uint32_t other = 3 - leader - small;
    assert_int_equal(put_with_life(nodes, other, "a"), CS_CREATED);
    assert_int_equal(put(nodes, leader, "b", 299), CS_CREATED);
    assert_int_equal(put_with_life(nodes, leader, "c"), CS_MEMORY_FULL);
    assert_int_equal(put_with_life(nodes, other, "c"), CS_MEMORY_FULL);
    assert_int_equal(put_with_life(nodes, other, "a"), CS_UPDATED);
    replica_on_space(nodes->node[leader].replica, "it is full");
    assert_int_equal(put_with_life(nodes, other, "c"), CS_DISK_FULL);
    assert_int_equal(put_with_life(nodes, other, "a"), CS_UPDATED); // a renewal
    struct request touch = {
        .ticket = ++nodes->last_ticket,
        .command = {.op.number = OP_TOUCH, .op.key = view_of_text("a")},
        .timeout_ms = 1000};
    nodes_request(nodes, other, &touch);
    assert_int_equal(nodes_await(nodes, touch.ticket, 1000)->reply.result.status, CS_OK);
    nodes_free(&nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_writes_that_need_more_room_are_refused),
        cmocka_unit_test(the_refusal_names_the_setting_that_limits_the_data),
        cmocka_unit_test(a_queue_of_small_writes_does_not_pass_the_limit),
        cmocka_unit_test(a_node_that_is_not_heard_sets_no_limit),
        cmocka_unit_test(a_node_that_restarts_unnoticed_is_told_the_limits_again),
        cmocka_unit_test(the_limit_of_a_disk_outlasts_a_restart_of_its_node),
        cmocka_unit_test(a_filled_volume_limits_the_state_only_if_a_quorum_needs_it),
        cmocka_unit_test(
            a_voter_that_cannot_hold_the_data_stops_writes_only_if_it_is_needed),
        cmocka_unit_test(a_txn_needs_room_for_its_values),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
