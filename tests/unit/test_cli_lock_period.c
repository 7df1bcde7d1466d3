/* The periods of `consens lock --every`. */
#include "cli/jobs/lock_period.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { MINUTE_S = 60, HOUR_S = 3600, DAY_S = 24 * HOUR_S, MIDNIGHT_S = 20000 * DAY_S };

static uint64_t start_of(uint64_t length_s, uint64_t called_s)
{
    return lock_period_start_s(&(struct lock_period){length_s, called_s});
}

static void a_scheduler_that_is_seconds_off_meets_each_period_once(void **state)
{
    (void)state;
    const uint64_t lengths_s[] = {MINUTE_S, 300, HOUR_S, DAY_S};
    for (size_t i = 0; i < sizeof lengths_s / sizeof lengths_s[0]; i++) {
        const uint64_t length_s = lengths_s[i];
        for (uint64_t at_s = MIDNIGHT_S; at_s < MIDNIGHT_S + DAY_S; at_s += MINUTE_S) {
            const uint64_t start_s = start_of(length_s, at_s);
            assert_int_equal(start_of(length_s, at_s - 30), start_s);
            assert_int_equal(start_of(length_s, at_s + 29), start_s);
            assert_int_equal(start_of(length_s, at_s + length_s), start_s + length_s);
        }
    }
}

static void a_period_begins_early_by_30_s_or_half_its_length(void **state)
{
    (void)state;
    assert_int_equal(start_of(DAY_S, MIDNIGHT_S + HOUR_S), MIDNIGHT_S - 30);
    assert_int_equal(start_of(HOUR_S, MIDNIGHT_S - 31), MIDNIGHT_S - HOUR_S - 30);
    assert_int_equal(start_of(10, MIDNIGHT_S), MIDNIGHT_S - 5);
    assert_int_equal(start_of(1, MIDNIGHT_S), MIDNIGHT_S);
    assert_int_equal(start_of(HOUR_S, 5), 0); // a clock that was never set
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_scheduler_that_is_seconds_off_meets_each_period_once),
        cmocka_unit_test(a_period_begins_early_by_30_s_or_half_its_length),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
