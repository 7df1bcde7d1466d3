#include "base/duration.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void a_time_is_digits_and_a_unit(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint64_t ms;
    } TIMES[] = {{"500ms", 500},  {"5s", 5000}, {"1m", 60000},
                 {"2h", 7200000}, {"0s", 0},    {"18446744073709551615ms", UINT64_MAX}};
    for (size_t i = 0; i < sizeof TIMES / sizeof TIMES[0]; i++) {
        uint64_t ms = 1;
        assert_true(duration_parse_ms(view_of_text(TIMES[i].text), &ms));
        assert_int_equal(ms, TIMES[i].ms);
    }
}

static void anything_else_is_refused(void **state)
{
    (void)state;
    static const char *const BAD[] = {"",      "5",    "s",
                                      "ms",    "5w",   "5 s",
                                      "1.5s",  "-1s",  "+1s",
                                      " 1s",   "1s ",  "5sm",
                                      "1m30s", "5S",   "18446744073709551615s",
                                      "5min",  "0x5s", "18446744073709551616ms"};
    for (size_t i = 0; i < sizeof BAD / sizeof BAD[0]; i++) {
        uint64_t ms = 0;
        assert_false(duration_parse_ms(view_of_text(BAD[i]), &ms));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_time_is_digits_and_a_unit),
        cmocka_unit_test(anything_else_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
