/*
 * The first 4 KiB of log-N, little endian:
 *
 *    0   8  "CNSSEGMT"
 *    8   4  format version (2)
 *   12   4  zero
 *   16  16  XXH3-128 of bytes 32 .. 4095, seeded by the version. The same in all versions
 *   32  16  incarnation of the node
 *   48  16  cluster id; zero if the cluster had not formed
 *   64   8  segment number
 *   72   8  generation
 *   80   8  number of the first block
 *   88  16  digest of the block before it
 *  104   4  1: the fields below are set
 *  108  12  promised, after the block before (epoch, round, node)
 *  120  12  accepted
 *  132   4  zero
 *  136   8  decided (a hint)
 *  144   8  length
 *  152  16  chain(length)
 *  168   8  token
 *  176   8  number of records so far that truncated the log
 *  184      zeros up to 4 KiB
 *
 * Valid if magic, version and digest are correct. Part of the log if, in addition, the incarnation
 * matches the superblock, the number matches the file name, and the first block follows the last
 * one of the previous segment.
 */
#define _DEFAULT_SOURCE 1 // NOLINT: madvise
#include "engine/wal/segment.h"

#include "base/alloc.h"
#include "base/fs/pages.h"

#include "base/check.h"
#include "base/extremes.h"
#include "base/text.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

enum {
    NAME_DIGITS = 10,
    MEBIBYTE = 1024 * 1024,
};

static const uint8_t MAGIC[8] = {'C', 'N', 'S', 'S', 'E', 'G', 'M', 'T'};

static const char *const PREFIXES[] = {
    [SEGMENT_LOG] = "log-",
    [SEGMENT_READY] = "ready-",
    [SEGMENT_PREPARE] = "prepare-",
};

/* ---- names ------------------------------------------------------------------------- */

void segment_name(char out_name[FILES_NAME_BYTES],
                  enum segment_kind kind,
                  uint64_t number)
{
    int written = snprintf(out_name, FILES_NAME_BYTES, "%s%010llu", PREFIXES[kind],
                           (unsigned long long)number);
    CHECK(written > 0 && written < FILES_NAME_BYTES);
}

static bool parse_number(const char *digits, uint64_t *out_number)
{
    struct cs_view text = view_of_text(digits);
    return text.bytes >= NAME_DIGITS && text.bytes <= 18 &&
           text_parse_u64(text, out_number) && *out_number > 0;
}

bool segment_parse_name(const char *name,
                        enum segment_kind *out_kind,
                        uint64_t *out_number)
{
    for (int kind = SEGMENT_LOG; kind <= SEGMENT_PREPARE; kind++) {
        size_t prefix_bytes = strlen(PREFIXES[kind]);
        if (strncmp(name, PREFIXES[kind], prefix_bytes) == 0) {
            *out_kind = (enum segment_kind)kind;
            return parse_number(name + prefix_bytes, out_number);
        }
    }
    return false;
}

/* ---- header ------------------------------------------------------------------------ */

void segment_pack_header(uint8_t *page, const struct segment_header *header)
{
    memset(page, 0, SEGMENT_HEADER_BYTES);
    uint8_t *at = page + SEAL_BODY_AT;
    field_put_id(&at, header->incarnation);
    field_put_id(&at, header->cluster_id);
    field_put_u64(&at, header->number);
    field_put_u64(&at, header->generation);
    field_put_u64(&at, header->first_block);
    field_put_digest(&at, header->previous);
    field_put_u32(&at, header->has_state ? 1 : 0);
    field_put_ballot(&at, header->promised);
    field_put_ballot(&at, header->accepted);
    field_put_u32(&at, 0);
    field_put_u64(&at, header->decided);
    field_put_u64(&at, header->length);
    field_put_chain(&at, header->chain);
    field_put_u64(&at, header->token);
    field_put_u64(&at, header->truncation_count);
    (void)seal_pack(page, MAGIC, SEGMENT_FORMAT_VERSION);
}

enum segment_status segment_unpack_header(const uint8_t *page, struct segment_header *out)
{
    *out = (struct segment_header){};
    uint32_t version = load_u32(page + SEAL_VERSION_AT);
    const uint8_t *at = page + SEAL_BODY_AT;
    if (!seal_is_intact(page, MAGIC)) {
        return SEGMENT_BAD;
    }
    if (version != SEGMENT_FORMAT_VERSION) {
        return SEGMENT_OTHER;
    }
    out->incarnation = field_take_id(&at);
    out->cluster_id = field_take_id(&at);
    out->number = field_take_u64(&at);
    out->generation = field_take_u64(&at);
    out->first_block = field_take_u64(&at);
    out->previous = field_take_digest(&at);
    out->has_state = field_take_u32(&at) != 0;
    out->promised = field_take_ballot(&at);
    out->accepted = field_take_ballot(&at);
    (void)field_take_u32(&at);
    out->decided = field_take_u64(&at);
    out->length = field_take_u64(&at);
    out->chain = field_take_chain(&at);
    out->token = field_take_u64(&at);
    out->truncation_count = field_take_u64(&at);
    return SEGMENT_VALID;
}

/* ---- preallocation ----------------------------------------------------------------- */

uint8_t *segment_alloc(size_t bytes)
{
    size_t rounded =
        (bytes + FILES_ALIGN_BYTES - 1) / FILES_ALIGN_BYTES * FILES_ALIGN_BYTES;
    uint8_t *memory = alloc_aligned(FILES_ALIGN_BYTES, rounded);
    return memory;
}

uint8_t *segment_alloc_bulk(size_t bytes)
{
    enum { HUGE_PAGE_BYTES = 2 * 1024 * 1024 };
    if (bytes < SEGMENT_CHUNK_BYTES) {
        return segment_alloc(bytes);
    }
    size_t rounded = (bytes + HUGE_PAGE_BYTES - 1) / HUGE_PAGE_BYTES * HUGE_PAGE_BYTES;
    uint8_t *memory = alloc_aligned(HUGE_PAGE_BYTES, rounded);
    (void)madvise(memory, HUGE_PAGE_BYTES, MADV_HUGEPAGE); // most chunks need no more
    return memory;
}

static int fill_with_zeros(const struct files *files,
                           int handle,
                           uint64_t bytes,
                           struct wal_fill fill)
{
    size_t step_bytes = larger(fill.step_bytes, FILES_STEP_BYTES);
    uint64_t from = fill.kind == WAL_FILL_SPARSE ? bytes - FILES_ALIGN_BYTES : 0;
    size_t chunk = bytes < step_bytes ? (size_t)bytes : step_bytes;
    uint8_t *zeros = segment_alloc_bulk(
        bytes < SEGMENT_CHUNK_BYTES ? chunk : larger(chunk, SEGMENT_CHUNK_BYTES));
    memset(zeros, 0, chunk);
    int error = 0;
    for (uint64_t at = from; at < bytes && error == 0;) {
        size_t part = bytes - at < chunk ? (size_t)(bytes - at) : chunk;
        int64_t written = files->write_at(files->context, handle, zeros, part, at);
        error = files_write_error(written, part);
        at += part;
    }
    free(zeros);
    return error;
}

enum wal_status segment_classify_error(int error)
{
    switch (error) {
    case 0:
        return WAL_OK;
    case ENOSPC:
    case EDQUOT:
        return WAL_FULL;
    case EMFILE:
    case ENFILE:
    case ENOMEM:
    case ENOENT: // a file or the directory was removed
        return WAL_UNUSABLE;
    default:
        return WAL_FAILED;
    }
}

/*
 * Creates an empty prepare-N and returns its handle or a negated errno. Checks the free space
 * first, so that each attempt does not fill up a nearly full disk.
 */
static int make_file(const struct files *files, const char *name, uint64_t bytes)
{
    int removed = files->remove_file(files->context, name);
    if (removed != 0 && removed != -ENOENT) {
        return removed;
    }
    if (files->free_bytes(files->context) < bytes) {
        return -ENOSPC;
    }
    return files->open_file(files->context, name, true);
}

/* Reserves the file's space, syncs and closes it. Returns 0 or an errno. */
static int fill_and_close(const struct files *files,
                          int handle,
                          uint64_t bytes,
                          struct wal_fill fill)
{
    int error = fill.kind == WAL_FILL_ALLOCATE
                    ? -files->allocate(files->context, handle, bytes)
                    : EOPNOTSUPP;
    if (error == EOPNOTSUPP) {
        error = fill_with_zeros(files, handle, bytes, fill);
    }
    if (error == 0) {
        error = -files->sync_file(files->context, handle);
    }
    int closed = files->close_file(files->context, handle);
    return error == 0 ? -closed : error;
}

static void explain_full(int error, uint64_t bytes, char *out_error, size_t error_bytes)
{
    unsigned long long mebibytes = (bytes + MEBIBYTE - 1) / MEBIBYTE;
    (void)snprintf(
        out_error, error_bytes,
        error == EDQUOT
            ? "the next file of the log needs %llu MiB, which exceeds the remaining "
              "quota of this user or directory"
            : "the next file of the log needs %llu MiB of free disk space",
        mebibytes);
}

enum wal_status segment_prepare(const struct files *files,
                                uint64_t bytes,
                                uint64_t number,
                                struct wal_fill fill,
                                char *out_error,
                                size_t error_bytes)
{
    char prepare[FILES_NAME_BYTES];
    char ready[FILES_NAME_BYTES];
    segment_name(prepare, SEGMENT_PREPARE, number);
    segment_name(ready, SEGMENT_READY, number);
    int handle = make_file(files, prepare, bytes);
    int error = handle < 0 ? -handle : 0;
    enum wal_status status = segment_classify_error(error);
    if (status == WAL_OK) {
        error = fill_and_close(files, handle, bytes, fill);
        bool is_full = error == ENOSPC || error == EDQUOT;
        status = error == 0 ? WAL_OK : is_full ? WAL_FULL : WAL_FAILED;
    }
    if (status == WAL_OK) {
        error = -files->rename_file(files->context, prepare, ready);
        status = segment_classify_error(error);
    }
    if (status == WAL_FULL) {
        // Frees the space. If this fails, the next attempt removes the file.
        (void)files->remove_file(files->context, prepare);
        explain_full(error, bytes, out_error, error_bytes);
        return WAL_FULL;
    }
    if (status == WAL_OK) {
        // Always fatal, even for a full disk. The kernel reports an error only once, so the log
        // thread would miss it if it concerned its new log-N (W5).
        error = -files->sync_directory(files->context);
        status = error == 0 ? WAL_OK : WAL_FAILED;
    }
    if (status != WAL_OK) {
        (void)snprintf(out_error, error_bytes, "cannot prepare segment %s: %s", prepare,
                       files_strerror(error).text);
    }
    return status;
}

int segment_wipe(const struct files *files, const char *name, uint64_t bytes)
{
    struct files_identity identity = {};
    int handle = files->open_file(files->context, name, false);
    if (handle < 0) {
        return -handle;
    }
    int64_t size = files->size_of(files->context, handle);
    bool is_own = size >= 0 && size % FILES_ALIGN_BYTES == 0 &&
                  files->identify(files->context, handle, &identity) == 0 &&
                  identity.link_count <= 1;
    if (!is_own || (bytes > 0 && ((uint64_t)size != bytes || identity.lacks_space))) {
        (void)files->close_file(files->context, handle);
        return EBUSY;
    }
    return fill_and_close(files, handle, (uint64_t)size, (struct wal_fill){});
}

/* ---- reading ----------------------------------------------------------------------- */

void segment_reader_init(struct segment_reader *reader,
                         const struct files *files,
                         size_t chunk_bytes)
{
    *reader = (struct segment_reader){.files = files, .chunk_bytes = chunk_bytes};
}

bool segment_reader_open(struct segment_reader *reader, uint64_t number)
{
    CHECK(number > 0);
    if (reader->number == number) {
        return true;
    }
    segment_reader_close(reader);
    segment_name(reader->name, SEGMENT_LOG, number);
    const struct files *files = reader->files;
    int handle = files->open_file(files->context, reader->name, false);
    if (handle < 0) {
        reader->error = -handle;
        return false;
    }
    int64_t file_bytes = files->size_of(files->context, handle);
    if (file_bytes < 0) {
        reader->error = (int)-file_bytes;
        (void)files->close_file(files->context, handle);
        return false;
    }
    reader->handle = handle;
    reader->number = number;
    reader->file_bytes = (uint64_t)file_bytes / FILES_ALIGN_BYTES * FILES_ALIGN_BYTES;
    return true;
}

static void reserve(struct segment_reader *reader, size_t bytes)
{
    if (bytes > reader->capacity_bytes) {
        free(reader->data);
        reader->data = segment_alloc_bulk(bytes);
        reader->capacity_bytes = bytes;
        reader->valid_bytes = 0;
    }
}

static bool is_inside(const struct segment_reader *reader, uint64_t offset, size_t bytes)
{
    return offset >= reader->start_bytes &&
           offset + bytes <= reader->start_bytes + reader->valid_bytes;
}

const uint8_t *
segment_reader_at(struct segment_reader *reader, uint64_t offset, size_t bytes)
{
    CHECK(reader->number > 0);
    CHECK(offset % FILES_ALIGN_BYTES == 0);
    CHECK(bytes % FILES_ALIGN_BYTES == 0);
    reader->error = 0;
    if (is_inside(reader, offset, bytes)) {
        return reader->data + (offset - reader->start_bytes);
    }
    if (offset > reader->file_bytes || bytes > reader->file_bytes - offset) {
        return nullptr;
    }
    uint64_t left = reader->file_bytes - offset;
    size_t wanted = bytes > reader->chunk_bytes ? bytes : reader->chunk_bytes;
    wanted = wanted < left ? wanted : (size_t)left;
    reserve(reader, wanted);
    int64_t got =
        pages_read(reader->files, reader->handle, reader->data, wanted, offset, nullptr);
    reader->start_bytes = offset;
    reader->valid_bytes = got < 0 ? 0 : (size_t)got;
    if (got < 0) {
        reader->error = (int)-got;
    }
    return is_inside(reader, offset, bytes) ? reader->data : nullptr;
}

const uint8_t *segment_reader_block(struct segment_reader *reader,
                                    uint64_t seed,
                                    uint64_t offset,
                                    struct block_header *out_header)
{
    size_t bytes = 0;
    const uint8_t *page = segment_reader_at(reader, offset, BLOCK_ALIGN_BYTES);
    if (page == nullptr || !block_peek(page, &bytes)) {
        return nullptr;
    }
    const uint8_t *block = segment_reader_at(reader, offset, bytes);
    bool is_valid =
        block != nullptr && block_unpack(view_of(block, bytes), seed, offset, out_header);
    return is_valid ? block : nullptr;
}

void segment_reader_forget(struct segment_reader *reader)
{
    reader->valid_bytes = 0;
}

void segment_reader_close(struct segment_reader *reader)
{
    if (reader->number > 0) {
        (void)reader->files->close_file(reader->files->context, reader->handle);
    }
    reader->number = 0;
    reader->valid_bytes = 0;
}

void segment_reader_fini(struct segment_reader *reader)
{
    segment_reader_close(reader);
    free(reader->data);
    reader->data = nullptr;
    reader->capacity_bytes = 0;
}
