/*
 * deletions.h - tombstones of recently deleted keys. They let a watcher resume on any node, even
 * after a restart. A watcher that needs older ones receives the whole state again.
 *
 * Tombstones are deterministic, but not part of the state's digest: no result depends on them.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_HISTORY_DELETIONS_H
#define CONSENS_ENGINE_KV_HISTORY_DELETIONS_H

#include "engine/kv/kv.h"

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>

struct author_list;
struct author_numbers;
struct deletion;

RB_HEAD(deletion_tree, deletion);
TAILQ_HEAD(deletion_queue, deletion);

struct deletions {
    struct deletion_tree tree;   // by key
    struct deletion_queue queue; // by revision, the oldest first
    uint64_t bytes;
    uint64_t forgotten; // the highest revision of a discarded tombstone; 0: none
};

void deletions_init(struct deletions *deletions);
void deletions_fini(struct deletions *deletions);

/* Of `deleted` it needs the key and the author. */
void deletions_add(struct deletions *deletions,
                   const struct kv_item *deleted,
                   uint64_t revision,
                   enum change_reason reason);
/* Removes the tombstone of a key that is created again. Returns its revision; 0: none. */
uint64_t deletions_drop(struct deletions *deletions,
                        struct cs_view key,
                        enum change_reason *out_reason);

/* Discards the tombstones up to this revision. */
void deletions_forget(struct deletions *deletions, uint64_t revision);

/* Finds the first tombstone whose key is not less than `from`. False: there is none. */
bool deletions_next(const struct deletions *deletions,
                    struct cs_view from,
                    struct kv_deletion *out_deletion);

/* ---- as records (record.h) --------------------------------------------------------- */

/* With NULL for `numbers`, the records name no authors. */
void deletions_save(const struct deletions *deletions,
                    struct author_numbers *numbers,
                    struct cs_buffer *out);
/*
 * Records must arrive in order of revision. `authors` has those of the snapshot so far.
 * False: the record is damaged.
 */
bool deletions_load(struct deletions *deletions,
                    struct cs_view fields,
                    const struct author_list *authors);

#endif
