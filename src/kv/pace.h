/*
 * pace.h - lets the engine spread large removals over several turns (Q2).
 *
 * A command or an expiry that has used up its work only marks the further keys that it removes.
 * Marked keys are invisible, so readers see the whole revision at once. kv_sweep() then frees them,
 * tells the observer and notes them among the recent deletions.
 *
 * While keys are marked, nothing may be applied, no save may begin, and kv_digest() is undefined.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_KV_PACE_H
#define CONSENS_KV_PACE_H

#include "kv/kv.h"

/* The work (base/work.h) of all changes so far, and of the keys that conditions have counted. */
uint64_t kv_work(const struct kv *kv);

/* After so much more work, removals only mark their keys. Without this call they never do. */
void kv_mark_after(struct kv *kv, uint64_t work);
uint64_t kv_marked_count(const struct kv *kv);
/* True while keys are marked, or values that were overwritten past that work are not freed. */
bool kv_needs_sweep(const struct kv *kv);
/* Frees them for about so much work, and at least one. */
void kv_sweep(struct kv *kv, uint64_t work);

/*
 * While the state is being saved, a write saves the old values first. This does so ahead of the
 * command, for its large values. True: the work is spent; call it again before the command.
 */
bool kv_save_ahead(struct kv *kv, const struct command *command, uint64_t work);

#endif
