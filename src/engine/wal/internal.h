/*
 * internal.h - the log's state, private to this folder.
 *
 * Each slot after `begin`, up to state.length, is in `extents` or in `faults`.
 *
 * Thread: the log's owner.
 */
#ifndef CONSENS_ENGINE_WAL_INTERNAL_H
#define CONSENS_ENGINE_WAL_INTERNAL_H

#include "engine/wal/block.h"
#include "engine/wal/extents.h"
#include "engine/wal/faults.h"
#include "engine/wal/log_state.h"
#include "engine/wal/segment.h"
#include "engine/wal/superblock.h"
#include "engine/wal/tail.h"
#include "engine/wal/wal.h"

enum {
    WAL_READY_SEGMENTS_MAX = 8,
    WAL_MEAN_BLOCKS = 32, // the weight of the past in mean_block_bytes
    WAL_READ_CHUNK_BYTES = EXTENT_SPAN_BYTES,
    WAL_READ_IDLE_BYTES = 1024 * 1024, // a larger buffer is freed after a read
};

struct log_file {
    uint64_t seed;  // block_seed()
    cs_slot length; // of the log before this file; UINT64_MAX: unknown
    uint64_t bytes;
};

struct wal_segment { // the last one, to which blocks are appended
    uint64_t number; // superblock.deleted_segments: none yet
    uint64_t generation;
    uint64_t seed;
    uint64_t bytes;
    uint64_t offset;          // where the next block goes
    uint64_t unwritten_bytes; // at its end: allocated, but without zeros so far (W6)
    int handle;
    bool is_open;
};

struct wal {
    struct files files;
    struct wal_settings settings;
    struct log_state state;
    struct superblock superblock; // the last value read or written
    struct superblock_file superblock_file;
    uint64_t boot;
    uint64_t block;            // number of the last block
    uint64_t reported_block;   // the last one reported to peers (G2)
    uint64_t synced_block;     // the last durable one; <= block
    struct cs_digest digest;   // of the last block
    uint64_t mean_block_bytes; // moving average of the blocks that this boot wrote
    struct wal_segment segment;
    uint64_t ready_count;   // preallocated segments, from segment.number + 1 on
    uint64_t ready_wanted;  // by the limit, if that is more than by the settings
    uint64_t log_bytes_max; // no ready segment is begun beyond this
    uint8_t *buffer;        // fits the largest block
    struct extents extents;
    struct faults faults;
    struct wal_damage *damages; // found at startup
    size_t damage_count;
    struct log_file *log_files; // those after superblock.deleted_segments, in order
    uint64_t log_file_count;
    uint64_t log_file_bytes; // of all of them
    cs_slot begin;           // slots up to this one cannot be read, only chain(begin)
    struct wal_old_files
        old; // by the superblock on disk, which a start may not have updated yet
    bool has_old_files;
    struct segment_reader reader; // for wal_read()
    uint64_t reader_active;   // number of the last segment when `reader` was last used
    struct paxos_entry *tail; // as recovered, until wal_forget_tail()
    bool wants_seal;
    bool is_full;      // the next segment could not be created
    bool cannot_begin; // a segment is ready, but the last commit could not begin it
    bool has_helper;   // wal_use_helper()
    bool is_inspected; // wal_inspect(): nothing is written
    bool has_failed;
    char error[WAL_ERROR_BYTES];
    char space_error[WAL_ERROR_BYTES]; // wal_space_error()
};

/* Sets wal_error() and returns `status`. WAL_FAILED stops the log permanently. */
enum wal_status
wal_set_error(struct wal *wal, enum wal_status status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Fails the log after a disk error: "cannot ACTION NAME: strerror. ..." */
enum wal_status
wal_fail(struct wal *wal, const char *action, const char *name, int error);

/* This node's member index in the Config; not below member_count if it has none. */
uint32_t wal_find_index(const struct wal *wal, const struct paxos_config *config);

/* True if the superblock names this node as the only voter: no peer can detect a lost end. */
bool wal_is_alone(const struct wal *wal);

/* Advice for the operator, appended to the message that refuses a start. */
const char *wal_advice(const struct wal *wal);

void wal_add_log_file(struct wal *wal, struct log_file file);
/* Drops the first `count` log files. */
void wal_drop_log_files(struct wal *wal, uint64_t count);
/* `number` must be that of a segment after the deleted ones. */
const struct log_file *wal_log_file(const struct wal *wal, uint64_t number);

/*
 * Determines the readable slots: those after the base, and the contiguous range before them. Lost
 * slots up to the base are forgotten, because the snapshot covers them.
 */
void wal_settle_begin(struct wal *wal);

/* Finds chain(slot) for `begin` or a later slot. Returns false if it is lost or unreadable. */
bool wal_read_chain(struct wal *wal, cs_slot slot, struct paxos_digest *out_chain);

/* Marks the segments up to `last` as obsolete. */
void wal_forget_segments(struct wal *wal, uint64_t last);

/* Call when wal->superblock has been read or written: its obsolete files may then go. */
void wal_note_stored(struct wal *wal);

/* The approximate size of the log after the slot. */
uint64_t wal_bytes_after(const struct wal *wal, cs_slot slot);

struct wal_block_plan {
    size_t body_bytes; // of the records at wal->buffer + BLOCK_HEADER_BYTES
    uint32_t record_count;
    cs_slot first_slot; // the lowest slot that they write; 0: none
    bool is_durable;    // the block must be durable on return
};

/* Writes one block. `after` is the state of the log with its records. */
enum wal_status wal_write_block(struct wal *wal,
                                const struct wal_block_plan *plan,
                                const struct log_state *after);

/* Goes on in the next segment, although this one has room. WAL_FULL: nothing has changed. */
enum wal_status wal_end_segment(struct wal *wal);

/* Adds the entries of block wal->block to the index. */
void wal_index_entries(struct wal *wal,
                       struct cs_view body,
                       uint64_t segment,
                       uint64_t offset);

/* Syncs the log, then writes its state to the superblock. */
enum wal_status wal_write_superblock(struct wal *wal);

#endif
