#include "base/timestamp.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static uint64_t parse(const char *text) // 0: invalid
{
    uint64_t time_s = 0;
    return timestamp_parse(view_of_text(text), &time_s) ? time_s : 0;
}

static void the_forms_of_rfc_3339_are_read(void **state)
{
    (void)state;
    static const char *const FORMS[] = {
        "2026-01-05T13:00:00Z",      "2026-01-05t13:00:00.999999999z",
        "2026-01-05 13:00Z",         "2026-01-05T14:00:00+01:00",
        "2026-01-05T12:30:00-00:30", "2026-01-06T12:59+23:59"};
    for (size_t i = 0; i < sizeof FORMS / sizeof *FORMS; i++) {
        assert_int_equal(parse(FORMS[i]), 1767618000);
    }
    assert_int_equal(parse("2016-12-31T23:59:60Z"), parse("2016-12-31T23:59:59Z"));
}

static void a_damaged_time_is_refused(void **state)
{
    (void)state;
    static const char *const BAD[] = {"",
                                      "2026-01-05",
                                      "2026-01-05T13:00:00",
                                      "2026-1-05T13:00:00Z",
                                      "2026- 1-05T13:00:00Z",
                                      "2026-01-05T\t3:00:00Z",
                                      "2026-01-05_13:00:00Z",
                                      "2026-01-05T13:00:3Z",
                                      "2026-01-05T13:00:61Z",
                                      "2026-01-05T13:00.5Z",
                                      "2026-01-05T13:00:00.Z",
                                      "2026-01-05T24:00:00Z",
                                      "2026-02-30T13:00:00Z",
                                      "2026-01-05T13:00:00Zx",
                                      "2026-01-05T13:00:00 01:00",
                                      "2026-01-05T13:00:00 +0100",
                                      "2026-01-05T13:00:00+01:0",
                                      "2026-01-05T13:00:00+24:00",
                                      "2026-01-05T13:00:00+01:60",
                                      "2026-01-05T13:00+01:00x",
                                      "1970-01-01T00:00:00Z"};
    for (size_t i = 0; i < sizeof BAD / sizeof *BAD; i++) {
        assert_int_equal(parse(BAD[i]), 0);
    }
    assert_false(timestamp_parse(view_of("2026-01-05T13:00Z\0x", 19), &(uint64_t){}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_forms_of_rfc_3339_are_read),
        cmocka_unit_test(a_damaged_time_is_refused),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
