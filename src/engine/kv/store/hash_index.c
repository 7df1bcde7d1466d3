/*
 * Linear hashing with chains through the items. An addition splits at most one bucket and a removal
 * merges at most two, so the index is never rehashed as a whole. It has one bucket for each item,
 * and up to two after removals. Buckets never move: each doubling adds a segment, whose pages the
 * system provides only while they are used.
 */
#include "engine/kv/store/hash_index.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/entropy.h"
#include "base/prefetch.h"
#include "engine/kv/memory/huge.h"
#include "engine/kv/store/items.h"

#include <stdlib.h>

enum {
    BUCKETS_MIN = 2, // segment 0
    HUGE_PAGE_BUCKETS = HUGE_PAGE_BYTES / sizeof(struct item *),
    PREFETCHED_BYTES =
        512, // of an item; the processor prefetches the rest of a longer copy
};

void hash_index_init(struct hash_index *index)
{
    *index = (struct hash_index){.seed = entropy_draw_u64(),
                                 .bucket_count = BUCKETS_MIN,
                                 .mask = BUCKETS_MIN - 1};
    index->segments[0] = (struct item **)alloc_zeroed(BUCKETS_MIN, sizeof(struct item *));
}

void hash_index_fini(struct hash_index *index)
{
    for (size_t i = 0; index->segments[i] != nullptr; i++) {
        free((void *)index->segments[i]);
    }
    *index = (struct hash_index){};
}

/* ---- buckets ------------------------------------------------------------------------- */

static unsigned segment_of(uint64_t number)
{
    return 63 - (unsigned)__builtin_clzll(number | 1);
}

static struct item **bucket_at(const struct hash_index *index, uint64_t number)
{
    unsigned segment = segment_of(number);
    uint64_t first = ((uint64_t)1 << segment) & ~(uint64_t)1;
    return &index->segments[segment][number - first];
}

/* A bucket that does not exist yet is still a part of the one that it will be split from. */
static inline struct item **bucket_of(const struct hash_index *index, struct cs_view key)
{
    uint64_t hash = digest_64(key.data, key.bytes, index->seed);
    bool exists = (hash & index->mask) < index->bucket_count;
    return bucket_at(index, hash & (index->mask >> (exists ? 0 : 1)));
}

static void push(const struct hash_index *index, struct item *item)
{
    struct item **bucket = bucket_of(index, item_key(item));
    item->next_in_bucket = *bucket;
    *bucket = item;
}

/* Empties the bucket, and returns its chain. */
static struct item *take_chain(const struct hash_index *index, uint64_t number)
{
    struct item **bucket = bucket_at(index, number);
    struct item *chain = *bucket;
    *bucket = nullptr;
    return chain;
}

static void push_chain(const struct hash_index *index, struct item *chain)
{
    while (chain != nullptr) {
        struct item *item = chain;
        chain = item->next_in_bucket;
        push(index, item);
    }
}

/* Returns the number of the new, empty bucket. */
static uint64_t add_bucket(struct hash_index *index)
{
    uint64_t number = index->bucket_count++;
    if (number > index->mask) {
        index->segments[segment_of(number)] =
            (struct item **)huge_allocate(number * sizeof(struct item *));
        index->mask += number;
    }
    *bucket_at(index, number) = nullptr;
    return number;
}

static void split(struct hash_index *index)
{
    uint64_t number = add_bucket(index);
    push_chain(index, take_chain(index, number & (index->mask >> 1)));
}

static void merge(struct hash_index *index)
{
    uint64_t number = --index->bucket_count;
    struct item *chain = take_chain(index, number);
    if (number - 1 == index->mask >> 1) { // the first one of its segment
        free((void *)index->segments[segment_of(number)]);
        index->segments[segment_of(number)] = nullptr;
        index->mask >>= 1;
    } else if (number % HUGE_PAGE_BUCKETS == 0) {
        huge_release((void *)bucket_at(index, number), HUGE_PAGE_BYTES);
    }
    push_chain(index, chain);
}

void hash_index_reserve(struct hash_index *index, uint64_t item_count)
{
    CHECK(index->item_count == 0);
    while (index->bucket_count < item_count) {
        (void)add_bucket(index);
    }
}

uint64_t hash_index_bytes(const struct hash_index *index)
{
    return index->bucket_count * sizeof(struct item *);
}

/* ---- lookups ------------------------------------------------------------------------- */

static bool has_key(const struct item *item, struct cs_view key)
{
    return item->key_bytes == key.bytes && memcmp(item->bytes, key.data, key.bytes) == 0;
}

struct item *hash_index_find(const struct hash_index *index, struct cs_view key)
{
    struct item *item = *bucket_of(index, key);
    while (item != nullptr && !has_key(item, key)) {
        item = item->next_in_bucket;
    }
    return item;
}

/* Prefetches the bytes of an item from offset `from` up to and excluding `to`. */
static inline __attribute__((always_inline)) void
prefetch_part(const struct item *item, size_t from, size_t to)
{
    const uint8_t *start = (const uint8_t *)item;
    to = to < PREFETCHED_BYTES ? to : PREFETCHED_BYTES;
    prefetch(start + from, to - from);
    prefetch(start + to - 1, 1); // an item is not aligned to cache lines
}

/* All searches advance by one link in each round, so the cache misses of a round overlap. */
void hash_index_prefetch(const struct hash_index *index,
                         const struct cs_view *keys,
                         size_t count)
{
    struct search {
        const struct cs_view *key;
        const struct item *item; // to compare in this round; NULL in the first
        struct item *const *link;
    } searches[KV_PREFETCH_KEYS];
    CHECK(count <= KV_PREFETCH_KEYS);
    if (count < 2) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        searches[i] = (struct search){&keys[i], nullptr, bucket_of(index, keys[i])};
        __builtin_prefetch((const void *)searches[i].link);
    }
    while (count > 0) {
        size_t left_count = 0;
        for (size_t i = 0; i < count; i++) {
            const struct cs_view *key = searches[i].key;
            const struct item *item = searches[i].item;
            if (item != nullptr && has_key(item, *key)) {
                prefetch_part(item, 0, sizeof *item + key->bytes + item->value_bytes);
            } else if ((item = *searches[i].link) != nullptr) {
                prefetch_part(item, offsetof(struct item, next_in_bucket),
                              sizeof *item + key->bytes);
                searches[left_count++] =
                    (struct search){key, item, &item->next_in_bucket};
            }
        }
        count = left_count;
    }
}

/* ---- changes ------------------------------------------------------------------------- */

/* The pointer to an item that is in the index. */
static struct item **link_to(const struct hash_index *index, const struct item *item)
{
    struct item **link = bucket_of(index, item_key(item));
    while (*link != item) {
        CHECK(*link != nullptr);
        link = &(*link)->next_in_bucket;
    }
    return link;
}

void hash_index_add(struct hash_index *index, struct item *item)
{
    push(index, item);
    if (++index->item_count > index->bucket_count) {
        split(index);
    }
}

void hash_index_replace(struct hash_index *index,
                        const struct item *old,
                        struct item *item)
{
    item->next_in_bucket = old->next_in_bucket;
    *link_to(index, old) = item;
}

void hash_index_remove(struct hash_index *index, const struct item *item)
{
    *link_to(index, item) = item->next_in_bucket;
    index->item_count--;
    while (index->bucket_count > 2 * index->item_count + BUCKETS_MIN) {
        merge(index);
    }
}
