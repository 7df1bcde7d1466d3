#include "engine/snapshot/reader.h"

#include "base/fs/pages.h"
#include "engine/wal/segment.h"
#include "engine/wal/snapshot_files.h"

#include "base/check.h"
#include "base/extremes.h"
#include "base/level.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { GROUP_PIECES = SNAPSHOT_GROUP_CHUNKS + 1 };

__attribute__((format(printf, 3, 4))) static enum wal_status
refuse(struct snapshot_reader *reader, enum wal_status status, const char *format, ...)
{
    va_list arguments;
    int used = snprintf(reader->error, sizeof reader->error, "%s ", reader->name);
    CHECK(used > 0 && used < (int)sizeof reader->error);
    va_start(arguments, format);
    (void)vsnprintf(reader->error + used, sizeof reader->error - (size_t)used, format,
                    arguments);
    va_end(arguments);
    reader->status = status;
    return status;
}

/*
 * Reads multiples of 4 KiB. Bad sectors, and bytes past the end of the file, leave `data`
 * with bytes that no digest matches, so the caller needs no count.
 */
static enum wal_status
read_at(struct snapshot_reader *reader, uint8_t *data, size_t bytes, uint64_t offset)
{
    int64_t got = pages_read(reader->files, reader->handle, data, bytes, offset, nullptr);
    return got >= 0 ? WAL_OK
                    : refuse(reader, WAL_UNUSABLE, "cannot be read: %s",
                             files_strerror((int)-got).text);
}

/* ---- opening ----------------------------------------------------------------------- */

/* The offset of the last page up to `offset` that is not all zeros, or 0. */
static uint64_t skip_zeros(struct snapshot_reader *reader, uint8_t *page, uint64_t offset)
{
    while (offset > 0 && read_at(reader, page, FILES_ALIGN_BYTES, offset) == WAL_OK &&
           page[0] == 0 && memcmp(page, page + 1, FILES_ALIGN_BYTES - 1) == 0) {
        offset -= FILES_ALIGN_BYTES;
    }
    return offset;
}

/* A node's own file may have been a spare, whose remaining zeros follow the snapshot (W9). */
static bool may_have_tail(const struct snapshot_reader *reader)
{
    return snapshot_parse_name(reader->name, &(enum snapshot_kind){}, &(cs_slot){});
}

/* Reads both copies of the header and keeps the first valid one. */
static enum wal_status read_head(struct snapshot_reader *reader, uint64_t last_offset)
{
    enum wal_status found = WAL_DAMAGED;
    uint8_t *page = segment_alloc(SNAPSHOT_HEAD_BYTES);
    for (int copy = 0; copy < 2 && reader->status == WAL_OK; copy++) {
        struct snapshot_head head;
        if (copy == 1 && may_have_tail(reader)) {
            uint64_t pages = reader->head.file_bytes / FILES_ALIGN_BYTES;
            last_offset = found == WAL_OK
                              ? smaller(last_offset, (pages - 1) * FILES_ALIGN_BYTES)
                              : skip_zeros(reader, page, last_offset);
        }
        memset(page, 0, SNAPSHOT_HEAD_BYTES);
        (void)read_at(reader, page, SNAPSHOT_HEAD_BYTES, copy == 0 ? 0 : last_offset);
        enum wal_status status = snapshot_unpack_head(page, &head);
        if (status == WAL_DAMAGED) {
            reader->bad_copies++;
        } else if (found == WAL_DAMAGED) {
            found = status;
            reader->head = head;
        }
    }
    free(page);
    if (reader->status != WAL_OK) {
        return reader->status;
    }
    if (found == WAL_DAMAGED) {
        return refuse(reader, found, "is damaged at its beginning and at its end");
    }
    return found == WAL_OK ? found
                           : refuse(reader, found, "was written by a newer release");
}

static enum wal_status
check_head(struct snapshot_reader *reader, cs_slot slot, uint64_t file_bytes)
{
    const struct snapshot_head *head = &reader->head;
    if (head->level > LEVEL_OWN && reader->newest_type != SNAPSHOT_ANY_TYPE) {
        return refuse(reader, WAL_VERSION,
                      "is at cluster level %u and needs a later release than %s",
                      head->level, RELEASE_VERSION);
    }
    if (head->newest_type > reader->newest_type) {
        return refuse(reader, WAL_VERSION,
                      "was written by a newer release: it has records of type %" PRIu32
                      ", and this one knows types up to %" PRIu32,
                      head->newest_type, reader->newest_type);
    }
    if (slot != 0 && head->slot != slot) {
        return refuse(reader, WAL_DAMAGED, "is the snapshot of slot %" PRIu64,
                      head->slot);
    }
    if (head->file_bytes > file_bytes ||
        (head->file_bytes < file_bytes && !may_have_tail(reader))) {
        return refuse(reader, WAL_DAMAGED,
                      "has %" PRIu64 " bytes, but was written with %" PRIu64, file_bytes,
                      head->file_bytes);
    }
    return WAL_OK;
}

/* Returns the size on disk of one copy; 0 if the file is too small for two. */
static size_t measure_index(const struct snapshot_head *head)
{
    uint64_t pages = head->file_bytes / FILES_ALIGN_BYTES;
    if (head->file_bytes % FILES_ALIGN_BYTES != 0 || head->chunk_count >= pages) {
        return 0;
    }
    size_t bytes = snapshot_disk_bytes(snapshot_index_bytes(head->chunk_count));
    return 2 * (bytes + SNAPSHOT_HEAD_BYTES) < head->file_bytes ? bytes : 0;
}

/* Keeps the first valid copy at reader->index. */
static void choose_index(struct snapshot_reader *reader, size_t disk_bytes)
{
    for (size_t copy = 0; copy < 2; copy++) {
        struct cs_view bytes = view_of(reader->index + copy * disk_bytes,
                                       snapshot_index_bytes(reader->head.chunk_count));
        struct snapshot_piece *pieces = snapshot_unpack_index(&reader->head, bytes);
        if (pieces == nullptr) {
            reader->bad_copies++;
        } else if (reader->pieces == nullptr) {
            reader->pieces = pieces;
            memmove(reader->index, bytes.data, bytes.bytes);
        } else {
            free(pieces);
        }
    }
}

static enum wal_status read_index(struct snapshot_reader *reader)
{
    size_t disk_bytes = measure_index(&reader->head);
    if (disk_bytes > 0) {
        uint64_t end = reader->head.file_bytes - SNAPSHOT_HEAD_BYTES;
        reader->index = segment_alloc(2 * disk_bytes);
        memset(reader->index, 0, 2 * disk_bytes);
        if (read_at(reader, reader->index, 2 * disk_bytes, end - 2 * disk_bytes) !=
            WAL_OK) {
            return reader->status;
        }
        choose_index(reader, disk_bytes);
    }
    return reader->pieces != nullptr
               ? WAL_OK
               : refuse(reader, WAL_DAMAGED, "has no intact copy of its index");
}

static enum wal_status read_head_and_index(struct snapshot_reader *reader, cs_slot slot)
{
    const struct files *files = reader->files;
    int64_t size = files->size_of(files->context, reader->handle);
    if (size < 0) {
        return refuse(reader, WAL_UNUSABLE, "cannot be read: %s",
                      files_strerror((int)-size).text);
    }
    uint64_t file_bytes = (uint64_t)size;
    if (file_bytes < SNAPSHOT_HEAD_BYTES) {
        return refuse(reader, WAL_DAMAGED,
                      "has only %" PRIu64 " bytes, too few for a snapshot", file_bytes);
    }
    // The size need not be a multiple of a page: the file may have been truncated.
    uint64_t last_page = file_bytes / FILES_ALIGN_BYTES - 1;
    enum wal_status status = read_head(reader, last_page * FILES_ALIGN_BYTES);
    status = status == WAL_OK ? check_head(reader, slot, file_bytes) : status;
    return status == WAL_OK ? read_index(reader) : status;
}

/* Allocates a buffer for the largest piece. */
static uint8_t *alloc_piece(struct snapshot_reader *reader)
{
    uint64_t count = snapshot_piece_count(reader->head.chunk_count);
    for (uint64_t i = 0; i < count; i++) {
        size_t bytes = snapshot_disk_bytes(reader->pieces[i].bytes);
        reader->data_bytes = bytes > reader->data_bytes ? bytes : reader->data_bytes;
    }
    uint8_t *data = segment_alloc_bulk(reader->data_bytes);
    memset(data, 0, reader->data_bytes);
    return data;
}

/* Opens the file reader->name; slot 0: of any slot. */
static enum wal_status open_file(struct snapshot_reader *reader, cs_slot slot)
{
    const struct files *files = reader->files;
    reader->handle = files->open_file(files->context, reader->name, false);
    if (reader->handle < 0) {
        return refuse(reader, WAL_UNUSABLE, "cannot be opened: %s%s",
                      files_strerror(-reader->handle).text,
                      reader->handle == -EACCES ? "; try sudo" : "");
    }
    enum wal_status status = read_head_and_index(reader, slot);
    if (status == WAL_OK) {
        reader->data = alloc_piece(reader);
    }
    return status;
}

enum wal_status snapshot_reader_open(struct snapshot_reader *reader,
                                     const struct files *files,
                                     cs_slot slot,
                                     uint32_t newest_type)
{
    *reader = (struct snapshot_reader){.files = files, .newest_type = newest_type};
    snapshot_name(reader->name, SNAPSHOT_FINISHED, slot);
    return open_file(reader, slot);
}

enum wal_status snapshot_reader_open_name(struct snapshot_reader *reader,
                                          const struct files *files,
                                          const char *name,
                                          uint32_t newest_type)
{
    *reader = (struct snapshot_reader){.files = files, .newest_type = newest_type};
    (void)snprintf(reader->name, sizeof reader->name, "%s", name);
    return open_file(reader, 0);
}

void snapshot_reader_close(struct snapshot_reader *reader)
{
    if (reader->handle >= 0) {
        (void)reader->files->close_file(reader->files->context, reader->handle);
    }
    free(reader->index);
    free(reader->pieces);
    free(reader->data);
    free(reader->other);
    *reader = (struct snapshot_reader){.handle = -1};
}

/* ---- pieces ------------------------------------------------------------------------ */

/* Returns false if the piece is damaged or reader->status is set. */
static bool read_piece(struct snapshot_reader *reader, uint64_t number, uint8_t *data)
{
    const struct snapshot_piece *piece = &reader->pieces[number];
    size_t disk_bytes = snapshot_disk_bytes(piece->bytes);
    CHECK(data != nullptr); // opening has not failed
    if (read_at(reader, data, disk_bytes, piece->offset) != WAL_OK ||
        !snapshot_piece_is(piece, view_of(data, piece->bytes))) {
        return false;
    }
    memset(data + piece->bytes, 0, disk_bytes - piece->bytes); // no digest covers these
    return true;
}

/* Makes reader->data the XOR of all other pieces of its group. */
static enum wal_status add_others(struct snapshot_reader *reader, uint64_t lost)
{
    uint64_t count = snapshot_piece_count(reader->head.chunk_count);
    uint64_t first = lost - lost % GROUP_PIECES;
    uint64_t end = first + GROUP_PIECES < count ? first + GROUP_PIECES : count;
    memset(reader->data, 0, reader->data_bytes);
    for (uint64_t i = first; i < end; i++) {
        const struct snapshot_piece *piece = &reader->pieces[i];
        if (i == lost) {
            continue;
        }
        if (!read_piece(reader, i, reader->other)) {
            return reader->status != WAL_OK
                       ? reader->status
                       : refuse(reader, WAL_DAMAGED,
                                "is damaged at bytes %" PRIu64 " and %" PRIu64
                                ". One of these places could be repaired, but not two",
                                reader->pieces[lost].offset, piece->offset);
        }
        snapshot_xor(reader->data, reader->other, snapshot_disk_bytes(piece->bytes));
    }
    return WAL_OK;
}

static enum wal_status repair(struct snapshot_reader *reader, uint64_t lost)
{
    const struct snapshot_piece *piece = &reader->pieces[lost];
    if (reader->other == nullptr) {
        reader->other = alloc_piece(reader);
    }
    enum wal_status status = add_others(reader, lost);
    if (status != WAL_OK) {
        return status;
    }
    if (!snapshot_piece_is(piece, view_of(reader->data, piece->bytes))) {
        return refuse(reader, WAL_DAMAGED,
                      "is damaged at byte %" PRIu64 " and cannot be repaired",
                      piece->offset);
    }
    reader->repaired_count++;
    return WAL_OK;
}

struct cs_view snapshot_reader_chunk(struct snapshot_reader *reader, uint64_t chunk)
{
    reader->status = WAL_OK;
    if (chunk >= reader->head.chunk_count) {
        return view_of(nullptr, 0);
    }
    uint64_t number = snapshot_piece_of(chunk);
    if (!read_piece(reader, number, reader->data) &&
        (reader->status != WAL_OK || repair(reader, number) != WAL_OK)) {
        return view_of(nullptr, 0);
    }
    return view_of(reader->data, reader->pieces[number].bytes);
}

/*
 * Reads the parity of the chunk's group, intact or not, and returns its piece number. A backup that
 * changes a chunk must change its parity too.
 */
uint64_t snapshot_reader_parity(struct snapshot_reader *reader, uint64_t chunk)
{
    uint64_t count = snapshot_piece_count(reader->head.chunk_count);
    uint64_t end = (chunk / SNAPSHOT_GROUP_CHUNKS + 1) * GROUP_PIECES;
    uint64_t number = (end < count ? end : count) - 1;
    (void)read_piece(reader, number, reader->data);
    return number;
}

/* ---- verifying a whole file -------------------------------------------------------- */

static enum wal_status check_chunks(struct snapshot_reader *reader,
                                    struct snapshot_report *report)
{
    enum wal_status status = WAL_OK;
    for (uint64_t i = 0; i < reader->head.chunk_count && status != WAL_UNUSABLE; i++) {
        if (snapshot_reader_chunk(reader, i).data != nullptr) {
            continue;
        }
        report->lost_count++;
        if (status == WAL_OK) {
            (void)snprintf(report->error, sizeof report->error, "%s", reader->error);
        }
        status = reader->status;
    }
    return status;
}

static uint64_t count_bad_xors(struct snapshot_reader *reader)
{
    uint64_t count = 0;
    uint64_t end = snapshot_piece_count(reader->head.chunk_count);
    for (uint64_t i = 0; i < end; i++) {
        if (i % GROUP_PIECES == SNAPSHOT_GROUP_CHUNKS || i == end - 1) {
            count += !read_piece(reader, i, reader->data);
        }
    }
    return count;
}

enum wal_status snapshot_verify_open(struct snapshot_reader *reader,
                                     enum wal_status status,
                                     struct snapshot_report *out_report)
{
    *out_report = (struct snapshot_report){.head = reader->head};
    if (status == WAL_OK) {
        status = check_chunks(reader, out_report);
        out_report->repaired_count = reader->repaired_count;
        out_report->bad_spares = reader->bad_copies + count_bad_xors(reader);
    } else {
        (void)snprintf(out_report->error, sizeof out_report->error, "%s", reader->error);
    }
    snapshot_reader_close(reader);
    return status;
}

enum wal_status snapshot_verify(const struct files *files,
                                cs_slot slot,
                                uint32_t newest_type,
                                struct snapshot_report *out_report)
{
    struct snapshot_reader reader;
    enum wal_status status = snapshot_reader_open(&reader, files, slot, newest_type);
    return snapshot_verify_open(&reader, status, out_report);
}
