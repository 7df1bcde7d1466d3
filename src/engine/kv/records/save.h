/*
 * save.h - saves a point-in-time copy of the state as records (record.h) while writes continue.
 *
 *   kv_save_begin(kv, &out);
 *   do {
 *       serve clients; pass on the content of `out` and empty it
 *   } while (kv_save_next(kv, 65536) == KV_SAVE_MORE);
 *
 * The records show the state at kv_save_begin(), because kv_apply() appends an item before it
 * changes it.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_RECORDS_SAVE_H
#define CONSENS_ENGINE_KV_RECORDS_SAVE_H

#include "engine/kv/kv.h"

enum kv_save_step {
    KV_SAVE_MORE,    // call again
    KV_SAVE_DONE,    // `out` is complete
    KV_SAVE_DAMAGED, // the digest shows memory corruption: do not use the records
};

/*
 * Starts appending to `out`, which must outlive the save. Only one save may run at a time. Sessions
 * are copied at once, which takes up to 6 ms.
 */
void kv_save_begin(struct kv *kv, struct cs_buffer *out);

/*
 * Appends about `bytes`, and at most one record more. It appends less, or nothing, if most items
 * have changed since the start and are in `out` already.
 */
enum kv_save_step kv_save_next(struct kv *kv, size_t bytes);

bool kv_is_saving(const struct kv *kv);

/* Cancels the save, if there is one. */
void kv_save_abandon(struct kv *kv);

#endif
