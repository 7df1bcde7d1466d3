/*
 * compact.h - keeps the memory of the state close to kv_bytes(). It moves items, owners, leases and
 * stored responses out of sparse slabs, and returns unused pages to the system (Q7).
 *
 * Only addresses change. Like kv_apply(), it ends the validity of all views into the state.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_MEMORY_COMPACT_H
#define CONSENS_ENGINE_KV_MEMORY_COMPACT_H

#include "engine/kv/kv.h"

/* False while keys are marked (pace.h). */
bool kv_needs_compaction(const struct kv *kv);
/* Does nothing unless it is needed. Stops after about this much work (base/work.h). */
void kv_compact(struct kv *kv, uint64_t work);
/* For kv_apply(): frees as much as earlier commands have allocated while there was slack. */
void compact_in_step(struct kv *kv);

#endif
