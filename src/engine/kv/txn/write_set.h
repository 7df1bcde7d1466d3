/*
 * write_set.h - the writes of one branch in the order of their keys. It finds a key that is written
 * twice (J1), and the write that covers a key.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_TXN_WRITE_SET_H
#define CONSENS_ENGINE_KV_TXN_WRITE_SET_H

#include "protocol/api/response.h"
#include "protocol/api/txn.h"

struct write_set { // without reads and empty ranges
    uint32_t count;
    bool has_overlaps; // of deletions
    const struct operation *sorted[LIMIT_GUARDED_PARTS];
    // For each place in `sorted`: the write up to that place that covers the highest key.
    const struct operation *farthest[LIMIT_GUARDED_PARTS];
};

/* Returns the refusal of the later of two writes to one key; *out is incomplete then. */
struct txn_trace write_set_init(struct write_set *out,
                                const struct operation *operations,
                                uint32_t count,
                                uint32_t level);

/*
 * The write that names or clears the key, or NULL. `context` is a struct write_set. Of overlapping
 * deletions it returns one, the same on every node.
 */
const struct operation *write_set_find(const void *context, struct cs_view key);

/*
 * True if an operation before `step` stores or deletes the key. *cursor starts at 0, and the keys
 * of successive calls must rise.
 */
bool write_set_is_before(const struct write_set *write_set,
                         const struct operation *step,
                         struct cs_view key,
                         uint32_t *cursor);

#endif
