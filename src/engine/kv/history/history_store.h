/*
 * history_store.h - the records of the history in memory, for history*.c and revision_view.c.
 *
 *   record:    struct header, key or its address, [struct numbers], [new TTL], [authors], [extras]
 *   old value: value, [extras]
 *   extras:    struct extras, the owner's key
 *
 * A block has the addresses of BLOCK_RECORDS consecutive records. It also has a hash table that
 * leads from the puts of its revisions to their successors, the next records of the same keys.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_HISTORY_HISTORY_STORE_H
#define CONSENS_ENGINE_KV_HISTORY_HISTORY_STORE_H

#include "base/check.h"
#include "engine/kv/history/history.h"
#include "engine/kv/store/items.h"

enum {
    BLOCK_RECORDS = 1024,
    TAKEN_BYTES_MIN =
        512, // of a key and its value; a smaller item is never VALUE_IN_ITEM
    SLOT_BYTES = sizeof(void *) + sizeof(uint32_t), // of a block, for each record
};

enum value_place {
    VALUE_NOWHERE, // it is empty or lost
    VALUE_IN_FIFO,
    VALUE_IN_HEAP,
    VALUE_IN_ITEM, // the history owns the old item; the record has the extras
};

struct header {
    uint64_t revision;
    void *old; // the old value, or the old item
    uint64_t time_ms : 48;
    uint64_t key_bytes : 16;
    // Of the old item, unless is_wide. An age is revision + 1 - its revision; 0 stands for 0.
    uint32_t created_age;
    uint32_t modified_age; // of a creation: that of the key's tombstone
    uint32_t version;      // 0: the key was created
    uint32_t next;         // in its bucket
    uint64_t old_value_bytes : 24;
    uint64_t value_bytes : 24;
    uint64_t reason : 2;
    uint64_t deleted_reason : 2;
    uint64_t place : 2;
    uint64_t is_wide : 1;
    uint64_t has_ttl : 1;
    uint64_t has_old_extras : 1;
    uint64_t has_own_extras : 1; // they are in the record
    uint64_t is_key_apart : 1;   // in the old item, and once that is freed, in the heap
    uint64_t is_spared : 1;      // the old value stays until its put is freed
    uint64_t is_erased : 1;      // the old value must not be read
    uint64_t has_authors : 1;
    uint64_t is_restored : 1;
};

struct author_pair { // references (authors.h); each may be NULL
    struct author *of_change;
    struct author *of_old_item;
};

struct numbers { // of the old item
    uint64_t created;
    uint64_t modified;
    uint64_t version;
};

struct extras { // most items have none
    uint64_t ttl_ms;
    uint64_t lease_or_deadline; // the deadline with a TTL, which excludes a lease
    uint64_t owner_bytes;
};

struct block {
    struct header *headers[BLOCK_RECORDS];
    uint32_t
        buckets[BLOCK_RECORDS]; // a position, minus the block's first, plus 1; 0: none
};

struct block_entry {
    uint64_t last_revision;
    struct block *block;
};

static inline uint64_t lease_or_deadline_of(const struct kv_item *item)
{
    return item->ttl_ms > 0 ? item->deadline_ms : item->lease;
}

static inline void set_lease_or_deadline(struct kv_item *item, uint64_t number)
{
    *(item->ttl_ms > 0 ? &item->deadline_ms : &item->lease) = number;
}

static inline struct block_entry *entry_at(const struct history *history, uint64_t number)
{
    return &history->directory[number & history->directory_mask];
}

static inline struct header *header_at(const struct history *history, uint64_t position)
{
    CHECK(position >= history->tail && position < history->end);
    const struct block *block = entry_at(history, position / BLOCK_RECORDS)->block;
    return block->headers[position % BLOCK_RECORDS];
}

static inline struct cs_view header_key(const struct header *header)
{
    const void *key = header + 1;
    if (header->is_key_apart && header->place == VALUE_IN_ITEM) {
        return item_key(header->old);
    }
    return view_of(header->is_key_apart ? *(void *const *)key : key, header->key_bytes);
}

static inline bool header_is_erased(const struct history *history,
                                    const struct header *header)
{
    return header->is_erased ||
           (history_is_erasing(history) &&
            header->revision <= history->erasing_revision &&
            (history->erasing_key.bytes == 0 ||
             view_compare(header_key(header), view_of_buffer(&history->erasing_key)) ==
                 0));
}

/* The offsets of the optional parts of a record. */
static inline size_t numbers_offset(const struct header *header)
{
    return sizeof *header + (header->is_key_apart ? sizeof(void *) : header->key_bytes);
}

static inline size_t ttl_offset(const struct header *header)
{
    return numbers_offset(header) + (header->is_wide ? sizeof(struct numbers) : 0);
}

static inline size_t authors_offset(const struct header *header)
{
    return ttl_offset(header) + (header->has_ttl ? sizeof(uint64_t) : 0);
}

static inline size_t extras_offset(const struct header *header)
{
    return authors_offset(header) +
           (header->has_authors ? sizeof(struct author_pair) : 0);
}

static inline struct author_pair header_authors(const struct header *header)
{
    struct author_pair authors = {};
    if (header->has_authors) {
        memcpy(&authors, (const uint8_t *)header + authors_offset(header),
               sizeof authors);
    }
    return authors;
}

static inline size_t align_record(size_t bytes)
{
    return (bytes + 7) / 8 * 8;
}

static inline struct numbers header_numbers(const struct header *header)
{
    const uint64_t next = header->revision + 1;
    struct numbers numbers = {header->created_age == 0 ? 0 : next - header->created_age,
                              header->modified_age == 0 ? 0 : next - header->modified_age,
                              header->version};
    if (header->is_wide) {
        memcpy(&numbers, (const uint8_t *)header + numbers_offset(header),
               sizeof numbers);
    }
    return numbers;
}

/* The memory that a record in the fifo stands for, without its old value. */
static inline size_t record_cost(const struct header *header, size_t record_bytes)
{
    return record_bytes + SLOT_BYTES + (header->is_key_apart ? header->key_bytes : 0);
}

/* ---- history.c ---- */

/* The record that has replaced or deleted the item which this put wrote. NULL: none. */
struct header *history_find_successor(const struct history *history,
                                      const struct header *header);

/* ---- history_trim.c ---- */

struct history_need { // of a change that is about to be appended
    uint64_t revision;
    uint64_t time_ms;
    size_t record_bytes;
    size_t value_bytes;
    size_t old_bytes;
};

/* Returns the work. Raises the floor or lost_revision to a change that does not fit. */
uint64_t history_make_room(struct history *history, const struct history_need *need);

#endif
