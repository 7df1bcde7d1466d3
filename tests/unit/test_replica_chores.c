/* The voters take turns at their disk work (S13). */
#include "engine/replica/chores.h"

#include "engine/paxos/member.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum {
    SEATS = 7,
    SEGMENT_BYTES = 64 << 20,
    ZEROS_MS = 600, // of a segment, on a disk of 125 MB/s
    LAG_MS = 20,    // of a seat's log time behind that of the seat before it
    RUN_MS = 600 * 1000,
};

struct voter {
    uint64_t prepared_count; // beyond the segments that it started with
    uint64_t busy_until_ms;
};

/* Does what the log thread does with the plan. Returns true while the disk writes zeros. */
static bool prepare(struct voter *voter, const struct chores_facts *facts, uint64_t bytes)
{
    bool is_early =
        chores_plan(facts).prepares_early && bytes % SEGMENT_BYTES >= SEGMENT_BYTES / 8;
    if (facts->log_time_ms >= voter->busy_until_ms &&
        voter->prepared_count < bytes / SEGMENT_BYTES + is_early) {
        voter->prepared_count++;
        voter->busy_until_ms = facts->log_time_ms + ZEROS_MS;
    }
    return facts->log_time_ms < voter->busy_until_ms;
}

/* The time in which two voters write zeros. Each seat's log grows `drift` faster than the last. */
static uint64_t count_together_ms(uint32_t mask, uint64_t bytes_per_ms, uint64_t drift)
{
    struct voter voters[SEATS] = {};
    uint64_t together_ms = 0;
    for (uint64_t ms = 0; ms < RUN_MS; ms++) {
        uint32_t busy_count = 0;
        for (uint32_t seat = 0; seat < SEATS; seat++) {
            const struct chores_facts facts = {
                .member_index = seat,
                .voters = mask,
                .log_time_ms = ms + (uint64_t)(SEATS - seat) * LAG_MS};
            busy_count +=
                mask_has(mask, seat) &&
                prepare(&voters[seat], &facts, ms * (bytes_per_ms + seat * drift));
        }
        together_ms += busy_count > 1;
    }
    return together_ms;
}

static void no_two_voters_prepare_a_segment_at_once(void **state)
{
    (void)state;
    assert_int_equal(count_together_ms(0x07, 5000, 0), 0);
    assert_int_equal(count_together_ms(0x07, 18000, 0), 0);
    assert_int_equal(count_together_ms(0x07, 5000, 300), 0);
    assert_int_equal(count_together_ms(0x49, 5000, 0), 0); // seats 0, 3 and 6
    assert_int_equal(count_together_ms(0x5b, 5000, 0), 0); // five voters
    assert_true(count_together_ms(0x03, 5000, 0) > 0);     // two take no turns
}

static void one_voter_at_a_time_may_begin_a_snapshot(void **state)
{
    (void)state;
    uint32_t allowed_mask = 0;
    for (uint64_t ms = 0; ms < 3000; ms++) {
        uint32_t mask = 0;
        for (uint32_t seat = 0; seat < 3; seat++) {
            struct chores_facts facts = {.member_index = seat,
                                         .voters = 0x07,
                                         .log_time_ms = ms,
                                         .peer_saving_ms = UINT64_MAX};
            mask |= chores_plan(&facts).delays_snapshot ? 0 : 1u << seat;
            facts.peer_saving_ms = 3 * (uint64_t)CHORES_REPORT_MS; // two were lost
            assert_true(chores_plan(&facts).delays_snapshot);
        }
        assert_true(mask_count(mask) <= 1);
        allowed_mask |= mask;
    }
    assert_int_equal(allowed_mask, 0x07);
}

static void learners_and_clusters_without_a_spare_voter_take_no_turns(void **state)
{
    (void)state;
    static const uint32_t MASKS[] = {0x01, 0x03, 0x0e};
    for (size_t i = 0; i < sizeof MASKS / sizeof MASKS[0]; i++) {
        const struct chores chores =
            chores_plan(&(struct chores_facts){.voters = MASKS[i]});
        assert_false(chores.prepares_early || chores.delays_snapshot);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_two_voters_prepare_a_segment_at_once),
        cmocka_unit_test(one_voter_at_a_time_may_begin_a_snapshot),
        cmocka_unit_test(learners_and_clusters_without_a_spare_voter_take_no_turns),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
