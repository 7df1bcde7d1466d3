/*
 * target.h - the state to which an undo goes back, for the keys that may differ from it. It comes
 * from the history, or from a part of a backup that the client has sent.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_UNDO_TARGET_H
#define CONSENS_ENGINE_KV_UNDO_TARGET_H

#include "engine/kv/history/changed_keys.h"
#include "engine/kv/undo/plan.h"

enum wanted_state { WANTED_MISSING, WANTED_PRESENT, WANTED_ERASED };

struct wanted {
    enum wanted_state state;
    struct operation put; // as in struct undo_change
    uint64_t revision;    // that wrote it; 0: a part of a backup does not say
};

struct undo_target { // valid until the next apply, sweep or trim
    const struct kv *kv;
    const struct undo_query *query;
    struct changed_keys changed;
    struct cs_buffer puts; // of a backup: struct wanted, in key order
    uint64_t work;
};

/* False: see changed_keys_init(). Call undo_target_fini() in any case. */
bool undo_target_init(struct undo_target *target,
                      const struct kv *kv,
                      const struct undo_query *query);
void undo_target_fini(struct undo_target *target);

/* Finds the first key of the query at the cursor. False: there is none, or the part has ended. */
bool undo_target_next(struct undo_target *target,
                      struct key_cursor cursor,
                      struct wanted *out_wanted);
/* False: the undo does not cover the key, or this part of the backup does not. */
bool undo_target_find(struct undo_target *target,
                      struct cs_view key,
                      struct wanted *out_wanted);
/* Finds a key that was present, also outside the query's range. False: none is known. */
bool undo_target_had(struct undo_target *target,
                     struct cs_view key,
                     struct operation *out_put);

#endif
