/*
 * units: a duration or a size.
 *
 *   - A text is accepted only if a regular expression matches it.
 *   - Its value is that of floating-point arithmetic, apart from rounding, and 0 only if all of its
 *     digits are.
 *   - A text that matches is refused only for its length, or for an overflow.
 *
 *   input  the text
 */
#include "fuzz/input.h"

#include "base/decimal.h"
#include "base/duration.h"
#include "base/size.h"

#include <ctype.h>
#include <regex.h>
#include <stdlib.h>
#include <string.h>

#define NUMBER "([0-9]+(\\.[0-9]*)?|\\.[0-9]+)"

static regex_t duration_form;
static regex_t size_form;

static void compile_forms(void)
{
    static bool is_compiled;
    const int flags = REG_EXTENDED | REG_NOSUB;
    if (!is_compiled) {
        CHECK(regcomp(&duration_form, "^(" NUMBER "(ms|s|m|h|d))+$", flags) == 0);
        CHECK(regcomp(&size_form, "^([0-9]+\\.?b?|" NUMBER "[kmgt]i?b?)$",
                      flags | REG_ICASE) == 0);
        is_compiled = true;
    }
}

static double model_ms(const char *text)
{
    double sum = 0;
    for (char *unit = nullptr; *text != '\0'; text = unit + strspn(unit, "mshd")) {
        double number = strtod(text, &unit);
        sum += number * (strncmp(unit, "ms", 2) == 0 ? 1
                         : *unit == 's'              ? 1e3
                         : *unit == 'm'              ? 60e3
                         : *unit == 'h'              ? 3600e3
                                                     : 86400e3);
    }
    return sum;
}

static double model_bytes(const char *text)
{
    static const char UNITS[] = "kmgt";
    char *unit = nullptr;
    double number = strtod(text, &unit);
    const char *found = *unit != '\0' ? strchr(UNITS, tolower(*unit)) : nullptr;
    return found != nullptr ? number * (double)(UINT64_C(1024) << (10 * (found - UNITS)))
                            : number;
}

static void compare(bool is_accepted, uint64_t value, double expected, double max)
{
    const double slack = expected * 1e-12;
    if (is_accepted) {
        CHECK((double)value >= expected - slack && (double)value <= expected + slack + 1);
        CHECK((value > 0) == (expected > 0));
    } else {
        CHECK(expected + slack >= max);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    uint64_t ms = 0;
    uint64_t ns = 0;
    uint64_t size = 0;
    const bool is_duration = duration_parse_ms(view_of(data, bytes), &ms);
    const bool is_of_go = duration_parse_ns(view_of(data, bytes), &ns);
    const bool is_size = size_parse_bytes(view_of(data, bytes), &size);
    CHECK(!is_duration || (is_of_go && ms - ns / 1000000 <= 1));

    char text[DECIMAL_TEXT_BYTES_MAX + 1] = "";
    if (bytes > 0 && bytes < sizeof text && memchr(data, '\0', bytes) == nullptr) {
        memcpy(text, data, bytes);
    }
    compile_forms();
    if (regexec(&duration_form, text, 0, nullptr, 0) == 0) {
        compare(is_duration, ms, model_ms(text), 0x1p64 / 1e6);
    } else {
        CHECK(!is_duration);
    }
    if (regexec(&size_form, text, 0, nullptr, 0) == 0 && text[strlen(text) - 1] != 'm') {
        compare(is_size, size, model_bytes(text), 0x1p64);
    } else {
        CHECK(!is_size);
    }
    return 0;
}
