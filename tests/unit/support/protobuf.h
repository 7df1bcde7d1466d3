/*
 * protobuf.h - appends fields of protobuf messages. Tests of the product's decoders use it so that
 * they do not depend on the product's encoders.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_PROTOBUF_H
#define CONSENS_TESTS_UNIT_SUPPORT_PROTOBUF_H

#include "base/bytes.h"

static inline void protobuf_put_varint(struct cs_buffer *out, uint64_t number)
{
    do {
        *buffer_extend(out, 1) = (uint8_t)((number & 0x7f) | (number > 0x7f ? 0x80 : 0));
        number >>= 7;
    } while (number != 0);
}

static inline void
protobuf_put_number(struct cs_buffer *out, uint64_t field, uint64_t number)
{
    protobuf_put_varint(out, field << 3);
    protobuf_put_varint(out, number);
}

static inline void
protobuf_put_bytes(struct cs_buffer *out, uint64_t field, struct cs_view bytes)
{
    protobuf_put_varint(out, field << 3 | 2);
    protobuf_put_varint(out, bytes.bytes);
    buffer_append(out, bytes.data, bytes.bytes);
}

#endif
