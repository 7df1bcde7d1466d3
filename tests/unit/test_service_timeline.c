#include "engine/service/times/timeline.h"

#include "base/digest.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SEEDS = 300, STEPS = 3000, SECONDS = 4096, BEGIN_S = 1000, CLUSTER = 7 };

/* The model has a row for each second and for each revision. */
struct world {
    uint64_t chance;
    struct timeline timeline;
    struct timeline_sample now;
    uint64_t lag_until_ms;
    uint32_t shown_count[SECONDS];
    uint64_t revision_at[SECONDS]; // 0: the node was not caught up
    uint64_t second_of[STEPS + 2];
    bool was_dated[STEPS + 2];
};

static uint64_t draw(struct world *world, uint64_t bound)
{
    world->chance = digest_64(&world->chance, sizeof world->chance, 1);
    return world->chance % bound;
}

static void reload(struct timeline *timeline)
{
    struct cs_buffer file = {};
    timeline_pack(timeline, CLUSTER, &file);
    timeline_fini(timeline);
    assert_true(timeline_unpack(timeline, CLUSTER, view_of_buffer(&file)));
    buffer_fini(&file);
}

static void restart(struct timeline *timeline)
{
    timeline_seal(timeline);
    reload(timeline);
}

static void pass_time(struct world *world, uint64_t ms)
{
    struct timeline_sample *now = &world->now;
    for (uint64_t s = now->wall_ms / 1000 + 1; s * 1000 <= now->wall_ms + ms; s++) {
        assert_true(s < SECONDS);
        world->shown_count[s]++;
        world->revision_at[s] =
            now->wall_ms + ms - now->confirmed_ms <= 1000 ? now->revision : 0;
    }
    now->wall_ms += ms;
    now->steady_ms += ms;
}

static void take_step(struct world *world)
{
    struct timeline_sample *now = &world->now;
    uint64_t long_ms = 1001 + draw(world, 9000);
    switch (draw(world, 500)) {
    case 0:
        now->wall_ms += long_ms;
        break;
    case 1:
        now->wall_ms -= draw(world, long_ms);
        break;
    case 2:
        restart(&world->timeline);
        now->wall_ms += long_ms - 3000;
        now->confirmed_ms = 0;
        break;
    case 3:
        world->lag_until_ms = now->steady_ms + long_ms;
        break;
    case 4: // a freeze
        pass_time(world, long_ms);
        break;
    default:
        pass_time(world, draw(world, 400));
        if (draw(world, 5) == 0) {
            world->second_of[++now->revision] = now->wall_ms / 1000;
        }
    }
    if (now->steady_ms >= world->lag_until_ms) {
        now->confirmed_ms = now->wall_ms - draw(world, 300);
    }
    timeline_add(&world->timeline, now);
    world->was_dated[now->revision] |=
        timeline_find_time(&world->timeline, now->revision) != 0;
}

static enum timeline_verdict check_second(const struct world *world, uint64_t s)
{
    const struct timeline_match match = timeline_find_revision(&world->timeline, s);
    enum timeline_verdict expected = s > world->now.wall_ms / 1000 ? TIMELINE_FUTURE
                                     : world->shown_count[s] > 1   ? TIMELINE_AMBIGUOUS
                                     : world->revision_at[s] > 0   ? TIMELINE_KNOWN
                                                                   : TIMELINE_GAP;
    assert_int_equal(match.verdict, expected);
    assert_int_equal(match.revision,
                     expected == TIMELINE_KNOWN ? world->revision_at[s] : 0);
    return expected;
}

static void the_table_agrees_with_a_model_through_lag_steps_and_restarts(void **state)
{
    (void)state;
    static struct world world;
    uint32_t verdicts = 0;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world =
            (struct world){.chance = seed,
                           .now = {.wall_ms = BEGIN_S * UINT64_C(1000), .revision = 1}};
        timeline_add(&world.timeline, &world.now);
        for (int i = 0; i < STEPS; i++) {
            take_step(&world);
            (void)check_second(&world, world.now.wall_ms / 1000);
        }
        for (uint64_t s = 1; s < SECONDS; s++) {
            verdicts |= 1u << check_second(&world, s);
        }
        uint64_t dated_count = 0;
        for (uint64_t revision = 1; revision <= world.now.revision; revision++) {
            uint64_t time_s = timeline_find_time(&world.timeline, revision);
            assert_true(time_s == 0 || time_s == world.second_of[revision]);
            assert_true(time_s != 0 || !world.was_dated[revision]);
            dated_count += time_s != 0;
        }
        assert_true(dated_count > world.now.revision * 3 / 4);
        timeline_fini(&world.timeline);
    }
    assert_int_equal(verdicts, 0xf);
}

static void add(struct timeline *timeline, uint64_t s, uint64_t revision, uint64_t oldest)
{
    timeline_add(timeline, &(struct timeline_sample){s * 1000, s * 1000, revision,
                                                     s * 1000, oldest});
}

static void a_busy_table_is_bounded_and_reaches_as_far_as_the_history(void **state)
{
    (void)state;
    static const struct {
        uint64_t history_s;
        uint64_t reach_s;
        uint64_t spans_max;
    } CASES[] = {{300, 86400, TIMELINE_SPANS_KEPT},
                 {86400, 86400, 100000},
                 {UINT32_MAX, 864000, TIMELINE_SPANS_MAX}};
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        struct timeline timeline = {};
        for (uint64_t s = 1; s < 1300000; s++) {
            add(&timeline, s, s, s > CASES[i].history_s ? s - CASES[i].history_s : 0);
            assert_true(timeline.spans.bytes <=
                        CASES[i].spans_max * sizeof(struct timeline_span));
            if (s > CASES[i].reach_s && s % 97 == 0) {
                uint64_t past_s = s - CASES[i].reach_s;
                assert_int_equal(timeline_find_revision(&timeline, past_s + 1).revision,
                                 past_s);
            }
        }
        assert_int_equal(timeline_find_revision(&timeline, 5).verdict, TIMELINE_GAP);
        assert_int_equal(timeline_find_time(&timeline, 5), 0);
        timeline_fini(&timeline);
    }
}

static void the_oldest_runs_are_dropped(void **state)
{
    (void)state;
    struct timeline timeline = {};
    for (uint64_t run = 1; run <= 1000; run++) {
        add(&timeline, 10 * run, run, 0);
        add(&timeline, 10 * run + 1, run, 0);
        restart(&timeline);
    }
    add(&timeline, 20000, 1000, 0);
    for (uint64_t run = 1; run <= 1000; run++) {
        assert_int_equal(timeline_find_revision(&timeline, 10 * run + 1).revision,
                         run > 1002 - TIMELINE_RUNS_MAX ? run : 0);
    }
    timeline_fini(&timeline);
}

static void a_revision_that_falls_voids_the_table(void **state)
{
    (void)state;
    struct timeline timeline = {};
    add(&timeline, 1, 9, 0);
    add(&timeline, 2, 9, 0);
    restart(&timeline);
    add(&timeline, 5, 8, 0);
    assert_int_equal(timeline_find_revision(&timeline, 2).verdict, TIMELINE_GAP);
    timeline_fini(&timeline);
}

static void a_file_that_is_cut_damaged_or_foreign_is_void(void **state)
{
    (void)state;
    struct timeline timeline = {};
    struct cs_buffer file = {};
    for (uint64_t s = 1; s < 5; s++) {
        add(&timeline, s, s, 0);
    }
    timeline_pack(&timeline, CLUSTER, &file);
    timeline_fini(&timeline);
    assert_false(timeline_unpack(&timeline, CLUSTER + 1, view_of_buffer(&file)));
    for (size_t i = 0; i < file.bytes; i++) {
        assert_false(timeline_unpack(&timeline, CLUSTER, view_of(file.data, i)));
        file.data[i] ^= 1;
        assert_false(timeline_unpack(&timeline, CLUSTER, view_of_buffer(&file)));
        file.data[i] ^= 1;
    }
    assert_int_equal(timeline.run_count + timeline.spans.bytes, 0);
    buffer_fini(&file);
}

static void the_seconds_after_the_last_save_are_a_gap(void **state)
{
    (void)state;
    struct timeline timeline = {};
    for (uint64_t s = 1; s <= 3; s++) {
        add(&timeline, s, 9, 0);
    }
    reload(&timeline);
    add(&timeline, 100, 10, 0);
    assert_int_equal(timeline_find_revision(&timeline, 50).verdict, TIMELINE_GAP);
    assert_int_equal(timeline_find_revision(&timeline, 50).before_s, 3);
    assert_int_equal(timeline_find_time(&timeline, 10), 0);
    timeline_fini(&timeline);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_table_agrees_with_a_model_through_lag_steps_and_restarts),
        cmocka_unit_test(a_busy_table_is_bounded_and_reaches_as_far_as_the_history),
        cmocka_unit_test(the_seconds_after_the_last_save_are_a_gap),
        cmocka_unit_test(the_oldest_runs_are_dropped),
        cmocka_unit_test(a_revision_that_falls_voids_the_table),
        cmocka_unit_test(a_file_that_is_cut_damaged_or_foreign_is_void),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
