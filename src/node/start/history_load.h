/*
 * history_load.h - fills the history from its files (V4). They have the changes up to the snapshot,
 * and the log's replay adds the later ones.
 *
 * Thread: the engine's, before the snapshot worker exists.
 */
#ifndef CONSENS_NODE_START_HISTORY_LOAD_H
#define CONSENS_NODE_START_HISTORY_LOAD_H

#include "engine/replica/history_chain.h"
#include "engine/replica/replica.h"

/*
 * Fills the empty history of `kv`, which is the state of the anchor, and the empty `out_chain`.
 * Without a state, pass nullptr. Removes every file that is not in the chain.
 */
void history_load(const struct files *files,
                  struct kv *kv,
                  const struct history_anchor *anchor,
                  struct history_chain *out_chain);

/* The same for a replica. Call it after any replica_load(), and before the replay. */
void history_load_replica(const struct files *files, struct replica *replica);

#endif
