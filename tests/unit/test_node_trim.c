// When the heap is trimmed. tests/system/flood and 50_http.sh show that the memory is released.
#include "node/run/trim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { MANY = 1000, LATE_MS = TRIM_PERIOD_MS / 4 };

static bool trims_with(struct trim *trim, uint32_t stranger_count, uint64_t now_ms)
{
    const struct trim_usage usage = {.stranger_count = stranger_count};
    return trim_maybe(trim, &usage, now_ms);
}

static void it_trims_once_after_half_of_the_strangers_have_left(void **state)
{
    (void)state;
    struct trim trim = {};
    assert_false(trims_with(&trim, MANY, 0));
    assert_false(trims_with(&trim, MANY / 2 + 1, 0));
    assert_false(trims_with(&trim, MANY / 2, LATE_MS));
    assert_false(trims_with(&trim, 0, LATE_MS + TRIM_DELAY_MS - 1));
    assert_true(trims_with(&trim, 0, LATE_MS + TRIM_DELAY_MS));
    assert_false(trims_with(&trim, 0, LATE_MS + TRIM_DELAY_MS));
    assert_false(trims_with(&trim, 0, LATE_MS + LATE_MS));
}

static void a_few_strangers_cause_no_trim(void **state)
{
    (void)state;
    struct trim trim = {};
    assert_false(trims_with(&trim, TRIM_STRANGERS_MIN - 1, 0));
    assert_false(trims_with(&trim, 0, 0));
    assert_false(trims_with(&trim, 0, LATE_MS));
}

static void it_trims_once_when_the_process_is_idle_after_growth(void **state)
{
    (void)state;
    struct trim trim = {};
    struct trim_usage usage = {.fault_count = TRIM_FAULTS_MIN, .cpu_ms = MANY};
    assert_false(trim_maybe(&trim, &usage, LATE_MS));
    usage.cpu_ms += TRIM_IDLE_CPU_MS + 1;
    assert_false(trim_maybe(&trim, &usage, LATE_MS + TRIM_IDLE_MS));
    usage.cpu_ms += TRIM_IDLE_CPU_MS;
    assert_false(trim_maybe(&trim, &usage, LATE_MS + 2 * TRIM_IDLE_MS - 1));
    assert_true(trim_maybe(&trim, &usage, LATE_MS + 2 * TRIM_IDLE_MS));
    usage.fault_count += TRIM_FAULTS_MIN - 1;
    assert_false(trim_maybe(&trim, &usage, LATE_MS + LATE_MS));
    usage.fault_count++;
    assert_true(trim_maybe(&trim, &usage, LATE_MS + LATE_MS));
}

static void a_busy_process_is_trimmed_periodically(void **state)
{
    (void)state;
    struct trim trim = {};
    struct trim_usage usage = {};
    uint32_t count = 0;
    for (uint64_t ms = LATE_MS; ms <= LATE_MS + 3 * TRIM_PERIOD_MS;
         ms += TRIM_IDLE_MS / 2) {
        usage.cpu_ms += TRIM_IDLE_MS / 2;
        usage.fault_count += MANY;
        count += trim_maybe(&trim, &usage, ms) ? 1 : 0;
    }
    assert_int_equal(count, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_trims_once_after_half_of_the_strangers_have_left),
        cmocka_unit_test(a_few_strangers_cause_no_trim),
        cmocka_unit_test(it_trims_once_when_the_process_is_idle_after_growth),
        cmocka_unit_test(a_busy_process_is_trimmed_periodically),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
