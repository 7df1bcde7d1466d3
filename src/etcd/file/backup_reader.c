/*
 * backup_reader.c - reads a native backup for its export to etcd's format: in whole passes, and
 * then by single records, because etcd's rows have another order. A record's place is its chunk and
 * its offset in that chunk.
 */
#include "etcd/file/backup_reader.h"

#include "base/alloc.h"
#include "base/limits/memory.h"

#include <stdlib.h>

enum {
    MIB = 1024 * 1024,
    OFFSET_BITS = 22, // of a place
    // The reader's two chunks, a record, a leaf, and the parts on their way to the client.
    BUFFERS_BYTES = 9 * MIB,
};

static_assert(SNAPSHOT_CHUNK_BYTES_MAX + FILES_ALIGN_BYTES < 1 << OFFSET_BITS,
              "a place holds any offset");

bool backup_reader_open(struct backup_reader *backup)
{
    const struct snapshot_reader *reader = backup->reader;
    if (reader->head.chunk_count >> (BACKUP_READER_PLACE_BITS - OFFSET_BITS) != 0) {
        return error_set(backup->error,
                         "%s has more than 256 GiB, which etcd cannot hold",
                         reader->name);
    }
    return backup_reader_hold(backup, BUFFERS_BYTES);
}

void backup_reader_close(struct backup_reader *backup)
{
    for (uint64_t i = 0;
         backup->repaired != nullptr && i < backup->reader->head.chunk_count; i++) {
        buffer_fini(&backup->repaired[i]);
    }
    free(backup->repaired);
    buffer_fini(&backup->record);
    memory_count(MEMORY_TRANSFERS, &backup->held_bytes, 0);
}

/* Charges more memory to the node's budget, until the reader is closed. False: there is no room. */
bool backup_reader_hold(struct backup_reader *backup, uint64_t bytes)
{
    if (bytes > memory_room(MEMORY_TRANSFERS)) {
        return error_set(backup->error,
                         "the snapshot needs %llu MiB of memory, which the node cannot "
                         "spare at present. Try again, or use `consens snapshot save` "
                         "and `consens snapshot convert`",
                         (unsigned long long)(backup->held_bytes + bytes) / MIB + 1);
    }
    memory_count(MEMORY_TRANSFERS, &backup->held_bytes, backup->held_bytes + bytes);
    return true;
}

bool backup_reader_refuse(const struct backup_reader *backup)
{
    return error_set(backup->error, "%s cannot be converted: a record in it is damaged",
                     backup->reader->name);
}

/* Returns a chunk's verified records; nothing after a failure, or if the export was cancelled. */
static struct cs_view read_chunk(struct backup_reader *backup, uint64_t chunk)
{
    if (backup->is_cancelled != nullptr && atomic_load(backup->is_cancelled)) {
        (void)error_set(backup->error, "the snapshot was cancelled");
        return view_of(nullptr, 0);
    }
    struct cs_view records = snapshot_reader_chunk(backup->reader, chunk);
    if (records.bytes == 0) {
        (void)error_set(backup->error, "%s", backup->reader->error);
    }
    return records;
}

bool backup_reader_scan(struct backup_reader *backup,
                        backup_reader_visit *visit,
                        void *context)
{
    for (uint64_t chunk = 0; chunk < backup->reader->head.chunk_count; chunk++) {
        const struct cs_view all = read_chunk(backup, chunk);
        if (all.bytes == 0) {
            return false;
        }
        if (backup->progress != nullptr) {
            progress_bar_show(backup->progress, "reading",
                              backup->reader->pieces[snapshot_piece_of(chunk)].offset,
                              backup->reader->head.file_bytes);
        }
        for (struct cs_view rest = all; rest.bytes > 0;) {
            struct backup_reader_record record = {.bytes = rest,
                                                  .place = chunk << OFFSET_BITS |
                                                           (all.bytes - rest.bytes)};
            if (!state_record_take(&rest, &record.parsed)) {
                return backup_reader_refuse(backup);
            }
            record.bytes.bytes -= rest.bytes;
            if (!visit(context, &record)) {
                return false;
            }
        }
    }
    return true;
}

/* Taken during a pass, so that a later fetch can verify one record without its whole chunk. */
uint32_t backup_reader_checksum(struct cs_view bytes)
{
    return (uint32_t)digest_64(bytes.data, bytes.bytes, 0);
}

/* A repair reads 64 chunks, so its result is kept for the other records. NULL: it failed. */
static const uint8_t *find_repaired(struct backup_reader *backup, uint64_t chunk)
{
    if (backup->repaired == nullptr) {
        backup->repaired =
            alloc_zeroed(backup->reader->head.chunk_count, sizeof *backup->repaired);
    }
    struct cs_buffer *copy = &backup->repaired[chunk];
    if (copy->bytes == 0) {
        struct cs_view records = read_chunk(backup, chunk);
        if (records.bytes == 0 || !backup_reader_hold(backup, records.bytes)) {
            return nullptr;
        }
        buffer_append(copy, records.data, records.bytes);
    }
    return copy->data;
}

/* Reads one record by its place. If its checksum differs, it comes from the repaired chunk. */
bool backup_reader_fetch(struct backup_reader *backup,
                         uint32_t checksum,
                         struct backup_reader_record *record)
{
    const struct snapshot_reader *reader = backup->reader;
    uint64_t chunk = record->place >> OFFSET_BITS;
    uint64_t offset = record->place - (chunk << OFFSET_BITS);
    size_t bytes = record->bytes.bytes;
    uint8_t *data = buffer_reserve(&backup->record, bytes);
    int64_t got =
        reader->files->read_at(reader->files->context, reader->handle, data, bytes,
                               reader->pieces[snapshot_piece_of(chunk)].offset + offset);
    record->bytes.data = data;
    if (got != (int64_t)bytes || backup_reader_checksum(record->bytes) != checksum) {
        const uint8_t *repaired = find_repaired(backup, chunk);
        if (repaired == nullptr) {
            return false;
        }
        record->bytes.data = repaired + offset;
    }
    struct cs_view rest = record->bytes;
    return state_record_take(&rest, &record->parsed) || backup_reader_refuse(backup);
}
