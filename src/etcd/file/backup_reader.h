/*
 * backup_reader.h - a backup, as the writer of etcd's format reads it: in whole passes, and then
 * record by record in any order. No byte is used before a digest has confirmed it.
 *
 * A record's place is its chunk and its offset in that chunk. It identifies the record.
 *
 * Thread: one owner.
 */
#ifndef CONSENS_ETCD_FILE_BACKUP_READER_H
#define CONSENS_ETCD_FILE_BACKUP_READER_H

#include "base/error.h"
#include "base/progress_bar.h"
#include "engine/snapshot/reader.h"

#include <stdatomic.h>

enum { BACKUP_READER_PLACE_BITS = 40 };

struct backup_reader {
    // Set by the caller; the rest starts zeroed.
    struct snapshot_reader *reader;  // open, on a snapshot_file
    const atomic_bool *is_cancelled; // or NULL
    struct progress_bar *progress;   // or NULL
    struct error *error;             // set by each function that fails

    uint64_t held_bytes;        // in MEMORY_TRANSFERS
    struct cs_buffer record;    // the last one fetched
    struct cs_buffer *repaired; // a copy of each damaged chunk; NULL until needed
};

struct backup_reader_record {
    struct state_record parsed;
    struct cs_view bytes; // with its header
    uint64_t place;
};

/* Call backup_reader_close() even after a failure. */
bool backup_reader_open(struct backup_reader *backup);
void backup_reader_close(struct backup_reader *backup);

/* Counts more memory in the budget, until the reader is closed. False: there is no room. */
bool backup_reader_hold(struct backup_reader *backup, uint64_t bytes);

/* Visits all records in the order of their places. A visitor that fails must set the error. */
typedef bool backup_reader_visit(void *context,
                                 const struct backup_reader_record *record);
bool backup_reader_scan(struct backup_reader *backup,
                        backup_reader_visit *visit,
                        void *context);
/* Sets the error for a record that no node writes. Returns false. */
bool backup_reader_refuse(const struct backup_reader *backup);

/* The checksum with which backup_reader_fetch() recognizes the record. */
uint32_t backup_reader_checksum(struct cs_view bytes);
/*
 * Reads a record again. The caller sets its place and bytes.bytes. It is valid until the next call.
 */
bool backup_reader_fetch(struct backup_reader *backup,
                         uint32_t checksum,
                         struct backup_reader_record *record);

#endif
