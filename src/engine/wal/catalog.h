/*
 * catalog.h - lists the segments of the data directory by file name.
 *
 * Thread: the log's owner.
 */
#ifndef CONSENS_ENGINE_WAL_CATALOG_H
#define CONSENS_ENGINE_WAL_CATALOG_H

#include "engine/wal/internal.h"

struct named_segment {
    enum segment_kind kind;
    uint64_t number;
};

struct catalog {
    struct named_segment *items;
    size_t count;
    size_t capacity;
    uint64_t log_count;   // of SEGMENT_LOG
    uint64_t log_highest; // the highest number of SEGMENT_LOG
    bool has_snapshots;
};

/*
 * Lists the directory into an empty catalog. The caller frees its items. Refuses a directory whose
 * recovery did not finish: it may look empty, or lack some of its files.
 */
enum wal_status catalog_read(struct wal *wal, struct catalog *catalog);

/* The first missing segment after `deleted`, if a later one exists; otherwise 0. */
uint64_t catalog_find_gap(const struct catalog *catalog, uint64_t deleted);

bool catalog_has(const struct catalog *catalog, enum segment_kind kind, uint64_t number);

#endif
