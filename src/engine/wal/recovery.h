/*
 * recovery.h - the recovery table: how startup interprets the bytes on disk (W2).
 *
 * Call recovery_decide() once for the superblock and, if that is valid, for each position where the
 * next block should begin. recovery.c explains the rows.
 *
 * Thread: any.
 */
#ifndef CONSENS_ENGINE_WAL_RECOVERY_H
#define CONSENS_ENGINE_WAL_RECOVERY_H

#include "engine/wal/superblock.h"

enum recovery_decision {
    RECOVERY_ACCEPT = 1, // the superblock is valid, or the block is part of the log
    RECOVERY_FORMAT,     // a new directory, or one whose formatting was interrupted
    RECOVERY_END,        // the log ends here
    RECOVERY_TRUNCATE,   // a torn write, never acknowledged: the log ends before it
    RECOVERY_DAMAGED,    // durable data is corrupt
    RECOVERY_AMNESIA,    // durable data is missing
    RECOVERY_OTHER,      // written by another release
    RECOVERY_UNREADABLE, // the disk cannot read it
};

struct recovery_observation {
    // About the directory.
    enum superblock_status superblock;
    bool has_segments; // files log-N exist; matters only if there is no superblock
    // About the position of block k. If asks_block is false, only the directory is examined.
    bool asks_block;
    bool is_valid;       // a block with correct magic and digest begins there ...
    bool is_chained;     // ... it is block k, follows block k - 1, and its records apply
    bool is_blank;       // the position contains zeros
    bool has_evidence;   // a later block or segment proves that block k was durable
    bool is_below_floor; // the superblock proves it: k <= floor
};

enum recovery_decision recovery_decide(const struct recovery_observation *observation);

/* For a test: exactly one row must match every observation. */
int recovery_count_rows(const struct recovery_observation *observation);

#endif
