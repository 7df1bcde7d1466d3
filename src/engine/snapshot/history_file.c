#include "engine/snapshot/history_file.h"

#include "base/check.h"
#include "base/digest.h"
#include "base/extremes.h"
#include "engine/snapshot/head.h"
#include "engine/wal/segment.h"
#include "engine/wal/snapshot_files.h"

#include <stdlib.h>

enum {
    PAGE_BYTES = FILES_ALIGN_BYTES,
    CLUSTER_AT = 8, // in the head
    SLOT_AT = 24,
    CHAIN_AT = 32,
    REVISION_AT = 48,
    HEAD_DIGEST_AT = 56,
    RECORDS_BYTES_AT = 8, // in a block
    RECORDS_DIGEST_AT = 16,
    DIGEST_AT = 24,
    RECORDS_AT = 32,
    BUFFER_BYTES = HISTORY_BLOCK_BYTES_MAX + PAGE_BYTES,
    // Without direct I/O, a sync of the log may have to wait for all dirty pages of this file.
    SYNC_BYTES = 64 * 1024 * 1024,
    FREED_BYTES = 8 * 1024 * 1024, // by one call, which a commit may wait for (W8)
};

/* Returns its digest. */
static uint64_t pack_head(uint8_t *head, const struct history_anchor *anchor)
{
    store_u64(head, load_u64((const uint8_t *)"cshist01"));
    store_u64(head + CLUSTER_AT, anchor->cluster_id.high);
    store_u64(head + CLUSTER_AT + 8, anchor->cluster_id.low);
    store_u64(head + SLOT_AT, anchor->slot);
    store_u64(head + CHAIN_AT, anchor->chain.high);
    store_u64(head + CHAIN_AT + 8, anchor->chain.low);
    store_u64(head + REVISION_AT, anchor->revision);
    store_u64(head + HEAD_DIGEST_AT, digest_64(head, HEAD_DIGEST_AT, 0));
    return load_u64(head + HEAD_DIGEST_AT);
}

uint64_t history_file_link(const struct history_anchor *anchor)
{
    uint8_t head[HEAD_DIGEST_AT + sizeof(uint64_t)];
    return pack_head(head, anchor);
}

uint64_t history_file_block_bytes(size_t records_bytes)
{
    return snapshot_disk_bytes(RECORDS_AT + records_bytes);
}

/* ---- writing ---- */

/* Small writes let the log's commits pass (W8). */
static int append(struct history_writer *writer, size_t bytes)
{
    const struct files *files = writer->files;
    const uint64_t offset = writer->bytes;
    int error = 0;
    for (size_t at = 0; at < bytes && error == 0; at += FILES_STEP_BYTES) {
        const size_t step = smaller(bytes - at, FILES_STEP_BYTES);
        error = files_write_error(files->write_at(files->context, writer->handle,
                                                  writer->buffer + at, step, offset + at),
                                  step);
    }
    writer->bytes += bytes;
    return error == 0 && writer->bytes / SYNC_BYTES > offset / SYNC_BYTES
               ? -files->sync_file(files->context, writer->handle)
               : error;
}

static int begin(struct history_writer *writer, const struct history_anchor *anchor)
{
    const struct files *files = writer->files;
    char name[FILES_NAME_BYTES];
    snapshot_history_name(name, 0);
    (void)files->remove_file(files->context, name);
    writer->handle = files->open_file(files->context, name, true);
    if (writer->handle < 0) {
        return -writer->handle;
    }
    writer->buffer = segment_alloc(BUFFER_BYTES);
    writer->bytes = 0;
    memset(writer->buffer, 0, PAGE_BYTES);
    writer->digest = pack_head(writer->buffer, anchor);
    return append(writer, PAGE_BYTES);
}

static int append_part(struct history_writer *writer,
                       const struct history_part *part,
                       struct cs_view records)
{
    uint8_t *block = writer->buffer;
    const size_t bytes = history_file_block_bytes(records.bytes);
    CHECK(records.bytes <= HISTORY_BLOCK_BYTES_MAX);
    memset(store_view(block + RECORDS_AT, records), 0,
           bytes - RECORDS_AT - records.bytes);
    store_u64(block, part->floor);
    store_u64(block + RECORDS_BYTES_AT, records.bytes);
    store_u64(block + RECORDS_DIGEST_AT,
              records.bytes > 0 ? digest_64(records.data, records.bytes, 0) : part->link);
    writer->digest = digest_64(block, DIGEST_AT, writer->digest);
    store_u64(block + DIGEST_AT, writer->digest);
    return append(writer, bytes);
}

static int finish(const struct history_writer *writer, cs_slot slot)
{
    const struct files *files = writer->files;
    char from[FILES_NAME_BYTES];
    char to[FILES_NAME_BYTES];
    snapshot_history_name(from, 0);
    snapshot_history_name(to, slot);
    int error = -files->sync_file(files->context, writer->handle);
    error = error != 0 ? error : -files->rename_file(files->context, from, to);
    return error != 0 ? error : -files->sync_directory(files->context);
}

int history_writer_add(struct history_writer *writer,
                       const struct history_part *part,
                       struct cs_view records)
{
    int error = writer->buffer == nullptr ? begin(writer, &part->anchor) : 0;
    error = error != 0 ? error : append_part(writer, part, records);
    if (error == 0 && records.bytes == 0) {
        error = finish(writer, part->anchor.slot);
    }
    if (error != 0 || records.bytes == 0) {
        history_writer_fini(writer);
    }
    return error;
}

void history_writer_fini(struct history_writer *writer)
{
    const struct files *files = writer->files;
    char name[FILES_NAME_BYTES];
    if (writer->buffer != nullptr) {
        snapshot_history_name(name, 0);
        (void)files->close_file(files->context, writer->handle);
        (void)files->remove_file(files->context, name);
        free(writer->buffer);
        writer->buffer = nullptr;
    }
}

/* ---- reading ---- */

static bool read_bytes(const struct history_reader *reader, uint64_t offset, size_t bytes)
{
    const struct files *files = reader->files;
    return files->read_at(files->context, reader->handle, reader->buffer, bytes,
                          offset) == (int64_t)bytes;
}

bool history_reader_open(struct history_reader *reader,
                         const struct files *files,
                         cs_slot slot)
{
    char name[FILES_NAME_BYTES];
    snapshot_history_name(name, slot);
    *reader =
        (struct history_reader){.files = files,
                                .buffer = segment_alloc(BUFFER_BYTES),
                                .handle = files->open_file(files->context, name, false)};
    const uint8_t *head = reader->buffer;
    if (reader->handle < 0 || !read_bytes(reader, 0, PAGE_BYTES)) {
        return false;
    }
    reader->anchor = (struct history_anchor){
        .cluster_id = {load_u64(head + CLUSTER_AT), load_u64(head + CLUSTER_AT + 8)},
        .slot = load_u64(head + SLOT_AT),
        .chain = {load_u64(head + CHAIN_AT), load_u64(head + CHAIN_AT + 8)},
        .revision = load_u64(head + REVISION_AT)};
    reader->block.digest = load_u64(head + HEAD_DIGEST_AT);
    return reader->anchor.slot == slot &&
           reader->block.digest == history_file_link(&reader->anchor);
}

bool history_reader_next(struct history_reader *reader)
{
    struct history_block *block = &reader->block;
    const uint8_t *at = reader->buffer;
    const uint64_t offset =
        block->offset + history_file_block_bytes(block->records_bytes);
    if (!read_bytes(reader, offset, PAGE_BYTES) ||
        load_u64(at + DIGEST_AT) != digest_64(at, DIGEST_AT, block->digest)) {
        return false;
    }
    *block = (struct history_block){.offset = offset,
                                    .floor = load_u64(at),
                                    .records_bytes = load_u64(at + RECORDS_BYTES_AT),
                                    .records_digest = load_u64(at + RECORDS_DIGEST_AT),
                                    .digest = load_u64(at + DIGEST_AT)};
    return block->records_bytes <= HISTORY_BLOCK_BYTES_MAX;
}

bool history_reader_read(struct history_reader *reader,
                         const struct history_block *block,
                         struct cs_view *out_records)
{
    const uint8_t *records = reader->buffer + RECORDS_AT;
    *out_records = view_of(records, block->records_bytes);
    return block->records_bytes == 0 ||
           (read_bytes(reader, block->offset,
                       history_file_block_bytes(block->records_bytes)) &&
            digest_64(records, block->records_bytes, 0) == block->records_digest);
}

void history_reader_close(struct history_reader *reader)
{
    if (reader->handle >= 0) {
        (void)reader->files->close_file(reader->files->context, reader->handle);
    }
    free(reader->buffer);
}

/* ---- the directory ---- */

static void note_slot(void *context, const char *name)
{
    cs_slot slot = 0;
    if (snapshot_parse_history_name(name, &slot)) {
        buffer_append(context, &slot, sizeof slot);
    }
}

void history_file_list(const struct files *files, struct cs_buffer *out_slots)
{
    (void)files->list(files->context, &(struct files_listing){note_slot, out_slots});
}

static void remove_in_steps(const struct files *files, cs_slot slot)
{
    char name[FILES_NAME_BYTES];
    snapshot_history_name(name, slot);
    const int handle = files->open_file(files->context, name, false);
    if (handle >= 0) {
        int64_t bytes = files->size_of(files->context, handle) - FREED_BYTES;
        while (bytes > 0 && files->shrink(files->context, handle, (uint64_t)bytes) == 0) {
            bytes -= FREED_BYTES;
        }
        (void)files->close_file(files->context, handle);
    }
    (void)files->remove_file(files->context, name);
}

static bool has_slot(struct cs_view slots, const uint8_t *slot)
{
    for (size_t at = 0; at < slots.bytes; at += sizeof(cs_slot)) {
        if (memcmp(slots.data + at, slot, sizeof(cs_slot)) == 0) {
            return true;
        }
    }
    return false;
}

void history_file_keep_only(const struct files *files, struct cs_view slots)
{
    struct cs_buffer found = {};
    history_file_list(files, &found);
    for (size_t at = 0; at < found.bytes; at += sizeof(cs_slot)) {
        cs_slot slot = 0;
        memcpy(&slot, found.data + at, sizeof slot);
        if (!has_slot(slots, found.data + at)) {
            remove_in_steps(files, slot);
        }
    }
    buffer_fini(&found);
    (void)files->sync_directory(files->context);
}
