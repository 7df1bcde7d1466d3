/* message.c - reads protobuf fields of etcd's files in place, without a schema or a copy. */
#include "etcd/file/message.h"

enum { WIRE_NUMBER = 0, WIRE_BYTES = 2 }; // etcd's messages have no other kind

bool message_take(struct cs_view *rest, struct message_field *out_field)
{
    struct cs_view after = *rest;
    uint64_t tag = 0;
    uint64_t value = 0;
    if (!varint_take(&after, VARINT_64_BYTES, &tag) ||
        !varint_take(&after, VARINT_64_BYTES, &value) || tag >> 3 == 0) {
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
    struct message_field found = {};
    struct message_field field;
    while (message_take(&message, &field)) {
        if (field.number == number) {
            found = field;
        }
    }
    return found;
}
