#include "cli/import/import_spool.h"

#include "base/alloc.h"
#include "base/digest.h"

#include <stdlib.h>

enum { INITIAL_BUCKETS = 1024 };

static const uint64_t DROPPED = UINT64_MAX;

struct owned_bucket {
    struct cs_digest key;
    uint64_t number; // among the entries with an owner, from 1; 0: free; or DROPPED
};

static struct cs_digest digest_of(struct cs_view key)
{
    return digest_128(key.data, key.bytes, 0);
}

/* Returns the key's bucket, or a free one. */
static struct owned_bucket *find_bucket(const struct import_spool *keys,
                                        struct cs_digest key)
{
    for (uint64_t at = key.low;; at++) {
        struct owned_bucket *bucket = &keys->buckets[at & (keys->bucket_count - 1)];
        if (bucket->number == 0 ||
            (bucket->key.low == key.low && bucket->key.high == key.high)) {
            return bucket;
        }
    }
}

static void grow(struct import_spool *keys)
{
    struct owned_bucket *old = keys->buckets;
    size_t old_count = keys->bucket_count;
    keys->bucket_count = old_count > 0 ? 2 * old_count : INITIAL_BUCKETS;
    keys->buckets = alloc_zeroed(keys->bucket_count, sizeof *old);
    for (size_t i = 0; i < old_count; i++) {
        if (old[i].number != 0) {
            *find_bucket(keys, old[i].key) = old[i];
        }
    }
    free(old);
}

/* An entry is the struct, whose pointers are not used again, and then its key, value and owner. */
bool import_spool_add(struct import_spool *keys, const struct import_key *key)
{
    struct cs_buffer *out = &keys->spool.tail;
    buffer_append(out, key, sizeof *key);
    buffer_append(out, key->key.data, key->key.bytes);
    buffer_append(out, key->value.data, key->value.bytes);
    buffer_append(out, key->owner.data, key->owner.bytes);
    if (key->owner.bytes > 0) {
        if (keys->owned_count >= keys->bucket_count / 2) {
            grow(keys);
        }
        struct cs_digest digest = digest_of(key->key);
        *find_bucket(keys, digest) = (struct owned_bucket){digest, ++keys->owned_count};
    } else if (keys->owned_count > 0) {
        struct owned_bucket *bucket = find_bucket(keys, digest_of(key->key));
        bucket->number = bucket->number != 0 ? DROPPED : 0;
    }
    return spool_settle(&keys->spool);
}

static const uint8_t *take_bytes(struct cs_view *rest, size_t bytes)
{
    const uint8_t *taken = rest->data;
    *rest = view_of(taken + bytes, rest->bytes - bytes);
    return taken;
}

/* After the last entry, the key is empty. */
static bool read_entry(struct import_spool *keys, struct import_key *out)
{
    struct cs_view *rest = &keys->rest;
    *out = (struct import_key){};
    const bool is_read = rest->bytes > 0 || spool_read(&keys->spool, &keys->at, rest);
    if (rest->bytes > 0) {
        memcpy(out, take_bytes(rest, sizeof *out), sizeof *out);
        out->key.data = take_bytes(rest, out->key.bytes);
        out->value.data = take_bytes(rest, out->value.bytes);
        out->owner.data = take_bytes(rest, out->owner.bytes);
    }
    return is_read;
}

/* True if the present pass returns this entry. */
static bool pass_entry(struct import_spool *keys, const struct import_key *key)
{
    if (!keys->is_at_owned) {
        return key->owner.bytes == 0;
    }
    return key->owner.bytes > 0 &&
           find_bucket(keys, digest_of(key->key))->number == ++keys->owned_taken;
}

bool import_spool_take(struct import_spool *keys, struct import_key *out_key)
{
    while (read_entry(keys, out_key)) {
        const bool is_end = out_key->key.bytes == 0;
        if (is_end && !keys->is_at_owned && keys->owned_count > 0) {
            keys->is_at_owned = true;
            keys->at = 0;
        } else if (is_end || pass_entry(keys, out_key)) {
            return true;
        }
    }
    return false;
}

void import_spool_fini(struct import_spool *keys)
{
    spool_fini(&keys->spool);
    free(keys->buckets);
    *keys = (struct import_spool){};
}
