/*
 * keys.c - converts etcd's keys and ranges. etcd takes bounds of any length, and the engine does
 * not, so a long bound becomes a short one that covers the same possible keys.
 */
#include "etcd/api/keys.h"

#include "base/limits.h"
#include "base/text.h"

static const uint8_t ZERO[1] = {};

/* The first possible key after bytes that are too long for a key. Empty: there is none. */
static struct cs_view key_after(struct cs_view bytes, struct arena *arena)
{
    uint8_t *next = arena_copy(arena, view_of(bytes.data, LIMIT_KEY_BYTES));
    return view_of(next, text_end_prefix(next, LIMIT_KEY_BYTES));
}

struct key_range
keys_range_of(ProtobufCBinaryData key, ProtobufCBinaryData range_end, struct arena *arena)
{
    struct key_range range = {key.len > 0 ? message_view(key) : view_of(ZERO, 1),
                              message_view(range_end)};
    struct key_range none = {range.key, range.key};
    if (key.len > LIMIT_KEY_BYTES) {
        none.key.bytes = none.end.bytes = LIMIT_KEY_BYTES;
        range.key = key_after(range.key, arena);
        if (range.key.bytes == 0 || range.end.bytes == 0) {
            return none;
        }
    }
    if (range.end.bytes > LIMIT_KEY_BYTES) {
        range.end = key_after(range.end, arena);
        range.end = range.end.bytes > 0 ? range.end : view_of(ZERO, 1);
    }
    return range.end.bytes == 0 || range_reaches(range, range.key) ? range : none;
}

Pb__KeyValue keys_pair_of_item(const struct response_item *item)
{
    Pb__KeyValue pair = PB__KEY_VALUE__INIT;
    pair.key = message_bytes(item->key);
    pair.value = message_bytes(item->value);
    pair.create_revision = (int64_t)item->created_revision;
    pair.mod_revision = (int64_t)item->modified_revision;
    pair.version = (int64_t)item->version;
    pair.lease = (int64_t)item->lease;
    return pair;
}

Pb__KeyValue keys_pair_of_result(struct cs_view key, const struct key_result *result)
{
    return keys_pair_of_item(&(struct response_item){
        .key = key,
        .value = result->value,
        .modified_revision = result->item_revision,
        .created_revision = result->created_revision,
        .version = result->version,
        .lease = result->lease,
    });
}
