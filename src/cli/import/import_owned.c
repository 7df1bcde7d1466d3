#include "cli/import/import_owned.h"

#include "base/alloc.h"
#include "base/digest.h"
#include "cli/output.h"

#include <errno.h>
#include <stdlib.h>

enum { INITIAL_BUCKETS = 1024 };

static const uint64_t DROPPED = UINT64_MAX;

struct owned_bucket {
    struct cs_digest key;
    uint64_t number; // entry number in the file, from 1; 0: free; or DROPPED
};

struct head { // of an entry; key, value and owner follow
    uint64_t key_bytes;
    uint64_t value_bytes;
    uint64_t owner_bytes;
    uint64_t ttl_ms;
};

static struct cs_digest digest_of(struct cs_view key)
{
    return digest_128(key.data, key.bytes, 0);
}

/* Returns the key's bucket, or a free one. */
static struct owned_bucket *find_bucket(const struct import_owned *owned,
                                        struct cs_digest key)
{
    for (uint64_t at = key.low;; at++) {
        struct owned_bucket *bucket = &owned->buckets[at & (owned->bucket_count - 1)];
        if (bucket->number == 0 ||
            (bucket->key.low == key.low && bucket->key.high == key.high)) {
            return bucket;
        }
    }
}

static void grow(struct import_owned *owned)
{
    struct owned_bucket *old = owned->buckets;
    size_t old_count = owned->bucket_count;
    owned->bucket_count = old_count > 0 ? 2 * old_count : INITIAL_BUCKETS;
    owned->buckets = alloc_zeroed(owned->bucket_count, sizeof *old);
    for (size_t i = 0; i < old_count; i++) {
        if (old[i].number != 0) {
            *find_bucket(owned, old[i].key) = old[i];
        }
    }
    free(old);
}

static bool fail(struct import_owned *owned)
{
    owned->error = errno != 0 ? errno : EIO;
    return false;
}

static bool put(FILE *file, struct cs_view bytes)
{
    return bytes.bytes == 0 || fwrite(bytes.data, bytes.bytes, 1, file) == 1;
}

bool import_owned_add(struct import_owned *owned, const struct import_key *key)
{
    const struct head head = {key->key.bytes, key->value.bytes, key->owner.bytes,
                              key->ttl_ms};
    FILE *file = owned->file =
        owned->file != NULL ? owned->file : output_open_temporary();
    if (file == NULL || !put(file, view_of(&head, sizeof head)) || !put(file, key->key) ||
        !put(file, key->value) || !put(file, key->owner)) {
        return fail(owned);
    }
    if (owned->count >= owned->bucket_count / 2) {
        grow(owned);
    }
    struct cs_digest digest = digest_of(key->key);
    *find_bucket(owned, digest) = (struct owned_bucket){digest, ++owned->count};
    return true;
}

void import_owned_drop(struct import_owned *owned, struct cs_view key)
{
    if (owned->count > 0) {
        struct owned_bucket *bucket = find_bucket(owned, digest_of(key));
        bucket->number = bucket->number != 0 ? DROPPED : 0;
    }
}

static bool read_entry(struct import_owned *owned, struct import_key *out)
{
    struct head head;
    if ((owned->taken == 0 && fseek(owned->file, 0, SEEK_SET) != 0) ||
        fread(&head, sizeof head, 1, owned->file) != 1) {
        return fail(owned);
    }
    size_t bytes = head.key_bytes + head.value_bytes + head.owner_bytes;
    owned->bytes.bytes = 0;
    uint8_t *to = buffer_extend(&owned->bytes, bytes);
    *out = (struct import_key){
        .key = view_of(to, head.key_bytes),
        .value = view_of(to + head.key_bytes, head.value_bytes),
        .owner = view_of(to + head.key_bytes + head.value_bytes, head.owner_bytes),
        .ttl_ms = head.ttl_ms,
    };
    owned->taken++;
    return fread(to, bytes, 1, owned->file) == 1 || fail(owned);
}

bool import_owned_take(struct import_owned *owned, struct import_key *out_key)
{
    while (owned->taken < owned->count && read_entry(owned, out_key)) {
        if (find_bucket(owned, digest_of(out_key->key))->number == owned->taken) {
            return true;
        }
    }
    return false;
}

void import_owned_fini(struct import_owned *owned)
{
    if (owned->file != NULL) {
        (void)fclose(owned->file);
    }
    free(owned->buckets);
    buffer_fini(&owned->bytes);
    *owned = (struct import_owned){0};
}
