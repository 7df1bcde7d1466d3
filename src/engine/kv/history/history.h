/*
 * history.h - the most recent changes of keys. Watchers follow it, and reads of past revisions undo
 * it (list_page.h).
 *
 * The history is local: it is neither in the digest nor in snapshots, and no write depends on it.
 *
 * Records have consecutive positions, from 1. The history holds every change whose revision is
 * above the floor (V1), except those of keys that are still marked (pace.h): the sweep appends
 * these. A record stores only the old value. Its new value is the old value of the key's next
 * record, or else that of the live item.
 *
 * Old values can be dropped before their records, so that deleting large values does not push out
 * the changes. So there are two limits: `floor` for changes with their new values, and
 * history_oldest_readable() for old values.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_HISTORY_HISTORY_H
#define CONSENS_ENGINE_KV_HISTORY_HISTORY_H

#include "engine/kv/kv.h"
#include "engine/kv/memory/fifo.h"

struct item;
struct items;

enum history_holder { HISTORY_READS, HISTORY_WATCHERS, HISTORY_HOLDERS };

struct history_hold { // keeps the changes after this revision, with their old values
    uint64_t revision;
    uint64_t extra_bytes; // by which the history may exceed its cap for that; 0: no hold
};

struct history_cut {   // the last time that a limit raised history_oldest_readable()
    uint64_t revision; // to this; 0: never
    uint64_t kept_ms;  // the age of that revision then
    uint64_t kept_revisions;
};

struct history {
    uint64_t floor; // the oldest revision that can be watched from
    uint64_t first; // the position of the oldest record
    uint64_t end;   // the position that the next record will get
    struct history_limits limits;
    struct history_hold holds[HISTORY_HOLDERS];
    uint64_t appended_bytes; // of all records and old values so far, even dropped ones
    struct history_cut cut;
    uint64_t
        erased_revision;    // the state's, at the last erasure of a key in this run; or 0
    uint64_t erasure_count; // of this run; a change outdates the saved records
    uint64_t
        jump_end; // the revision to which the state last jumped (M8); 0: none is known
    // The rest is private (history_store.h).
    struct items *items;
    struct past_index *index;
    struct fifo records;
    struct fifo values;
    struct fifo blocks;
    struct block_entry *directory; // a ring of the blocks from first_block to end_block
    uint64_t directory_mask;
    uint64_t first_block;
    uint64_t end_block;
    uint64_t tail;          // the records from here to `first` are dropped, but not freed
    uint64_t first_value;   // earlier records have given up their old values
    uint64_t lost_revision; // of the newest record that has
    uint64_t spared_count; // old values that stay only as the new values of other records
    uint64_t used_bytes;   // of all records and old values
    uint64_t apart_bytes;  // the part of those that is outside the fifos
    uint64_t change_bytes; // of all records and their new values, wherever these are
    uint64_t last_revision; // of the newest record
    uint64_t last_ms;
    uint64_t revision_start_bytes; // appended_bytes when that revision began
    struct cs_buffer erasing_key;  // empty: all keys
    uint64_t erasing_revision;     // of the last records that the erasure affects
    uint64_t
        erasing_position; // it has passed the earlier records; 0: none is in progress
};

/*
 * Views are valid until the next apply, sweep or trim. Only `old` has a deadline, and it is 0 in a
 * record that 0.10.0 or an earlier release has saved.
 */
struct history_record {
    uint64_t revision;
    uint64_t time_ms; // log time
    enum change_reason reason;
    struct kv_item item;      // the new item; of a deleted one, the key and the author
    struct kv_item old;       // the item before the change; all 0 if the key was created
    bool is_old_value_lost;   // `old` has only its key, revisions, version and author
    bool is_old_value_erased; // and therefore lost; `old` has all other fields
    bool is_value_erased;     // `item` has no value
    bool is_restored; // `item` began with a part of its TTL, as only an undo's keys do
    // Of a creation: the key's tombstone, which it has replaced (deletions.h). 0: none.
    uint64_t deleted_revision;
    enum change_reason deleted_reason;
};

/*
 * The input of history_append(). The fields are those of a record, with the items borrowed. Of
 * `item` it needs the key, the TTL, the author and value.bytes.
 */
struct history_change {
    uint64_t revision;
    uint64_t time_ms;
    const struct kv_item *item;
    const struct kv_item *old;
    uint64_t deleted_revision;
    enum change_reason reason;
    enum change_reason deleted_reason;
    bool is_restored;
    bool is_old_value_lost;
    bool is_old_value_erased; // and therefore empty; excludes is_old_value_lost
    struct item
        *old_item; // if not NULL, the history may take it over instead of copying it
};

struct history_appended {
    uint64_t work;       // base/work.h
    bool takes_old_item; // the caller must detach it from the table, and not free it
};

/* An empty history of this table that keeps nothing. The table must outlive it. */
void history_init(struct history *history, struct items *items);
void history_fini(struct history *history);
void history_set_limits(struct history *history, struct history_limits limits);
/* Discards all records, and sets the floor. */
void history_forget(struct history *history, uint64_t revision);

/*
 * Appends a change at the position `end`, after dropping the oldest ones as the limits require. A
 * revision that is larger than the history only raises the floor; its positions are used up anyway.
 */
struct history_appended history_append(struct history *history,
                                       const struct history_change *change);
/* An item that it took over with the record at this position has moved. */
void history_move_item(struct history *history, uint64_t position, struct item *item);

/*
 * Erases the values that changes up to this revision have replaced: those of the key, or all if it
 * is empty. Readers miss them at once. Nothing may be appended until history_erase_continue() has
 * visited these records.
 */
void history_erase_begin(struct history *history, struct cs_view key, uint64_t revision);
/* Continues for about this much work, and returns its work. */
uint64_t history_erase_continue(struct history *history, uint64_t work_max);
static inline bool history_is_erasing(const struct history *history)
{
    return history->erasing_position > 0;
}

/* True if history_trim() has something to do at this log time. */
bool history_needs_trim(const struct history *history, uint64_t time_ms);
/* Drops and frees what the limits and holds no longer cover, for about this much work. */
void history_trim(struct history *history, uint64_t time_ms, uint64_t work);

/* The memory that it holds. */
uint64_t history_bytes(const struct history *history);
/* True if it would drop nothing without its holds, apart from revisions that are too old. */
bool history_fits_cap(const struct history *history);
/* A new revision that takes at most these bytes (deletion_size.h) keeps all its old values. */
uint64_t history_room(const struct history *history);
/* The newest revision's part of appended_bytes. */
static inline uint64_t history_last_bytes(const struct history *history)
{
    return history->appended_bytes - history->revision_start_bytes;
}
/* The oldest revision after which the history has all changes and their old values, unless
 * those were erased. */
uint64_t history_oldest_readable(const struct history *history);
/* The position of the first record above a revision that is not below the floor; `end`: none. */
uint64_t history_find_after(const struct history *history, uint64_t revision);
/* True if a jump above the floor has skipped the revision, so that it names no state (M8). */
bool history_is_skipped(const struct history *history, uint64_t revision);
/* These take a position from `first` up to and excluding `end`. */
struct history_record history_read(const struct history *history, uint64_t position);
/* Cheaper: the new item has no lease and no owner, and of its value only the size. */
struct history_record history_read_old(const struct history *history, uint64_t position);
uint64_t history_revision(const struct history *history, uint64_t position);
struct cs_view history_key(const struct history *history, uint64_t position);

#endif
