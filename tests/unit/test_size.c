#include "base/size.h"

#include "unit/support/draw.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define GIB (UINT64_C(1) << 30)

static void every_unit_is_a_power_of_1024(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint64_t bytes;
    } SIZES[] = {
        {"0", 0},           {"4096", 4096},        {"100B", 100},
        {"64K", 65536},     {"64k", 65536},        {"512M", GIB / 2},
        {"512mb", GIB / 2}, {"512Mi", GIB / 2},    {"2G", 2 * GIB},
        {"2g", 2 * GIB},    {"2Gi", 2 * GIB},      {"2GB", 2 * GIB},
        {"2GiB", 2 * GIB},  {"1.5G", 3 * GIB / 2}, {".25Ti", 256 * GIB},
        {"0.1K", 103},      {"0.00001K", 1},       {"18446744073709551615", UINT64_MAX}};
    for (size_t i = 0; i < sizeof SIZES / sizeof SIZES[0]; i++) {
        uint64_t bytes = 2;
        assert_true(size_parse_bytes(view_of_text(SIZES[i].text), &bytes));
        assert_int_equal(bytes, SIZES[i].bytes);
    }
}

static void anything_else_is_refused(void **state)
{
    (void)state;
    static const char *const BAD[] = {
        "",
        "G",
        ".G",
        "500m",
        "1.5",
        "1.5B",
        "2 G",
        " 2G",
        "2G ",
        "-2G",
        "+2G",
        "2i",
        "2iB",
        "2Bi",
        "2GBi",
        "2GiBs",
        "2GG",
        "2P",
        "1G512M",
        "1,5G",
        "1e9",
        "0x10",
        "60%",
        "16777216T",
        "18446744073709551616",
        "16777215.99999999999999T",
        "0000000000000000000000000000000000000000000000000000000000000001K"};
    for (size_t i = 0; i < sizeof BAD / sizeof BAD[0]; i++) {
        uint64_t bytes = 0;
        if (size_parse_bytes(view_of_text(BAD[i]), &bytes)) {
            fail_msg("accepted \"%s\"", BAD[i]);
        }
    }
}

static void any_fraction_is_rounded_up_to_a_byte(void **state)
{
    (void)state;
    static const char *const ENDINGS[] = {"", "i", "B", "iB"};
    uint64_t seed = 1;
    for (int round = 0; round < 20000; round++) {
        uint32_t unit = draw_below(&seed, 4);
        const char *ending = ENDINGS[draw_below(&seed, 4)];
        uint64_t thousandths = draw_any_width(&seed) % 10000000;
        char text[32];
        (void)snprintf(text, sizeof text, "%" PRIu64 ".%03" PRIu64 "%c%s",
                       thousandths / 1000, thousandths % 1000, "KMGT"[unit], ending);
        uint64_t bytes = 0;
        assert_true(size_parse_bytes(view_of_text(text), &bytes));
        assert_int_equal(bytes, ((thousandths << (10 * (unit + 1))) + 999) / 1000);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_unit_is_a_power_of_1024),
        cmocka_unit_test(anything_else_is_refused),
        cmocka_unit_test(any_fraction_is_rounded_up_to_a_byte),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
