/*
 * saved_history.h - carries the history across a restart: saves it at a stop within a deadline,
 * loads it at the start, and logs both (history_file.h).
 *
 * Thread: the engine thread loads, the main thread saves.
 */
#ifndef CONSENS_NODE_STARTING_SAVED_HISTORY_H
#define CONSENS_NODE_STARTING_SAVED_HISTORY_H

#include "node/starting/history_file.h"
#include "replica/replica.h"

/* The snapshot that the replica has loaded, or else the one that its next start will load. */
struct history_anchor saved_history_anchor(const struct replica *replica);

/* Call it between replica_load(), if there is a snapshot, and the log's replay. */
void saved_history_load(const struct files *files, struct replica *replica);

/*
 * Call it once the log's thread has stopped. False: the disk hangs, and a thread still uses
 * `files` and `replica`. They must then stay as they are until the process exits.
 */
bool saved_history_write(const struct files *files,
                         const struct replica *replica,
                         uint64_t stop_began_ms);

#endif
