/*
 * guards.h - reduces a transaction with guards (protocol/api/txn.h) to one list of operations (J6).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_TXN_GUARDS_H
#define CONSENS_ENGINE_KV_TXN_GUARDS_H

#include "engine/kv/kv.h"
#include "protocol/api/txn.h"

struct reduction {
    struct branches branches;
    struct operation
        *operations; // the array of `branches`; the selected ones move to its front
    uint32_t operation_count;  // selected so far
    uint32_t branch;           // being tested
    struct branch_size passed; // the parts of the branches before it
    uint32_t condition;        // being tested, within that branch
    size_t rest_bytes;         // of `rest`; 0: that condition has not begun
    uint32_t decision_count;
    uint8_t decisions[LIMIT_GUARDED_PARTS];
    uint8_t outcomes[LIMIT_GUARDED_CASES]; // a decision; 0: the branch was not tested
    uint8_t rest[LIMIT_KEY_BYTES];         // the next key of the condition's range
};

/* The branches were decoded into `storage`. */
void guards_begin(struct reduction *out,
                  const struct branches *branches,
                  struct branches_storage *storage);
/*
 * Tests conditions, and adds the keys that they visit to *visited. False: that has passed
 * LIMIT_VISITED_KEYS. The caller may then reset it and go on, if the state has not changed.
 */
bool guards_reduce(const struct kv *kv, struct reduction *reduction, uint64_t *visited);

#endif
