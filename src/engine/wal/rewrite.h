/*
 * rewrite.h - rewrites the end of the log at startup, before anything is acknowledged.
 *
 * Thread: the log's owner.
 */
#ifndef CONSENS_ENGINE_WAL_REWRITE_H
#define CONSENS_ENGINE_WAL_REWRITE_H

#include "engine/wal/scan.h"

/*
 * Overwrites a torn block with zeros. Rewrites the last block and the superblock and syncs the
 * directory: after a failed sync they may exist only in the page cache (W5).
 */
enum wal_status rewrite_end(struct wal *wal, const struct scan_result *result);

#endif
