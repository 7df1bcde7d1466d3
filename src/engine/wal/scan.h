/*
 * scan.h - reads the whole log at startup. scan.c follows the blocks; damage.c finds where the log
 * continues after a damaged region.
 *
 * Thread: the log's owner.
 */
#ifndef CONSENS_ENGINE_WAL_SCAN_H
#define CONSENS_ENGINE_WAL_SCAN_H

#include "engine/wal/internal.h"

struct scan_result {
    bool is_torn;          // a torn block follows the last one and must be zeroed
    bool is_short;         // the log ends before the superblock's floor
    uint64_t used_bytes;   // of the last segment: only zeros follow
    uint64_t last_segment; // that contains the last block; 0: there is none
    uint64_t last_offset;
    size_t last_bytes;
    uint64_t highest_boot; // of all blocks
    uint64_t record_boot;  // of all blocks with records
};

/*
 * Reads the live segments up to `last_segment` and consults the recovery table at each position.
 * Fills in the state of `wal`, and `tail`. Changes nothing on disk.
 */
enum wal_status scan_log(struct wal *wal,
                         uint64_t last_segment,
                         struct tail *tail,
                         struct scan_result *out_result);

/* ---- shared by scan.c and damage.c ------------------------------------------------- */

struct wal_scan {
    struct wal *wal;
    struct segment_reader reader;
    struct tail *tail;
    struct scan_result *result;
    uint64_t last_segment;
    uint64_t number; // of the segment being read
    uint64_t generation;
    uint64_t seed;
    uint64_t offset; // where block wal->block + 1 should begin
};

/* False until the first segment is entered. */
bool scan_has_segment(const struct wal_scan *scan);
enum wal_status scan_fail_unreadable(struct wal_scan *scan, uint64_t offset);
bool scan_is_inside(const struct wal_scan *scan, uint64_t offset, size_t bytes);
bool scan_is_zero(const uint8_t *data, size_t bytes);

/* True if this is the header of the block after wal->block. */
bool scan_is_next_block(const struct wal_scan *scan, const struct block_header *header);

/*
 * Reads the header of the next segment. Fails if the file cannot be read or was written
 * by another release or node.
 */
enum wal_status scan_read_next_header(struct wal_scan *scan,
                                      struct segment_header *out_header,
                                      bool *out_is_valid);
void scan_enter_segment(struct wal_scan *scan, const struct segment_header *header);

/*
 * Skips the damage at scan->offset and records the lost slots. If `*out_continues`, the log
 * continues at the new scan->offset; otherwise it ends there. Fails with WAL_DAMAGED if no later
 * data records this node's promises.
 */
enum wal_status damage_skip(struct wal_scan *scan, bool *out_continues);

#endif
