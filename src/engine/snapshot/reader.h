/*
 * reader.h - reads a snapshot chunk by chunk, to load the state at startup.
 *
 * No byte is returned before its digest is verified. One damaged piece per group is repaired from
 * the others, in memory only: the next snapshot replaces the file. A bad sector counts as damage.
 *
 * After a failure, reader->error has the message and reader->status is one of:
 *
 *   WAL_DAMAGED    the file is damaged beyond repair, or is not a snapshot
 *   WAL_VERSION    a newer release wrote it
 *   WAL_UNUSABLE   the file is missing, or cannot be read at all
 *
 * Thread: one owner at a time.
 */
#ifndef CONSENS_ENGINE_SNAPSHOT_READER_H
#define CONSENS_ENGINE_SNAPSHOT_READER_H

#include "engine/snapshot/head.h"

enum { SNAPSHOT_ERROR_BYTES = 384 };

// As `newest_type`: the caller reads no record, so any type and any cluster level will do.
#define SNAPSHOT_ANY_TYPE UINT32_MAX

struct snapshot_reader {
    const struct files *files;
    int handle;           // negative: no file is open
    uint32_t newest_type; // of the records that the caller knows
    struct snapshot_head head;
    uint8_t *index; // as it is on disk
    struct snapshot_piece *pieces;
    uint8_t *data;       // the last piece that was read
    size_t data_bytes;   // of the largest piece
    uint8_t *other;      // another piece of its group, for repair; NULL until needed
    uint64_t bad_copies; // of header and index: 0 to 2
    uint64_t repaired_count;
    enum wal_status status;
    char name[FILES_NAME_BYTES];
    char error[SNAPSHOT_ERROR_BYTES];
};

/*
 * Opens the snapshot of a slot. A file with record types above `newest_type` is refused. The caller
 * compares reader->head with its log: cluster_id, chain, digest. After a failure only
 * snapshot_reader_close() may follow. `files` must outlive the reader.
 */
enum wal_status snapshot_reader_open(struct snapshot_reader *reader,
                                     const struct files *files,
                                     cs_slot slot,
                                     uint32_t newest_type);

/* The same for a file of any name, with the snapshot of any slot. */
enum wal_status snapshot_reader_open_name(struct snapshot_reader *reader,
                                          const struct files *files,
                                          const char *name,
                                          uint32_t newest_type);

/*
 * Returns the records of a chunk, valid until the next call. Chunks count from 0 to below
 * reader->head.chunk_count. An empty view means that there is no such chunk or that reader->status
 * is set; other chunks may still be readable.
 */
struct cs_view snapshot_reader_chunk(struct snapshot_reader *reader, uint64_t chunk);
/* Reads the parity of the chunk's group to reader->data, intact or not. Returns its number. */
uint64_t snapshot_reader_parity(struct snapshot_reader *reader, uint64_t chunk);

void snapshot_reader_close(struct snapshot_reader *reader);

/* ---- verifying a whole file -------------------------------------------------------- */

struct snapshot_report {
    struct snapshot_head head;
    uint64_t repaired_count; // damaged chunks that can be repaired
    uint64_t lost_count;     // damaged chunks that cannot
    uint64_t bad_spares; // damaged parity, header or index copies: nothing is lost yet
    char error[SNAPSHOT_ERROR_BYTES]; // describes the first loss, or ""
};

/* Reads the whole file. WAL_OK: all chunks can be read. */
enum wal_status snapshot_verify(const struct files *files,
                                cs_slot slot,
                                uint32_t newest_type,
                                struct snapshot_report *out_report);
/* The same with a reader that was just opened with `status`. Closes it. */
enum wal_status snapshot_verify_open(struct snapshot_reader *reader,
                                     enum wal_status status,
                                     struct snapshot_report *out_report);

#endif
