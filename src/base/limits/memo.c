/* memo.c - entries are only appended. A slot points to its newest one. */
#include "base/limits/memo.h"

#include "base/digest.h"
#include "base/limits/memory.h"

static size_t slot_of(const struct memo_key *key)
{
    return digest_64(key->head.data, key->head.bytes, 0) % MEMO_SLOTS;
}

struct cs_view memo_find(const struct memo *memo, const struct memo_key *key)
{
    if (memo == nullptr || memo->entries.bytes == 0) {
        return view_of(nullptr, 0);
    }
    const struct memo_slot at = memo->slots[slot_of(key)];
    const uint8_t *data = memo->entries.data;
    const bool is_equal =
        view_compare(view_of(data + at.head, at.body - at.head), key->head) == 0 &&
        view_compare(view_of(data + at.body, at.value - at.body), key->body) == 0;
    return is_equal ? view_of(data + at.value, at.end - at.value) : view_of(nullptr, 0);
}

void memo_add(struct memo *memo, const struct memo_key *key, struct cs_view value)
{
    const size_t bytes = key->head.bytes + key->body.bytes + value.bytes;
    if (memo == nullptr || memo->entries.bytes + bytes > MEMO_BYTES ||
        !memory_is_ample()) {
        return;
    }
    struct memo_slot *at = &memo->slots[slot_of(key)];
    at->head = (uint32_t)memo->entries.bytes;
    at->body = at->head + (uint32_t)key->head.bytes;
    at->value = at->body + (uint32_t)key->body.bytes;
    at->end = at->value + (uint32_t)value.bytes;
    uint8_t *to = buffer_extend(&memo->entries, bytes);
    store_view(store_view(store_view(to, key->head), key->body), value);
    memory_count(MEMORY_TRANSFERS, &memo->counted_bytes, memo->entries.capacity_bytes);
}

void memo_clear(struct memo *memo)
{
    if (memo->entries.bytes > 0) {
        memory_count(MEMORY_TRANSFERS, &memo->counted_bytes, 0);
        buffer_fini(&memo->entries);
        *memo = (struct memo){};
    }
}
