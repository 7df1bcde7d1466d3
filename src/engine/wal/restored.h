/*
 * restored.h - a restored data directory, until it has a Config (C9).
 *
 * A restore writes the superblock first and the snapshot last. An unfinished restore therefore
 * never looks like an empty directory, which would form an empty cluster.
 *
 * Thread: the log's owner.
 */
#ifndef CONSENS_ENGINE_WAL_RESTORED_H
#define CONSENS_ENGINE_WAL_RESTORED_H

#include "engine/wal/wal.h"

// The backup or the cluster from which the files come (node/datadir/notes.h).
#define SOURCE_NOTE_NAME "source"

/*
 * Formats a directory for a log that begins after the snapshot `base`, which has an origin and is
 * written next. The directory must be empty or hold an unfinished restore. `incarnation` is random.
 * Returns 0 or an errno; ENOTEMPTY: the directory holds something else and is unchanged.
 */
int restored_format(const struct files *files,
                    const struct wal_base *base,
                    struct paxos_id incarnation);

/* Like restored_format(), for a directory from which the caller has removed all files of a node. */
int restored_format_cleared(const struct files *files,
                            const struct wal_base *base,
                            struct paxos_id incarnation);

/*
 * Like restored_format(), but the node is already the only member of a new cluster (Z10): `config`
 * names it, with its incarnation. The directory must hold no file of a node.
 */
int restored_format_member(const struct files *files,
                           const struct wal_base *base,
                           const struct paxos_config *config);

/*
 * For a closed directory without a Config, whose snapshot has been replaced (C14). The new
 * incarnation voids every Config that names the former data. Returns 0 or an errno.
 */
int restored_change_origin(const struct files *files,
                           struct paxos_id origin,
                           struct paxos_id incarnation);

/* For wal_open(): refuses a directory whose restore did not finish. */
enum wal_status restored_check_finished(struct wal *wal);

/*
 * For wal_open(): gives a restored directory the incarnation under which it joins its peers. This
 * happens at its first start and in every copy, so that no two directories share one.
 */
void restored_draw_incarnation(struct wal *wal, struct wal_recovery *recovery);

#endif
