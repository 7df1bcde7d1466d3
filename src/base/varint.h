/*
 * varint.h - protobuf's numbers: seven bits in each byte, the lowest first. The top bit is set in
 * all bytes but the last.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_VARINT_H
#define CONSENS_BASE_VARINT_H

#include "base/bytes.h"

enum { VARINT_32_BYTES = 5, VARINT_64_BYTES = 10 }; // the longest encodings

static inline size_t varint_bytes(uint64_t value)
{
    return value == 0 ? 1 : 1 + (size_t)(63 - __builtin_clzll(value)) / 7;
}

/* Writes varint_bytes() bytes, and returns their end. */
static inline uint8_t *varint_store(uint8_t *to, uint64_t value)
{
    for (; value >= 0x80; value >>= 7) {
        *to++ = (uint8_t)(value | 0x80);
    }
    *to++ = (uint8_t)value;
    return to;
}

/* False: it does not end within `bytes_max` (at most VARINT_64_BYTES), and `rest` is unchanged. */
static inline bool
varint_take(struct cs_view *rest, size_t bytes_max, uint64_t *out_value)
{
    *out_value = 0;
    for (size_t i = 0; i < rest->bytes && i < bytes_max; i++) {
        *out_value |= (uint64_t)(rest->data[i] & 0x7f) << (7 * i);
        if (rest->data[i] < 0x80) {
            *rest = view_of(rest->data + i + 1, rest->bytes - i - 1);
            return true;
        }
    }
    return false;
}

#endif
