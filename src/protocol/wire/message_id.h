/*
 * message_id.h - changes the id of a packed request or response, for a front that passes it on.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_MESSAGE_ID_H
#define CONSENS_PROTOCOL_WIRE_MESSAGE_ID_H

#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

/* Appends the message, which must be valid and no batch. */
static inline void
message_put_with_id(struct cs_buffer *out, struct cs_view packed, uint64_t id)
{
    struct reader reader = reader_over(packed, false);
    const uint32_t fields = reader_take_array(&reader, 1, UINT32_MAX);
    (void)reader_take_u64(&reader, UINT64_MAX);
    uint8_t *to = buffer_reserve(out, (size_t)2 * WRITER_U64_BYTES_MAX);
    writer_commit(out, writer_store_u64(writer_store_array(to, fields), id));
    buffer_append(out, packed.data + reader.at, reader_bytes_left(&reader));
}

#endif
