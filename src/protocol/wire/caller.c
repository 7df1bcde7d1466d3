#include "protocol/wire/caller.h"

enum { MARK = 0xc1, HEAD_BYTES = 2, UNDO_BYTES = 9 };
enum { HAS_UNDO = 0x80, HAS_SCAN = 0x40, HAS_SOURCE = 0x20, IS_SEQUEL = 0x10 };
enum { ASKS_NAME = 0x08, KIND_MASK = 0x07 };

static_assert(CREDENTIAL_KINDS <= KIND_MASK + 1, "every kind fits");

static_assert(LIMIT_USER_NAME_BYTES < UINT8_MAX, "a name that was cut matches no user");

static void pack_field(struct cs_buffer *out, struct cs_view field)
{
    uint8_t bytes = field.bytes < UINT8_MAX ? (uint8_t)field.bytes : UINT8_MAX;
    buffer_append(out, &bytes, 1);
    buffer_append(out, field.data, bytes);
}

static bool is_scan(const struct scan_step *scan)
{
    return scan->id != 0 || (scan->flags & SCAN_WANTS_LAST) != 0;
}

void caller_pack(struct cs_buffer *out, const struct caller *caller)
{
    bool has_undo = caller->undo_step != UNDO_NONE;
    bool has_scan = is_scan(&caller->scan);
    if (caller->kind == CREDENTIAL_NONE && caller->address.bytes == 0 && !has_undo &&
        !has_scan && caller->source == 0 && !caller->is_sequel && !caller->asks_name) {
        return;
    }
    const uint8_t head[HEAD_BYTES] = {
        MARK, (uint8_t)(caller->kind | (has_undo ? HAS_UNDO : 0) |
                        (has_scan ? HAS_SCAN : 0) | (caller->is_sequel ? IS_SEQUEL : 0) |
                        (caller->asks_name ? ASKS_NAME : 0) |
                        (caller->source != 0 ? HAS_SOURCE : 0))};
    buffer_append(out, head, sizeof head);
    pack_field(out, caller->credential);
    pack_field(out, caller->address);
    if (has_undo) {
        uint8_t *undo = buffer_extend(out, UNDO_BYTES);
        undo[0] = (uint8_t)caller->undo_step;
        store_u64(undo + 1, caller->undo_id);
    }
    if (has_scan) {
        buffer_append(out, &caller->scan, sizeof caller->scan);
    }
    if (caller->source != 0) {
        store_u32(buffer_extend(out, sizeof caller->source), caller->source);
    }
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

static bool take_undo(struct cs_view *rest, struct caller *caller)
{
    if (rest->bytes < UNDO_BYTES) {
        return false;
    }
    caller->undo_step = rest->data[0];
    caller->undo_id = load_u64(rest->data + 1);
    *rest = view_of(rest->data + UNDO_BYTES, rest->bytes - UNDO_BYTES);
    return true;
}

static bool take_scan(struct cs_view *rest, struct scan_step *out_scan)
{
    if (rest->bytes < sizeof *out_scan) {
        return false;
    }
    memcpy(out_scan, rest->data, sizeof *out_scan);
    *rest = view_of(rest->data + sizeof *out_scan, rest->bytes - sizeof *out_scan);
    return is_scan(out_scan);
}

static bool take_source(struct cs_view *rest, uint32_t *out_source)
{
    if (rest->bytes < sizeof *out_source) {
        return false;
    }
    *out_source = load_u32(rest->data);
    *rest = view_of(rest->data + sizeof *out_source, rest->bytes - sizeof *out_source);
    return *out_source != 0;
}

struct caller caller_take(struct cs_view *message)
{
    if (message->bytes < HEAD_BYTES || message->data[0] != MARK ||
        (message->data[1] & KIND_MASK) >= CREDENTIAL_KINDS) {
        return (struct caller){};
    }
    struct caller caller = {.kind = (uint32_t)(message->data[1] & KIND_MASK),
                            .asks_name = (message->data[1] & ASKS_NAME) != 0,
                            .is_sequel = (message->data[1] & IS_SEQUEL) != 0};
    struct cs_view rest =
        view_of(message->data + HEAD_BYTES, message->bytes - HEAD_BYTES);
    if (!take_field(&rest, &caller.credential) || !take_field(&rest, &caller.address) ||
        ((message->data[1] & HAS_UNDO) != 0 && !take_undo(&rest, &caller)) ||
        ((message->data[1] & HAS_SCAN) != 0 && !take_scan(&rest, &caller.scan)) ||
        ((message->data[1] & HAS_SOURCE) != 0 && !take_source(&rest, &caller.source))) {
        return (struct caller){};
    }
    *message = rest;
    return caller;
}
