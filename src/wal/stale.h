/*
 * stale.h - finds data directories that may be stale, and makes their nodes guests (M1).
 *
 * Each check writes its reason into `out`, unless an earlier check has found one.
 *
 * Thread: the log's owner.
 */
#ifndef CONSENS_WAL_STALE_H
#define CONSENS_WAL_STALE_H

#include "wal/catalog.h"
#include "wal/scan.h"

/*
 * Was the directory, or its superblock, copied here? WAL_UNUSABLE: its files are hard
 * links that belong to another directory, too, and must not be written.
 */
enum wal_status stale_check_copy(struct wal *wal,
                                 const struct catalog *catalog,
                                 struct wal_recovery *out);
/* Is the last segment missing? Only directories of earlier releases need this check. */
void stale_check_ready(const struct wal *wal,
                       const struct catalog *catalog,
                       struct wal_recovery *out);
/* Are log and superblock of the same time? Call it after the scan. */
void stale_check_agreement(struct wal *wal,
                           const struct scan_result *result,
                           struct wal_recovery *out);

/*
 * Makes the node of a stale directory a guest, durably. If --adopt takes effect (M6), the
 * node becomes the member again that it was.
 */
enum wal_status stale_set_membership(struct wal *wal, struct wal_recovery *out);

#endif
