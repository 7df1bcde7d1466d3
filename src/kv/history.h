/*
 * history.h - the most recent changes of keys, in a ring of a fixed size. Watchers follow it, and
 * reads of past revisions undo it (page.h).
 *
 * The history is local: it is neither in the digest nor in snapshots, and no write depends on it.
 *
 * Records have consecutive positions, from 1. The ring holds every change whose revision is above
 * the floor (V1), except those of keys that are still marked (pace.h): the sweep appends these.
 *
 * Old values have a ring of their own, so that deleting large values does not push out the changes.
 * So there are two limits: `floor` for changes, and history_oldest_readable() for old values.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_KV_HISTORY_H
#define CONSENS_KV_HISTORY_H

#include "kv/kv.h"

struct history_hold {
    uint64_t revision; // 0: none
    uint64_t extra_bytes;
};

struct history {
    struct history_limits limits;
    struct history_hold hold;
    uint64_t floor; // the oldest revision that can be watched from
    uint64_t first; // the position of the oldest record
    uint64_t end;   // the position that the next record will get
    uint8_t *ring;
    size_t ring_bytes;
    size_t head_bytes; // the offset at which the newest record ends
    uint32_t *index;   // the offsets of records, by position modulo index_count
    uint64_t index_count;
    uint8_t *values; // the ring of old values
    size_t values_bytes;
    uint64_t values_end;      // the bytes that have ever passed through it
    size_t values_head_bytes; // values_end modulo values_bytes
    uint64_t last_revision;   // of the newest record
    uint64_t revision_values; // values_end when that revision began
};

/* Views are valid until the next apply or sweep. Items have no deadline. */
struct history_record {
    uint64_t revision;
    uint64_t time_ms; // log time
    enum change_reason reason;
    struct kv_item item;    // the new item; of a deleted one, only the key
    struct kv_item old;     // the item before the change; all 0 if the key was created
    bool is_old_value_lost; // `old` has only its key, its revisions and its version
    // Of a creation: the key's tombstone, which it has replaced (deletions.h). 0: none.
    uint64_t deleted_revision;
    enum change_reason deleted_reason;
};

/*
 * The input of history_append(). The fields are those of a record, with the items borrowed. Of
 * `item` it needs the key, the TTL and value.bytes.
 */
struct history_change {
    uint64_t revision;
    uint64_t time_ms;
    const struct kv_item *item;
    const struct kv_item *old;
    uint64_t deleted_revision;
    enum change_reason reason;
    enum change_reason deleted_reason;
};

/* An empty history that keeps nothing. */
void history_init(struct history *history);
void history_fini(struct history *history);
/* Discards all records, and uses at most `bytes` of memory from now on. */
void history_resize(struct history *history, uint64_t bytes, uint64_t revision);
/* Discards all records, and raises the floor to the state's revision. */
void history_forget(struct history *history, uint64_t revision);

/*
 * Appends a change at the position `end`, and returns the bytes that it copied. A record or a
 * revision that is larger than the ring only raises the floor; its positions are used up anyway.
 */
size_t history_append(struct history *history, const struct history_change *change);

/* The memory that it holds. */
uint64_t history_bytes(const struct history *history);
/* The log time of the oldest record; 0: there is none. */
uint64_t history_oldest_ms(const struct history *history);
/* The oldest revision after which the history has all changes and their old values. */
uint64_t history_oldest_readable(const struct history *history);
/* The position of the first record above a revision that is not below the floor; `end`: none. */
uint64_t history_find_after(const struct history *history, uint64_t revision);
/* These take a position from `first` up to and excluding `end`. */
struct history_record history_read(const struct history *history, uint64_t position);
/* Cheaper: of the new item it yields only the key, the revisions, the TTL and value.bytes. */
struct history_record history_read_old(const struct history *history, uint64_t position);
uint64_t history_revision(const struct history *history, uint64_t position);
struct cs_view history_key(const struct history *history, uint64_t position);

#endif
