/*
 * deletion_size.h - how much of the history a command would take if it were applied now. The keys
 * of a range are measured in slices, between which the state may change.
 *
 * Of a transaction, the largest branch that deletes counts, with the keys that it overwrites. A key
 * that two of its operations delete counts twice, so the size errs on the large side.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_HISTORY_DELETION_SIZE_H
#define CONSENS_ENGINE_KV_HISTORY_DELETION_SIZE_H

#include "base/limits.h"
#include "engine/kv/kv.h"

struct deletion_size { // all 0 at the start
    uint64_t bytes;    // the result
    // The rest is private.
    uint32_t branch;
    uint32_t step; // within the branch
    uint64_t branch_bytes;
    uint64_t cleared_count; // in the ranges of the branch
    size_t after_bytes;
    uint8_t after[LIMIT_KEY_BYTES]; // the last measured key of the step's range
};

struct item;

/* Of one key that is deleted or overwritten, without the keys that it owns. */
uint64_t deletion_size_of_item(const struct item *item);

/* True if it has a delete or a clear, in any branch. */
bool deletion_size_applies(const struct kv *kv, const struct command *command);
/*
 * Measures until *work (base/work.h) is used up. True: `bytes` is final. No key may be marked
 * (pace.h).
 */
bool deletion_size_continue(struct deletion_size *size,
                            const struct kv *kv,
                            const struct command *command,
                            int64_t *work);

#endif
