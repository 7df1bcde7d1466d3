/*
 * native_bucket.c - loads a file that consens has exported. Its bucket `consens` holds the data
 * that etcd's buckets cannot: the backup's header, the records that are not keys, and the terms of
 * keys (TTL, deadline, owner). With it, the round trip loses nothing.
 */
#include "etcd/file/native_bucket.h"

#include "engine/kv/records/load.h"
#include "engine/kv/records/record.h"
#include "etcd/file/layout.h"
#include "etcd/file/rows.h"

/* etcd keeps the bucket but never updates it, so any later transaction makes it stale. */
bool native_bucket_is_valid(struct bolt *bolt)
{
    struct bolt_cursor cursor;
    bool has_bucket = bolt_cursor_open(&cursor, bolt, NATIVE_BUCKET);
    bolt_cursor_close(&cursor);
    return has_bucket && bolt->transaction == BOLT_FIRST_TRANSACTION;
}

struct loading {
    struct bolt *bolt;
    struct kv_load *load;
    struct bolt_cursor cursor; // in the bucket `consens`
    struct bolt_row row;       // its next one
    bool has_row;
    struct cs_buffer record;
};

static bool fail(struct bolt *bolt)
{
    return bolt_fail(bolt, "is damaged: a row does not agree with the bucket `consens`");
}

static void step(struct loading *loading)
{
    loading->has_row = bolt_cursor_next(&loading->cursor, &loading->row);
}

static bool is_at(const struct loading *loading, uint8_t kind)
{
    return loading->has_row && loading->row.key.bytes > 0 &&
           loading->row.key.data[0] == kind;
}

static bool load_records(struct loading *loading, struct cs_view records)
{
    const char *refusal = kv_load_records(loading->load, records);
    return refusal == nullptr ||
           bolt_fail(loading->bolt, "cannot be loaded: %s", refusal);
}

static bool load_head(struct loading *loading, struct snapshot_head *out_head)
{
    step(loading);
    if (!is_at(loading, NATIVE_BUCKET_HEAD) ||
        loading->row.value.bytes != SNAPSHOT_HEAD_BYTES) {
        return fail(loading->bolt);
    }
    enum wal_status status = snapshot_unpack_head(loading->row.value.data, out_head);
    if (status == WAL_DAMAGED || (status == WAL_OK && out_head->slot == 0)) {
        return fail(loading->bolt);
    }
    if (status != WAL_OK || out_head->level > LEVEL_OWN ||
        out_head->newest_type > KV_RECORD_NEWEST) {
        return bolt_fail(loading->bolt, "was written by a later release than %s",
                         RELEASE_VERSION);
    }
    step(loading);
    return true;
}

/*
 * Restores a key's author, and its TTL and owner in place of the lease that stood for them. Both
 * buckets have the same order, so only the next row can match. False: the key has no terms.
 */
static bool
take_terms(struct loading *loading, struct cs_view row_key, struct kv_item *item)
{
    const struct bolt_row *row = &loading->row;
    if (!is_at(loading, NATIVE_BUCKET_TERMS) ||
        row->value.bytes < NATIVE_BUCKET_TERMS_BYTES ||
        view_compare(view_of(row->key.data + 1, row->key.bytes - 1), row_key) != 0) {
        return false;
    }
    size_t owner_at = NATIVE_BUCKET_TERMS_BYTES;
    item->ttl_ms = load_u64(row->value.data);
    item->deadline_ms = load_u64(row->value.data + sizeof item->ttl_ms);
    if (item->ttl_ms >= NATIVE_BUCKET_HAS_AUTHOR &&
        row->value.bytes >= owner_at + NATIVE_BUCKET_AUTHOR_BYTES) {
        item->ttl_ms -= NATIVE_BUCKET_HAS_AUTHOR;
        item->author_number = load_u32(row->value.data + owner_at);
        owner_at += NATIVE_BUCKET_AUTHOR_BYTES;
    }
    item->owner = view_of(row->value.data + owner_at, row->value.bytes - owner_at);
    item->lease = item->ttl_ms > 0 || item->owner.bytes > 0 ? 0 : item->lease;
    return true;
}

/* Skips deletions, because the native records have already restored the tombstones. */
static bool load_key(struct loading *loading, const struct bolt_row *row)
{
    struct etcd_change change;
    if (!etcd_unpack_change(row, &change)) {
        return fail(loading->bolt);
    }
    if (change.is_deletion) {
        return true;
    }
    bool has_terms = take_terms(loading, row->key, &change.item);
    loading->record.bytes = 0;
    kv_record_put_item(&loading->record, &change.item);
    if (has_terms) {
        step(loading);
    }
    return load_records(loading, view_of_buffer(&loading->record));
}

/* A row of `consens` that is left over belongs to no key, which means damage. */
static void load_keys(struct loading *loading, struct progress_bar *progress)
{
    struct bolt *bolt = loading->bolt;
    struct bolt_cursor keys;
    struct bolt_row row;
    (void)bolt_cursor_open(&keys, bolt, "key");
    while (bolt_cursor_next(&keys, &row) && load_key(loading, &row)) {
        progress_bar_show(progress, "loading", keys.read_pages * bolt->page_bytes,
                          bolt->page_count * bolt->page_bytes);
    }
    bolt_cursor_close(&keys);
    if (loading->has_row) {
        (void)fail(bolt);
    }
}

struct kv *native_bucket_load(struct bolt *bolt,
                              struct progress_bar *progress,
                              struct snapshot_head *out_head)
{
    struct loading loading = {.bolt = bolt, .load = kv_load_begin()};
    struct kv *kv = nullptr;
    (void)bolt_cursor_open(&loading.cursor, bolt, NATIVE_BUCKET);
    if (load_head(&loading, out_head)) {
        while (is_at(&loading, NATIVE_BUCKET_RECORD) &&
               load_records(&loading, loading.row.value)) {
            step(&loading);
        }
        load_keys(&loading, progress);
    }
    bolt_cursor_close(&loading.cursor);
    buffer_fini(&loading.record);
    const char *refusal =
        kv_load_end(&loading.load, &kv); // it compares the state's digest
    if (refusal != nullptr) {
        (void)bolt_fail(bolt, "cannot be loaded: %s", refusal);
    }
    if (bolt->has_failed) {
        kv_destroy(&kv);
    }
    return kv;
}
