/*
 * checkpoints.h - compares the states of the nodes, to find one that applied the log wrongly (S8).
 *
 * A checkpoint is a slot that is a multiple of the interval. Each node reports the digest of its
 * state after that slot. Equal logs produce equal states, so any difference is a fault of memory,
 * of a processor, or of a release that applies a command differently.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_REPLICA_CHECKPOINTS_H
#define CONSENS_ENGINE_REPLICA_CHECKPOINTS_H

#include "base/digest.h"

#include <consens/paxos.h>

enum {
    CHECKPOINT_SLOTS = 1024, // the interval; all nodes need the same
    CHECKPOINTS_KEPT = 16,
};

struct checkpoint {
    cs_slot slot;
    uint32_t reported_mask; // members whose digest is known
    struct cs_digest states[PAXOS_MEMBERS_MAX];
};

struct checkpoints {
    uint32_t interval;
    uint32_t member_index; // of this node
    uint32_t voters;       // mask; the caller keeps it up to date
    struct checkpoint table[CHECKPOINTS_KEPT];
    cs_slot applied; // this node's last checkpoint, or the slot that it loaded
    cs_slot differing[PAXOS_MEMBERS_MAX]; // by member index; 0: the states are equal
};

void checkpoints_init(struct checkpoints *checkpoints,
                      uint32_t interval,
                      uint32_t member,
                      uint32_t voters);

/* This node has loaded the state after a slot. */
void checkpoints_begin(struct checkpoints *checkpoints, cs_slot slot);

bool checkpoints_has(const struct checkpoints *checkpoints, cs_slot slot);

/*
 * Records a member's digest after a checkpoint; slot 0 means that it has passed none yet. Returns
 * true if this node is outvoted: a quorum of other voters, and at least two, agree on a different
 * state, and no other voter agrees with this node. So one faulty node cannot outvote another.
 */
bool checkpoints_note(struct checkpoints *checkpoints,
                      uint32_t member,
                      cs_slot slot,
                      struct cs_digest state);

/* Drops the digests of another member. */
void checkpoints_forget(struct checkpoints *checkpoints, uint32_t member);

/* This node's last checkpoint and its state there; 0: it has passed none yet. */
cs_slot checkpoints_last(const struct checkpoints *checkpoints,
                         struct cs_digest *out_state);

#endif
