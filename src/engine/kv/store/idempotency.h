/*
 * idempotency.h - the stored responses of requests with an idempotency key. A request that is
 * retried within LIMIT_ONCE_MS of log time, through any node, is applied only once.
 *
 * Each user (users.h) has its own keys (U5). From LEVEL_FAIR_RESPONSES on, the teams share a
 * capacity that the leader logs, and the one that holds most is refused first (X9).
 *
 * Sessions (sessions.h) do the same more cheaply for clients that number their writes.
 *
 * From LEVEL_SLOT_KEYS on, the keys that libconsens generates (protocol/wire/slot_key.h) have one
 * entry for each call slot, and count apart from their team's other keys (X6).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_STORE_IDEMPOTENCY_H
#define CONSENS_ENGINE_KV_STORE_IDEMPOTENCY_H

#include "base/digest.h"
#include "base/fair_table.h"
#include "base/limits.h"
#include "engine/kv/kv.h"

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>

struct cells;
struct entry;
struct users;

RB_HEAD(entry_tree, entry);
TAILQ_HEAD(entry_queue, entry);

struct idempotency {
    struct entry_tree tree;   // by user and idempotency key
    struct entry_queue queue; // by time, the oldest first
    struct entry_queue large; // likewise, only slot keys with large results
    uint64_t count;
    uint64_t bytes;
    uint64_t slot_bytes;       // the part of `bytes` for slot keys
    uint64_t large_bytes;      // the part of that in `large`
    uint64_t capacity_bytes;   // as logged; until then LIMIT_ONCE_BYTES
    struct fair_table holders; // of `bytes`
    struct cs_digest sum;      // of the entries' digests
    struct cells *cells;
    const struct users *users;
    struct idempotency_save {
        struct cs_buffer *out;
        struct entry *next;     // the oldest entry that it lacks; NULL: it lacks none
        uint64_t left_count;    // of those
        uint64_t removed_count; // of those, the ones that are only in the queue
        uint32_t number;
    } save;
    struct idempotency_erasure {
        struct entry *next; // never a removed one; NULL: no erasure is in progress
        uint64_t tag;       // of the erased key
        uint64_t revision;  // later responses keep their values
    } erasure;
};

enum idempotency_verdict {
    IDEMPOTENCY_NEW = 1, // apply it, then call idempotency_store()
    IDEMPOTENCY_REPLAY,  // the first response, or CS_SESSION_STALE (X6)
    IDEMPOTENCY_DIFFERS, // the key was used for a different request
    IDEMPOTENCY_FULL,    // its team may have no more: do not apply it
};

void idempotency_init(struct idempotency *table,
                      struct cells *cells,
                      const struct users *users);
void idempotency_fini(struct idempotency *table);
/* From LEVEL_FAIR_RESPONSES on, one call takes a few ms at most, and may leave old entries. */
void idempotency_expire(struct idempotency *table, uint32_t level, uint64_t time_ms);
/* Redirects all pointers to a copy (compact.h). */
void idempotency_relink(struct idempotency *table,
                        struct entry *old,
                        struct entry *moved);
/* The log time at which entries should expire even without writes; UINT64_MAX: none. */
uint64_t idempotency_next_deadline(const struct idempotency *table);
/* It stays until the next call, or until the table has become empty. */
void idempotency_set_capacity(struct idempotency *table,
                              uint64_t bytes,
                              uint64_t time_ms);
bool idempotency_is_nearly_full(const struct idempotency *table, uint32_t level);
/* The team whose users' keys or slot keys take the most bytes. */
uint64_t idempotency_find_largest(const struct idempotency *table, uint64_t *out_bytes);

/* Views in the response are valid until the next call. */
enum idempotency_verdict idempotency_find(const struct idempotency *table,
                                          uint32_t level,
                                          const struct command *command,
                                          struct response *out_response);
/* Stores the response of this effect, without values and items above LIMIT_ONCE_VALUE_BYTES. */
void idempotency_store(struct idempotency *table,
                       uint32_t level,
                       const struct command *command,
                       uint64_t time_ms,
                       const struct write_effect *effect,
                       const struct response *response);

/* ---- erasures (V12) ---------------------------------------------------------------- */

/*
 * Drops the values of the responses up to this revision that may show the key; an empty key stands
 * for all. No request may use the table until idempotency_erase_continue() has visited all entries.
 */
void idempotency_erase_begin(struct idempotency *table,
                             struct cs_view key,
                             uint64_t revision);
/* Continues for about this much work, and returns its work. */
uint64_t idempotency_erase_continue(struct idempotency *table, uint64_t work_max);
static inline bool idempotency_is_erasing(const struct idempotency *table)
{
    return table->erasure.next != nullptr;
}

/* Below LEVEL_WHOLE_ERASE an erasure only leaves a note, which outlasts all earlier entries. */
void idempotency_note_erasure(struct idempotency *table, uint64_t time_ms);
/* Drops the values of a replay that is older than that note. Its results then are in `storage`. */
void idempotency_hide_erased(const struct idempotency *table,
                             const struct command *command,
                             struct response *replay,
                             struct cs_buffer *storage);

/* ---- as records (record.h) --------------------------------------------------------- */

/*
 * Starts appending the present entries to `out`, the oldest first. The table does not wait for
 * idempotency_save_next(): it appends an entry that expires, and keeps one that is replaced.
 */
void idempotency_save_begin(struct idempotency *table, struct cs_buffer *out);
/* Appends one entry. False: none was left. */
bool idempotency_save_next(struct idempotency *table);
/* Ends the save, whether or not it is complete. */
void idempotency_save_end(struct idempotency *table);
struct cs_digest idempotency_digest_record(struct cs_view fields);
/* Adds an entry as the newest. False: the record is damaged. */
bool idempotency_load(struct idempotency *table, struct cs_view fields);

#endif
