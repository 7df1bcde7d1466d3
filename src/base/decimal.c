#include "base/decimal.h"

#include "base/text.h"

#include <stdckdint.h>

struct cs_view decimal_take_digits(struct cs_view *text)
{
    size_t count = 0;
    while (count < text->bytes && text->data[count] >= '0' && text->data[count] <= '9') {
        count++;
    }
    const struct cs_view digits = view_of(text->data, count);
    *text = view_of(text->data + count, text->bytes - count);
    return digits;
}

bool decimal_take(struct cs_view *text, struct decimal *out)
{
    *out = (struct decimal){};
    if (text->bytes == 0) { // its data may be NULL
        return false;
    }
    const struct cs_view whole = decimal_take_digits(text);
    if (text->bytes > 0 && text->data[0] == '.') {
        *text = view_of(text->data + 1, text->bytes - 1);
        out->fraction = decimal_take_digits(text);
    }
    return whole.bytes > 0 ? text_parse_u64(whole, &out->whole) : out->fraction.bytes > 0;
}

bool decimal_add(struct decimal number, uint64_t factor, uint64_t *sum, bool *is_rounded)
{
    // Long multiplication from the last digit, so the carry stays below `factor`.
    uint64_t carry = 0;
    for (size_t i = number.fraction.bytes; i-- > 0;) {
        carry += (uint64_t)(number.fraction.data[i] - '0') * factor;
        *is_rounded = *is_rounded || carry % 10 != 0;
        carry /= 10;
    }
    uint64_t product = 0;
    return !ckd_mul(&product, number.whole, factor) && !ckd_add(sum, *sum, product) &&
           !ckd_add(sum, *sum, carry);
}
