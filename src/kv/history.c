/*
 * A record is contiguous and aligned; one that does not fit before the ring's end begins at its
 * start:
 *
 *   struct header, key, new value, [extras of the new item]
 *   extras: struct extras, the owner's key
 *
 * The new item's revisions and version follow from the header, so they are not stored. An old
 * value is contiguous, too, and is followed by the extras of its item. It is lost when a ring's
 * length has been written since its start.
 */
#include "kv/history.h"

#include "base/check.h"
#include "base/prefetch.h"

#include <stdlib.h>

enum {
    ALIGN_BYTES = 8,       // also the unit of the index
    INDEXED_BYTES = 128,   // of memory for each place in the index
    OLD_VALUE_EIGHTHS = 3, // of the memory
};

#define RING_BYTES_MAX ((uint64_t)UINT32_MAX * ALIGN_BYTES)

struct header {
    uint64_t revision;
    uint64_t time_ms;
    uint64_t old_created;
    uint64_t old_modified; // of a creation: the revision of the key's tombstone
    uint64_t old_version;  // 0: the key was created
    uint64_t old_value_at; // values_end before this record
    uint32_t value_bytes;
    uint32_t old_value_bytes;
    uint16_t key_bytes;
    uint16_t old_extras_bytes;
    uint8_t reason;
    uint8_t deleted_reason;
    bool has_extras;
};

struct extras { // most items have none
    uint64_t ttl_ms;
    uint64_t lease;
    uint64_t owner_bytes;
};

void history_init(struct history *history)
{
    *history = (struct history){.first = 1, .end = 1};
}

void history_fini(struct history *history)
{
    free(history->ring);
    free(history->index);
    free(history->values);
    history_init(history);
}

void history_forget(struct history *history, uint64_t revision)
{
    history->floor = revision;
    history->first = history->end;
    history->head_bytes = 0;
}

void history_resize(struct history *history, uint64_t bytes, uint64_t revision)
{
    bytes = bytes < INDEXED_BYTES ? INDEXED_BYTES : bytes;
    bytes = bytes > RING_BYTES_MAX ? RING_BYTES_MAX : bytes;
    free(history->ring);
    free(history->index);
    free(history->values);
    history->values_bytes = bytes / 8 * OLD_VALUE_EIGHTHS;
    history->index_count = 1;
    while (2 * history->index_count <= bytes / INDEXED_BYTES) {
        history->index_count *= 2;
    }
    size_t index_bytes = history->index_count * sizeof *history->index;
    history->ring_bytes =
        (bytes - index_bytes - history->values_bytes) / ALIGN_BYTES * ALIGN_BYTES;
    // They are not initialized, so the system provides their pages only as they are used.
    history->ring = malloc(history->ring_bytes);
    history->index = malloc(index_bytes);
    history->values = malloc(history->values_bytes);
    CHECK(history->ring != NULL && history->index != NULL && history->values != NULL);
    history->values_head_bytes = history->values_end % history->values_bytes;
    history_forget(history, revision);
}

static size_t offset_of(const struct history *history, uint64_t position)
{
    return (size_t)history->index[position & (history->index_count - 1)] * ALIGN_BYTES;
}

static const struct header *header_of(const struct history *history, uint64_t position)
{
    CHECK(position >= history->first && position < history->end);
    return (const void *)(history->ring + offset_of(history, position));
}

/* ---- appending ----------------------------------------------------------------------- */

/* The free bytes between the newest record and the oldest, around the ring's end. */
static size_t free_bytes(const struct history *history, uint64_t first)
{
    size_t offset = offset_of(history, first);
    return offset - history->head_bytes +
           (offset < history->head_bytes ? history->ring_bytes : 0);
}

/* Discards the oldest records as needed, and returns the place for a new one. */
static uint8_t *allocate(struct history *history, size_t bytes)
{
    size_t rest_bytes = history->ring_bytes - history->head_bytes;
    size_t offset = bytes <= rest_bytes ? history->head_bytes : 0;
    size_t needed_bytes = bytes <= rest_bytes ? bytes : rest_bytes + bytes;
    uint64_t first = history->first;
    first += history->end - first == history->index_count ? 1 : 0;
    while (first < history->end && free_bytes(history, first) < needed_bytes) {
        first++;
    }
    if (first > history->first) {
        history->floor = header_of(history, first - 1)->revision;
        history->first = first;
    }
    history->index[history->end++ & (history->index_count - 1)] =
        (uint32_t)(offset / ALIGN_BYTES);
    history->head_bytes = offset + bytes;
    return history->ring + offset;
}

static size_t extras_bytes(const struct kv_item *item)
{
    bool has_extras = (item->ttl_ms | item->lease | item->owner.bytes) != 0;
    return has_extras ? sizeof(struct extras) + item->owner.bytes : 0;
}

static uint8_t *put_view(uint8_t *to, struct cs_view view)
{
    if (view.bytes > 0) {
        memcpy(to, view.data, view.bytes);
    }
    return to + view.bytes;
}

static inline void put_extras(uint8_t *to, const struct kv_item *item)
{
    if (extras_bytes(item) > 0) {
        const struct extras extras = {item->ttl_ms, item->lease, item->owner.bytes};
        (void)put_view(put_view(to, view_of(&extras, sizeof extras)), item->owner);
    }
}

/* The offset of an old value that was appended when the newest one ended at `head_bytes`. */
static size_t value_offset(const struct history *history, size_t head_bytes, size_t bytes)
{
    return bytes <= history->values_bytes - head_bytes ? head_bytes : 0;
}

/* Divides only once in each lap of the ring. */
static void advance_values(struct history *history, size_t bytes)
{
    history->values_end += bytes;
    history->values_head_bytes += bytes;
    if (history->values_head_bytes >= history->values_bytes) {
        history->values_head_bytes %= history->values_bytes;
    }
}

/* Returns the bytes copied. A revision that has lost an old value copies no more of them. */
static size_t append_old_value(struct history *history, const struct kv_item *old)
{
    const size_t bytes = old->value.bytes + extras_bytes(old);
    const size_t head_bytes = history->values_head_bytes;
    if (bytes == 0) {
        return 0;
    }
    if (bytes > history->values_bytes ||
        history->values_end - history->revision_values > history->values_bytes) {
        advance_values(history, history->values_bytes + 1);
        return 0;
    }
    size_t offset = value_offset(history, head_bytes, bytes);
    size_t gap_bytes = offset == head_bytes ? 0 : history->values_bytes - head_bytes;
    put_extras(put_view(history->values + offset, old->value), old);
    advance_values(history, gap_bytes + bytes);
    return bytes;
}

/* The rings are larger than the processor's cache, so each write would wait for memory. */
static inline __attribute__((always_inline)) void
prefetch_ahead(const uint8_t *ring, size_t ring_bytes, size_t head_bytes)
{
    enum { DISTANCE_BYTES = 1024, SMALL_RECORD_BYTES = 192 };
    if (head_bytes + DISTANCE_BYTES + SMALL_RECORD_BYTES <= ring_bytes) {
        prefetch(ring + head_bytes + DISTANCE_BYTES, SMALL_RECORD_BYTES);
    }
}

size_t history_append(struct history *history, const struct history_change *change)
{
    const struct kv_item *item = change->item;
    const struct kv_item *old = change->old;
    size_t bytes =
        sizeof(struct header) + item->key.bytes + item->value.bytes + extras_bytes(item);
    bytes = (bytes + ALIGN_BYTES - 1) / ALIGN_BYTES * ALIGN_BYTES;
    // A revision that has lost a record is of no use, so it copies at most one ring.
    if (bytes > history->ring_bytes || change->revision <= history->floor) {
        history->end++;
        history_forget(history, change->revision);
        return 0;
    }
    if (change->revision != history->last_revision) {
        history->last_revision = change->revision;
        history->revision_values = history->values_end;
    }
    uint8_t *to = allocate(history, bytes);
    *(struct header *)(void *)to = (struct header){
        .revision = change->revision,
        .time_ms = change->time_ms,
        .old_created = old->created_revision,
        .old_modified =
            old->version > 0 ? old->modified_revision : change->deleted_revision,
        .old_version = old->version,
        .old_value_at = history->values_end,
        .value_bytes = (uint32_t)item->value.bytes,
        .old_value_bytes = (uint32_t)old->value.bytes,
        .key_bytes = (uint16_t)item->key.bytes,
        .reason = (uint8_t)change->reason,
        .deleted_reason = (uint8_t)change->deleted_reason,
        .has_extras = extras_bytes(item) > 0,
        .old_extras_bytes = (uint16_t)extras_bytes(old),
    };
    to = put_view(put_view(to + sizeof(struct header), item->key), item->value);
    put_extras(to, item);
    bytes += append_old_value(history, old);
    prefetch_ahead(history->ring, history->ring_bytes, history->head_bytes);
    prefetch_ahead(history->values, history->values_bytes, history->values_head_bytes);
    return bytes;
}

/* ---- reading ------------------------------------------------------------------------- */

uint64_t history_revision(const struct history *history, uint64_t position)
{
    return header_of(history, position)->revision;
}

struct cs_view history_key(const struct history *history, uint64_t position)
{
    const struct header *header = header_of(history, position);
    return view_of(header + 1, header->key_bytes);
}

/* The first position whose record passes the test. All later ones must pass it, too. */
static uint64_t find_first(const struct history *history,
                           bool (*passes)(const struct header *header, uint64_t number),
                           uint64_t number)
{
    uint64_t low = history->first;
    uint64_t high = history->end;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        if (passes(header_of(history, middle), number)) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

static bool is_after(const struct header *header, uint64_t revision)
{
    return header->revision > revision;
}

uint64_t history_find_after(const struct history *history, uint64_t revision)
{
    CHECK(revision >= history->floor);
    return find_first(history, is_after, revision);
}

static uint64_t values_start(const struct history *history)
{
    uint64_t end = history->values_end;
    return end > history->values_bytes ? end - history->values_bytes : 0;
}

static bool has_old_value(const struct header *header, uint64_t start)
{
    return header->old_value_at >= start;
}

uint64_t history_oldest_readable(const struct history *history)
{
    uint64_t position = find_first(history, has_old_value, values_start(history));
    return position == history->first ? history->floor
                                      : history_revision(history, position - 1);
}

static struct cs_view take_view(const uint8_t **at, size_t bytes)
{
    *at += bytes;
    return view_of(*at - bytes, bytes);
}

static void take_extras(const uint8_t **at, struct kv_item *item)
{
    struct extras extras;
    memcpy(&extras, take_view(at, sizeof extras).data, sizeof extras);
    item->ttl_ms = extras.ttl_ms;
    item->lease = extras.lease;
    item->owner = take_view(at, extras.owner_bytes);
}

struct history_record history_read(const struct history *history, uint64_t position)
{
    const struct header *header = header_of(history, position);
    const uint8_t *at = (const uint8_t *)(header + 1);
    struct history_record record = {.revision = header->revision,
                                    .time_ms = header->time_ms,
                                    .reason = (enum change_reason)header->reason,
                                    .item.key = take_view(&at, header->key_bytes)};
    if (record.reason == REASON_WRITTEN) {
        record.item.value = take_view(&at, header->value_bytes);
        record.item.created_revision =
            header->old_version > 0 ? header->old_created : header->revision;
        record.item.modified_revision = header->revision;
        record.item.version = header->old_version + 1;
    }
    if (header->old_version > 0) {
        record.old = (struct kv_item){.key = record.item.key,
                                      .created_revision = header->old_created,
                                      .modified_revision = header->old_modified,
                                      .version = header->old_version};
    } else {
        record.deleted_revision = header->old_modified;
        record.deleted_reason = (enum change_reason)header->deleted_reason;
    }
    if (header->has_extras) {
        take_extras(&at, &record.item);
    }
    size_t old_bytes = (size_t)header->old_value_bytes + header->old_extras_bytes;
    record.is_old_value_lost =
        old_bytes > 0 && !has_old_value(header, values_start(history));
    if (old_bytes > 0 && !record.is_old_value_lost) {
        size_t head_bytes = header->old_value_at % history->values_bytes;
        at = history->values + value_offset(history, head_bytes, old_bytes);
        record.old.value = take_view(&at, header->old_value_bytes);
        if (header->old_extras_bytes > 0) {
            take_extras(&at, &record.old);
        }
    }
    return record;
}

struct history_record history_read_old(const struct history *history, uint64_t position)
{
    return history_read(history, position);
}

uint64_t history_bytes(const struct history *history)
{
    return history->ring_bytes + history->values_bytes +
           history->index_count * sizeof *history->index;
}

uint64_t history_oldest_ms(const struct history *history)
{
    return history->first == history->end ? 0
                                          : header_of(history, history->first)->time_ms;
}
