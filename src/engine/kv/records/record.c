#include "engine/kv/records/record.h"

#include "base/limits.h"

enum {
    WORD_BYTES = sizeof(uint64_t),
    ITEM_WORDS = 3,
    KEY_SIZE_BYTES = 4,
    EXPIRING_WORDS = 7,
    LEASED_WORDS = 6,
    LEASE_WORDS = 5,
    AUTHOR_BYTES = 4,
};

#define HAS_AUTHOR (UINT32_C(1) << 31) // in the size of a key

/* Appends the header and the words, and returns the space for `data_bytes` after them. */
static uint8_t *put_words(struct cs_buffer *out,
                          uint32_t type,
                          const uint64_t *words,
                          size_t count,
                          size_t data_bytes)
{
    size_t bytes = STATE_RECORD_HEAD_BYTES + count * WORD_BYTES + data_bytes;
    uint8_t *at = buffer_extend(out, bytes);
    store_u32(at, (uint32_t)bytes);
    store_u32(at + 4, type);
    at += STATE_RECORD_HEAD_BYTES;
    for (size_t i = 0; i < count; i++, at += WORD_BYTES) {
        store_u64(at, words[i]);
    }
    return at;
}

void kv_record_put_words(struct cs_buffer *out,
                         uint32_t type,
                         const uint64_t *words,
                         size_t count)
{
    (void)put_words(out, type, words, count, 0);
}

size_t kv_record_take_words(struct cs_view fields, uint64_t *out_words, size_t count_max)
{
    size_t count = fields.bytes / WORD_BYTES;
    if (fields.bytes % WORD_BYTES != 0 || count > count_max) {
        return 0;
    }
    for (size_t i = 0; i < count; i++) {
        out_words[i] = load_u64(fields.data + i * WORD_BYTES);
    }
    return count;
}

bool kv_record_is_user(struct cs_view fields)
{
    uint64_t kind = kv_record_kind(fields);
    return kind == KV_LATER_USER || kind == KV_LATER_SUSPENDED;
}

uint64_t kv_record_kind(struct cs_view fields)
{
    return fields.bytes < WORD_BYTES ? UINT64_MAX : load_u64(fields.data);
}

void kv_record_put_mixed(struct cs_buffer *out,
                         uint32_t type,
                         const uint64_t *words,
                         size_t count,
                         struct cs_view data)
{
    (void)store_view(put_words(out, type, words, count, data.bytes), data);
}

bool kv_record_take_mixed(struct cs_view fields,
                          uint64_t *out_words,
                          size_t count,
                          struct cs_view *out_data)
{
    size_t word_bytes = count * WORD_BYTES;
    if (fields.bytes < word_bytes) {
        return false;
    }
    *out_data = view_of(fields.data + word_bytes, fields.bytes - word_bytes);
    return kv_record_take_words(view_of(fields.data, word_bytes), out_words, count) ==
           count;
}

/* ---- items ----------------------------------------------------------------------------- */

void kv_record_put_item(struct cs_buffer *out, const struct kv_item *item)
{
    const size_t author_bytes = item->author_number != 0 ? AUTHOR_BYTES : 0;
    const uint32_t key_size =
        (uint32_t)item->key.bytes | (author_bytes > 0 ? HAS_AUTHOR : 0);
    const uint64_t words[EXPIRING_WORDS] = {
        item->created_revision, item->modified_revision, item->version,
        item->ttl_ms,           item->deadline_ms,       key_size,
        item->owner.bytes,
    };
    size_t bytes = author_bytes + item->key.bytes + item->owner.bytes + item->value.bytes;
    uint8_t *at = nullptr;
    if (item->lease != 0) {
        const uint64_t leased[LEASED_WORDS] = {KV_LATER_LEASED, words[0],    words[1],
                                               words[2],        item->lease, key_size};
        at = put_words(out, KV_RECORD_LATER, leased, LEASED_WORDS, bytes);
    } else if (item->ttl_ms > 0 || item->owner.bytes > 0) {
        at = put_words(out, KV_RECORD_EXPIRING, words, EXPIRING_WORDS, bytes);
    } else {
        at = put_words(out, KV_RECORD_ITEM, words, ITEM_WORDS, KEY_SIZE_BYTES + bytes);
        store_u32(at, key_size);
        at += KEY_SIZE_BYTES;
    }
    if (author_bytes > 0) {
        store_u32(at, item->author_number);
    }
    at = store_view(at + author_bytes, item->key);
    at = store_view(at, item->owner);
    (void)store_view(at, item->value);
}

/* Removes the author's mark from a key's size, and its number from `data`, if both are there. */
static uint32_t take_author(uint64_t *key_size, struct cs_view *data)
{
    if ((*key_size & HAS_AUTHOR) == 0 || data->bytes < AUTHOR_BYTES ||
        load_u32(data->data) == 0) {
        return 0;
    }
    const uint32_t number = load_u32(data->data);
    *key_size -= HAS_AUTHOR;
    *data = view_of(data->data + AUTHOR_BYTES, data->bytes - AUTHOR_BYTES);
    return number;
}

static bool take_leased(struct cs_view fields, struct kv_item *out_item)
{
    uint64_t words[LEASED_WORDS];
    struct cs_view data = {};
    if (!kv_record_take_mixed(fields, words, LEASED_WORDS, &data)) {
        return false;
    }
    uint64_t key_bytes = words[5];
    const uint32_t author_number = take_author(&key_bytes, &data);
    if (key_bytes < 1 || key_bytes > LIMIT_KEY_BYTES || key_bytes > data.bytes ||
        data.bytes - key_bytes > LIMIT_VALUE_BYTES) {
        return false;
    }
    *out_item = (struct kv_item){
        .created_revision = words[1],
        .modified_revision = words[2],
        .version = words[3],
        .lease = words[4],
        .author_number = author_number,
        .key = view_of(data.data, key_bytes),
        .value = view_of(data.data + key_bytes, data.bytes - key_bytes),
    };
    return out_item->lease != 0;
}

bool kv_record_take_item(const struct state_record *record, struct kv_item *out_item)
{
    if (record->type == KV_RECORD_LATER) {
        return take_leased(record->fields, out_item);
    }
    bool is_plain = record->type == KV_RECORD_ITEM;
    uint64_t words[EXPIRING_WORDS] = {};
    struct cs_view data = {};
    if (!kv_record_take_mixed(record->fields, words,
                              is_plain ? ITEM_WORDS : EXPIRING_WORDS, &data) ||
        (is_plain && data.bytes < KEY_SIZE_BYTES)) {
        return false;
    }
    uint64_t key_bytes = words[5];
    uint64_t owner_bytes = words[6];
    if (is_plain) {
        key_bytes = load_u32(data.data);
        data = view_of(data.data + KEY_SIZE_BYTES, data.bytes - KEY_SIZE_BYTES);
    }
    const uint32_t author_number = take_author(&key_bytes, &data);
    if (key_bytes < 1 || key_bytes > LIMIT_KEY_BYTES || owner_bytes > LIMIT_KEY_BYTES ||
        key_bytes + owner_bytes > data.bytes ||
        data.bytes - key_bytes - owner_bytes > LIMIT_VALUE_BYTES) {
        return false;
    }
    *out_item = (struct kv_item){
        .created_revision = words[0],
        .modified_revision = words[1],
        .version = words[2],
        .ttl_ms = words[3],
        .deadline_ms = words[4],
        .author_number = author_number,
        .key = view_of(data.data, key_bytes),
        .owner = view_of(data.data + key_bytes, owner_bytes),
        .value = view_of(data.data + key_bytes + owner_bytes,
                         data.bytes - key_bytes - owner_bytes),
    };
    bool has_deadline = out_item->deadline_ms > 0;
    return (out_item->ttl_ms > 0) == has_deadline &&
           (is_plain || has_deadline || owner_bytes > 0);
}

/* ---- leases ---------------------------------------------------------------------------- */

/* The author's number and the first revision follow, up to the last that is not 0. */
static size_t count_lease_words(const uint64_t words[LEASE_WORDS + 2])
{
    return LEASE_WORDS + (words[LEASE_WORDS + 1] != 0 ? 2U
                          : words[LEASE_WORDS] != 0   ? 1U
                                                      : 0U);
}

void kv_record_put_lease(struct cs_buffer *out,
                         const struct kv_lease *lease,
                         uint32_t author_number)
{
    const uint64_t words[LEASE_WORDS + 2] = {
        KV_LATER_LEASE,     lease->id,     lease->user,          lease->ttl_ms,
        lease->deadline_ms, author_number, lease->first_revision};
    kv_record_put_words(out, KV_RECORD_LATER, words, count_lease_words(words));
}

uint64_t kv_record_lease_author(struct cs_view fields)
{
    uint64_t words[LEASE_WORDS + 2] = {};
    (void)kv_record_take_words(fields, words, LEASE_WORDS + 2);
    return words[LEASE_WORDS];
}

bool kv_record_take_lease(struct cs_view fields, struct kv_lease *out_lease)
{
    uint64_t words[LEASE_WORDS + 2] = {};
    const size_t count = kv_record_take_words(fields, words, LEASE_WORDS + 2);
    const bool is_whole = count == count_lease_words(words);
    *out_lease = (struct kv_lease){.id = words[1],
                                   .user = words[2],
                                   .ttl_ms = words[3],
                                   .deadline_ms = words[4],
                                   .first_revision = words[LEASE_WORDS + 1]};
    return is_whole && out_lease->id != 0 && out_lease->ttl_ms >= 1 &&
           out_lease->ttl_ms <= LIMIT_LEASE_MS && out_lease->deadline_ms > 0;
}
