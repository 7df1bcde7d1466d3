/*
 * Where the revisions and session numbers of a cluster that begins with a backup start (C10).
 */
#include "engine/replica/origin.h"
#include "unit/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SECOND_US ((uint64_t)1000 * 1000)
#define DAY_US    (86400 * SECOND_US)
#define NOW_US    (1800000000 * SECOND_US)
#define YEAR_US   (365 * DAY_US)
#define DIGITS_14 (100000 * BILLION) // the first number with more
#define BILLION   ((uint64_t)1000 * 1000 * 1000)

struct attempt {
    uint64_t revision; // of the file
    uint64_t wall_us;
    uint64_t chance;
};

struct start {
    uint64_t revision;
    uint64_t session;
};

static struct start begin(struct attempt attempt)
{
    const struct cs_digest file = {.high = attempt.revision, .low = 1};
    const struct paxos_id random = {.high = attempt.chance * 0x9e3779b97f4a7c15u,
                                    .low = attempt.chance * 0xc2b2ae3d27d4eb4fu};
    const struct command open = {.op.number = OP_SESSION};
    struct paxos_id origin = origin_of(file, "", ORIGIN_JUMP_BY_CLOCK);
    struct paxos_id id =
        origin_draw_successor((struct paxos_id){}, false, attempt.wall_us, random);
    struct response response;
    struct kv *kv = kv_new();
    assert_true(origin_is_one(origin));
    assert_false(origin_is_one(id));
    kv_leave_cluster(kv, attempt.revision, 0);
    origin_enter_cluster(kv, id);
    struct start start = {.revision = kv_revision(kv)};
    kv_apply(kv, &open, 1, &response);
    start.session = response.session;
    kv_destroy(&kv);
    assert_true(start.revision > attempt.revision);
    return start;
}

static uint64_t distance(uint64_t left, uint64_t right)
{
    return left > right ? left - right : right - left;
}

static void a_later_attempt_begins_above_all_revisions_of_an_earlier_one(void **state)
{
    (void)state;
    uint64_t restored = begin((struct attempt){.wall_us = NOW_US - DAY_US}).revision;
    const uint64_t files[] = {17, restored + 17};
    for (size_t i = 0; i < 2; i++) {
        struct attempt attempt = {.revision = files[i], .wall_us = NOW_US, .chance = 1};
        struct start first = begin(attempt);
        attempt.wall_us += 10 * SECOND_US;
        attempt.chance = 2;
        struct start second = begin(attempt);
        assert_int_equal(second.revision - first.revision, 1000 * 1000);
        assert_true(distance(first.session, second.session) > BILLION);
    }
}

static void restores_of_one_file_at_one_time_are_different_clusters(void **state)
{
    (void)state;
    const struct start first = begin((struct attempt){17, NOW_US, .chance = 1});
    const struct start second = begin((struct attempt){17, NOW_US, .chance = 2});
    assert_true(distance(first.session, second.session) > BILLION);
}

// The clock is at 6.4 * 10^12. The larger ones were restored by 0.10.0, or with a chosen jump.
static const uint64_t STATES[] = {0,
                                  17,
                                  6000 * BILLION,
                                  7000 * BILLION,
                                  60000 * BILLION,
                                  99000 * BILLION,
                                  DIGITS_14,
                                  130000 * BILLION,
                                  ORIGIN_REVISION_MAX};

static void the_next_revision_rises_with_the_clock_from_any_state(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof STATES / sizeof *STATES; i++) {
        uint64_t last = STATES[i];
        for (uint64_t us = NOW_US; us < NOW_US + 30 * DAY_US; us += DAY_US) {
            uint64_t next = origin_next_revision(STATES[i], us);
            assert_true(next >= last + BILLION / 20); // the writes of a day
            last = next;
        }
    }
}

static void the_next_revision_has_14_digits_unless_the_state_has_more(void **state)
{
    (void)state;
    for (uint64_t us = NOW_US; us < NOW_US + 29 * YEAR_US; us += YEAR_US) {
        for (uint64_t revision = 0; revision < DIGITS_14; revision += 997 * BILLION) {
            assert_in_range(origin_next_revision(revision, us), revision + 1,
                            DIGITS_14 - 1);
        }
    }
    assert_int_equal(origin_next_revision(DIGITS_14 - 2, NOW_US), DIGITS_14 - 1);
}

static void a_cluster_begins_at_the_next_revision(void **state)
{
    (void)state;
    for (size_t i = 0; STATES[i] < ORIGIN_REVISION_MAX; i++) {
        const struct attempt attempt = {.revision = STATES[i], .wall_us = NOW_US};
        assert_int_equal(begin(attempt).revision,
                         origin_next_revision(STATES[i], NOW_US));
    }
    const struct attempt largest = {.revision = ORIGIN_REVISION_MAX, .wall_us = NOW_US};
    assert_true(begin(largest).revision < (uint64_t)1 << 53);
}

static struct paxos_id draw_id(uint64_t *seed)
{
    const uint64_t high = draw(seed);
    return (struct paxos_id){high, draw(seed)};
}

static struct paxos_id follow(struct paxos_id predecessor, uint64_t wall_us)
{
    static uint64_t seed;
    const struct paxos_id random = draw_id(&seed);
    return origin_draw_successor(predecessor, draw_below(&seed, 2) == 0, wall_us, random);
}

static void of_two_clusters_of_a_family_the_later_is_the_successor(void **)
{
    enum { COUNT = 60 };
    struct paxos_id ids[2][COUNT] = {
        {origin_draw_empty(0, (struct paxos_id){UINT64_MAX, 2})},
        {follow((struct paxos_id){}, NOW_US)}};
    uint64_t seed = 1;
    for (uint32_t i = 1; i < COUNT; i++) {
        for (size_t family = 0; family < 2; family++) {
            ids[family][i] =
                follow(ids[family][draw_below(&seed, i)], NOW_US + i * SECOND_US);
        }
    }
    for (size_t i = 0; i < COUNT; i++) {
        for (size_t j = 0; j < COUNT; j++) {
            assert_int_equal(origin_is_successor(ids[0][i], ids[0][j]), i > j);
            assert_int_equal(origin_is_successor(ids[1][i], ids[1][j]), i > j);
            assert_false(origin_is_successor(ids[0][i], ids[1][j]));
            assert_false(origin_is_successor(ids[1][i], ids[0][j]));
        }
    }
}

static void a_successor_follows_its_predecessor_by_any_clock(void **)
{
    struct paxos_id id = follow((struct paxos_id){}, NOW_US + YEAR_US);
    const uint64_t times_us[] = {NOW_US, NOW_US, 0, 0, NOW_US + YEAR_US};
    for (size_t i = 0; i < sizeof times_us / sizeof *times_us; i++) {
        const struct paxos_id next = follow(id, times_us[i]);
        assert_true(origin_is_successor(next, id) && !origin_is_successor(id, next));
        id = next;
    }
}

/* Release 0.11.0 drew these for a restore of `lost` at NOW_US, and for a chosen jump. */
static void the_ids_of_the_last_release_keep_their_meaning(void **)
{
    const struct paxos_id lost = {1, 2};
    const struct paxos_id ids[] = {{0x010fc9b90aac3825, 0x005d957dad000b4f},
                                   {0x9e3779b9e03eb75e, 0x6f72696927d4eb4f}};
    for (size_t i = 0; i < 2; i++) {
        struct kv *kv = kv_new();
        origin_enter_cluster(kv, ids[i]);
        assert_int_equal(kv_revision(kv), i == 0 ? origin_next_revision(0, NOW_US) : 0);
        kv_destroy(&kv);
        assert_true(origin_is_restored_cluster(ids[i]) && !origin_has_family(ids[i]));
        assert_true(origin_is_successor(ids[i], lost));
        assert_false(origin_is_successor(ids[i], (struct paxos_id){1, 3}));
        assert_true(origin_is_successor(follow(ids[i], NOW_US), ids[i]));
    }
}

static void the_id_of_an_empty_cluster_holds_its_first_revision(void **)
{
    uint64_t seed = 2;
    for (size_t i = 0; i < 100 * sizeof STATES / sizeof *STATES; i++) {
        const uint64_t first = STATES[i / 100];
        const struct paxos_id id = origin_draw_empty(first, draw_id(&seed));
        assert_int_equal(origin_first_revision(id), first);
        assert_false(origin_is_restored_cluster(id) || origin_has_family(id));
    }
}

static void a_clock_before_the_release_is_not_set(void **state)
{
    (void)state;
    assert_true(origin_is_clock_set(NOW_US));
    assert_false(origin_is_clock_set(NOW_US - YEAR_US));
    assert_false(origin_is_clock_set(0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_later_attempt_begins_above_all_revisions_of_an_earlier_one),
        cmocka_unit_test(restores_of_one_file_at_one_time_are_different_clusters),
        cmocka_unit_test(the_next_revision_rises_with_the_clock_from_any_state),
        cmocka_unit_test(the_next_revision_has_14_digits_unless_the_state_has_more),
        cmocka_unit_test(a_cluster_begins_at_the_next_revision),
        cmocka_unit_test(of_two_clusters_of_a_family_the_later_is_the_successor),
        cmocka_unit_test(a_successor_follows_its_predecessor_by_any_clock),
        cmocka_unit_test(the_ids_of_the_last_release_keep_their_meaning),
        cmocka_unit_test(the_id_of_an_empty_cluster_holds_its_first_revision),
        cmocka_unit_test(a_clock_before_the_release_is_not_set),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
