/*
 * number.c - reads JSON integers exactly, also as 60.0 or 6e1. Those forms come from encoders that
 * use doubles, and are refused where they may be rounded: a wrong revision or lease id would go
 * unnoticed.
 */
#include "etcd/proto/number.h"

#include "base/text.h"

#define UNROUNDED_END UINT64_C(100000000000000) // 10^14
#define DOUBLE_END    (UINT64_C(1) << 53)       // doubles have all integers below it

enum {
    EXPONENT_MAX = 400,    // more than any double has
    USUAL_DIGITS_MAX = 18, // these always fit into int64_t
};

struct parts { // of -WHOLE.FRACTIONe-EXPONENT
    bool is_negative;
    struct cs_view whole;
    struct cs_view fraction;
    bool is_exponent_negative;
    struct cs_view exponent;
    size_t bytes;
};

static bool has_at(struct cs_view text, size_t at, uint8_t byte)
{
    return at < text.bytes && text.data[at] == byte;
}

static struct cs_view digits_at(struct cs_view text, size_t at)
{
    size_t end = at;
    while (end < text.bytes && text.data[end] >= '0' && text.data[end] <= '9') {
        end++;
    }
    return end > at ? view_of(text.data + at, end - at) : view_of(NULL, 0);
}

// A point or an `e` without digits is not a part of the number.
static struct parts split(struct cs_view text)
{
    struct parts parts = {.is_negative = has_at(text, 0, '-')};
    size_t at = parts.is_negative ? 1 : 0;
    parts.whole = digits_at(text, at);
    if (parts.whole.bytes == 0) {
        return parts;
    }
    at += parts.whole.bytes;
    if (has_at(text, at, '.')) {
        parts.fraction = digits_at(text, at + 1);
        at += parts.fraction.bytes > 0 ? 1 + parts.fraction.bytes : 0;
    }
    if (has_at(text, at, 'e') || has_at(text, at, 'E')) {
        parts.is_exponent_negative = has_at(text, at + 1, '-');
        size_t head = parts.is_exponent_negative || has_at(text, at + 1, '+') ? 2 : 1;
        parts.exponent = digits_at(text, at + head);
        at += parts.exponent.bytes > 0 ? head + parts.exponent.bytes : 0;
    }
    parts.bytes = at;
    return parts;
}

// True for a valid number that jansson might round or refuse, and that is therefore parsed here.
bool number_is_unusual(struct cs_view text)
{
    const struct parts parts = split(text);
    bool is_valid = parts.bytes == text.bytes &&
                    (parts.whole.bytes < 2 || parts.whole.data[0] != '0');
    return is_valid && (parts.fraction.bytes > 0 || parts.exponent.bytes > 0 ||
                        parts.whole.bytes > USUAL_DIGITS_MAX);
}

// A digit of the number without its point. Zeros follow the written ones, for an exponent.
static uint64_t digit_of(const struct parts *parts, size_t index)
{
    if (index < parts->whole.bytes) {
        return (uint64_t)(parts->whole.data[index] - '0');
    }
    index -= parts->whole.bytes;
    return index < parts->fraction.bytes ? (uint64_t)(parts->fraction.data[index] - '0')
                                         : 0;
}

// Shifts the point without floating-point arithmetic. A number with all its digits is exact below
// 2^53; another only below 10^14, because lua-cjson keeps 14 digits.
static enum number_form convert_double(const struct parts *parts, uint64_t *out_magnitude)
{
    uint64_t exponent = 0;
    if (parts->exponent.bytes > 0 &&
        (!text_parse_u64(parts->exponent, &exponent) || exponent > EXPONENT_MAX)) {
        return NUMBER_INVALID;
    }
    const size_t written_count = parts->whole.bytes + parts->fraction.bytes;
    size_t point = parts->whole.bytes + (size_t)exponent; // digits before the real point
    if (parts->is_exponent_negative) {
        point = exponent < parts->whole.bytes ? parts->whole.bytes - (size_t)exponent : 0;
    }
    for (size_t i = point; i < written_count; i++) {
        if (digit_of(parts, i) != 0) {
            return NUMBER_INVALID;
        }
    }
    const uint64_t end = point <= written_count ? DOUBLE_END : UNROUNDED_END;
    *out_magnitude = 0;
    for (size_t i = 0; i < point && *out_magnitude < end; i++) {
        *out_magnitude = *out_magnitude * 10 + digit_of(parts, i);
    }
    return *out_magnitude < end ? NUMBER_EXACT : NUMBER_ROUNDED;
}

enum number_form number_parse(struct cs_view text, struct number *out)
{
    const struct parts parts = split(text);
    *out = (struct number){.is_negative = parts.is_negative};
    if (parts.bytes == 0 || parts.bytes != text.bytes) {
        return NUMBER_INVALID;
    }
    if (parts.fraction.bytes > 0 || parts.exponent.bytes > 0) {
        return convert_double(&parts, &out->magnitude);
    }
    return text_parse_u64(parts.whole, &out->magnitude) ? NUMBER_EXACT : NUMBER_INVALID;
}
