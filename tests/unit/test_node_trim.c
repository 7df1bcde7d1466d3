// When the heap is trimmed. tests/flood shows that the memory is released.
#include "node/trim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { MANY = 1000, LATE_MS = 1000000 };

static void it_trims_once_after_half_of_the_strangers_have_left(void **state)
{
    (void)state;
    struct trim trim = {0};
    assert_false(trim_maybe(&trim, MANY, 0));
    assert_false(trim_maybe(&trim, MANY / 2 + 1, 0));
    assert_false(trim_maybe(&trim, MANY / 2, LATE_MS));
    assert_false(trim_maybe(&trim, 0, LATE_MS + TRIM_DELAY_MS - 1));
    assert_true(trim_maybe(&trim, 0, LATE_MS + TRIM_DELAY_MS));
    assert_false(trim_maybe(&trim, 0, LATE_MS + TRIM_DELAY_MS));
    assert_false(trim_maybe(&trim, 0, LATE_MS + LATE_MS));
}

static void a_few_strangers_cause_no_trim(void **state)
{
    (void)state;
    struct trim trim = {0};
    assert_false(trim_maybe(&trim, TRIM_STRANGERS_MIN - 1, 0));
    assert_false(trim_maybe(&trim, 0, 0));
    assert_false(trim_maybe(&trim, 0, LATE_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_trims_once_after_half_of_the_strangers_have_left),
        cmocka_unit_test(a_few_strangers_cause_no_trim),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
