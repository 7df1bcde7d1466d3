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
    struct error error = {};
    assert_int_equal(setenv("TZ", zone, 1), 0); // NOLINT(concurrency-mt-unsafe)
    if (local_time_parse(text, NOW_S, &time_s, &error)) {
        assert_string_equal(local_time_format(time_s).text, expected);
    } else if (strstr(error.text, expected) == nullptr) {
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

static void times_are_read_as_programs_print_them(void **state)
{
    (void)state;
    static const char *const FORMS[] = {"Jan 05 14:00:30", // journalctl
                                        "Jan  5 14:00:30.123456",
                                        "2026-01-05T14:00:30+0100",
                                        "Mon 2026-01-05 14:00:30 CET",
                                        "1767618030.123456",
                                        "Mon Jan  5 14:00:30 CET 2026", // date
                                        "Mon Jan  5 13:00:30 UTC 2026",
                                        "Mon Jan  5 10:00:30 -03 2026",
                                        "Mon Jan  5 02:00:30 PM CET 2026",
                                        "Mon 05 Jan 2026 02:00:30 PM CET",
                                        "Mon  5 Jan 13:00:30 GMT 2026",
                                        "Mon, 05 Jan 2026 09:30:30 -0330",
                                        "2026-01-05T14:00:30,123456789+01:00",
                                        "@1767618030",
                                        "2026-01-05 08:00:30.5 -0500 EST m=+0.01", // Go
                                        "2026-01-05 17:00:30 +0400 +04",
                                        "2026/01/05 14:00:30",
                                        "2026-01-05 13:00:30.123 UTC", // PostgreSQL
                                        "2026-01-05 15:00:30.123+02",
                                        "[05/Jan/2026:14:00:30 +0100]",   // nginx
                                        "Jan 5, 2026, 18:30:30 GMT+5:30", // the web page
                                        "Jan 5, 2026 at 14:00:30 GMT+1",
                                        "yesterday 14:00:30",
                                        "13:00:30Z"};
    for (size_t i = 0; i < sizeof FORMS / sizeof FORMS[0]; i++) {
        expect(BERLIN, FORMS[i], "2026-01-05T14:00:30+01:00");
    }
    expect("UTC", "2026-01-05 9:05", "2026-01-05T09:05:00Z");
    expect("UTC", "today 12:05 AM", "2026-01-05T00:05:00Z");
    expect("UTC", "12:05 PM", "2026-01-05T12:05:00Z");
    expect("UTC", "Dec 31 23:00:00", "2025-12-31T23:00:00Z");
    expect("UTC", "Jan 06 23:00:00", "2026-01-06T23:00:00Z");
}

static void a_zone_name_must_be_the_local_one_of_that_time(void **state)
{
    (void)state;
    expect(BERLIN, "2025-10-26 02:30 CEST", "2025-10-26T02:30:00+02:00");
    expect(BERLIN, "2025-10-26 02:30 CET", "2025-10-26T02:30:00+01:00");
    expect(BERLIN, "2025-07-01 14:00 CET", "give its offset");
    expect("UTC", "2025-07-01 14:00 CST", "give its offset");
}

static void an_unknown_zone_refuses_only_local_times(void **state)
{
    (void)state;
    static const char *const BAD[] = {"America/NewYork", "Europe",     "CEST",
                                      "+01:00",          ":/dev/null", "zone.tab"};
    for (size_t i = 0; i < sizeof BAD / sizeof BAD[0]; i++) {
        expect(BAD[i], "14:00", "is no time zone");
        expect(BAD[i], "10m", "2026-01-05T23:20:00Z");
        expect(BAD[i], "yesterday 14:00 +0100", "2026-01-05T13:00:00Z");
    }
    expect("", "14:00", "2026-01-05T14:00:00Z");
    expect(":Etc/UTC", "14:00", "2026-01-05T14:00:00Z");
    expect("<-02>2<-01>,M3.5.0/-1,J300/0", "14:00", "2026-01-05T14:00:00-02:00");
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
                                      "01/05/2026 14:00",
                                      "01/05/26 14:00",
                                      "Mon 14:00",
                                      "yesterday",
                                      "1767618030",
                                      "@0",
                                      "14:00 CET+1",
                                      "2026-01-05 14:00 2025",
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
        cmocka_unit_test(times_are_read_as_programs_print_them),
        cmocka_unit_test(a_zone_name_must_be_the_local_one_of_that_time),
        cmocka_unit_test(an_unknown_zone_refuses_only_local_times),
        cmocka_unit_test(anything_else_is_invalid),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
