/*
 * hash_index.h - finds an item by its exact key, in constant time.
 *
 * The hash has a random seed, so that clients cannot choose keys that share a bucket. The index has
 * no iteration and counts no work, so the seed affects no result.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_STORE_HASH_INDEX_H
#define CONSENS_ENGINE_KV_STORE_HASH_INDEX_H

#include "base/bytes.h"

struct item;

struct hash_index {
    uint64_t seed;
    uint64_t item_count;
    uint64_t bucket_count;
    uint64_t mask; // the smallest 2^n - 1 that covers the numbers of all buckets
    // Segment n has the buckets from 2^n to 2^(n+1) - 1. Segment 0 also has bucket 0.
    struct item **segments[64];
};

void hash_index_init(struct hash_index *index);
/* The items are freed separately. */
void hash_index_fini(struct hash_index *index);
/* Sizes an empty index for this many items, so that adding them splits no bucket. */
void hash_index_reserve(struct hash_index *index, uint64_t item_count);
/* The memory of the buckets. */
uint64_t hash_index_bytes(const struct hash_index *index);

/* NULL: no item has this key. */
struct item *hash_index_find(const struct hash_index *index, struct cs_view key);
/* Loads the items with these keys into the cache; see kv_prefetch(). */
void hash_index_prefetch(const struct hash_index *index,
                         const struct cs_view *keys,
                         size_t count);

/* The item's key must be new. */
void hash_index_add(struct hash_index *index, struct item *item);
/* Both items have the same key. */
void hash_index_replace(struct hash_index *index,
                        const struct item *old,
                        struct item *item);
void hash_index_remove(struct hash_index *index, const struct item *item);

#endif
