/*
 * restore.h - restores a backup into the data directory of one node.
 *
 * A restore only prepares the data: the directory has no Config and belongs to no cluster. The
 * cluster forms once all nodes connect with directories of the same origin (C9,
 * engine/replica/origin.h).
 *
 * Thread: main, without an engine.
 */
#ifndef CONSENS_NODE_START_RESTORE_H
#define CONSENS_NODE_START_RESTORE_H

#include "engine/replica/origin.h"
#include "node/start/backup.h"

struct restore_order { // only directories with the same word and jump form a cluster
    const char *word;
    bool has_jump; // otherwise the settings or the backup's writer decide it
    uint64_t jump;
    struct progress_bar *progress;
};

struct restored {
    struct paxos_id origin; // the same on all nodes that can form a cluster
    uint64_t revision;      // lower bound of the new cluster's first revision
    uint64_t keys;
};

/*
 * Writes the data directory of the configured node, which must be missing, empty, or left by an
 * interrupted restore. It changes the backup's state. Returns 0, or sets out_error and returns 2
 * (the jump is too large), 73 (unusable directory) or 74 (write error).
 */
int restore_directory(const struct settings *settings,
                      struct backup *backup,
                      const struct restore_order *order,
                      struct restored *out_restored,
                      struct error *out_error);

/* ---- the individual steps, for the simulator and for server/restore ---- */

/* The order's jump, or server/bump-revision, or the default. Returns 0 or an exit code. */
int restore_choose_jump(const struct settings *settings,
                        const struct restore_order *order,
                        const struct backup *backup,
                        uint64_t *out_jump,
                        struct error *out_error);

/* Converts the state and header of a backup to those of a restored directory (origin_of()). */
void restore_prepare(struct kv *kv,
                     struct snapshot_head *head,
                     const char *word,
                     uint64_t jump);

/*
 * Writes the prepared state. `incarnation` must be random. Returns 0 or an exit code. The caller
 * prefixes the error message with "the data directory PATH".
 */
int restore_write(const struct files *files,
                  struct kv *kv,
                  const struct snapshot_head *head,
                  struct paxos_id incarnation,
                  struct progress_bar *progress,
                  struct error *out_error);

/* Likewise, into a directory from which the caller has removed all files of a node. */
bool restore_write_cleared(const struct files *files,
                           struct backup *backup,
                           struct error *out_why);

#endif
