/*
 * history_chain.h - keeps the history on disk, as a chain of files (V4, V11, S16).
 *
 * Each snapshot is followed by a file with the changes since the previous one, and the log is
 * compacted only after that. This module decides which files there are, and packs their blocks.
 * The snapshot worker writes them (engine/snapshot/history_file.h), one order at a time.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_REPLICA_HISTORY_CHAIN_H
#define CONSENS_ENGINE_REPLICA_HISTORY_CHAIN_H

#include "base/error.h"
#include "engine/snapshot/worker.h"

struct history;

enum { HISTORY_CHAIN_FILES_MAX = 256 };

struct chain_file {
    struct history_anchor anchor;
    uint64_t floor; // it has the changes after this revision
    uint64_t bytes; // 0: it is not on disk
};

struct chain_cursor {  // in the file that is being written
    uint32_t index;    // of that file; the chain's `count`: there is none
    uint32_t absorbed; // so many files before it become obsolete, because it repeats them
    uint64_t end;      // the position in the history before which the next block ends
    uint64_t floor;    // of the last block
    uint64_t bytes;    // ordered so far
    bool is_ended;
};

enum history_loss { // why a start has not found the whole history
    HISTORY_LOSS_NONE,
    HISTORY_LOSS_NO_FILE, // there was none at all
    HISTORY_LOSS_MISSING, // the chain was broken, or led to another snapshot
    HISTORY_LOSS_DAMAGE,
};

struct history_chain {                                // begins zeroed
    struct chain_file files[HISTORY_CHAIN_FILES_MAX]; // the oldest first
    uint32_t count;
    uint64_t revision; // of the last snapshot
    enum history_loss loss;
    uint64_t lost_revision; // that start has lost the changes up to this one
    // The rest is private.
    struct chain_cursor cursor;
    uint32_t absorbed;      // as in the cursor, for the newest file
    uint64_t floor;         // the history's, when the newest file ended
    uint64_t erasure_count; // the history's, when that file was planned
    uint64_t written_bytes; // since then
    bool is_waiting;        // for a notice
    bool has_strays;        // the disk has files that have left the chain
    struct cs_buffer data;  // of the last order
};

struct chain_limits {
    uint64_t disk_bytes;  // for all files (S16)
    uint64_t block_bytes; // a block ends with the record that reaches this; at most 1 MiB
};

void history_chain_fini(struct history_chain *chain);
/* Adds a file that a start has found, before all others. There must be room for it. */
void history_chain_prepend(struct history_chain *chain, const struct chain_file *file);

/* Plans the file of a snapshot that has become durable. After an erasure, it plans all again. */
void history_chain_extend(struct history_chain *chain,
                          const struct history *history,
                          const struct history_anchor *anchor);
/* The log must not be compacted while this is true. */
bool history_chain_is_writing(const struct history_chain *chain);
/* Call it in each turn, until it returns false. The order's data is valid until the next call. */
bool history_chain_next_order(struct history_chain *chain,
                              const struct history *history,
                              const struct chain_limits *limits,
                              struct snapshot_order *out_order);
/* Takes a NOTICE_HISTORY. */
void history_chain_take_notice(struct history_chain *chain,
                               const struct snapshot_notice *notice);
/* No start can load the previous snapshot any more, so the files that only it needed go. */
void history_chain_note_compacted(struct history_chain *chain);

/* The history's changes up to this revision are in no file, for lack of room; 0: all are in one. */
uint64_t history_chain_unsaved(const struct history_chain *chain,
                               const struct history *history);
/* Describes that, or else the start's loss while it shortens the history. "": there is neither. */
struct error history_chain_describe_loss(const struct history_chain *chain,
                                         const struct history *history);

#endif
