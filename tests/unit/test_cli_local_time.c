#include "cli/remote/local_time.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

enum { NOW_S = 1767655800 };        // 2026-01-05T23:30:00Z, which is January 6 in Berlin
#define BERLIN "CET-1CEST,88,298/3" // with the days of 2025

/* Expects the time as it is reported, or a part of the error. */
static void expect(const char *zone, const char *text, const char *expected)
{
    uint64_t time_s = 0;
    struct error error = {0};
    assert_int_equal(setenv("TZ", zone, 1), 0); // NOLINT(concurrency-mt-unsafe)
    if (local_time_parse(text, NOW_S, &time_s, &error)) {
        assert_string_equal(local_time_format(time_s).text, expected);
    } else if (strstr(error.text, expected) == NULL) {
        fail_msg("%s %s", text, error.text);
    }
}

static void times_and_ages_are_local_and_rounded_down(void **state)
{
    (void)state;
    expect("UTC", "14:00", "2026-01-05T14:00:00Z");
    expect(BERLIN, "0:10:59.9", "2026-01-06T00:10:59+01:00");
    expect(BERLIN, "2025-07-01 14:00", "2025-07-01T14:00:00+02:00");
    expect("NST3:30", "2024-02-29t14:00:00z", "2024-02-29T10:30:00-03:30");
    expect("UTC", "2026-01-05T14:00:00-00:30", "2026-01-05T14:30:00Z");
    expect("UTC", "2016-12-31T23:59:60Z", "2016-12-31T23:59:59Z");
    expect("UTC", "10m", "2026-01-05T23:20:00Z");
    expect("UTC", "1.5h500ms", "2026-01-05T21:59:59Z");
    expect("UTC", "2d1h30m5s", "2026-01-03T21:59:55Z");
}

static void daylight_saving_is_never_guessed(void **state)
{
    (void)state;
    expect(BERLIN, "2025-03-30 01:59:59", "2025-03-30T01:59:59+01:00");
    expect(BERLIN, "2025-03-30 02:00", "does not exist");
    expect(BERLIN, "2025-03-30 03:00", "2025-03-30T03:00:00+02:00");
    expect(BERLIN, "2025-10-26 02:30",
           "give 2025-10-26T02:30:00+02:00 or 2025-10-26T02:30:00+01:00");
    expect(BERLIN, "2025-10-26 03:00", "2025-10-26T03:00:00+01:00");
}

static void anything_else_is_invalid(void **state)
{
    (void)state;
    static const char *const BAD[] = {"",
                                      "5",
                                      "m",
                                      "-5m",
                                      "1h30",
                                      "99999d",
                                      "24:00",
                                      "14:60",
                                      "14:0",
                                      "14:00:00.",
                                      "2:00pm",
                                      "2026-01-05",
                                      "2025-02-29 14:00",
                                      "2026-00-05 14:00",
                                      "2026-01-00 14:00",
                                      "1969-12-31T23:00:00Z",
                                      "2026-01-05T14:00:00 01:00"};
    for (size_t i = 0; i < sizeof BAD / sizeof BAD[0]; i++) {
        expect("UTC", BAD[i], "is invalid");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(times_and_ages_are_local_and_rounded_down),
        cmocka_unit_test(daylight_saving_is_never_guessed),
        cmocka_unit_test(anything_else_is_invalid),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
