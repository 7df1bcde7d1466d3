#include "engine/wal/preallocation.h"

#include "base/check.h"
#include "base/extremes.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

// The first write into space that was only allocated also syncs the file system's metadata. From
// this size of a block on, that costs less than writing the block's zeros in advance.
enum { LARGE_BLOCK_BYTES = 32 * 1024 };

// Small blocks then pay for one such sync in 256, and that commit takes about a millisecond longer.
enum { PADDED_BYTES = 1024 * 1024 };

enum { IN_USE_PART = 8 }; // of a segment; a log that has less needs no early one

// A busy disk serves the log's blocks and the zeros in turns. With smaller steps, the log would
// overtake its preparation and stop, and the helper would never get to the obsolete files (W8).
enum { STEP_BLOCKS = 2, STEP_BYTES_MAX = 8 * 1024 * 1024 };

struct wal_fill wal_choose_fill(const struct wal *wal)
{
    uint64_t step_bytes = smaller(STEP_BLOCKS * wal->mean_block_bytes, STEP_BYTES_MAX);
    return (struct wal_fill){
        .kind = wal->mean_block_bytes >= LARGE_BLOCK_BYTES ? WAL_FILL_ALLOCATE
                                                           : WAL_FILL_ZEROS,
        .step_bytes = (size_t)step_bytes / FILES_ALIGN_BYTES * FILES_ALIGN_BYTES,
    };
}

/* No start waits for zeros: the log writes them as it advances (preallocation_pad). */
static struct wal_fill startup_fill(const struct wal *wal)
{
    return (struct wal_fill){
        .kind = wal->settings.is_sparse ? WAL_FILL_SPARSE : WAL_FILL_ALLOCATE,
        .step_bytes = SEGMENT_CHUNK_BYTES, // no commit waits for the disk
    };
}

size_t preallocation_pad(struct wal *wal, size_t bytes)
{
    struct wal_segment *segment = &wal->segment;
    uint64_t left_bytes = segment->bytes - segment->offset;
    // Zeros only make syncs cheaper, so a log that does not sync needs none.
    if (left_bytes - bytes >= segment->unwritten_bytes ||
        wal->mean_block_bytes >= LARGE_BLOCK_BYTES ||
        wal->settings.durability == WAL_NONE) {
        return bytes;
    }
    size_t buffer_bytes = block_disk_bytes(wal_block_body_max(&wal->settings));
    size_t padded_bytes =
        larger(bytes, smaller(smaller(PADDED_BYTES, buffer_bytes), left_bytes));
    memset(wal->buffer + bytes, 0, padded_bytes - bytes);
    segment->unwritten_bytes = left_bytes - padded_bytes;
    return padded_bytes;
}

static uint64_t count_wanted(const struct wal *wal)
{
    return larger(wal->settings.ready_segments, wal->ready_wanted);
}

bool wal_wants_segment(const struct wal *wal, uint64_t *out_number)
{
    *out_number = wal->segment.number + wal->ready_count + 1;
    return wal->ready_count < count_wanted(wal);
}

bool wal_wants_early_segment(const struct wal *wal, uint64_t count)
{
    return wal->segment.offset >= wal->settings.segment_bytes / IN_USE_PART &&
           wal->ready_count < count_wanted(wal) + count;
}

void wal_set_limit(struct wal *wal, uint64_t bytes_max, uint64_t ready_count)
{
    wal->log_bytes_max = bytes_max;
    wal->ready_wanted = wal->settings.is_sparse ? 0 : ready_count;
}

bool wal_has_next_segment(const struct wal *wal)
{
    return wal->ready_count > 0 &&
           wal->log_file_bytes + wal->settings.segment_bytes <= wal->log_bytes_max;
}

bool wal_is_in_last_segment(const struct wal *wal)
{
    return wal->ready_count == 0 && !wal_has_old_files(wal);
}

void wal_adopt_segment(struct wal *wal, uint64_t number)
{
    CHECK(number == wal->segment.number + wal->ready_count + 1);
    wal->ready_count++;
    wal->is_full = false;
}

static uint64_t all_bytes(const struct wal *wal)
{
    return wal->log_file_bytes + wal->ready_count * wal->settings.segment_bytes;
}

bool wal_fits_segments(const struct wal *wal, uint32_t count, uint64_t bytes_max)
{
    return all_bytes(wal) + count * wal->settings.segment_bytes <= bytes_max;
}

bool wal_trim_ready(struct wal *wal, uint64_t bytes_max, uint64_t ready_max)
{
    // One beyond the wanted segments may be an early one (S13), which would be prepared again.
    bool is_excess =
        ready_max > 0 && wal->ready_count > larger(ready_max, count_wanted(wal) + 1);
    if (wal->ready_count == 0 || (all_bytes(wal) <= bytes_max && !is_excess)) {
        return false;
    }
    char name[FILES_NAME_BYTES];
    segment_name(name, SEGMENT_READY, wal->segment.number + wal->ready_count);
    int removed = wal->files.remove_file(wal->files.context, name);
    if (removed != 0 && removed != -ENOENT) {
        return false;
    }
    wal->ready_count--;
    return true;
}

void wal_use_helper(struct wal *wal)
{
    wal->has_helper = true;
}

bool wal_has_space(const struct wal *wal)
{
    return !wal->is_full && !wal->cannot_begin;
}

const char *wal_space_error(const struct wal *wal)
{
    return wal->space_error;
}

void wal_set_space_error(struct wal *wal, const char *why)
{
    (void)snprintf(wal->space_error, sizeof wal->space_error, "%s", why);
}

void wal_set_full(struct wal *wal, bool is_full)
{
    wal->is_full = is_full;
}

/* Creates the next ready segment, or else reuses an obsolete one (W9). */
static enum wal_status prepare_next(struct wal *wal, char out_error[WAL_ERROR_BYTES])
{
    uint64_t bytes = wal->settings.segment_bytes;
    uint64_t number = wal->segment.number + wal->ready_count + 1;
    enum wal_status status = segment_prepare(
        &wal->files, bytes, number, startup_fill(wal), out_error, WAL_ERROR_BYTES);
    if (status == WAL_FULL) {
        status = wal_reuse_segment(&wal->files, wal->old, bytes, number, out_error);
    }
    if (status == WAL_OK) {
        wal_adopt_segment(wal, number);
    }
    return status;
}

enum wal_status preallocation_ensure(struct wal *wal)
{
    if (wal_has_next_segment(wal)) {
        return WAL_OK;
    }
    if (wal->has_helper) {
        return wal_set_error(wal, WAL_FULL, "the next segment of the log is not ready");
    }
    char error[WAL_ERROR_BYTES] = "";
    enum wal_status status = prepare_next(wal, error);
    if (status == WAL_FULL) {
        wal_set_space_error(wal, error);
        wal->is_full = true;
        (void)wal_set_error(
            wal, status,
            "%s. Free some disk space, but delete nothing in the data directory.", error);
    } else if (status != WAL_OK) {
        (void)wal_set_error(wal, status, "%s", error);
    }
    return status;
}

/* ---- startup ----------------------------------------------------------------------- */

/*
 * Returns 1 if this ready segment is usable, 0 if not, or a negated errno. It needs the right size,
 * reserved space, and no other hard link through which another node could write to it.
 */
static int is_usable(struct wal *wal, const char *name)
{
    const struct files *files = &wal->files;
    int handle = files->open_file(files->context, name, false);
    if (handle < 0) {
        return handle;
    }
    struct files_identity identity = {};
    int error = files->identify(files->context, handle, &identity);
    int64_t bytes = error == 0 ? files->size_of(files->context, handle) : error;
    int closed = files->close_file(files->context, handle);
    if (bytes < 0 || closed < 0) {
        return bytes < 0 ? (int)bytes : closed;
    }
    return (uint64_t)bytes == wal->settings.segment_bytes && identity.link_count <= 1 &&
           !identity.lacks_space;
}

/* Keeps the ready segments that follow the log without a gap. Returns 0 or an errno. */
static int adopt_ready(struct wal *wal, const struct catalog *catalog)
{
    for (uint64_t number = wal->segment.number + 1;
         catalog_has(catalog, SEGMENT_READY, number); number++) {
        char name[FILES_NAME_BYTES];
        segment_name(name, SEGMENT_READY, number);
        int can_use = is_usable(wal, name);
        if (can_use <= 0) {
            return -can_use;
        }
        wal_adopt_segment(wal, number);
    }
    return 0;
}

/* Deletes all other preallocated files, except obsolete ones. Returns 0 or an errno. */
static int remove_leftovers(struct wal *wal, const struct catalog *catalog)
{
    const struct files *files = &wal->files;
    uint64_t first = wal->segment.number + 1;
    for (size_t i = 0; i < catalog->count; i++) {
        const struct named_segment *item = &catalog->items[i];
        bool is_adopted = item->kind == SEGMENT_READY && item->number >= first &&
                          item->number < first + wal->ready_count;
        if (item->kind == SEGMENT_LOG || is_adopted ||
            item->number <= wal->old.last_segment) {
            continue;
        }
        char name[FILES_NAME_BYTES];
        segment_name(name, item->kind, item->number);
        int removed = files->remove_file(files->context, name);
        if (removed != 0) {
            return -removed;
        }
    }
    return 0;
}

enum wal_status
preallocation_tidy(struct wal *wal, const struct catalog *catalog, uint32_t staleness)
{
    int error = staleness == WAL_STALE_NONE ? adopt_ready(wal, catalog) : 0;
    if (error == 0) {
        error = remove_leftovers(wal, catalog);
    }
    return error == 0 ? WAL_OK : wal_fail(wal, "clean up", "the data directory", error);
}

enum wal_status preallocation_prepare(struct wal *wal)
{
    uint64_t number = 0;
    while (wal_wants_segment(wal, &number)) {
        char error[WAL_ERROR_BYTES] = "";
        enum wal_status status = prepare_next(wal, error);
        if (status == WAL_FULL || status == WAL_UNUSABLE) {
            wal_set_space_error(wal, error);
            wal_set_full(wal, status == WAL_FULL && wal->ready_count == 0);
            return WAL_OK;
        }
        if (status != WAL_OK) {
            return wal_set_error(wal, status, "%s", error);
        }
    }
    return WAL_OK;
}
