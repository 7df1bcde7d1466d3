/*
 * bolt.c - walks the B+trees of a bbolt file, which may be damaged in any way. The first failure
 * sticks and ends all cursors, so callers check `has_failed` once, at the end.
 */
#include "etcd/file/bolt.h"

#include "base/check.h"
#include "base/fs/files.h"
#include "etcd/file/layout.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

bool bolt_fail(struct bolt *bolt, const char *format, ...)
{
    if (!bolt->has_failed) {
        va_list arguments;
        va_start(arguments, format);
        (void)vsnprintf(bolt->why.text, sizeof bolt->why.text, format, arguments);
        va_end(arguments);
    }
    bolt->has_failed = true;
    return false;
}

static bool fail_at(struct bolt *bolt, uint64_t page, const char *defect)
{
    return bolt_fail(bolt, "is damaged: page %llu %s", (unsigned long long)page, defect);
}

/* Uses pread() instead of a mapping, so a file that shrinks is an error and not a signal. */
bool bolt_read(struct bolt *bolt, uint64_t offset, uint8_t *out, size_t bytes)
{
    int64_t got = files_pread(bolt->descriptor, out, bytes, offset, 1);
    if (got < 0) {
        return bolt_fail(bolt, "cannot be read: %s", files_strerror((int)-got).text);
    }
    return (size_t)got == bytes ||
           bolt_fail(bolt, "is truncated: it ends before byte %llu",
                     (unsigned long long)offset + bytes);
}

/* ---- the meta pages ---- */

static bool read_meta(struct bolt *bolt, uint64_t page, uint8_t out[BOLT_META_BYTES])
{
    if (!bolt_read(bolt, page * bolt->page_bytes, out, BOLT_META_BYTES)) {
        return false;
    }
    if (load_u32(out + BOLT_AT_MAGIC) != BOLT_MAGIC ||
        load_u64(out + BOLT_AT_CHECKSUM) != bolt_meta_checksum(out)) {
        return fail_at(bolt, page, "has a wrong checksum");
    }
    uint32_t version = load_u32(out + BOLT_AT_VERSION);
    return version == BOLT_VERSION ||
           bolt_fail(bolt, "has version %u of bbolt's format, but this release reads %d",
                     version, BOLT_VERSION);
}

/*
 * Uses the newer meta page, but demands that both are valid. bbolt itself falls back to the other
 * one, which may lack the last transaction.
 */
bool bolt_open(struct bolt *bolt, int descriptor, uint64_t file_bytes)
{
    uint8_t metas[2][BOLT_META_BYTES];
    *bolt = (struct bolt){.descriptor = descriptor};
    if (!read_meta(bolt, 0, metas[0])) {
        return false;
    }
    bolt->page_bytes = load_u32(metas[0] + BOLT_AT_PAGE_BYTES);
    if (bolt->page_bytes < BOLT_PAGE_BYTES_MIN ||
        bolt->page_bytes > BOLT_PAGE_BYTES_MAX) {
        return fail_at(bolt, 0, "states an impossible page size");
    }
    if (!read_meta(bolt, 1, metas[1])) {
        return false;
    }
    const uint8_t *meta = metas[load_u64(metas[1] + BOLT_AT_TRANSACTION) >
                                load_u64(metas[0] + BOLT_AT_TRANSACTION)];
    bolt->transaction = load_u64(meta + BOLT_AT_TRANSACTION);
    bolt->root = load_u64(meta + BOLT_AT_ROOT);
    bolt->page_count = load_u64(meta + BOLT_AT_PAGE_COUNT);
    if (bolt->page_count > file_bytes / bolt->page_bytes) {
        return bolt_fail(bolt, "is truncated: it has %llu of %llu pages",
                         (unsigned long long)(file_bytes / bolt->page_bytes),
                         (unsigned long long)bolt->page_count);
    }
    return true;
}

/* ---- cursors ---- */

/* Makes the node in the next level the current one. */
static bool enter(struct bolt_cursor *cursor, uint64_t page)
{
    struct bolt_level *level = &cursor->levels[cursor->depth];
    uint32_t head = load_u32(level->node.data + BOLT_AT_KIND);
    uint32_t kind = head & 0xffff;
    level->page = page;
    level->count = head >> 16;
    level->next = 0;
    level->is_leaf = kind == BOLT_LEAF;
    if (!level->is_leaf && (kind != BOLT_BRANCH || level->count == 0)) {
        return fail_at(cursor->bolt, page, "is neither a branch nor a leaf");
    }
    if (BOLT_HEAD_BYTES + (size_t)level->count * BOLT_ELEMENT_BYTES > level->node.bytes) {
        return fail_at(cursor->bolt, page, "has too many elements");
    }
    cursor->depth++;
    return true;
}

/* Loads a page with its overflow pages. The limits on depth and visited pages end any cycle. */
static bool descend(struct bolt_cursor *cursor, uint64_t page)
{
    struct bolt *bolt = cursor->bolt;
    if (page < 2 || page >= bolt->page_count) {
        return fail_at(bolt, page, "is referred to, but is no data page of the file");
    }
    if (cursor->depth == BOLT_DEPTH_MAX) {
        return fail_at(bolt, page, "is part of a cycle");
    }
    struct cs_buffer *node = &cursor->levels[cursor->depth].node;
    uint64_t offset = page * bolt->page_bytes;
    CHECK(bolt->page_bytes >= BOLT_PAGE_BYTES_MIN); // bolt_open()
    node->bytes = 0;
    if (!bolt_read(bolt, offset, buffer_extend(node, bolt->page_bytes),
                   bolt->page_bytes)) {
        return false;
    }
    uint64_t further = load_u32(node->data + BOLT_AT_FURTHER);
    uint64_t further_bytes = further * bolt->page_bytes;
    if (load_u64(node->data + BOLT_AT_ID) != page) {
        return fail_at(bolt, page, "has the number of another page");
    }
    if (further >= bolt->page_count - page || further_bytes >= BOLT_NODE_BYTES_MAX) {
        return fail_at(bolt, page, "states an impossible length");
    }
    cursor->read_pages += 1 + further;
    if (cursor->read_pages > bolt->page_count) {
        return fail_at(bolt, page, "is used twice");
    }
    return bolt_read(bolt, offset + bolt->page_bytes, buffer_extend(node, further_bytes),
                     further_bytes) &&
           enter(cursor, page);
}

static bool take_row(struct bolt_cursor *cursor,
                     const struct bolt_level *leaf,
                     size_t at,
                     struct bolt_row *out_row)
{
    const uint8_t *element = leaf->node.data + at;
    uint64_t start = at + (uint64_t)load_u32(element + 4);
    uint64_t key_bytes = load_u32(element + 8);
    uint64_t value_bytes = load_u32(element + 12);
    if (start + key_bytes + value_bytes > leaf->node.bytes) {
        return fail_at(cursor->bolt, leaf->page, "has a row that ends outside of it");
    }
    *out_row = (struct bolt_row){
        .key = view_of(leaf->node.data + start, key_bytes),
        .value = view_of(leaf->node.data + start + key_bytes, value_bytes),
        .is_bucket = (load_u32(element) & BOLT_LEAF_IS_BUCKET) != 0,
    };
    if (view_compare(out_row->key, view_of_buffer(&cursor->last_key)) <= 0) {
        return fail_at(cursor->bolt, leaf->page, "has keys that are out of order");
    }
    cursor->last_key.bytes = 0;
    buffer_append(&cursor->last_key, out_row->key.data, key_bytes);
    return true;
}

bool bolt_cursor_next(struct bolt_cursor *cursor, struct bolt_row *out_row)
{
    while (cursor->depth > 0 && !cursor->bolt->has_failed) {
        struct bolt_level *level = &cursor->levels[cursor->depth - 1];
        if (level->next == level->count) {
            cursor->depth--;
            continue;
        }
        size_t at = BOLT_HEAD_BYTES + (size_t)level->next++ * BOLT_ELEMENT_BYTES;
        if (level->is_leaf) {
            return take_row(cursor, level, at, out_row);
        }
        (void)descend(cursor, load_u64(level->node.data + at + 8));
    }
    return false;
}

static bool
find_row(struct bolt_cursor *cursor, const char *key, struct bolt_row *out_row)
{
    while (bolt_cursor_next(cursor, out_row)) {
        if (view_is_text(out_row->key, key)) {
            return true;
        }
    }
    return false;
}

/* A bucket's row names its root page, or has 0 and its only leaf inline. `page` holds that row. */
static bool enter_bucket(struct bolt_cursor *cursor, struct bolt_row row, uint64_t page)
{
    bool has_head = row.is_bucket && row.value.bytes >= BOLT_BUCKET_BYTES;
    if (has_head && load_u64(row.value.data) != 0) {
        return descend(cursor, load_u64(row.value.data));
    }
    if (!has_head || row.value.bytes < BOLT_BUCKET_BYTES + BOLT_HEAD_BYTES) {
        return fail_at(cursor->bolt, page, "has a malformed bucket");
    }
    buffer_append(&cursor->levels[0].node, row.value.data + BOLT_BUCKET_BYTES,
                  row.value.bytes - BOLT_BUCKET_BYTES);
    return enter(cursor, page);
}

bool bolt_cursor_open(struct bolt_cursor *cursor, struct bolt *bolt, const char *bucket)
{
    *cursor = (struct bolt_cursor){.bolt = bolt};
    if (bolt->has_failed || bucket == nullptr) {
        return !bolt->has_failed && descend(cursor, bolt->root);
    }
    struct bolt_cursor list = {.bolt = bolt};
    struct bolt_row row = {};
    bool is_open = descend(&list, bolt->root) && find_row(&list, bucket, &row) &&
                   enter_bucket(cursor, row, list.levels[list.depth - 1].page);
    bolt_cursor_close(&list);
    return is_open;
}

void bolt_cursor_close(struct bolt_cursor *cursor)
{
    for (size_t i = 0; i < BOLT_DEPTH_MAX; i++) {
        buffer_fini(&cursor->levels[i].node);
    }
    buffer_fini(&cursor->last_key);
    cursor->depth = 0;
}

bool bolt_get(struct bolt *bolt,
              const char *bucket,
              const char *key,
              struct cs_buffer *out_value)
{
    struct bolt_cursor cursor;
    struct bolt_row row = {};
    bool is_found =
        bolt_cursor_open(&cursor, bolt, bucket) && find_row(&cursor, key, &row);
    out_value->bytes = 0;
    if (is_found) {
        buffer_append(out_value, row.value.data, row.value.bytes);
    }
    bolt_cursor_close(&cursor);
    return is_found;
}
