/*
 * snapshot_rig.h - snapshots with records made from a seed, on a simulated disk.
 *
 * Thread: the test's.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_SNAPSHOT_RIG_H
#define CONSENS_TESTS_UNIT_SUPPORT_SNAPSHOT_RIG_H

#include "engine/snapshot/reader.h"
#include "engine/snapshot/writer.h"
#include "support/disk.h"

enum { RIG_SLOT = 7, RIG_TYPES = 5, RIG_PAGE = FILES_ALIGN_BYTES };

#define RIG_NAME         "snapshot-0000000007"
#define RIG_PREPARE_NAME "prepare-snapshot-0000000007"

struct snapshot_plan {
    uint64_t seed;
    uint32_t chunks;
    uint32_t records;   // in each chunk
    uint32_t bytes_max; // of a record, its head not counted
};

struct snapshot_rig {
    struct sim_disk *disk;
    struct files files;
    struct snapshot_chunk chunk;
    struct cs_buffer records; // of the last chunk that was made
    struct snapshot_head head;
    char error[256]; // of the last rig_write()
};

int snapshot_rig_set_up(void **state);
int snapshot_rig_tear_down(void **state);

/* Makes the records of the next chunk, valid until the next call. */
struct cs_view rig_make_chunk(struct snapshot_rig *rig,
                              uint64_t *seed,
                              const struct snapshot_plan *plan);
/* Writes the snapshot of RIG_SLOT. */
enum wal_status rig_write(struct snapshot_rig *rig, const struct snapshot_plan *plan);
/* Opens it, and compares all chunks with the plan. Returns repaired_count + bad_copies. */
uint64_t rig_check(struct snapshot_rig *rig, const struct snapshot_plan *plan);
/* As snapshot_verify(). */
enum wal_status rig_verify(struct snapshot_rig *rig, struct snapshot_report *out_report);
bool rig_has_file(const struct snapshot_rig *rig, const char *name);

#endif
