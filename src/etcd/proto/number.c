/*
 * number.c - reads JSON integers exactly, also as 60.0 or 6e1. Those forms come from encoders that
 * use doubles, and are refused where they may be rounded: a wrong revision or lease id would go
 * unnoticed.
 */
#include "etcd/proto/number.h"

#include "base/decimal.h"
#include "base/text.h"

#define UNROUNDED_END UINT64_C(100000000000000) // 10^14
#define DOUBLE_END    (UINT64_C(1) << 53)       // doubles have all integers below it

enum { DIGITS_MAX = 18 }; // these always fit into int64_t

struct parts { // of -WHOLE.FRACTIONe-EXPONENT
    bool is_negative;
    struct cs_view whole;
    struct cs_view fraction;
    bool is_exponent_negative;
    struct cs_view exponent;
};

// False: the text is no number.
static bool split(struct cs_view text, struct parts *out)
{
    *out = (struct parts){.is_negative = text_take_prefix(&text, "-")};
    if (text.bytes == 0) {
        return false;
    }
    out->whole = decimal_take_digits(&text);
    const bool has_point = text_take_prefix(&text, ".");
    out->fraction = decimal_take_digits(&text);
    const bool has_exponent = text_take_prefix(&text, "e");
    out->is_exponent_negative =
        has_exponent && !text_take_prefix(&text, "+") && text_take_prefix(&text, "-");
    out->exponent = decimal_take_digits(&text);
    return out->whole.bytes > 0 && has_point == (out->fraction.bytes > 0) &&
           has_exponent == (out->exponent.bytes > 0) && text.bytes == 0;
}

bool number_is_unusual(struct cs_view text)
{
    struct parts parts;
    return split(text, &parts) &&
           (parts.whole.bytes == 1 || parts.whole.data[0] != '0') &&
           (parts.fraction.bytes + parts.exponent.bytes > 0 ||
            parts.whole.bytes > DIGITS_MAX);
}

// A number with all its digits is exact below 2^53; another only below 10^14, because lua-cjson
// keeps 14 digits.
static enum number_form convert_double(const struct parts *parts,
                                       struct decimal mantissa,
                                       uint64_t *out_magnitude)
{
    const bool divides = parts->is_exponent_negative;
    uint64_t exponent = 0;
    if (parts->exponent.bytes > 0 && !text_parse_u64(parts->exponent, &exponent)) {
        return NUMBER_INVALID;
    }
    if (exponent > DIGITS_MAX) {
        return divides ? NUMBER_INVALID : NUMBER_ROUNDED;
    }
    uint64_t power = 1;
    for (uint64_t i = 0; i < exponent; i++) {
        power *= 10;
    }
    bool has_fraction = divides && mantissa.whole % power != 0;
    mantissa.whole /= divides ? power : 1;
    const bool fits =
        decimal_add(mantissa, divides ? 1 : power, out_magnitude, &has_fraction);
    const bool has_all_digits = divides || exponent <= mantissa.fraction.bytes;
    const uint64_t end = has_all_digits ? DOUBLE_END : UNROUNDED_END;
    return has_fraction                   ? NUMBER_INVALID
           : fits && *out_magnitude < end ? NUMBER_EXACT
                                          : NUMBER_ROUNDED;
}

enum number_form number_parse(struct cs_view text, struct number *out)
{
    struct parts parts;
    uint64_t whole = 0;
    const bool is_valid = split(text, &parts) && text_parse_u64(parts.whole, &whole);
    *out = (struct number){.is_negative = parts.is_negative};
    if (is_valid && parts.fraction.bytes + parts.exponent.bytes > 0) {
        return convert_double(&parts, (struct decimal){whole, parts.fraction},
                              &out->magnitude);
    }
    out->magnitude = whole;
    return is_valid ? NUMBER_EXACT : NUMBER_INVALID;
}
