/*
 * stale.h - detects data directories that may be stale, and makes their nodes learners (M1).
 *
 * Each check writes its reason into `out`, unless an earlier check has found one.
 *
 * Thread: the log's owner.
 */
#ifndef CONSENS_ENGINE_WAL_STALE_H
#define CONSENS_ENGINE_WAL_STALE_H

#include "engine/wal/catalog.h"
#include "engine/wal/scan.h"

/*
 * Checks whether the directory or its superblock is a copy. WAL_UNUSABLE: its files are hard links
 * shared with another directory and must not be written.
 */
enum wal_status stale_check_copy(struct wal *wal,
                                 const struct catalog *catalog,
                                 struct wal_recovery *out);
/* Checks whether the last segment is missing. Only directories of earlier releases need this. */
void stale_check_ready(const struct wal *wal,
                       const struct catalog *catalog,
                       struct wal_recovery *out);
/* Checks that log and superblock date from the same time. Call it after the scan. */
void stale_check_agreement(struct wal *wal,
                           const struct scan_result *result,
                           struct wal_recovery *out);

/*
 * Durably makes the node of a stale directory a learner. If --adopt takes effect (M6), the node
 * resumes its previous membership instead.
 */
enum wal_status stale_set_membership(struct wal *wal, struct wal_recovery *out);

#endif
