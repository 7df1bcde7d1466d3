/* message.c - reads protobuf fields of etcd's files in place, without a schema or a copy. */
#include "etcd/file/message.h"

enum { WIRE_NUMBER = 0, WIRE_BYTES = 2 }; // etcd's messages have no other kind

bool message_take_varint(struct cs_view *rest, uint64_t *out_value)
{
    *out_value = 0;
    for (unsigned shift = 0; shift < 64 && rest->bytes > 0; shift += 7) {
        uint8_t byte = rest->data[0];
        *rest = view_of(rest->data + 1, rest->bytes - 1);
        *out_value |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80) {
            return true;
        }
    }
    return false;
}

bool message_take(struct cs_view *rest, struct message_field *out_field)
{
    struct cs_view after = *rest;
    uint64_t tag = 0;
    uint64_t value = 0;
    if (!message_take_varint(&after, &tag) || !message_take_varint(&after, &value) ||
        tag >> 3 == 0) {
        return false;
    }
    bool has_bytes = (tag & 7) == WIRE_BYTES;
    if (has_bytes ? value > after.bytes : (tag & 7) != WIRE_NUMBER) {
        return false;
    }
    size_t bytes = has_bytes ? value : 0;
    *out_field =
        (struct message_field){tag >> 3, value, view_of(after.data, bytes), has_bytes};
    *rest = view_of(after.data + bytes, after.bytes - bytes);
    return true;
}

bool message_is_valid(struct cs_view message)
{
    struct message_field field;
    while (message_take(&message, &field)) {
    }
    return message.bytes == 0;
}

/* As protobuf demands, the last field with this number counts, and an absent one is zero. */
struct message_field message_get(struct cs_view message, uint64_t number)
{
    struct message_field found = {0};
    struct message_field field;
    while (message_take(&message, &field)) {
        if (field.number == number) {
            found = field;
        }
    }
    return found;
}
