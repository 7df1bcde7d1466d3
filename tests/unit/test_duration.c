#include "base/duration.h"

#include "unit/support/draw.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static void a_duration_is_numbers_with_units_rounded_up(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint64_t ms;
    } TIMES[] = {{"500ms", 500},
                 {"5s", 5000},
                 {"1m", 60000},
                 {"2h", 7200000},
                 {"7d", 604800000},
                 {"0s", 0},
                 {"0.000h", 0},
                 {"007s", 7000},
                 {"1h30m", 5400000},
                 {"30m1h", 5400000},
                 {"1d1h1m1s1ms", 90061001},
                 {"1.5s", 1500},
                 {"4.35s", 4350},
                 {".5d", 43200000},
                 {"5.s", 5000},
                 {"0.5ms0.5ms", 1},
                 {"0.1ms", 1},
                 {"1.0001s", 1001},
                 {"0.0000000000000000000000000000000000000000000000000000000000001s", 1},
                 {"213503d", UINT64_C(213503) * 86400000}};
    for (size_t i = 0; i < sizeof TIMES / sizeof TIMES[0]; i++) {
        uint64_t ms = 2;
        assert_true(duration_parse_ms(view_of_text(TIMES[i].text), &ms));
        assert_int_equal(ms, TIMES[i].ms);
    }
}

static void anything_else_is_refused(void **state)
{
    (void)state;
    static const char *const BAD[] = {
        "",
        "0",
        "5",
        "s",
        "ms",
        ".s",
        "5w",
        "5 s",
        "-1s",
        "+1s",
        " 1s",
        "1s ",
        "5sm",
        "5S",
        "5min",
        "0x5s",
        "1e3s",
        "1,5s",
        "1.2.3s",
        "1h30",
        "1h 30m",
        "1h-5m",
        "5us",
        "5ns",
        "213504d",
        "213503d1d",
        "213503.99d",
        "18446744073709551616ms",
        "0.00000000000000000000000000000000000000000000000000000000000001s"};
    for (size_t i = 0; i < sizeof BAD / sizeof BAD[0]; i++) {
        uint64_t ms = 0;
        if (duration_parse_ms(view_of_text(BAD[i]), &ms)) {
            fail_msg("accepted \"%s\"", BAD[i]);
        }
    }
}

/* The model counts millionths of a millisecond, in which six decimals are exact. */
static void any_parts_add_up_exactly(void **state)
{
    (void)state;
    static const char *const UNITS[] = {"ms", "s", "m", "h", "d"};
    static const uint64_t UNITS_MS[] = {1, 1000, 60000, 3600000, 86400000};
    uint64_t seed = 1;
    for (int round = 0; round < 20000; round++) {
        char text[64];
        size_t bytes = 0;
        uint64_t expected_ns = 0;
        for (uint32_t parts = 1 + draw_below(&seed, 4); parts > 0; parts--) {
            uint32_t unit = draw_below(&seed, 5);
            uint64_t millionths = draw_any_width(&seed) % UINT64_C(10000000000);
            bytes += (size_t)snprintf(text + bytes, sizeof text - bytes,
                                      "%" PRIu64 ".%06" PRIu64 "%s", millionths / 1000000,
                                      millionths % 1000000, UNITS[unit]);
            expected_ns += millionths * UNITS_MS[unit];
        }
        uint64_t ms = 0;
        uint64_t ns = 0;
        assert_true(duration_parse_ms(view_of_text(text), &ms));
        assert_true(duration_parse_ns(view_of_text(text), &ns));
        assert_int_equal(ms, (expected_ns + 999999) / 1000000);
        assert_int_equal(ns, expected_ns);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_duration_is_numbers_with_units_rounded_up),
        cmocka_unit_test(anything_else_is_refused),
        cmocka_unit_test(any_parts_add_up_exactly),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
