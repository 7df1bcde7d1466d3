/*
 * Each fault that was asked for occurs. The cluster is replaced, and time is passed in.
 */
#include "loadtest/cluster/nemesis.h"

#include "loadtest/workload/runner.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { ALL_KINDS = PLAN_KILL | PLAN_PAUSE | PLAN_PARTITION };

static uint32_t active_kinds;
static uint32_t seen_kinds;

static void
set_fault(const struct cluster *cluster, uint32_t node, uint32_t kind, bool is_on)
{
    assert_true(node < cluster->count);
    assert_int_equal(active_kinds, is_on ? 0 : kind);
    active_kinds ^= kind;
    seen_kinds |= kind;
}

void cluster_kill(struct cluster *cluster, uint32_t node)
{
    set_fault(cluster, node, PLAN_KILL, true);
}

bool cluster_restart(struct cluster *cluster, uint32_t node)
{
    set_fault(cluster, node, PLAN_KILL, false);
    return true;
}

void cluster_pause(const struct cluster *cluster, uint32_t node, bool is_paused)
{
    set_fault(cluster, node, PLAN_PAUSE, is_paused);
}

void cluster_isolate(struct cluster *cluster, uint32_t node, bool is_partitioned)
{
    set_fault(cluster, node, PLAN_PARTITION, is_partitioned);
}

static uint32_t run(const struct plan *plan)
{
    static struct cluster cluster = {.count = 3};
    static struct nemesis nemesis;
    seen_kinds = 0;
    nemesis_init(&nemesis, &cluster, plan);
    for (uint64_t ms = RUNNER_TICK_MS - 1; ms < plan->duration_ms;
         ms += RUNNER_TICK_MS + 1) {
        nemesis_tick(&nemesis, ms * NS_PER_MS);
    }
    nemesis_stop(&nemesis, plan->duration_ms * NS_PER_MS);
    assert_int_equal(active_kinds, 0);
    return seen_kinds;
}

static void exactly_the_chosen_kinds_occur_in_short_and_long_runs(void **state)
{
    (void)state;
    struct plan plan = {.fault_every_ms = 2000, .fault_hold_ms = 1000};
    for (plan.faults = 0; plan.faults <= ALL_KINDS; plan.faults++) {
        for (plan.duration_ms = 200; plan.duration_ms <= 12000; plan.duration_ms += 10) {
            plan.seed++;
            assert_int_equal(run(&plan), plan.faults);
        }
    }
}

static void times_stay_as_given_if_each_kind_can_begin(void **state)
{
    (void)state;
    struct plan plan = {.faults = PLAN_KILL,
                        .fault_every_ms = 2000,
                        .fault_hold_ms = 60000,
                        .duration_ms = 10000};
    assert_int_equal(nemesis_timing_of(&plan).hold_ms, 60000);
    plan.faults = ALL_KINDS;
    assert_in_range(nemesis_timing_of(&plan).hold_ms, 3000, 3333);
    plan.fault_hold_ms = 1000;
    assert_int_equal(nemesis_timing_of(&plan).hold_ms, 1000);
    assert_int_equal(nemesis_timing_of(&plan).every_ms, 2000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(exactly_the_chosen_kinds_occur_in_short_and_long_runs),
        cmocka_unit_test(times_stay_as_given_if_each_kind_can_begin),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
