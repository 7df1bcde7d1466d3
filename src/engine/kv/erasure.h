/*
 * erasure.h - removes old values from the history and from stored responses (V8, V12): those of one
 * key for `erase`, and all up to the compaction mark for etcd's Defragment (N7).
 *
 * The log and older snapshots still have them. The state therefore keeps the slot of the last
 * erasure, from which the replica knows which files must go (S17).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_ERASURE_H
#define CONSENS_ENGINE_KV_ERASURE_H

#include "engine/kv/kv.h"

/* Names the slot of the commands that follow. */
void kv_note_slot(struct kv *kv, uint64_t slot);
/* The slot of the last erasure; 0: none. Snapshots have it, but the digest does not. */
uint64_t kv_erased_slot(const struct kv *kv);

/* ---- for this folder ---- */

/* These begin an erasure. The sweep does what the work budget does not allow (pace.h). */
void erasure_begin_key(struct kv *kv, struct cs_view key);
void erasure_begin_compacted(struct kv *kv);
bool erasure_is_running(const struct kv *kv);
/* Continues for about this much work. */
void erasure_continue(struct kv *kv, uint64_t work_max);

#endif
