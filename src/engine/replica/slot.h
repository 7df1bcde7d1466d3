/*
 * slot.h - applies the payload of one slot to a state: a batch of commands, an increase of the
 * cluster level (K3), or a jump of the revision (M8). A running node and `consens recover` use it.
 *
 * Thread: that of the state.
 */
#ifndef CONSENS_ENGINE_REPLICA_SLOT_H
#define CONSENS_ENGINE_REPLICA_SLOT_H

#include "base/error.h"
#include "engine/kv/kv.h"

#include <consens/paxos.h>

struct slot_command { // its views point into the payload
    struct command_origin origin;
    struct command command;
};

struct slot_run {
    struct kv *kv;
    uint64_t time_ms;
    struct reader reader;
    uint32_t left_count;   // commands that are not decoded yet
    uint32_t needed_level; // a level of the slot that this release lacks; else 0
    // Commands are decoded in groups, so that their keys can be prefetched together.
    uint32_t group_count;
    uint32_t applied_count; // of the group
    struct slot_command group[KV_PREFETCH_KEYS];
    // The command that slot_next() applied last.
    const struct command_origin *origin;
    const struct command *command;
    struct response response;
};

/* Raises the level or the revision if the slot does, and removes expired keys (K1). */
void slot_begin(struct slot_run *run,
                struct kv *kv,
                const struct paxos_entry *entry,
                struct cs_view payload);
/* Prepares the next command (kv_save_ahead()). True: `work` is spent, so call it again. */
bool slot_prepare(struct slot_run *run, uint64_t work);
/*
 * Applies the next command, which may pause if the state has a work budget (engine/kv/pace.h).
 * False: none is left, or this release cannot apply it.
 */
bool slot_next(struct slot_run *run);
/* False: this release cannot apply the slot, and the state may hold a part of it. */
bool slot_end(const struct slot_run *run);

/* Adds why a slot could not be applied and which release to use, given its `needed_level`. */
void slot_explain(cs_slot slot, uint32_t needed_level, struct error *out);

#endif
