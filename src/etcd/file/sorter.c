/*
 * sorter.c - a backup orders keys by name, and etcd's file by revision. This file sorts in bounded
 * memory and without a temporary file: each pass over the backup indexes the next rows, between
 * `floor` and `ceiling`, and their values are fetched when they are written.
 */
#include "etcd/file/sorter.h"

#include "base/alloc.h"
#include "base/check.h"
#include "engine/kv/auth/account_records.h"
#include "engine/kv/records/record.h"
#include "etcd/file/layout.h"
#include "etcd/file/native_bucket.h"
#include "etcd/file/rows.h"

#include <stdlib.h>

enum { SIZE_BITS = 64 - BACKUP_READER_PLACE_BITS, CAPACITY_MIN = 8, MS_PER_S = 1000 };

static_assert(sizeof(struct row) == 24, "README.md gives this size");

static uint64_t place_of(const struct row *row)
{
    return row->place_and_bytes >> SIZE_BITS;
}

/* ---- keys and values ---- */

size_t sorter_put_key(const struct row *row, uint8_t out[ROW_KEY_BYTES_MAX])
{
    switch ((enum row_section)row->section) {
    case ROWS_OF_KEYS: // etcd only needs the numbers within a revision to be distinct
        etcd_pack_revision(out, row->order, place_of(row));
        out[ETCD_REVISION_BYTES] = ETCD_DELETION_MARK;
        return (size_t)ETCD_REVISION_BYTES + row->is_deletion;
    case ROWS_OF_LEASES:
        store_big_u64(out, row->order);
        return sizeof row->order;
    case ROWS_OF_RECORDS:
        out[0] = NATIVE_BUCKET_RECORD;
        store_big_u64(out + 1, place_of(row));
        return 1 + sizeof row->order;
    case ROWS_OF_TERMS:
        break;
    }
    out[0] = NATIVE_BUCKET_TERMS;
    etcd_pack_revision(out + 1, row->order, place_of(row));
    return 1 + ETCD_REVISION_BYTES;
}

// These functions return the size of a value, and write it unless `out` is NULL.

static size_t put_pair(const struct backup_totals *backup_totals,
                       const struct backup_reader_record *record,
                       uint8_t *out)
{
    struct kv_item item = {};
    struct kv_deletion deletion;
    if (backup_totals_take_deletion(&record->parsed, &deletion)) {
        item.key = deletion.key;
    } else if (kv_record_take_item(&record->parsed, &item)) {
        item.lease = backup_totals_lease_of(backup_totals, &item, record->place);
    }
    return etcd_pack_item(&item, out);
}

/* Rounds up, so that no key expires earlier in etcd. */
static int64_t seconds_of(uint64_t ms)
{
    return (int64_t)(ms / MS_PER_S + (ms % MS_PER_S != 0));
}

/*
 * A real lease starts again with its whole TTL: etcd would give every renewal only the remaining
 * one. Nobody renews the lease of a native TTL.
 */
static size_t put_lease(const struct backup_totals *backup_totals,
                        uint64_t id,
                        const struct backup_reader_record *record,
                        uint8_t *out)
{
    struct etcd_lease stored = {.id = id};
    struct kv_lease lease;
    struct kv_item item;
    uint64_t now_ms = backup_totals->backup->reader->head.time_ms;
    if (backup_totals_is_lease(&record->parsed)) {
        (void)kv_record_take_lease(record->parsed.fields, &lease);
        stored.ttl_s = seconds_of(lease.ttl_ms);
    } else if (kv_record_take_item(&record->parsed, &item)) {
        int64_t left =
            seconds_of(item.deadline_ms > now_ms ? item.deadline_ms - now_ms : 1);
        stored.ttl_s = seconds_of(item.ttl_ms);
        stored.left_s = left < stored.ttl_s ? left : 0;
    }
    return etcd_pack_lease(&stored, out);
}

/* A key's TTL, deadline, author and owner, which etcd's rows cannot hold. */
static size_t put_terms(const struct backup_reader_record *record, uint8_t *out)
{
    struct kv_item item = {};
    (void)kv_record_take_item(&record->parsed, &item);
    const bool has_author = item.author_number != 0;
    const size_t owner_at =
        NATIVE_BUCKET_TERMS_BYTES + (has_author ? NATIVE_BUCKET_AUTHOR_BYTES : 0);
    if (out != nullptr) {
        store_u64(out, item.ttl_ms | (has_author ? NATIVE_BUCKET_HAS_AUTHOR : 0));
        store_u64(out + sizeof item.ttl_ms, item.deadline_ms);
        (void)store_view(out + owner_at, item.owner);
    }
    if (out != nullptr && has_author) {
        store_u32(out + NATIVE_BUCKET_TERMS_BYTES, item.author_number);
    }
    return owner_at + item.owner.bytes;
}

/* Copies a native record, but omits the login key, with which a reader could log in as anybody. */
static size_t put_record(const struct backup_reader_record *record, uint8_t *out)
{
    struct cs_buffer public = {};
    struct cs_view bytes = record->bytes;
    if (record->parsed.type == KV_RECORD_LATER &&
        kv_record_kind(record->parsed.fields) ==
            KV_LATER_AUTH) { // backup_totals_take() has checked it
        kv_record_put_mixed(
            &public, KV_RECORD_LATER, nullptr, 0,
            view_of(record->parsed.fields.data, AUTH_WORDS * sizeof(uint64_t)));
        bytes = view_of_buffer(&public);
    }
    if (out != nullptr) {
        memcpy(out, bytes.data, bytes.bytes);
    }
    buffer_fini(&public);
    return bytes.bytes;
}

static size_t put_value(const struct backup_totals *backup_totals,
                        const struct row *row,
                        const struct backup_reader_record *record,
                        uint8_t *out)
{
    switch ((enum row_section)row->section) {
    case ROWS_OF_KEYS:
        return put_pair(backup_totals, record, out);
    case ROWS_OF_LEASES:
        return put_lease(backup_totals, row->order, record, out);
    case ROWS_OF_TERMS:
        return put_terms(record, out);
    case ROWS_OF_RECORDS:
        break;
    }
    return put_record(record, out);
}

/* Fetches the row's record, and encodes it. `out` has room only for the size that was measured. */
bool sorter_put_value(const struct sorter *sorter, const struct row *row, uint8_t *out)
{
    struct backup_reader *backup = sorter->backup_totals->backup;
    struct backup_reader_record record = {.place = place_of(row),
                                          .bytes.bytes = row->place_and_bytes -
                                                         (place_of(row) << SIZE_BITS)};
    if (!backup_reader_fetch(backup, row->checksum, &record)) {
        return false;
    }
    if (put_value(sorter->backup_totals, row, &record, nullptr) != row->value_bytes) {
        return backup_reader_refuse(backup);
    }
    (void)put_value(sorter->backup_totals, row, &record, out);
    return true;
}

/* ---- order ---- */

static bool is_before(const struct row *left, const struct row *right)
{
    if (left->section != right->section) {
        return left->section < right->section;
    }
    return left->order != right->order ? left->order < right->order
                                       : left->place_and_bytes < right->place_and_bytes;
}

static void swap(struct row *left, struct row *right)
{
    struct row kept = *left;
    *left = *right;
    *right = kept;
}

/* Moves a random row to its final position, which it returns. qsort() would double the memory. */
static size_t partition(struct row *rows, size_t count)
{
    swap(&rows[(rows[0].checksum ^ rows[count / 2].checksum) % count], &rows[count - 1]);
    const struct row pivot = rows[count - 1];
    size_t lower_count = 0;
    for (size_t i = 0; i + 1 < count; i++) {
        if (is_before(&rows[i], &pivot)) {
            swap(&rows[i], &rows[lower_count++]);
        }
    }
    swap(&rows[lower_count], &rows[count - 1]);
    return lower_count;
}

// NOLINTNEXTLINE(misc-no-recursion): only into the smaller half
static void sort(struct row *rows, size_t count)
{
    while (count > 1) {
        size_t middle = partition(rows, count);
        size_t upper_count = count - middle - 1;
        if (middle < upper_count) {
            sort(rows, middle);
            rows += middle + 1;
            count = upper_count;
        } else {
            sort(rows + middle + 1, upper_count);
            count = middle;
        }
    }
}

/* Leaves the last quarter of a full index to a later pass. Quickselect finds it without a sort. */
static void lower_ceiling(struct sorter *sorter)
{
    const size_t kept_count = sorter->capacity / 4 * 3;
    size_t first = 0;
    size_t end = sorter->count;
    while (end - first > 1) {
        size_t middle = first + partition(sorter->index + first, end - first);
        if (middle == kept_count) {
            break;
        }
        first = middle < kept_count ? middle + 1 : first;
        end = middle > kept_count ? middle : end;
    }
    sorter->count = kept_count;
    sorter->ceiling = sorter->index[kept_count];
    sorter->has_ceiling = true;
}

/* ---- passes ---- */

/* Adds a row to the index if it belongs to this pass. */
static void offer(struct sorter *sorter,
                  enum row_section section,
                  uint64_t order,
                  const struct backup_reader_record *record)
{
    struct row row = {.order = order,
                      .place_and_bytes = record->place << SIZE_BITS | record->bytes.bytes,
                      .section = section & 3,
                      .is_deletion = record->parsed.type == KV_RECORD_DELETION};
    if ((sorter->has_floor && !is_before(&sorter->floor, &row)) ||
        (sorter->has_ceiling && !is_before(&row, &sorter->ceiling))) {
        return;
    }
    row.checksum = backup_reader_checksum(record->bytes);
    row.value_bytes = put_value(sorter->backup_totals, &row, record, nullptr) & 0xffffff;
    sorter->index[sorter->count++] = row;
    if (sorter->count == sorter->capacity) {
        lower_ceiling(sorter);
    }
}

/* One record yields up to three rows, in different buckets. */
static bool offer_record(void *context, const struct backup_reader_record *record)
{
    struct sorter *sorter = context;
    const struct backup_totals *backup_totals = sorter->backup_totals;
    struct kv_item item;
    struct kv_lease lease;
    struct kv_deletion deletion;
    if (backup_totals_is_item(&record->parsed)) {
        // backup_totals_take() has checked it
        CHECK(kv_record_take_item(&record->parsed, &item));
        offer(sorter, ROWS_OF_KEYS, item.modified_revision, record);
        if (record->parsed.type == KV_RECORD_EXPIRING || item.author_number != 0) {
            offer(sorter, ROWS_OF_TERMS, item.modified_revision, record);
        }
        if (record->parsed.type == KV_RECORD_EXPIRING) {
            uint64_t own_lease = backup_totals->first_lease + record->place;
            if (backup_totals_lease_of(backup_totals, &item, record->place) ==
                own_lease) {
                offer(sorter, ROWS_OF_LEASES, own_lease, record);
            }
        }
        return true;
    }
    offer(sorter, ROWS_OF_RECORDS, 0, record);
    if (backup_totals_is_lease(&record->parsed) &&
        kv_record_take_lease(record->parsed.fields, &lease)) {
        offer(sorter, ROWS_OF_LEASES, lease.id, record);
    } else if (backup_totals_take_deletion(&record->parsed, &deletion) &&
               deletion.revision ==
                   backup_totals->revision) { // for a watch from that revision
        offer(sorter, ROWS_OF_KEYS, deletion.revision, record);
    }
    return true;
}

static bool fill(struct sorter *sorter)
{
    sorter->count = 0;
    sorter->next = 0;
    sorter->has_ceiling = false;
    sorter->has_failed =
        !backup_reader_scan(sorter->backup_totals->backup, offer_record, sorter);
    if (!sorter->has_failed) {
        sort(sorter->index, sorter->count);
    }
    return !sorter->has_failed;
}

bool sorter_init(struct sorter *sorter,
                 const struct backup_totals *backup_totals,
                 uint64_t bytes_max)
{
    uint64_t capacity = bytes_max / sizeof(struct row);
    capacity =
        capacity < backup_totals->row_count_max ? capacity : backup_totals->row_count_max;
    *sorter = (struct sorter){.backup_totals = backup_totals,
                              .capacity = capacity + CAPACITY_MIN};
    if (!backup_reader_hold(backup_totals->backup,
                            sorter->capacity * sizeof(struct row))) {
        return false;
    }
    sorter->index = alloc_bytes(sorter->capacity * sizeof(struct row));
    return fill(sorter);
}

void sorter_fini(struct sorter *sorter)
{
    free(sorter->index);
}

bool sorter_next(struct sorter *sorter, enum row_section section, struct row *out_row)
{
    if (!sorter->has_failed && sorter->next == sorter->count && sorter->has_ceiling) {
        sorter->floor = sorter->index[sorter->count - 1];
        sorter->has_floor = true;
        (void)fill(sorter);
    }
    if (sorter->has_failed || sorter->next == sorter->count ||
        sorter->index[sorter->next].section != section) {
        return false;
    }
    *out_row = sorter->index[sorter->next++];
    return true;
}

/* Begins again for the writer's second run. An index that held all rows needs no further pass. */
bool sorter_rewind(struct sorter *sorter)
{
    bool has_first_rows = !sorter->has_floor;
    sorter->has_floor = false;
    sorter->next = 0;
    return has_first_rows || fill(sorter);
}
