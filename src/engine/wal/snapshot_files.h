/*
 * snapshot_files.h - the names of the snapshots in the data directory. src/engine/snapshot writes
 * and reads them, and old_files.c removes obsolete snapshots.
 *
 *   prepare-snapshot-N   the state after slot N, still being written; or obsolete and being
 *                        removed; or a spare (spares.h)
 *   snapshot-N           complete and durable
 *   history-N            changes before that state (engine/snapshot/history_file.h)
 *   prepare-history      such a file, still being written
 *
 * The superblock names the snapshot from which the log continues. All others are leftovers of a
 * crash: unfinished, not yet named, or replaced but not yet removed.
 *
 * Thread: any.
 */
#ifndef CONSENS_ENGINE_WAL_SNAPSHOT_FILES_H
#define CONSENS_ENGINE_WAL_SNAPSHOT_FILES_H

#include "base/fs/files.h"

#include <consens/paxos.h>

enum snapshot_kind { SNAPSHOT_FINISHED, SNAPSHOT_PREPARE };

void snapshot_name(char out_name[FILES_NAME_BYTES],
                   enum snapshot_kind kind,
                   cs_slot slot);
/* False: this is not the name of a snapshot. */
bool snapshot_parse_name(const char *name,
                         enum snapshot_kind *out_kind,
                         cs_slot *out_slot);

/* Slot 0 stands for the unfinished file. */
void snapshot_history_name(char out_name[FILES_NAME_BYTES], cs_slot slot);
/* False: this is not the name of a file of the history. */
bool snapshot_parse_history_name(const char *name, cs_slot *out_slot);

#endif
