/*
 * memo.h - a cache of encoded events, so that equal watchers share the work of encoding (K15).
 *
 * A key is the whole input of the encoding, and is compared byte by byte. The cache counts as
 * MEMORY_TRANSFERS, and stores nothing while those are short of memory. Its owner clears it at the
 * end of each turn, so an idle thread holds nothing.
 *
 * Thread: its owner's.
 */
#ifndef CONSENS_BASE_LIMITS_MEMO_H
#define CONSENS_BASE_LIMITS_MEMO_H

#include "base/bytes.h"

enum {
    MEMO_BYTES = 2 * 1024 * 1024, // a power of two, as the capacity of a buffer
    MEMO_SLOTS = 128,
};

struct memo_key {
    struct cs_view head; // short, but not empty; it chooses the slot
    struct cs_view body;
};

struct memo { // starts zeroed
    struct cs_buffer entries;
    struct memo_slot { // offsets in `entries`
        uint32_t head, body, value, end;
    } slots[MEMO_SLOTS];
    uint64_t counted_bytes;
};

/* The value lasts until the cache changes. Its `data` is NULL if there is none, or no cache. */
struct cs_view memo_find(const struct memo *memo, const struct memo_key *key);
/* Copies the key and the value if they fit, perhaps in place of other entries. Accepts NULL. */
void memo_add(struct memo *memo, const struct memo_key *key, struct cs_view value);
void memo_clear(struct memo *memo);

#endif
