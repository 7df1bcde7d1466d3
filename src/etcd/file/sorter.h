/*
 * sorter.h - the rows of etcd's buckets that a backup yields, in the order of the file.
 *
 * etcd orders keys by revision, and a backup by name. A pass over the backup selects the next rows
 * that fit into the index, so its memory is bounded, and a large backup takes several passes.
 *
 * Thread: one owner.
 */
#ifndef CONSENS_ETCD_FILE_SORTER_H
#define CONSENS_ETCD_FILE_SORTER_H

#include "etcd/file/backup_totals.h"

enum { ROW_KEY_BYTES_MAX = 18 };

enum row_section { // in the order of the file
    ROWS_OF_KEYS,
    ROWS_OF_LEASES,
    ROWS_OF_RECORDS, // in the bucket `consens` (native_bucket.h)
    ROWS_OF_TERMS,   // likewise
};

struct row {
    uint64_t order;           // within its section: a revision, an id, or 0
    uint64_t place_and_bytes; // of its record
    uint32_t checksum;        // likewise
    unsigned value_bytes : 24;
    unsigned section : 2;
    unsigned is_deletion : 1;
};

struct sorter {
    const struct backup_totals *backup_totals;
    struct row *index;
    size_t capacity;
    size_t count;
    size_t next;      // in the index
    struct row floor; // the index has the rows after this one ...
    bool has_floor;
    struct row ceiling; // ... and before this one
    bool has_ceiling;
    bool has_failed;
};

/* The index takes at most about `bytes_max`. Call sorter_fini() even after a failure. */
bool sorter_init(struct sorter *sorter,
                 const struct backup_totals *backup_totals,
                 uint64_t bytes_max);
void sorter_fini(struct sorter *sorter);

/* Takes the next row, if it is of this section. False: there is none, or has_failed is set. */
bool sorter_next(struct sorter *sorter, enum row_section section, struct row *out_row);
/* Begins again. */
bool sorter_rewind(struct sorter *sorter);

/* Returns the size of the row's key. */
size_t sorter_put_key(const struct row *row, uint8_t out[ROW_KEY_BYTES_MAX]);
/* Reads the row's record, and writes its value_bytes. */
bool sorter_put_value(const struct sorter *sorter, const struct row *row, uint8_t *out);

#endif
