/*
 * restore.h - restores a backup into the data directory of one node.
 *
 * A restore only prepares the data: the directory has no Config and belongs to no cluster. The
 * cluster forms once all nodes connect with directories of the same origin (C9,
 * engine/replica/origin.h).
 *
 * Thread: any, while the log is closed.
 */
#ifndef CONSENS_NODE_START_RESTORE_H
#define CONSENS_NODE_START_RESTORE_H

#include "engine/replica/inspect.h"
#include "node/datadir/notes.h"
#include "node/start/backup.h"
#include "node/start/beginning.h"

struct restored {
    struct paxos_id origin; // the same on all nodes that can form a cluster
    uint64_t revision;      // lower bound of the new cluster's first revision
    uint64_t keys;
};

/*
 * Writes the data directory of the configured node, which must be missing, empty, or left by an
 * interrupted restore. It changes the backup's state. Returns 0, or sets out_error and returns 2
 * (the data or the jump is too large, or the clock is not set), 73 (unusable directory) or 74
 * (write error).
 */
int restore_directory(const struct settings *settings,
                      struct backup *backup,
                      const struct beginning_order *order,
                      struct progress_bar *progress,
                      struct restored *out_restored,
                      struct error *out_error);

/*
 * The same for `consens bootstrap --from`: replaces the files of a node that has no Config, in a
 * locked directory. They get the note NOTE_ORDERED. `incarnation` must be random.
 */
int restore_replace(const struct settings *settings,
                    const struct files *files,
                    struct backup *backup,
                    const struct beginning_order *order,
                    struct paxos_id incarnation,
                    struct error *out_error);

/* Names the contents of a backup, in whichever format. */
struct id_text restore_source_of(const struct backup *backup);
/* The bytes that the backup's state counts towards a node's limit (S9). */
uint64_t restore_bytes_of(const struct backup *backup);
/* False if the node of that name, with that limit, cannot hold `bytes`. */
[[nodiscard]] bool restore_check_size(uint64_t bytes,
                                      const char *name,
                                      struct state_limit limit,
                                      struct error *out_error);

/* ---- the individual steps, for the simulator and for a takeover ---- */

/*
 * Writes the prepared state. `incarnation` must be random. Returns 0 or an exit code. The caller
 * prefixes the error message with "the data directory PATH".
 */
int restore_write(const struct files *files,
                  struct backup *backup,
                  const struct source_note *source,
                  struct paxos_id incarnation,
                  struct progress_bar *progress,
                  struct error *out_error);

/* Likewise, into a directory from which the caller has removed all files of a node. */
bool restore_write_cleared(const struct files *files,
                           struct backup *backup,
                           struct error *out_why);

#endif
