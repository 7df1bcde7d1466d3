/* The file `times`: a loss of power costs at most the last minute, and a stop nothing (H7). */
#include "engine/service/state.h"
#include "node/start/boot.h"
#include "support/disk.h"
#include "unit/support/nodes.h"

#include <errno.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { MINUTE_S = 60, CALLS_MAX = 10, SEEDS = 4 };

static struct nodes *nodes;
static struct sim_disk *disk;
static struct engine engine;

static uint64_t wall_us(void)
{
    return (1000000 + nodes->now_ms) * 1000;
}

static void run(uint32_t seconds)
{
    for (uint32_t i = 0; i < seconds; i++) {
        nodes_run(nodes, 1000);
        do {
            times_file_tick(&engine, nodes->now_ms);
        } while (engine.times_file.writer.task != nullptr && sched_yield() == 0);
    }
}

/* Returns the second of the write. */
static uint64_t put(void)
{
    (void)nodes_await(nodes, nodes_put(nodes, 0, "k", "v"), 1000);
    return wall_us() / 1000000;
}

static void begin(uint64_t seed)
{
    nodes = nodes_new(1);
    disk = sim_disk_new(seed, 1 << 20);
    memset(&engine, 0, sizeof engine);
    engine.files = sim_disk_files(disk);
    engine.replica = nodes->node[0].replica;
    engine.service = nodes->node[0].service;
    engine.service->reads.times.wall_us = wall_us;
    (void)nodes_run_until_led(nodes);
    run(2);
}

static void end(void)
{
    nodes_free(&nodes);
    sim_disk_destroy(&disk);
}

static uint64_t time_after_crash(uint64_t revision)
{
    sim_disk_restart(disk);
    sim_disk_crash(disk);
    timeline_fini(service_timeline(engine.service));
    times_file_load(&engine);
    return timeline_find_time(service_timeline(engine.service), revision);
}

static void a_crash_at_any_call_of_a_save_keeps_the_earlier_times(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < (uint64_t)CALLS_MAX * SEEDS; seed++) {
        begin(seed);
        const uint64_t first_s = put();
        run(MINUTE_S);
        const uint64_t last_s = put();
        sim_disk_crash_after(disk, seed / SEEDS);
        times_file_save(&engine);
        const bool is_cut = sim_disk_is_off(disk);
        assert_true(!is_cut || seed / SEEDS < CALLS_MAX - 1);
        assert_int_equal(time_after_crash(1), first_s);
        const uint64_t found_s = time_after_crash(2);
        assert_true(found_s == last_s || (is_cut && found_s == 0));
        end();
    }
}

static void a_failed_save_is_repeated_and_idle_seconds_survive(void **state)
{
    (void)state;
    begin(1);
    run(MINUTE_S);
    sim_disk_fail_next(disk, SIM_DISK_WRITE, 0, ENOSPC);
    const uint64_t written_s = put();
    run(MINUTE_S);
    assert_true(sim_disk_has_failed(disk));
    run(3 * MINUTE_S);
    const uint64_t idle_s = put() - MINUTE_S;
    assert_int_equal(time_after_crash(1), written_s);
    run(1);
    const struct timeline *timeline = service_timeline(engine.service);
    assert_int_equal(timeline_find_revision(timeline, idle_s).revision, 1);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_crash_at_any_call_of_a_save_keeps_the_earlier_times),
        cmocka_unit_test(a_failed_save_is_repeated_and_idle_seconds_survive),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
