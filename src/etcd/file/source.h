/*
 * source.h - a backup, as the writer of etcd's format reads it: in whole passes, and then record by
 * record in any order. No byte is used before a digest has confirmed it.
 *
 * A record's place is its chunk and its offset in that chunk. It identifies the record.
 *
 * Thread: one owner.
 */
#ifndef CONSENS_ETCD_FILE_SOURCE_H
#define CONSENS_ETCD_FILE_SOURCE_H

#include "base/error.h"
#include "base/meter.h"
#include "snapshot/reader.h"

#include <stdatomic.h>

enum { SOURCE_PLACE_BITS = 40 };

struct source {
    // Set by the caller; the rest starts zeroed.
    struct snapshot_reader *reader;  // open, on a snapshot_file
    const atomic_bool *is_cancelled; // or NULL
    struct meter *meter;             // or NULL
    struct error *error;             // set by each function that fails

    uint64_t held_bytes;        // in MEMORY_TRANSFERS
    struct cs_buffer record;    // the last one fetched
    struct cs_buffer *repaired; // a copy of each damaged chunk; NULL until needed
};

struct source_record {
    struct state_record parsed;
    struct cs_view bytes; // with its header
    uint64_t place;
};

/* Call source_close() even after a failure. */
bool source_open(struct source *source);
void source_close(struct source *source);

/* Counts more memory in the budget, until the source is closed. False: there is no room. */
bool source_hold(struct source *source, uint64_t bytes);

/* Visits all records in the order of their places. A visitor that fails must set the error. */
typedef bool source_visit(void *context, const struct source_record *record);
bool source_scan(struct source *source, source_visit *visit, void *context);
/* Sets the error for a record that no node writes. Returns false. */
bool source_refuse(const struct source *source);

/* The checksum with which source_fetch() recognizes the record. */
uint32_t source_checksum(struct cs_view bytes);
/*
 * Reads a record again. The caller sets its place and bytes.bytes. It is valid until the next call.
 */
bool source_fetch(struct source *source, uint32_t checksum, struct source_record *record);

#endif
