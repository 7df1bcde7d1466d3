#include "wire/caller.h"

enum { MARK = 0xc1, HEAD_BYTES = 2 };

_Static_assert(LIMIT_USER_NAME_BYTES < UINT8_MAX, "a name that was cut matches no user");

static void pack_field(struct cs_buffer *out, struct cs_view field)
{
    uint8_t bytes = field.bytes < UINT8_MAX ? (uint8_t)field.bytes : UINT8_MAX;
    buffer_append(out, &bytes, 1);
    buffer_append(out, field.data, bytes);
}

void caller_pack(struct cs_buffer *out, const struct caller *caller)
{
    if (caller->kind == CREDENTIAL_NONE && caller->address.bytes == 0) {
        return;
    }
    const uint8_t head[HEAD_BYTES] = {MARK, (uint8_t)caller->kind};
    buffer_append(out, head, sizeof head);
    pack_field(out, caller->credential);
    pack_field(out, caller->address);
}

static bool take_field(struct cs_view *rest, struct cs_view *out_field)
{
    if (rest->bytes == 0 || rest->data[0] >= rest->bytes) {
        return false;
    }
    *out_field = view_of(rest->data + 1, rest->data[0]);
    *rest =
        view_of(out_field->data + out_field->bytes, rest->bytes - 1 - out_field->bytes);
    return true;
}

struct caller caller_take(struct cs_view *message)
{
    if (message->bytes < HEAD_BYTES || message->data[0] != MARK ||
        message->data[1] >= CREDENTIAL_KINDS) {
        return (struct caller){0};
    }
    struct caller caller = {.kind = message->data[1]};
    struct cs_view rest =
        view_of(message->data + HEAD_BYTES, message->bytes - HEAD_BYTES);
    if (!take_field(&rest, &caller.credential) || !take_field(&rest, &caller.address)) {
        return (struct caller){0};
    }
    *message = rest;
    return caller;
}
