/* Functions that return an int return 0 or an errno. */
#include "engine/wal/rewrite.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { COPY_PAGES = 256 }; // pages per read and write of copy_file()

/* Overwrites the bytes after the last block with zeros, up to `to_bytes`. */
static int write_zeros(struct wal *wal, uint64_t to_bytes)
{
    const struct files *files = &wal->files;
    size_t chunk_bytes = block_disk_bytes(0);
    memset(wal->buffer, 0, chunk_bytes);
    for (uint64_t at = wal->segment.offset; at < to_bytes; at += chunk_bytes) {
        int64_t written = files->write_at(files->context, wal->segment.handle,
                                          wal->buffer, chunk_bytes, at);
        int error = files_write_error(written, chunk_bytes);
        if (error != 0) {
            return error;
        }
    }
    return 0;
}

/* Rewrites the last block in place. */
static int rewrite_last_block(struct wal *wal, const struct scan_result *result)
{
    const struct files *files = &wal->files;
    struct segment_reader *reader = &wal->reader;
    if (!segment_reader_open(reader, result->last_segment)) {
        return reader->error;
    }
    const uint8_t *block =
        segment_reader_at(reader, result->last_offset, result->last_bytes);
    if (block == nullptr) {
        return reader->error == 0 ? EIO : reader->error;
    }
    struct block_header header = {};
    uint64_t seed = wal_log_file(wal, result->last_segment)->seed;
    bool is_valid = block_unpack(view_of(block, result->last_bytes), seed,
                                 result->last_offset, &header);
    if (!is_valid) {
        return 0; // it was valid during the scan: do not overwrite it with a bad read
    }
    int64_t written = files->write_at(files->context, wal->segment.handle, block,
                                      result->last_bytes, result->last_offset);
    return files_write_error(written, result->last_bytes);
}

/* Copies the file `from` to a new file of this name, durably. */
static int copy_file(struct wal *wal, int from, const char *name)
{
    const struct files *files = &wal->files;
    int removed = files->remove_file(files->context, name);
    int to = removed == 0 || removed == -ENOENT
                 ? files->open_file(files->context, name, true)
                 : removed;
    if (to < 0) {
        return -to;
    }
    size_t chunk_bytes = block_disk_bytes(0) * COPY_PAGES;
    uint8_t *buffer = segment_alloc(chunk_bytes);
    int64_t got = 0;
    int64_t written = 0;
    uint64_t at = 0;
    do {
        got = files->read_at(files->context, from, buffer, chunk_bytes, at);
        written =
            got <= 0 ? got : files->write_at(files->context, to, buffer, (size_t)got, at);
        at += got > 0 ? (uint64_t)got : 0;
    } while (got > 0 && written == got);
    free(buffer);
    int error = got < 0 ? (int)-got : files_write_error(written, (size_t)got);
    error = error == 0 ? -files->sync_file(files->context, to) : error;
    (void)files->close_file(files->context, to);
    return error;
}

/*
 * Replaces the last segment with a copy in two cases:
 * - It has other hard links. They belong to a backup, which the log must not modify.
 * - It has no reserved space (copy-on-write, or sparse). If the copy fails, perhaps for lack of
 *   space, the log continues with the existing file.
 */
static int replace_by_copy(struct wal *wal, const char *name)
{
    const struct files *files = &wal->files;
    struct files_identity identity = {};
    char copy[FILES_NAME_BYTES];
    int error = -files->identify(files->context, wal->segment.handle, &identity);
    wal->segment.unwritten_bytes = identity.unwritten_bytes;
    bool has_links = identity.link_count > 1;
    bool needs_space = identity.lacks_space && !wal->settings.is_sparse;
    if (error != 0 || (!has_links && !needs_space)) {
        return error;
    }
    segment_name(copy, SEGMENT_PREPARE, wal->segment.number);
    error = copy_file(wal, wal->segment.handle, copy);
    if (error != 0 && !has_links) {
        (void)files->remove_file(files->context, copy);
        return 0;
    }
    if (error == 0) {
        error = -files->rename_file(files->context, copy, name);
    }
    if (error != 0) {
        return error;
    }
    (void)files->close_file(files->context, wal->segment.handle);
    wal->segment.handle = files->open_file(files->context, name, false);
    return wal->segment.handle < 0 ? -wal->segment.handle : 0;
}

static int rewrite_last_segment(struct wal *wal, const struct scan_result *result)
{
    const struct files *files = &wal->files;
    char name[FILES_NAME_BYTES];
    segment_name(name, SEGMENT_LOG, wal->segment.number);
    wal->segment.handle = files->open_file(files->context, name, false);
    if (wal->segment.handle < 0) {
        return -wal->segment.handle;
    }
    int error = replace_by_copy(wal, name);
    if (wal->segment.handle < 0) {
        return error;
    }
    wal->segment.is_open = true;
    error = error != 0 ? error : write_zeros(wal, result->used_bytes);
    // A last block in an earlier segment was synced before this segment began.
    if (error == 0 && result->last_segment == wal->segment.number) {
        error = rewrite_last_block(wal, result);
    }
    return error == 0 ? -files->sync_file(files->context, wal->segment.handle) : error;
}

enum wal_status rewrite_end(struct wal *wal, const struct scan_result *result)
{
    bool has_segment = wal->segment.number > wal->superblock.deleted_segments;
    int error = has_segment ? rewrite_last_segment(wal, result) : 0;
    if (error != 0) {
        return wal_fail(wal, "rewrite the end of", "the log", error);
    }
    error = superblock_rewrite(&wal->superblock_file);
    if (error != 0) {
        return wal_fail(wal, "write the", SUPERBLOCK_NAME, error);
    }
    error = -wal->files.sync_directory(wal->files.context);
    return error == 0 ? WAL_OK : wal_fail(wal, "sync", "the data directory", error);
}
