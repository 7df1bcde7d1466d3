/* The arithmetic of S10: two snapshots and the log always fit on a node's own volume. */
#include "base/limits.h"
#include "engine/replica/budget.h"
#include "engine/replica/inspect.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MIB ((uint64_t)1 << 20)

static const uint64_t SEGMENTS[] = {40 * MIB, 64 * MIB, 1024 * MIB};

/* A node after its first start. */
static struct budget_facts empty_node(uint64_t capacity_bytes, uint64_t segment_bytes)
{
    return (struct budget_facts){.capacity_bytes = capacity_bytes,
                                 .segment_bytes = segment_bytes,
                                 .log_bytes = segment_bytes,
                                 .log_count = 1,
                                 .ready_bytes = segment_bytes};
}

/* Clients have added all that the limit allows, and all that no limit refuses. */
static void assert_worst_case_fits(uint64_t capacity_bytes, uint64_t segment_bytes)
{
    struct budget_facts facts = empty_node(capacity_bytes, segment_bytes);
    const struct replica_budget first = budget_of(&facts);
    assert_false(first.is_short);
    assert_true(first.state_bytes_max >= 4 * MIB);
    assert_true(first.log_bytes_max >= 2 * segment_bytes);
    facts.state_bytes = first.state_bytes_max + 2 * (uint64_t)REPLICA_ANSWERS_BYTES;
    facts.session_count = LIMIT_SESSIONS;
    facts.deletion_bytes = LIMIT_DELETIONS_BYTES;
    facts.base_bytes = budget_of(&facts).snapshot_bytes;
    facts.log_count = (uint32_t)(first.log_bytes_max / segment_bytes);
    facts.log_bytes = facts.log_count * segment_bytes;
    facts.ready_bytes = 0;
    const struct replica_budget last = budget_of(&facts);
    assert_false(last.is_short || last.is_crowded);
    assert_true(last.wants_snapshot);
    assert_int_equal(last.state_bytes_max, first.state_bytes_max);
    assert_true(first.log_bytes_max + segment_bytes + 2 * last.snapshot_bytes <=
                capacity_bytes);
}

static void a_state_at_its_limit_leaves_space_for_two_snapshots_and_the_log(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof SEGMENTS / sizeof SEGMENTS[0]; i++) {
        uint64_t least = budget_capacity_min(SEGMENTS[i]);
        for (uint64_t more = 0; more < 100 * MIB * MIB; more += more / 50 + 300000) {
            assert_worst_case_fits(least + more, SEGMENTS[i]);
        }
    }
}

static void the_sizes_in_the_manual_are_enough(void **state)
{
    (void)state;
    assert_true(budget_capacity_min(64 * MIB) <= 260 * MIB);
    assert_true(budget_capacity_min(40 * MIB) <= 188 * MIB);
    for (uint64_t bytes = 0; bytes < MIB * MIB; bytes += bytes / 10 + 100000) {
        const struct budget_facts facts = empty_node(3 * bytes + 350000000, 64 * MIB);
        assert_true(budget_of(&facts).state_bytes_max >= bytes);
    }
}

/* Even while the log has all of its share, and the snapshots own their reserves. */
static void the_volume_of_the_manual_has_room_for_the_history(void **)
{
    for (uint64_t bytes = 0; bytes < MIB * MIB; bytes += bytes / 3 + 100000) {
        const uint64_t history_bytes = 64 * MIB + bytes / 4;
        struct budget_facts facts =
            empty_node(5 * bytes + 500000000 + 3 * history_bytes, 64 * MIB);
        facts.state_bytes = facts.base_bytes = bytes;
        const struct replica_budget first = budget_of(&facts);
        facts.log_bytes = first.log_bytes_max;
        facts.base_file_bytes = first.reserve_bytes;
        facts.snapshot_file_bytes = 2 * first.reserve_bytes;
        assert_true(budget_of(&facts).history_bytes_max >= 3 * history_bytes);
    }
}

static void the_history_leaves_the_next_snapshot_and_segments_their_space(void **)
{
    for (uint64_t capacity = 200 * MIB; capacity < 2000 * MIB; capacity += 50 * MIB) {
        struct budget_facts facts = empty_node(capacity, 40 * MIB);
        facts.state_bytes = facts.base_bytes = facts.snapshot_file_bytes = 20 * MIB;
        const struct replica_budget budget = budget_of(&facts);
        assert_true(budget.history_bytes_max + 3 * facts.segment_bytes +
                        facts.base_bytes + budget.snapshot_bytes <=
                    capacity);
    }
}

static void a_small_volume_takes_a_small_state_and_a_tiny_one_none(void **state)
{
    (void)state;
    struct budget_facts facts = empty_node(210 * MIB, 64 * MIB);
    assert_int_equal(budget_of(&facts).state_bytes_max, 4 * MIB);
    facts.capacity_bytes = 190 * MIB;
    assert_true(budget_of(&facts).is_short);
    assert_true(budget_of(&facts).needed_bytes > facts.capacity_bytes);
}

/* A node at its limit on 300 MiB, with one segment in use and three prepared. */
static struct budget_facts crowded_node(void)
{
    struct budget_facts facts = empty_node(300 * MIB, 40 * MIB);
    facts.state_bytes = 68 * MIB;
    facts.base_bytes = 69 * MIB;
    facts.ready_bytes = 120 * MIB;
    return facts;
}

static void a_node_that_others_crowd_keeps_its_segments_and_sets_no_limit(void **state)
{
    (void)state;
    const struct budget_facts facts = crowded_node();
    const struct replica_budget budget = budget_of(&facts);
    assert_true(budget.is_crowded && budget.is_short && budget.is_stuck);
    assert_int_equal(budget.log_bytes_max, 160 * MIB);
    assert_true(budget.state_bytes_max == UINT64_MAX);
}

static void a_start_gives_up_the_segments_that_crowd_the_snapshot(void **state)
{
    (void)state;
    struct budget_facts facts = crowded_node();
    facts.is_starting = true;
    const struct replica_budget budget = budget_of(&facts);
    assert_false(budget.is_short);
    assert_in_range(budget.log_bytes_max, 80 * MIB, 120 * MIB - 1);
}

static void deletes_make_space_on_a_volume_without_a_free_byte(void **state)
{
    (void)state;
    struct budget_facts facts = crowded_node();
    facts.capacity_bytes = facts.log_bytes + facts.ready_bytes + facts.base_bytes;
    facts.state_bytes = MIB;
    const struct replica_budget budget = budget_of(&facts);
    assert_true(budget.wants_snapshot);
    assert_false(budget.is_stuck);
    assert_true(budget.log_bytes_max + facts.base_bytes + budget.snapshot_bytes <=
                facts.capacity_bytes);
}

static void the_state_grows_only_as_far_as_fits_beside_a_larger_snapshot(void **state)
{
    (void)state;
    struct budget_facts facts = empty_node(1000 * MIB, 40 * MIB);
    facts.base_bytes = 700 * MIB;
    assert_true(budget_of(&facts).state_bytes_max < 180 * MIB);
}

static void a_roomy_volume_asks_for_no_snapshot(void **state)
{
    (void)state;
    struct budget_facts facts = empty_node(100000 * MIB, 64 * MIB);
    facts.state_bytes = 1000 * MIB;
    facts.base_bytes = 1000 * MIB;
    facts.log_count = 20;
    facts.log_bytes = 20 * facts.segment_bytes;
    assert_false(budget_of(&facts).wants_snapshot);
    facts.state_bytes = 400 * MIB; // unless most keys were deleted
    assert_true(budget_of(&facts).wants_snapshot);
}

/* The node on a large volume has taken all that it may own. Then another program takes the rest. */
static struct budget_facts confined_node(uint64_t state_bytes, uint64_t segment_bytes)
{
    struct budget_facts facts = empty_node(100 * MIB * MIB, segment_bytes);
    facts.state_bytes = state_bytes;
    const struct replica_budget roomy = budget_of(&facts);
    assert_false(roomy.is_confined);
    facts.ready_bytes = roomy.ready_count * segment_bytes;
    facts.base_bytes = roomy.snapshot_bytes;
    facts.base_file_bytes = roomy.reserve_bytes;
    facts.snapshot_file_bytes = 2 * roomy.reserve_bytes;
    facts.capacity_bytes =
        facts.log_bytes + facts.ready_bytes + facts.snapshot_file_bytes;
    facts.other_bytes = 100 * MIB * MIB - facts.capacity_bytes;
    return facts;
}

static void assert_lives_in_its_space(struct budget_facts facts)
{
    const uint64_t segments_bytes = facts.log_bytes + facts.ready_bytes;
    const struct replica_budget first = budget_of(&facts);
    assert_true(first.is_confined);
    assert_true(first.state_bytes_max >=
                facts.state_bytes + facts.state_bytes / 4 + 14 * MIB);
    assert_true(first.log_bytes_max + facts.segment_bytes <= segments_bytes);
    assert_int_equal(first.owned_log_bytes, segments_bytes);
    facts.state_bytes = first.state_bytes_max + 2 * (uint64_t)REPLICA_ANSWERS_BYTES;
    facts.session_count = LIMIT_SESSIONS;
    facts.deletion_bytes = LIMIT_DELETIONS_BYTES;
    const struct replica_budget last = budget_of(&facts);
    assert_false(last.is_short || last.is_crowded);
    assert_true(last.snapshot_bytes <= facts.base_file_bytes);
    assert_true(last.reserve_bytes_max >= facts.base_file_bytes); // it gives nothing up
    assert_int_equal(last.state_bytes_max, first.state_bytes_max);
}

static void on_a_volume_that_others_fill_the_state_can_grow_by_a_quarter(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof SEGMENTS / sizeof SEGMENTS[0]; i++) {
        for (uint64_t bytes = 0; bytes < MIB * MIB; bytes += bytes / 20 + 300000) {
            assert_lives_in_its_space(confined_node(bytes, SEGMENTS[i]));
        }
    }
}

static void what_a_node_owns_fits_the_per_user_quota_of_the_manual(void **state)
{
    (void)state;
    for (uint64_t limit = MIB; limit < MIB * MIB; limit *= 2) {
        struct budget_facts facts = empty_node(100 * MIB * MIB, 64 * MIB);
        facts.state_bytes = facts.memory_bytes = limit;
        const struct replica_budget budget = budget_of(&facts);
        assert_true(budget.reserve_bytes >= budget.snapshot_bytes);
        assert_true(2 * budget.reserve_bytes + (1 + budget.ready_count) * 64 * MIB <=
                    3 * limit + 350000000);
    }
}

static void an_outgrown_node_keeps_its_segments(void **state)
{
    (void)state;
    struct budget_facts facts = confined_node(5 * MIB, 64 * MIB);
    for (; facts.state_bytes < 200 * MIB; facts.state_bytes += MIB / 4) {
        const struct replica_budget budget = budget_of(&facts);
        assert_true(budget.owned_log_bytes >= 192 * MIB ||
                    budget.log_bytes_max >= 192 * MIB);
    }
}

static void a_volume_that_the_node_has_filled_itself_does_not_confine_it(void **state)
{
    (void)state;
    struct budget_facts facts = confined_node(100 * MIB, 64 * MIB);
    facts.other_bytes = 20 * MIB;
    assert_false(budget_of(&facts).is_confined);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_state_at_its_limit_leaves_space_for_two_snapshots_and_the_log),
        cmocka_unit_test(the_sizes_in_the_manual_are_enough),
        cmocka_unit_test(the_volume_of_the_manual_has_room_for_the_history),
        cmocka_unit_test(the_history_leaves_the_next_snapshot_and_segments_their_space),
        cmocka_unit_test(a_small_volume_takes_a_small_state_and_a_tiny_one_none),
        cmocka_unit_test(a_node_that_others_crowd_keeps_its_segments_and_sets_no_limit),
        cmocka_unit_test(a_start_gives_up_the_segments_that_crowd_the_snapshot),
        cmocka_unit_test(deletes_make_space_on_a_volume_without_a_free_byte),
        cmocka_unit_test(the_state_grows_only_as_far_as_fits_beside_a_larger_snapshot),
        cmocka_unit_test(a_roomy_volume_asks_for_no_snapshot),
        cmocka_unit_test(what_a_node_owns_fits_the_per_user_quota_of_the_manual),
        cmocka_unit_test(an_outgrown_node_keeps_its_segments),
        cmocka_unit_test(on_a_volume_that_others_fill_the_state_can_grow_by_a_quarter),
        cmocka_unit_test(a_volume_that_the_node_has_filled_itself_does_not_confine_it),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
