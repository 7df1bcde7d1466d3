/*
 * writer.h - writes chunks to a durable snapshot file.
 *
 * The file is written as prepare-snapshot-N, synced and renamed, and the directory is synced. Only
 * then may the log refer to it. An earlier crash leaves a file that the next start removes
 * (engine/wal/snapshot_files.h).
 *
 * The same chunks and header produce the same file, byte for byte.
 *
 * WAL_FULL (no space) and WAL_UNUSABLE (too many open files) do not affect the log: retry later
 * with another snapshot. WAL_FAILED: a write or sync failed, which is fatal (W5). After any failure
 * writer->error has the message, and only snapshot_writer_fini() may follow.
 *
 * Thread: one owner at a time; in the server the snapshot worker's thread.
 */
#ifndef CONSENS_ENGINE_SNAPSHOT_WRITER_H
#define CONSENS_ENGINE_SNAPSHOT_WRITER_H

#include "engine/snapshot/head.h"

struct snapshot_writer {
    const struct files *files;
    cs_slot slot;
    int handle;             // of prepare-snapshot-N; negative: it is not open
    uint64_t offset;        // of the next piece
    struct cs_buffer index; // 24 bytes for each chunk
    uint8_t *parity;        // XOR of the chunks since the last one written
    size_t parity_bytes;
    uint64_t chunk_count;
    uint64_t record_count;
    uint32_t newest_type;
    // Set by a running node before it begins: the space that the file gets, and keeps (W9).
    uint64_t reserve_bytes;
    char error[256];
};

/* `files` must outlive the writer. */
void snapshot_writer_init(struct snapshot_writer *writer, const struct files *files);

/*
 * Begins the file of a slot, if the disk has about `bytes` of free space. The log must not already
 * refer to a snapshot of this slot.
 */
enum wal_status
snapshot_writer_begin(struct snapshot_writer *writer, cs_slot slot, uint64_t bytes);

/* Writes a non-empty chunk and empties it for reuse. WAL_DAMAGED: it has malformed records. */
enum wal_status snapshot_writer_append(struct snapshot_writer *writer,
                                       struct snapshot_chunk *chunk);

/* Completes the header and the file, which is durable on return. It needs at least one chunk. */
enum wal_status snapshot_writer_finish(struct snapshot_writer *writer,
                                       struct snapshot_head *head);

/*
 * Alternatively copies a finished snapshot: its bytes in order, each call with a multiple of 4 KiB
 * at an aligned address. snapshot_writer_end_copy() renames the file without verifying it.
 */
enum wal_status snapshot_writer_copy(struct snapshot_writer *writer,
                                     const uint8_t *data,
                                     size_t bytes,
                                     uint64_t offset);
enum wal_status snapshot_writer_end_copy(struct snapshot_writer *writer);

/* Removes the file, or makes it a spare, unless it is finished. */
void snapshot_writer_fini(struct snapshot_writer *writer);

#endif
