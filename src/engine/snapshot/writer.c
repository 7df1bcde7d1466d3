#include "engine/snapshot/writer.h"

#include "engine/snapshot/reader.h"
#include "engine/wal/segment.h"
#include "engine/wal/spares.h"

#include "base/check.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { COPY_SYNC_BYTES = 64 * 1024 * 1024 }; // see end_group()

void snapshot_writer_init(struct snapshot_writer *writer, const struct files *files)
{
    *writer = (struct snapshot_writer){.files = files, .handle = -1};
    writer->parity = segment_alloc(SNAPSHOT_CHUNK_BYTES_MAX);
}

static enum wal_status
fail(struct snapshot_writer *writer, enum wal_status status, int error)
{
    char name[FILES_NAME_BYTES];
    snapshot_name(name, SNAPSHOT_FINISHED, writer->slot);
    (void)snprintf(writer->error, sizeof writer->error, "cannot write %s: %s", name,
                   files_strerror(error).text);
    return status;
}

/* After an open, a removal or a rename, which has changed nothing if it failed. */
static enum wal_status check_name_change(struct snapshot_writer *writer, int error)
{
    return error == 0 ? WAL_OK : fail(writer, segment_classify_error(error), error);
}

/* After a write or sync. Only a full disk is not fatal (W5, W6). */
static enum wal_status check_write(struct snapshot_writer *writer, int error)
{
    bool is_full = segment_classify_error(error) == WAL_FULL;
    return error == 0 ? WAL_OK : fail(writer, is_full ? WAL_FULL : WAL_FAILED, error);
}

enum wal_status
snapshot_writer_begin(struct snapshot_writer *writer, cs_slot slot, uint64_t bytes)
{
    const struct files *files = writer->files;
    char name[FILES_NAME_BYTES];
    CHECK(slot > 0 && writer->handle < 0);
    writer->slot = slot;
    writer->offset = SNAPSHOT_HEAD_BYTES; // the head is written last
    snapshot_name(name, SNAPSHOT_PREPARE, slot);
    int removed = files->remove_file(files->context, name);
    if (removed != 0 && removed != -ENOENT) {
        return check_name_change(writer, -removed);
    }
    writer->handle = spares_open(files, name, bytes, writer->reserve_bytes);
    return check_name_change(writer, writer->handle < 0 ? -writer->handle : 0);
}

/* ---- pieces ------------------------------------------------------------------------ */

/* `bytes` of data are a multiple of 4 KiB. Small writes let the log's commits pass (W8). */
static enum wal_status write_at(struct snapshot_writer *writer,
                                const uint8_t *data,
                                size_t bytes,
                                uint64_t offset)
{
    const struct files *files = writer->files;
    int error = 0;
    for (size_t at = 0; at < bytes && error == 0; at += FILES_STEP_BYTES) {
        size_t part = bytes - at < FILES_STEP_BYTES ? bytes - at : FILES_STEP_BYTES;
        int64_t written =
            files->write_at(files->context, writer->handle, data + at, part, offset + at);
        error = files_write_error(written, part);
    }
    return check_write(writer, error);
}

static enum wal_status
write_piece(struct snapshot_writer *writer, const uint8_t *data, size_t bytes)
{
    size_t disk_bytes = snapshot_disk_bytes(bytes);
    uint64_t offset = writer->offset;
    snapshot_index_add(&writer->index, view_of(data, bytes));
    writer->offset += disk_bytes;
    return write_at(writer, data, disk_bytes, offset);
}

static enum wal_status sync_file(struct snapshot_writer *writer)
{
    const struct files *files = writer->files;
    return check_write(writer, -files->sync_file(files->context, writer->handle));
}

/*
 * Syncs after each group: without direct I/O, a sync of the log may have to wait for all dirty
 * pages of this file.
 */
static enum wal_status end_group(struct snapshot_writer *writer)
{
    enum wal_status status = write_piece(writer, writer->parity, writer->parity_bytes);
    writer->parity_bytes = 0;
    return status == WAL_OK ? sync_file(writer) : status;
}

static void
add_to_parity(struct snapshot_writer *writer, const uint8_t *data, size_t bytes)
{
    if (bytes > writer->parity_bytes) { // zero only as much as is needed
        memset(writer->parity + writer->parity_bytes, 0, bytes - writer->parity_bytes);
        writer->parity_bytes = bytes;
    }
    snapshot_xor(writer->parity, data, bytes);
}

static bool count_records(struct snapshot_writer *writer, struct cs_view records)
{
    struct state_record record;
    while (state_record_take(&records, &record)) {
        writer->record_count++;
        if (record.type > writer->newest_type) {
            writer->newest_type = record.type;
        }
    }
    return records.bytes == 0;
}

enum wal_status snapshot_writer_append(struct snapshot_writer *writer,
                                       struct snapshot_chunk *chunk)
{
    CHECK(chunk->bytes > 0 &&
          chunk->bytes <= snapshot_disk_bytes(SNAPSHOT_CHUNK_BYTES_MAX));
    if (!count_records(writer, view_of(chunk->data, chunk->bytes))) {
        (void)snprintf(writer->error, sizeof writer->error,
                       "a chunk of the state has malformed records");
        return WAL_DAMAGED;
    }
    size_t disk_bytes = snapshot_disk_bytes(chunk->bytes);
    memset(chunk->data + chunk->bytes, 0, disk_bytes - chunk->bytes);
    add_to_parity(writer, chunk->data, disk_bytes); // after the write, the cache is cold
    enum wal_status status = write_piece(writer, chunk->data, chunk->bytes);
    if (status != WAL_OK) {
        return status;
    }
    chunk->bytes = 0;
    writer->chunk_count++;
    return writer->chunk_count % SNAPSHOT_GROUP_CHUNKS == 0 ? end_group(writer) : WAL_OK;
}

/* ---- finishing --------------------------------------------------------------------- */

/* Writes both index copies and the header after the pieces, and the header before them. */
static enum wal_status write_ends(struct snapshot_writer *writer,
                                  struct snapshot_head *head)
{
    size_t index_bytes = snapshot_disk_bytes(writer->index.bytes);
    size_t bytes = 2 * index_bytes + SNAPSHOT_HEAD_BYTES;
    head->slot = writer->slot;
    head->chunk_count = writer->chunk_count;
    head->file_bytes = writer->offset + bytes;
    head->index = digest_128(writer->index.data, writer->index.bytes, 0);
    head->record_count = writer->record_count;
    head->newest_type = writer->newest_type;
    uint8_t *end = segment_alloc(bytes);
    uint8_t *page = end + 2 * index_bytes;
    memset(end, 0, bytes);
    memcpy(end, writer->index.data, writer->index.bytes);
    memcpy(end + index_bytes, writer->index.data, writer->index.bytes);
    snapshot_pack_head(page, head);
    enum wal_status status = write_at(writer, end, bytes, writer->offset);
    if (status == WAL_OK) {
        status = write_at(writer, page, SNAPSHOT_HEAD_BYTES, 0);
    }
    free(end);
    return status;
}

static enum wal_status close_file(struct snapshot_writer *writer)
{
    int closed = writer->files->close_file(writer->files->context, writer->handle);
    writer->handle = -1;
    return check_write(writer, -closed);
}

/* Renames the file. A failed sync of the directory is always fatal (W5). */
static enum wal_status publish(struct snapshot_writer *writer)
{
    const struct files *files = writer->files;
    char prepare[FILES_NAME_BYTES];
    char finished[FILES_NAME_BYTES];
    snapshot_name(prepare, SNAPSHOT_PREPARE, writer->slot);
    snapshot_name(finished, SNAPSHOT_FINISHED, writer->slot);
    int error = -files->rename_file(files->context, prepare, finished);
    if (error != 0) {
        return check_name_change(writer, error);
    }
    error = -files->sync_directory(files->context);
    return error == 0 ? WAL_OK : fail(writer, WAL_FAILED, error);
}

enum wal_status snapshot_writer_finish(struct snapshot_writer *writer,
                                       struct snapshot_head *head)
{
    CHECK(writer->chunk_count > 0);
    enum wal_status status = writer->parity_bytes > 0 ? end_group(writer) : WAL_OK;
    status = status == WAL_OK ? write_ends(writer, head) : status;
    status = status == WAL_OK ? sync_file(writer) : status;
    status = status == WAL_OK ? close_file(writer) : status;
    return status == WAL_OK ? publish(writer) : status;
}

/* ---- copies ------------------------------------------------------------------------ */

enum wal_status snapshot_writer_copy(struct snapshot_writer *writer,
                                     const uint8_t *data,
                                     size_t bytes,
                                     uint64_t offset)
{
    enum wal_status status = write_at(writer, data, bytes, offset);
    writer->offset += bytes; // since the last sync
    if (status != WAL_OK || writer->offset < COPY_SYNC_BYTES) {
        return status;
    }
    writer->offset = 0;
    return sync_file(writer);
}

enum wal_status snapshot_writer_end_copy(struct snapshot_writer *writer)
{
    enum wal_status status = sync_file(writer);
    status = status == WAL_OK ? close_file(writer) : status;
    return status == WAL_OK ? publish(writer) : status;
}

void snapshot_writer_fini(struct snapshot_writer *writer)
{
    const struct files *files = writer->files;
    if (writer->handle >= 0) {
        (void)files->close_file(files->context, writer->handle);
    }
    if (writer->slot > 0) { // a finished file was renamed, so nothing is removed
        char name[FILES_NAME_BYTES];
        snapshot_name(name, SNAPSHOT_PREPARE, writer->slot);
        if (writer->reserve_bytes == 0 || !spares_keep(files, name)) {
            (void)files->remove_file(files->context, name);
        }
    }
    free(writer->parity);
    buffer_fini(&writer->index);
    *writer = (struct snapshot_writer){.handle = -1};
}
