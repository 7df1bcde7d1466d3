/* history.c - appends and reads records. history_trim.c drops them. */
#include "base/alloc.h"
#include "base/digest.h"
#include "base/limits.h"
#include "base/work.h"
#include "engine/kv/history/history_store.h"
#include "engine/kv/history/revision_view.h"

#include <stdlib.h>

enum {
    // Past this size, or a quarter of the cap, a revision takes over old items of TAKEN_BYTES_MIN.
    // Copies would take long, and double the memory until the table has returned its own.
    COPIED_BYTES_MAX = 4 * 1024 * 1024,
    TAKEN_KEY_BYTES_MIN = 128, // a shorter key is copied anyway
    RECENT_BLOCKS = 8,         // are searched first
};

static_assert(LIMIT_VALUE_BYTES < 1 << 24 && LIMIT_KEY_BYTES < 1 << 16 &&
                  CHANGE_REASONS <= 1 << 2,
              "the fields of a header hold any");

void history_init(struct history *history, struct items *items)
{
    *history = (struct history){.first = 1,
                                .end = 1,
                                .tail = 1,
                                .first_value = 1,
                                .items = items,
                                .index = revision_view_index_new()};
}

void history_fini(struct history *history)
{
    history_forget(history, 0);
    revision_view_index_destroy(&history->index);
    fifo_fini(&history->records);
    fifo_fini(&history->values);
    fifo_fini(&history->blocks);
    free(history->directory);
    buffer_fini(&history->erasing_key);
}

/* ---- blocks -------------------------------------------------------------------------- */

static void grow_directory(struct history *history)
{
    uint64_t mask = 2 * history->directory_mask + 1;
    struct block_entry *directory = alloc_zeroed(mask + 1, sizeof *directory);
    for (uint64_t i = history->first_block; i < history->end_block; i++) {
        directory[i & mask] = *entry_at(history, i);
    }
    free(history->directory);
    history->directory = directory;
    history->directory_mask = mask;
}

static void add_header(struct history *history, struct header *header)
{
    const uint64_t number = history->end / BLOCK_RECORDS;
    if (number == history->end_block) {
        if (number - history->first_block >= history->directory_mask) {
            grow_directory(history);
        }
        struct block *block = fifo_push(&history->blocks, sizeof *block);
        memset(block->buckets, 0, sizeof block->buckets);
        entry_at(history, history->end_block++)->block = block;
    }
    struct block_entry *entry = entry_at(history, number);
    entry->last_revision = header->revision;
    entry->block->headers[history->end++ % BLOCK_RECORDS] = header;
}

/* The first block that reaches this revision, or else the last. There must be one. */
static uint64_t find_block(const struct history *history, uint64_t revision)
{
    uint64_t number = history->first_block;
    if (history->end_block - number > RECENT_BLOCKS &&
        entry_at(history, history->end_block - RECENT_BLOCKS - 1)->last_revision <
            revision) {
        number = history->end_block - RECENT_BLOCKS;
    }
    for (uint64_t count = history->end_block - number; count > 1; count -= count / 2) {
        bool is_later =
            entry_at(history, number + count / 2 - 1)->last_revision < revision;
        number += is_later ? count / 2 : 0;
    }
    return number;
}

/* A block has few puts beside those of its last revision, so no chain can be long. */
static uint32_t *bucket_of(const struct history *history,
                           uint64_t number,
                           struct cs_view key,
                           uint64_t revision)
{
    uint64_t hash = digest_64(key.data, key.bytes, 0) + revision;
    return &entry_at(history, number)->block->buckets[hash % BLOCK_RECORDS];
}

struct chain { // of the successors of some puts
    uint32_t *bucket;
    uint64_t first; // the position of its block's first record
};

/* For the record that will replace this item. The bucket loads while that record is written. */
static struct chain find_chain(const struct history *history,
                               const struct history_change *change)
{
    const uint64_t revision = change->old->modified_revision;
    if (revision <= history->floor || history->tail == history->end) {
        return (struct chain){};
    }
    const uint64_t number = find_block(history, revision);
    uint32_t *bucket = bucket_of(history, number, change->item->key, revision);
    __builtin_prefetch(bucket, 1);
    return (struct chain){bucket, number * BLOCK_RECORDS};
}

struct header *history_find_successor(const struct history *history,
                                      const struct header *header)
{
    const struct cs_view key = header_key(header);
    const uint64_t number = find_block(history, header->revision);
    const uint64_t version = header_numbers(header).version + 1;
    uint32_t link = *bucket_of(history, number, key, header->revision);
    while (link != 0 && number * BLOCK_RECORDS + link > history->tail) {
        struct header *later = header_at(history, number * BLOCK_RECORDS + link - 1);
        const struct numbers old = header_numbers(later);
        if (old.modified == header->revision && old.version == version &&
            view_compare(header_key(later), key) == 0) {
            return later;
        }
        link = later->next;
    }
    return nullptr;
}

/* ---- appending ----------------------------------------------------------------------- */

static size_t extras_bytes(const struct kv_item *item)
{
    bool has_extras = (item->ttl_ms | item->lease | item->owner.bytes) != 0;
    return has_extras ? sizeof(struct extras) + item->owner.bytes : 0;
}

static void put_extras(uint8_t *to, const struct kv_item *item)
{
    const struct extras extras = {item->ttl_ms, lease_or_deadline_of(item),
                                  item->owner.bytes};
    (void)store_view(store_view(to, view_of(&extras, sizeof extras)), item->owner);
}

static struct numbers numbers_of(const struct history_change *change)
{
    const struct kv_item *old = change->old;
    return (struct numbers){old->created_revision,
                            old->version > 0 ? old->modified_revision
                                             : change->deleted_revision,
                            old->version};
}

static inline struct header header_of(const struct history_change *change)
{
    const struct numbers old = numbers_of(change);
    const uint64_t created_age =
        old.created == 0 ? 0 : change->revision + 1 - old.created;
    const uint64_t modified_age =
        old.modified == 0 ? 0 : change->revision + 1 - old.modified;
    return (struct header){
        .revision = change->revision,
        .time_ms = change->time_ms & 0xffffffffffff,
        .key_bytes = (uint16_t)change->item->key.bytes,
        .created_age = (uint32_t)created_age,
        .modified_age = (uint32_t)modified_age,
        .version = (uint32_t)old.version,
        .old_value_bytes = change->old->value.bytes & 0xffffff,
        .value_bytes = change->item->value.bytes & 0xffffff,
        .reason = change->reason & 3U,
        .deleted_reason = change->deleted_reason & 3U,
        .is_wide = (created_age | modified_age | old.version) > UINT32_MAX,
        .has_ttl = change->item->ttl_ms != 0,
        .has_old_extras = extras_bytes(change->old) > 0,
        .has_authors = change->item->author != nullptr || change->old->author != nullptr,
        .is_erased = change->is_old_value_erased,
        .is_restored = change->is_restored,
    };
}

static inline struct header *add_record(struct history *history,
                                        const struct header *header,
                                        const struct history_change *change)
{
    const size_t bytes = align_record(
        extras_offset(header) + (header->has_own_extras ? extras_bytes(change->old) : 0));
    struct header *added = fifo_push(&history->records, bytes);
    uint8_t *record = (uint8_t *)added;
    *added = *header;
    if (header->is_key_apart) {
        history->apart_bytes += header->key_bytes;
    } else {
        memcpy(added + 1, change->item->key.data, header->key_bytes);
    }
    if (header->is_wide) {
        const struct numbers numbers = numbers_of(change);
        memcpy(record + numbers_offset(header), &numbers, sizeof numbers);
    }
    if (header->has_ttl) {
        memcpy(record + ttl_offset(header), &change->item->ttl_ms, sizeof(uint64_t));
    }
    if (header->has_authors) {
        const struct author_pair authors = {author_hold(change->item->author),
                                            author_hold(change->old->author)};
        memcpy(record + authors_offset(header), &authors, sizeof authors);
    }
    if (header->has_own_extras) {
        put_extras(record + extras_offset(header), change->old);
    }
    history->used_bytes += record_cost(header, bytes);
    history->change_bytes += record_cost(header, bytes) + header->value_bytes;
    add_header(history, added);
    return added;
}

static bool should_take(const struct history *history,
                        const struct history_change *change)
{
    const uint64_t bytes = history_last_bytes(history);
    return change->old->key.bytes + change->old->value.bytes >= TAKEN_BYTES_MIN &&
           change->old_item != nullptr &&
           (bytes > COPIED_BYTES_MAX || bytes > history->limits.bytes_max / 4);
}

static void
take_old_item(struct history *history, struct header *header, struct item *item)
{
    const size_t bytes = sizeof *item + header->old_value_bytes;
    header->place = VALUE_IN_ITEM;
    header->old = item;
    header->has_own_extras = header->has_old_extras;
    header->is_key_apart = header->key_bytes >= TAKEN_KEY_BYTES_MIN;
    history->used_bytes += bytes;
    history->apart_bytes += bytes;
}

static void
copy_old_value(struct history *history, struct header *header, const struct kv_item *old)
{
    const size_t bytes = old->value.bytes + extras_bytes(old);
    if (header->is_spared) {
        header->place = VALUE_IN_HEAP;
        header->old = alloc_bytes(bytes);
        history->apart_bytes += bytes;
    } else {
        header->place = VALUE_IN_FIFO;
        header->old = fifo_push(&history->values, bytes);
    }
    uint8_t *end = store_view(header->old, old->value);
    if (header->has_old_extras) {
        put_extras(end, old);
    }
    history->used_bytes += bytes;
}

/* Returns the bytes copied. */
static size_t place_old_value(struct history *history,
                              struct header *header,
                              const struct history_change *change)
{
    const size_t bytes = change->old->value.bytes + extras_bytes(change->old);
    const bool is_lost = change->revision <= history->lost_revision;
    if (is_lost && (bytes == 0 || change->old->modified_revision <= history->floor)) {
        return 0;
    }
    header->is_spared = is_lost;
    history->spared_count += is_lost ? 1 : 0;
    if (should_take(history, change)) {
        take_old_item(history, header, change->old_item);
        return 0;
    }
    if (bytes > 0) {
        copy_old_value(history, header, change->old);
    }
    return bytes;
}

struct history_appended history_append(struct history *history,
                                       const struct history_change *change)
{
    const struct chain chain = find_chain(history, change);
    struct header header = header_of(change);
    const struct history_need need = {.revision = change->revision,
                                      .time_ms = change->time_ms,
                                      .record_bytes = extras_offset(&header) + SLOT_BYTES,
                                      .value_bytes = change->item->value.bytes,
                                      .old_bytes = change->old->value.bytes +
                                                   extras_bytes(change->old)};
    if (change->revision != history->last_revision) {
        history->last_revision = change->revision;
        history->revision_start_bytes = history->appended_bytes;
    }
    history->last_ms = change->time_ms;
    history->appended_bytes += need.record_bytes + need.old_bytes;
    uint64_t work = history_make_room(history, &need);
    if (change->revision <= history->floor) { // a part of a revision is of no use
        (void)add_record(history, &(struct header){.revision = change->revision}, change);
        history->first = history->end;
        return (struct history_appended){.work = work};
    }
    size_t bytes = need.record_bytes;
    if (change->is_old_value_lost) {
        history->lost_revision = change->revision;
        header.has_old_extras = true; // so the value does not count as empty
    } else {
        bytes += place_old_value(history, &header, change);
    }
    struct header *added = add_record(history, &header, change);
    // Making room may have dropped the put, and freed its block.
    if (chain.bucket != nullptr && change->old->modified_revision > history->floor) {
        added->next = *chain.bucket;
        *chain.bucket = (uint32_t)(history->end - chain.first);
    }
    return (struct history_appended){.work = work + bytes / WORK_COPIED_BYTES,
                                     .takes_old_item = header.place == VALUE_IN_ITEM};
}

void history_move_item(struct history *history, uint64_t position, struct item *item)
{
    struct header *header = header_at(history, position);
    CHECK(header->place == VALUE_IN_ITEM);
    header->old = item;
}

/* ---- reading ------------------------------------------------------------------------- */

static const struct header *get_header(const struct history *history, uint64_t position)
{
    CHECK(position >= history->first);
    return header_at(history, position);
}

uint64_t history_revision(const struct history *history, uint64_t position)
{
    return get_header(history, position)->revision;
}

struct cs_view history_key(const struct history *history, uint64_t position)
{
    return header_key(get_header(history, position));
}

uint64_t history_find_after(const struct history *history, uint64_t revision)
{
    uint64_t low = history->first;
    uint64_t high = history->end;
    CHECK(revision >= history->floor);
    while (low < high && revision < history->last_revision) {
        uint64_t middle = low + (high - low) / 2;
        if (history_revision(history, middle) > revision) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return high;
}

/* Every other revision has a record, or is the end of a jump and so precedes one. */
bool history_is_skipped(const struct history *history, uint64_t revision)
{
    if (revision <= history->floor || revision >= history->jump_end) {
        return false;
    }
    const uint64_t position = history_find_after(history, revision - 1);
    return position == history->end || history_revision(history, position) > revision + 1;
}

uint64_t history_oldest_readable(const struct history *history)
{
    return history->lost_revision > history->floor ? history->lost_revision
                                                   : history->floor;
}

uint64_t history_bytes(const struct history *history)
{
    return history->records.bytes + history->values.bytes + history->blocks.bytes +
           history->apart_bytes + revision_view_index_bytes(history->index);
}

/* Fills in the value, the TTL, the deadline, the lease and the owner. False: they are lost. */
static bool read_old_value(const struct header *header, struct kv_item *item)
{
    if (header->place == VALUE_NOWHERE) {
        return header->old_value_bytes == 0 && !header->has_old_extras;
    }
    item->value = header->place == VALUE_IN_ITEM
                      ? item_value(header->old)
                      : view_of(header->old, header->old_value_bytes);
    if (header->has_old_extras) {
        const uint8_t *at = header->has_own_extras
                                ? (const uint8_t *)header + extras_offset(header)
                                : item->value.data + item->value.bytes;
        struct extras extras;
        memcpy(&extras, at, sizeof extras);
        item->ttl_ms = extras.ttl_ms;
        set_lease_or_deadline(item, extras.lease_or_deadline);
        item->owner = view_of(at + sizeof extras, extras.owner_bytes);
    }
    return true;
}

struct history_record history_read_old(const struct history *history, uint64_t position)
{
    const struct header *header = get_header(history, position);
    const struct numbers old = header_numbers(header);
    const struct author_pair authors = header_authors(header);
    struct history_record record = {
        .revision = header->revision,
        .time_ms = header->time_ms,
        .reason = (enum change_reason)header->reason,
        .is_restored = header->is_restored,
        .item = {.key = header_key(header), .author = authors.of_change}};
    if (record.reason == REASON_WRITTEN) {
        record.item.value.bytes = header->value_bytes;
        record.item.created_revision = old.version > 0 ? old.created : header->revision;
        record.item.modified_revision = header->revision;
        record.item.version = old.version + 1;
    }
    if (header->has_ttl) {
        memcpy(&record.item.ttl_ms, (const uint8_t *)header + ttl_offset(header),
               sizeof(uint64_t));
    }
    if (old.version == 0) {
        record.deleted_revision = old.modified;
        record.deleted_reason = (enum change_reason)header->deleted_reason;
        return record;
    }
    record.old = (struct kv_item){.key = record.item.key,
                                  .created_revision = old.created,
                                  .modified_revision = old.modified,
                                  .version = old.version,
                                  .author = authors.of_old_item};
    record.is_old_value_lost = !read_old_value(header, &record.old);
    if (!record.is_old_value_lost && header_is_erased(history, header)) {
        record.old.value = view_of(nullptr, 0);
        record.is_old_value_lost = record.is_old_value_erased = true;
    }
    return record;
}

/* A renewal changes the TTL without a record, so each record has its own. */
struct history_record history_read(const struct history *history, uint64_t position)
{
    struct history_record record = history_read_old(history, position);
    if (record.reason != REASON_WRITTEN) {
        return record;
    }
    const struct header *later =
        history_find_successor(history, header_at(history, position));
    struct kv_item written = {};
    if (later != nullptr) {
        bool is_there = read_old_value(later, &written);
        CHECK(is_there);
        record.is_value_erased = header_is_erased(history, later);
    } else {
        const struct item *item =
            hash_index_find(&history->items->index, record.item.key);
        CHECK(item != nullptr && item->modified_revision == record.revision);
        written = item_view(item);
    }
    record.item.value = record.is_value_erased ? view_of(nullptr, 0) : written.value;
    record.item.lease = written.lease;
    record.item.owner = written.owner;
    return record;
}
