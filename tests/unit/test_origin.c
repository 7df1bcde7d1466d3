/*
 * Where the revisions and session numbers of a cluster that begins with a backup start (C10).
 */
#include "engine/replica/origin.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SECOND_US ((uint64_t)1000 * 1000)
#define DAY_US    (86400 * SECOND_US)
#define NOW_US    (1800000000 * SECOND_US)
#define BILLION   ((uint64_t)1000 * 1000 * 1000)

struct attempt {
    uint64_t revision; // of the file
    const char *word;
    uint64_t site;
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
    struct paxos_id origin =
        origin_of(file, attempt.word != NULL ? attempt.word : "", ORIGIN_JUMP_BY_CLOCK);
    struct paxos_id id =
        origin_draw_cluster_id(origin, attempt.site, attempt.wall_us, random);
    struct response response;
    struct kv *kv = kv_new();
    assert_true(origin_is_one(origin));
    assert_false(origin_is_one(id));
    kv_leave_cluster(kv, attempt.revision + ORIGIN_REVISION_GAP, 0);
    origin_enter_cluster(kv, id);
    struct start start = {.revision = kv_revision(kv)};
    kv_apply(kv, &open, 1, &response);
    start.session = response.session;
    kv_destroy(&kv);
    assert_true(start.revision >= attempt.revision + 1000 * BILLION);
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
        assert_int_equal(second.revision - first.revision, 20 * 1000 * 1000);
        assert_true(distance(first.session, second.session) > BILLION);
    }
}

static void clusters_side_by_side_begin_far_apart(void **state)
{
    (void)state;
    uint64_t plain = begin((struct attempt){.wall_us = NOW_US}).revision;
    uint64_t worded = begin((struct attempt){.wall_us = NOW_US, .word = "test"}).revision;
    uint64_t moved = begin((struct attempt){.wall_us = NOW_US, .site = 1}).revision;
    assert_true(distance(plain, worded) > 10 * BILLION);
    assert_true(distance(plain, moved) > 10 * BILLION);
}

static void chance_stands_in_for_a_clock_that_is_not_set(void **state)
{
    (void)state;
    uint64_t first = begin((struct attempt){.wall_us = 5, .chance = 1}).revision;
    uint64_t second = begin((struct attempt){.wall_us = 5, .chance = 2}).revision;
    assert_true(distance(first, second) > 10 * BILLION);
}

static void revisions_stay_exact_in_json_after_450_restores_with_any_clock(void **state)
{
    (void)state;
    const uint64_t clocks[] = {0, NOW_US, NOW_US + DAY_US * 365 * 69, UINT64_MAX / 2};
    for (size_t i = 0; i < 4; i++) {
        struct attempt attempt = {.wall_us = clocks[i]};
        for (int k = 0; k < 450; k++) {
            attempt.chance++;
            attempt.site++;
            attempt.revision = begin(attempt).revision;
        }
        assert_true(attempt.revision < (uint64_t)1 << 53);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_later_attempt_begins_above_all_revisions_of_an_earlier_one),
        cmocka_unit_test(clusters_side_by_side_begin_far_apart),
        cmocka_unit_test(chance_stands_in_for_a_clock_that_is_not_set),
        cmocka_unit_test(revisions_stay_exact_in_json_after_450_restores_with_any_clock),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
