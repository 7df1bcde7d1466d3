/* When keys expire by the clock, through changes of leader and outages (T3, K1, K2). */
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum {
    TTL_MS = 4000,
    STEP_MS = 10,        // between two looks at the key
    LENGTHENS_MS = 1000, // a change of leader, at most
    ROUND_MS = 250,      // an idle election round, and a little more
};

static const char KEY[] = "lease";

/* Returns the time at which the write was sent. */
static uint64_t put_with_ttl(struct nodes *nodes, uint32_t seat)
{
    const struct request request = {
        .ticket = ++nodes->last_ticket,
        .timeout_ms = 1000,
        .command = {.op.number = OP_PUT,
                    .op.key = view_of_text(KEY),
                    .op.ttl_ms = TTL_MS},
    };
    uint64_t sent_ms = nodes->now_ms;
    nodes_request(nodes, seat, &request);
    assert_int_equal(nodes_await(nodes, request.ticket, 1000)->reply.result.status,
                     CS_CREATED);
    return sent_ms;
}

static bool has_key(const struct nodes *nodes, uint32_t seat)
{
    struct kv_item item;
    const struct kv *kv = replica_state(nodes->node[seat].replica);
    return kv_get(kv, view_of_text(KEY), &item) == CS_OK;
}

/* Returns the time at which the key is gone. */
static uint64_t await_expiry(struct nodes *nodes, uint32_t seat)
{
    uint64_t until_ms = nodes->now_ms + (uint64_t)2 * TTL_MS;
    while (has_key(nodes, seat)) {
        assert_true(nodes->now_ms < until_ms);
        nodes_run(nodes, STEP_MS);
    }
    return nodes->now_ms;
}

static struct nodes *start(uint32_t count, uint32_t *out_leader)
{
    struct nodes *nodes = nodes_new(count);
    *out_leader = nodes_run_until_led(nodes);
    nodes_run(nodes, ROUND_MS);
    return nodes;
}

static void a_key_expires_on_time_and_then_the_log_rests(void **state)
{
    (void)state;
    for (uint32_t count = 1; count <= 3; count += 2) {
        uint32_t leader = 0;
        struct nodes *nodes = start(count, &leader);
        uint64_t sent_ms = put_with_ttl(nodes, leader);
        assert_in_range(await_expiry(nodes, leader) - sent_ms, TTL_MS,
                        TTL_MS + 2 * STEP_MS);
        cs_slot applied = replica_applied(nodes->node[leader].replica);
        assert_in_range(applied, TTL_MS / 1000, 2 * TTL_MS / 1000 + 3);
        nodes_run(nodes, 2000);
        assert_int_equal(replica_applied(nodes->node[leader].replica), applied);
        nodes_free(&nodes);
    }
}

static void a_new_leader_lengthens_a_ttl_by_less_than_a_second(void **state)
{
    (void)state;
    for (uint64_t idle_ms = 2000; idle_ms < 3000; idle_ms += 170) {
        uint32_t leader = 0;
        struct nodes *nodes = start(3, &leader);
        uint64_t sent_ms = put_with_ttl(nodes, leader);
        nodes_run(nodes, idle_ms);
        uint64_t killed_ms = nodes->now_ms;
        nodes_kill(nodes, leader);
        leader = nodes_run_until_led(nodes);
        uint64_t least_ms = TTL_MS + (nodes->now_ms - killed_ms) - STEP_MS;
        assert_in_range(await_expiry(nodes, leader) - sent_ms, least_ms,
                        least_ms + LENGTHENS_MS);
        nodes_free(&nodes);
    }
}

static bool lose_all(void *context, const struct nodes_frame *frame)
{
    (void)context;
    (void)frame;
    return false;
}

static void time_without_a_quorum_does_not_count(void **state)
{
    (void)state;
    for (uint64_t outage_ms = 700; outage_ms < 6000; outage_ms += 1700) {
        uint32_t leader = 0;
        struct nodes *nodes = start(3, &leader);
        uint64_t sent_ms = put_with_ttl(nodes, leader);
        nodes_run(nodes, 1200);
        nodes->filter = lose_all;
        nodes_run(nodes, outage_ms);
        nodes->filter = nullptr;
        assert_in_range(await_expiry(nodes, leader) - sent_ms, TTL_MS + outage_ms,
                        TTL_MS + outage_ms + LENGTHENS_MS);
        nodes_free(&nodes);
    }
}

static void time_in_which_the_leader_stood_still_does_not_count(void **state)
{
    (void)state;
    uint32_t leader = 0;
    struct nodes *nodes = start(1, &leader);
    uint64_t sent_ms = put_with_ttl(nodes, leader);
    nodes->now_ms += TTL_MS;
    assert_in_range(await_expiry(nodes, leader) - sent_ms, 2 * TTL_MS,
                    2 * TTL_MS + ROUND_MS);
    nodes_free(&nodes);
}

static void time_stops_while_only_heartbeats_are_answered(void **state)
{
    (void)state;
    enum { OUTAGE_MS = 5000, NOTICED_MS = 1000 + 500 + ROUND_MS }; // a slot has stalled
    uint32_t leader = 0;
    struct nodes *nodes = start(3, &leader);
    uint64_t sent_ms = put_with_ttl(nodes, leader);
    for (uint32_t seat = 0; seat < 3; seat++) {
        nodes->node[seat].is_disk_held = seat != leader;
    }
    nodes_run(nodes, OUTAGE_MS);
    for (uint32_t seat = 0; seat < 3; seat++) {
        nodes->node[seat].is_disk_held = false;
    }
    assert_in_range(await_expiry(nodes, leader) - sent_ms,
                    TTL_MS + OUTAGE_MS - NOTICED_MS, TTL_MS + OUTAGE_MS);
    nodes_free(&nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_expires_on_time_and_then_the_log_rests),
        cmocka_unit_test(a_new_leader_lengthens_a_ttl_by_less_than_a_second),
        cmocka_unit_test(time_without_a_quorum_does_not_count),
        cmocka_unit_test(time_in_which_the_leader_stood_still_does_not_count),
        cmocka_unit_test(time_stops_while_only_heartbeats_are_answered),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
