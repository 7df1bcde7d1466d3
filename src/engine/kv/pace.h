/*
 * pace.h - lets the engine spread large deletions and saves over several turns (Q2).
 *
 * A command or an expiry that has used up its work budget only marks the remaining keys that it
 * deletes. Marked keys are invisible, so readers see the whole revision at once. kv_sweep() then
 * frees them, notifies the observer and adds their tombstones.
 *
 * While keys are marked, nothing may be applied, no save may begin, and kv_digest() is undefined.
 *
 * A transaction with guards and the end of a lease may delete more keys than one turn can mark.
 * They pause instead (Q4). The same restrictions hold meanwhile, and no key may be read.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_PACE_H
#define CONSENS_ENGINE_KV_PACE_H

#include "engine/kv/kv.h"

/* The work (base/work.h) of all changes so far, and of the keys that conditions have counted. */
uint64_t kv_work(const struct kv *kv);
/*
 * The work of a command's conditions and reads, and of sending their results, if all its branches
 * ran now. It takes logarithmic time for each range.
 */
uint64_t kv_estimate_reads(const struct kv *kv, const struct command *command);

/* Sets the work budget after which deletions only mark their keys. The default is unlimited. */
void kv_mark_after(struct kv *kv, uint64_t work);
uint64_t kv_marked_count(const struct kv *kv);
/* False while a pause has left a revision half applied. */
bool kv_is_readable(const struct kv *kv);
/* True if the state is readable, and the observer has seen all changes of its revision. */
bool kv_is_complete(const struct kv *kv);

/* True if kv_apply() or kv_continue() has paused. Their command must stay in memory. */
bool kv_is_applying(const struct kv *kv);
/* Goes on with that command and its response, after any sweep and with a new budget. */
void kv_continue(struct kv *kv, struct response *response);

/* True while keys are marked, a lease is ending, or old values are being erased. */
bool kv_needs_sweep(const struct kv *kv);
/* Frees at least one of them, and continues for about this much work. */
void kv_sweep(struct kv *kv, uint64_t work);

/*
 * During a save, a write must save the old values first. This saves the command's large values in
 * advance. True: the budget is spent; call it again before applying the command.
 */
bool kv_save_ahead(struct kv *kv, const struct command *command, uint64_t work);

#endif
