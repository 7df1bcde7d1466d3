/* A node that is up to date reports a small lag, also where heartbeats cannot prove that (R4). */
#include "engine/service/state.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { LAG_MAX_MS = 700, RUN_MS = 3000 };

static struct nodes *nodes;
static uint32_t leader;

static int start(void **state)
{
    (void)state;
    nodes = nodes_new(5);
    leader = nodes_run_until_led(nodes);
    nodes_run(nodes, 500);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

static void expect_small_lags(uint32_t run_ms)
{
    for (uint32_t ms = 0; ms < run_ms; ms++) {
        nodes_run(nodes, 1);
        for (uint32_t seat = 0; seat < nodes->count; seat++) {
            assert_in_range(replica_lag_ms(nodes->node[seat].replica), 0, LAG_MAX_MS);
        }
    }
}

static bool is_of_leader(void *context, const struct nodes_frame *frame)
{
    (void)context;
    return frame->from == leader || frame->to == leader;
}

static void a_follower_that_hears_only_the_leader_stays_current(void **state)
{
    (void)state;
    nodes->filter = is_of_leader;
    expect_small_lags(RUN_MS);
}

static void a_write_that_no_quorum_stores_makes_no_node_lag(void **state)
{
    (void)state;
    for (uint32_t seat = 0; seat < nodes->count; seat++) {
        nodes->node[seat].is_disk_held = seat != leader;
    }
    (void)nodes_put(nodes, leader, "k", "v");
    expect_small_lags(
        900); // the stall time would end the ballot, and with it all reads (R2)
}

static void an_idle_cluster_needs_no_barrier(void **state)
{
    (void)state;
    const struct barrier *barrier = &nodes->node[(leader + 1) % 5].service->barrier;
    const uint64_t asked_id = barrier->asked_id;
    expect_small_lags(RUN_MS);
    assert_int_equal(barrier->asked_id, asked_id);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_follower_that_hears_only_the_leader_stays_current),
        TEST(a_write_that_no_quorum_stores_makes_no_node_lag),
        TEST(an_idle_cluster_needs_no_barrier),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
