/*
 * wal.h - the write-ahead log: records in, durable tokens out.
 *
 * A commit writes one block and syncs once. The next block is written only afterwards, so a crash
 * can tear at most one block (W1). README.md describes the files and recovery.
 *
 * This layer is synchronous and has no threads. The server calls it on the log thread (thread.h);
 * the simulator calls it directly.
 *
 * A failed write or sync is fatal (W5): every later call returns WAL_FAILED.
 *
 * Thread: one owner at a time.
 */
#ifndef CONSENS_ENGINE_WAL_WAL_H
#define CONSENS_ENGINE_WAL_WAL_H

#include "base/bytes.h"
#include "base/fs/files.h"
#include "base/progress.h"

#include <consens/paxos.h>

enum [[nodiscard]] wal_status {
    WAL_OK = 0,
    WAL_FULL,     // the next segment cannot be created now; nothing was lost
    WAL_FAILED,   // a write or sync failed: the node must stop voting and exit (74)
    WAL_DAMAGED,  // durable data is corrupt, and the log cannot continue (65)
    WAL_AMNESIA,  // the superblock, or blocks that were durable, are missing (65)
    WAL_UNUSABLE, // the directory cannot be created, opened or written (73)
    WAL_VERSION,  // written by another release (65)
    WAL_BEFORE,   // these slots were compacted: only a snapshot has them
};

enum wal_durability : uint32_t { WAL_SYNC = 0, WAL_INTERVAL, WAL_NONE };

enum { WAL_ERROR_BYTES = 512 };

struct wal_settings {
    uint64_t segment_bytes;  // a multiple of 4 KiB, at least 64 KiB; the server: 64 MiB
    uint32_t ready_segments; // number to preallocate, 1 to 8; the server: 2
    enum wal_durability durability;
    bool is_sparse; // startup reserves no space, so a full disk is fatal (W6)

    // Bounds on the newest slots that recovery passes to the core (paxos_recovered.tail).
    uint32_t ring_entries;   // slots
    uint64_t ring_bytes;     // payload bytes of decided slots
    uint64_t window_entries; // part of ring_entries that stays free for new slots

    // The boot number increases by this random number plus one, so that two copies of a directory
    // diverge. Tests use 0.
    uint64_t boot_step;
    bool is_alone; // no peers are configured; read only while no Config is known
    struct paxos_id fresh_incarnation; // for a new directory or a stale one
    uint32_t member_index;             // this node's until the first change of members
    uint64_t name;    // its digest, which then identifies the member (paxos_config.name)
    bool adopts;      // --adopt: the directory counts as the newest
    bool adopts_once; // the flag may be left in a unit file: it acts only once (M6)
    bool is_restart;  // this process has opened the directory before
    struct progress *progress; // or NULL
};

/*
 * Advice appended to the messages that refuse a start. Following it must not lose data: an older
 * copy lacks the promises and acknowledgements that the node made since. A damaged directory may
 * not know its members, so one text serves single nodes and clusters.
 */
#define WAL_RESCUE                                                                       \
    "run consens recover FILE --partial to save what it can. "                           \
    "Later writes are lost, unless a backup has them"
#define WAL_KEEP_DIRECTORY                                                               \
    "Keep this directory, and never replace it with an older copy. If other nodes "      \
    "still serve, join them again with an empty directory (--join=URL). "                \
    "Otherwise, on each node, " WAL_RESCUE "."

struct wal;

/*
 * A range of slots that the disk has lost. A peer's copies are correct if they continue
 * `before_chain` and end with `after_chain`, where that is known.
 */
struct wal_fault {
    cs_slot first;
    cs_slot last;
    struct paxos_digest before_chain; // chain(first - 1)
    struct paxos_digest after_chain;  // chain(last), if knows_after
    bool knows_after;
};

/* A once durable region of the log that failed its checksum at startup. */
struct wal_damage {
    uint64_t segment;
    uint64_t from_bytes;
    uint64_t to_bytes;    // where the log continues; UINT64_MAX: not in this file
    uint64_t first_block; // of the lost ones
    uint64_t last_block;  // < first_block: only a header was damaged
};

/*
 * Why the data directory may be stale, that is, older than its node's newest one. Later promises
 * and acknowledgements may be missing, so the node becomes a learner (M1).
 */
enum wal_staleness : uint32_t {
    WAL_STALE_NONE = 0,
    WAL_STALE_COPY,  // the directory or its superblock is a copy
    WAL_STALE_SHORT, // the end of the log is missing
    WAL_STALE_MIXED, // superblock and log date from different times
};

struct wal_keep { // a request to keep the slots after `slot` for a peer (S12)
    cs_slot slot;
    uint64_t bytes_max; // it is ignored if that takes more in additional segments
    // The opposite request (S17): a last segment that holds this slot or an earlier one ends now,
    // so that this compaction or the next can remove it. 0: none.
    cs_slot erased_slot;
};

/*
 * The snapshot that replaces the beginning of the log: it holds the state after this slot. Slot 0
 * is the empty state: the log is complete.
 */
struct wal_base {
    cs_slot slot;
    struct paxos_digest chain; // chain(slot)
    uint64_t time_ms;          // log time of the slot
    struct paxos_id origin;    // set if a restore wrote the snapshot (C9)
    struct wal_keep keep;      // only for wal_set_base(); it is not stored
};

struct wal_recovery {
    bool is_fresh;   // the node was never started on this directory before
    bool is_adopted; // --adopt takes effect: the core needs all promises (M1)
    enum wal_staleness staleness; // `message` has the details
    struct paxos_id incarnation;  // the node votes under this one
    uint64_t boot;                // number of this start, already durable
    // Its tail is owned by the wal and valid until wal_forget_tail().
    struct paxos_recovered core;
    // Load this snapshot, then replay the slots after it. core.base is not below it.
    struct wal_base base;
    uint64_t log_bytes;      // approximate size of the log after that snapshot
    cs_slot first_slot;      // wal_first_slot()
    uint64_t torn_blocks;    // zeroed at the end of the log: 0 or 1
    uint32_t damaged_places; // wal_damages()
    uint32_t fault_count;    // wal_faults()
    char message[512];       // why wal_open() refused, or why the directory may be stale
};

/* ---- opening and closing ----------------------------------------------------------- */

/*
 * Opens the log of a directory, or formats an empty one, recovers the state and begins a new boot,
 * which is durable on return. *out_wal is NULL unless the status is WAL_OK.
 */
enum wal_status wal_open(struct wal **out_wal,
                         const struct files *files,
                         const struct wal_settings *settings,
                         struct wal_recovery *out_recovery);
void wal_forget_tail(struct wal *wal);

/* Damaged regions found at startup. Valid until wal_close(). */
const struct wal_damage *wal_damages(const struct wal *wal, size_t *out_count);
/* The currently lost slots. Valid until the next commit or read. */
const struct wal_fault *wal_faults(const struct wal *wal, size_t *out_count);

/*
 * Syncs unsynced blocks and records the end of the log in the superblock, so that a later loss of
 * the end is detected. If only the superblock fails, no record is lost, but that detection is.
 */
enum wal_status wal_record_end(struct wal *wal);

/* Includes wal_record_end(), but reports no error: call that first to see it. */
void wal_close(struct wal **wal);

/*
 * Marks a closed directory as stale after a peer has proved that it is. From the next start the
 * node is a learner with this new incarnation (M1). Returns 0 or an errno.
 */
int wal_mark_stale(const struct files *files, struct paxos_id fresh_incarnation);

/*
 * Records a snapshot received from a peer in the superblock of a closed directory (S6). The file
 * must be durable under its final name, and not older than the present base. The next start
 * continues from it and decides whether to keep the log. Returns 0 or an errno.
 */
int wal_adopt_base(const struct files *files, const struct wal_base *base);

/*
 * Reads a directory as wal_open() does, but writes nothing and begins no boot. Afterwards only
 * wal_damages(), wal_faults(), wal_read(), wal_error() and wal_close() may be called.
 */
enum wal_status wal_inspect(struct wal **out_wal,
                            const struct files *files,
                            const struct wal_settings *settings,
                            struct wal_recovery *out_recovery);

/* The message for the last status other than WAL_OK, with file, offset and cause. */
const char *wal_error(const struct wal *wal);

/* ---- writing ----------------------------------------------------------------------- */

enum { WAL_BLOCK_BODY_MAX = 24 * 1024 * 1024 };

/* The maximum size of the records of one commit. */
size_t wal_block_body_max(const struct wal_settings *settings);
/*
 * Space for that many bytes. wal_commit() does not copy records that are packed here. Any other
 * call that writes may change its content.
 */
uint8_t *wal_block_body(struct wal *wal);

struct wal_commit {
    uint64_t token; // of the last record
    uint64_t block; // number of the last block reported to peers (G2)
    uint64_t bytes; // added to the log by this commit
};

/*
 * Writes whole packed records, in token order, as one block, and then the superblock if a record
 * requires it. All of it is durable on return, except with durability interval or none. WAL_FULL:
 * nothing was written.
 */
enum wal_status
wal_commit(struct wal *wal, struct cs_view records, struct wal_commit *out_commit);

/* Syncs the blocks that durability interval or none has left unsynced. */
enum wal_status wal_sync(struct wal *wal);

/*
 * Appends an empty block, the seal. Without it, damage to the last block would look like a torn
 * write, which recovery truncates. Due 20 ms after the last block.
 */
enum wal_status wal_seal(struct wal *wal);
/* True if no seal follows the last block yet. */
bool wal_wants_seal(const struct wal *wal);

/*
 * Writes the superblock to a new file, as every start and every new segment do. Call it
 * periodically too, so that overwriting the file with an older copy is detected.
 */
enum wal_status wal_renew_superblock(struct wal *wal);

/* ---- compaction -------------------------------------------------------------------- */

/*
 * Compacts the log: later starts load the snapshot of this slot, which must be durable under its
 * final name. The log must contain the slot. Files with only earlier slots become obsolete,
 * except those that base->keep asks for.
 */
enum wal_status wal_set_base(struct wal *wal, const struct wal_base *base);
/* No segment has the bytes of an earlier slot, readable or not. At most the base's slot plus 1. */
cs_slot wal_first_slot(const struct wal *wal);
/* Finds the last slot that can no longer be read, and its chain: the base or an earlier slot. */
void wal_find_compacted(struct wal *wal,
                        cs_slot *out_slot,
                        struct paxos_digest *out_chain);

/* ---- obsolete files (W8) ----------------------------------------------------------- */

struct wal_old_files {     // according to a durable superblock
    uint64_t last_segment; // this one and all before it
    cs_slot base_slot;     // all snapshots before this slot
};

#define WAL_WHOLE_FILE UINT64_MAX

bool wal_has_old_files(const struct wal *wal);
struct wal_old_files wal_old_files_of(const struct wal *wal);
/*
 * Frees up to `step_bytes` of one obsolete file, or all of it if it cannot be truncated. It touches
 * no file that the log uses, so a helper thread may call it while the owner commits. Returns false
 * if no file is left, or one cannot be removed: that one stays until the next compaction or start.
 * The owner then calls wal_note_removed().
 */
bool wal_shrink_old_files(const struct files *files,
                          struct wal_old_files old,
                          uint64_t step_bytes,
                          uint64_t *out_freed_bytes);
void wal_note_removed(struct wal *wal, struct wal_old_files old);
/*
 * Turns an obsolete segment of `bytes` into ready-`number` (W9), on any thread like the call above.
 * WAL_FULL: there is none that can be reused. WAL_FAILED is fatal, and sets `out_error`.
 */
enum wal_status wal_reuse_segment(const struct files *files,
                                  struct wal_old_files old,
                                  uint64_t bytes,
                                  uint64_t number,
                                  char out_error[WAL_ERROR_BYTES]);
/* wal_shrink_old_files() and wal_note_removed() in one, for an owner without a helper. */
void wal_remove_old_file(struct wal *wal, uint64_t step_bytes);

/*
 * Removes all snapshots except the finished one of `kept_slot` (0: keep none), or makes them
 * spares. That is durable on return. Returns 0 or an errno.
 */
int snapshot_remove_others(const struct files *files, cs_slot kept_slot);

/* The size of the segments in use, and of the snapshot that the log begins with (0: unknown). */
uint64_t wal_segment_bytes(const struct wal *wal);
uint64_t wal_snapshot_bytes(const struct wal *wal);

/* ---- preallocated segments --------------------------------------------------------- */

/* How a new segment gets its space. Afterwards it reads as zeros in every case (W6). */
struct wal_fill {
    enum {
        WAL_FILL_ZEROS,    // writes them
        WAL_FILL_ALLOCATE, // writes nothing if the file system can do without; else ZEROS
        WAL_FILL_SPARSE,   // writes only the last page, and reserves no space
    } kind;
    size_t step_bytes; // of one write of zeros, if above FILES_STEP_BYTES
};

/* The cheapest way for a running log, judged by the size of its recent blocks. */
struct wal_fill wal_choose_fill(const struct wal *wal);

/*
 * segment_prepare() creates the wanted segment, which may take long. It touches only files that the
 * log does not use yet, so a helper thread may call it while the owner commits. The owner then
 * calls wal_adopt_segment().
 */
bool wal_wants_segment(const struct wal *wal, uint64_t *out_number);
/* The same for `count` further ones, which only a log that is in use wants. */
bool wal_wants_early_segment(const struct wal *wal, uint64_t count);
void wal_adopt_segment(struct wal *wal, uint64_t number);

/* The log's share of the disk (S10). */
struct wal_limit {
    uint64_t bytes;         // of the segments in use
    uint64_t waiting_bytes; // the same while a commit waits for a segment
    uint64_t owned_bytes;   // of all segments, if above those limits
    uint64_t ready_count;   // to keep ready, if above the setting (W9)
    uint64_t ready_max;     // further ready ones are removed; 0: no limit
    uint64_t early_count;   // more may be prepared now, in this node's turn (S13)
    // The size of the next snapshot, if the disk is too small for it and the log; else 0.
    uint64_t snapshot_bytes;
};

/* The log begins no segment beyond `bytes_max`, and wants at least `ready_count` ready ones. */
void wal_set_limit(struct wal *wal, uint64_t bytes_max, uint64_t ready_count);
/* True if a segment is ready, and the limit allows the log to begin it. */
bool wal_has_next_segment(const struct wal *wal);
/* True if no segment is ready, and no obsolete file is left from which to make one. */
bool wal_is_in_last_segment(const struct wal *wal);
/* True if the segments would total at most `bytes_max` after adding `count` more. */
bool wal_fits_segments(const struct wal *wal, uint32_t count, uint64_t bytes_max);
/*
 * Removes the last preallocated segment if the total exceeds `bytes_max`, or if more than
 * `ready_max` are ready (0: no limit). False if it did not.
 */
bool wal_trim_ready(struct wal *wal, uint64_t bytes_max, uint64_t ready_max);

/* Leaves preallocation to a helper: a commit that finds no ready segment returns WAL_FULL. */
void wal_use_helper(struct wal *wal);

/*
 * False if the log is in its last segment and the next could not be created, or if the last
 * commit could not switch to it. Writes that would grow the state then get 507.
 */
bool wal_has_space(const struct wal *wal);
void wal_set_full(struct wal *wal, bool is_full);

/* Why the last attempt to create or begin a segment failed, without a final period. */
const char *wal_space_error(const struct wal *wal);
void wal_set_space_error(struct wal *wal, const char *why);

/* ---- reading ----------------------------------------------------------------------- */

struct wal_slice {
    uint32_t entry_count;
    struct paxos_entry *entries; // with their chains
    struct cs_view *payloads;    // into `bytes`
    struct cs_buffer bytes;
    struct paxos_digest before_chain; // chain(first - 1), unless is_before_lost
    bool is_before_lost;
    struct wal_fault fault; // the lost slots that ended the slice; first = 0: none did
};

/*
 * Reads the entries first .. last, which must be durable: as many as max_entries and max_bytes of
 * payload allow, but at least one. The slice ends before lost slots, and is empty if the log was
 * truncated below `first`. New damage is detected here and marks the block's slots as lost.
 * WAL_BEFORE: `first` was compacted. Some slots before the base may still be readable.
 * Zero `out_slice` before the first call. Later calls replace its content and reuse its memory.
 */
enum wal_status wal_read(struct wal *wal,
                         cs_slot first,
                         cs_slot last,
                         uint32_t max_entries,
                         uint64_t max_bytes,
                         struct wal_slice *out_slice);
void wal_slice_fini(struct wal_slice *slice);

/*
 * True if a file of the open log, or its superblock, was removed from the directory. `out_name` is
 * the first missing file. The log can still use an open file, but the next start will miss it.
 */
bool wal_find_vanished(const struct wal *wal, char out_name[FILES_NAME_BYTES]);

#endif
