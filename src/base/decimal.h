/*
 * decimal.h - a decimal number with an optional fraction, as durations and sizes begin with. The
 * arithmetic is exact: a double would turn 4.35s into 4349ms.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_DECIMAL_H
#define CONSENS_BASE_DECIMAL_H

#include "base/bytes.h"

#include <stdint.h>

enum { DECIMAL_TEXT_BYTES_MAX = 64 }; // of a whole duration or size

struct decimal {
    uint64_t whole;
    struct cs_view fraction; // the digits after the point
};

/* Consumes the leading digits of a text that is not NULL; there may be none. */
struct cs_view decimal_take_digits(struct cs_view *text);

/* Consumes "5", "1.5", "5." or ".5". False: there is no digit, or the whole part overflows. */
bool decimal_take(struct cs_view *text, struct decimal *out);

/*
 * Adds number * factor, rounded down, to `sum`, and sets `is_rounded` if that lost something.
 * `factor` is at most UINT64_MAX / 10. False: the sum overflows.
 */
bool decimal_add(struct decimal number, uint64_t factor, uint64_t *sum, bool *is_rounded);

#endif
