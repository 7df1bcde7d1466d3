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

#include "engine/replica/origin.h"
#include "node/datadir/notes.h"
#include "node/start/backup.h"
#include "protocol/wire/bootstrap.h"

struct restore_order { // only directories with the same word and jump form a cluster
    const char *word;
    bool has_jump; // otherwise server/bump-revision or the clock decides it
    uint64_t jump;
    bool is_by_clock; // server/bump-revision does not count: it may have been left in
    uint64_t wall_us; // Unix time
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
 * (the jump is too large, or the clock is not set), 73 (unusable directory) or 74 (write error).
 */
int restore_directory(const struct settings *settings,
                      struct backup *backup,
                      const struct restore_order *order,
                      struct restored *out_restored,
                      struct error *out_error);

/*
 * The same for `consens bootstrap --from`: replaces the files of a node that has no Config, in a
 * locked directory. They get the note NOTE_ORDERED. `incarnation` must be random.
 */
int restore_replace(const struct settings *settings,
                    const struct files *files,
                    struct backup *backup,
                    const struct restore_order *order,
                    struct paxos_id incarnation,
                    struct error *out_error);

/* The options of such an order, or of a recovery's. */
struct restore_order restore_order_of(const struct bootstrap_order *order,
                                      uint64_t wall_us);
/* Names the contents of a backup, in whichever format. */
struct id_text restore_source_of(const struct backup *backup);
/* The id that member 0 gives a cluster. `revision` is that of the state; `origin` may be none. */
struct paxos_id restore_draw_cluster_id(struct paxos_id origin,
                                        struct paxos_id predecessor,
                                        uint64_t revision,
                                        uint64_t wall_us,
                                        struct paxos_id random);

/* ---- the individual steps, for the simulator and for a recovery ---- */

/* The order's jump, or server/bump-revision, or the default. Returns 0 or an exit code. */
int restore_choose_jump(const struct settings *settings,
                        const struct restore_order *order,
                        uint64_t revision,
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
