#include "engine/kv/history/history_pack.h"

#include "engine/kv/history/history_store.h"
#include "engine/kv/state.h"

enum {
    REVISION,
    TIME,
    TTL,
    OLD_CREATED,
    OLD_MODIFIED,
    OLD_VERSION,
    OLD_TTL,
    OLD_LEASE_OR_DEADLINE,
    WORDS
};
enum { KEY, VALUE, OLD_VALUE, OLD_OWNER, SIZES };
enum {
    SIZES_AT = 8 * WORDS,
    REASON_AT = SIZES_AT + 4 * SIZES,
    DELETED_REASON_AT,
    IS_LOST_AT,
    FIXED_BYTES,
};
enum {
    IS_RESTORED = 32,
    HAS_AUTHORS = 64,
    HAS_DEADLINE = 128
}; // in the byte of the reason
enum { IS_CHILD_AT = 4, AUTHOR_HEAD_BYTES };
enum { LOST = 1, ERASED = 2 }; // at IS_LOST_AT

static bool has_authors(const struct history_record *record)
{
    return record->item.author != nullptr || record->old.author != nullptr;
}

static size_t packed_bytes(const struct history_record *record)
{
    return FIXED_BYTES + record->item.key.bytes + record->old.value.bytes +
           record->old.owner.bytes + (has_authors(record) ? 2 * AUTHOR_HEAD_BYTES : 0) +
           author_name(record->item.author).bytes + author_name(record->old.author).bytes;
}

struct history_span history_span_between(const struct history *history,
                                         uint64_t first,
                                         uint64_t end,
                                         size_t bytes)
{
    struct history_span span = {.first = end, .end = end};
    while (span.first > first && span.bytes < bytes) {
        const struct history_record record = history_read_old(history, --span.first);
        span.bytes += packed_bytes(&record);
    }
    span.floor = span.first > history->first ? history_revision(history, span.first - 1)
                                             : history->floor;
    return span;
}

static uint8_t *pack_author(const struct author *author, uint8_t *to)
{
    store_u32(to, (uint32_t)author_name(author).bytes);
    to[IS_CHILD_AT] = author != nullptr && author->team != author;
    return store_view(to + AUTHOR_HEAD_BYTES, author_name(author));
}

static uint8_t *pack_record(const struct history_record *record, uint8_t *to)
{
    const struct kv_item *item = &record->item;
    const struct kv_item *old = &record->old;
    const uint64_t words[WORDS] = {record->revision,
                                   record->time_ms,
                                   item->ttl_ms,
                                   old->created_revision,
                                   old->version > 0 ? old->modified_revision
                                                    : record->deleted_revision,
                                   old->version,
                                   old->ttl_ms,
                                   lease_or_deadline_of(old)};
    const size_t sizes[SIZES] = {item->key.bytes, item->value.bytes, old->value.bytes,
                                 old->owner.bytes};
    for (size_t i = 0; i < WORDS; i++) {
        store_u64(to + 8 * i, words[i]);
    }
    for (size_t i = 0; i < SIZES; i++) {
        store_u32(to + SIZES_AT + 4 * i, (uint32_t)sizes[i]);
    }
    to[REASON_AT] = (uint8_t)(record->reason | (old->deadline_ms > 0 ? HAS_DEADLINE : 0) |
                              (has_authors(record) ? HAS_AUTHORS : 0) |
                              (record->is_restored ? IS_RESTORED : 0));
    to[DELETED_REASON_AT] = (uint8_t)record->deleted_reason;
    to[IS_LOST_AT] = record->is_old_value_erased ? ERASED
                     : record->is_old_value_lost ? LOST
                                                 : 0;
    to = store_view(store_view(store_view(to + FIXED_BYTES, item->key), old->value),
                    old->owner);
    return has_authors(record) ? pack_author(old->author, pack_author(item->author, to))
                               : to;
}

void history_pack(const struct history *history,
                  const struct history_span *span,
                  uint8_t *to)
{
    for (uint64_t position = span->first; position < span->end; position++) {
        const struct history_record record = history_read_old(history, position);
        to = pack_record(&record, to);
    }
}

/* ---- unpacking ---- */

static struct cs_view take_view(struct cs_view *rest, size_t bytes)
{
    const struct cs_view view = view_of(rest->data, bytes);
    *rest = view_of(rest->data + bytes, rest->bytes - bytes);
    return view;
}

static bool take_record(struct cs_view *rest, struct history_record *out)
{
    uint64_t words[WORDS];
    size_t sizes[SIZES];
    if (rest->bytes < FIXED_BYTES) {
        return false;
    }
    const uint8_t *at = take_view(rest, FIXED_BYTES).data;
    const uint8_t reason = at[REASON_AT] % IS_RESTORED;
    for (size_t i = 0; i < WORDS; i++) {
        words[i] = load_u64(at + 8 * i);
    }
    for (size_t i = 0; i < SIZES; i++) {
        sizes[i] = load_u32(at + SIZES_AT + 4 * i);
    }
    if (sizes[KEY] == 0 || sizes[KEY] > LIMIT_KEY_BYTES ||
        sizes[OLD_OWNER] > LIMIT_KEY_BYTES || sizes[VALUE] > LIMIT_VALUE_BYTES ||
        sizes[OLD_VALUE] > LIMIT_VALUE_BYTES ||
        sizes[KEY] + sizes[OLD_VALUE] + sizes[OLD_OWNER] > rest->bytes ||
        reason >= CHANGE_REASONS || at[DELETED_REASON_AT] >= CHANGE_REASONS) {
        return false;
    }
    *out = (struct history_record){
        .revision = words[REVISION],
        .time_ms = words[TIME],
        .reason = (enum change_reason)reason,
        .is_restored = (at[REASON_AT] & IS_RESTORED) != 0,
        .item = {.key = take_view(rest, sizes[KEY]),
                 .value.bytes = sizes[VALUE],
                 .ttl_ms = words[TTL]},
    };
    if (words[OLD_VERSION] == 0) {
        out->deleted_revision = words[OLD_MODIFIED];
        out->deleted_reason = (enum change_reason)at[DELETED_REASON_AT];
        return out->reason == REASON_WRITTEN && out->deleted_revision <= out->revision;
    }
    out->old = (struct kv_item){.key = out->item.key,
                                .value = take_view(rest, sizes[OLD_VALUE]),
                                .created_revision = words[OLD_CREATED],
                                .modified_revision = words[OLD_MODIFIED],
                                .version = words[OLD_VERSION],
                                .ttl_ms = words[OLD_TTL]};
    set_lease_or_deadline(&out->old, words[OLD_LEASE_OR_DEADLINE]);
    out->is_old_value_lost = at[IS_LOST_AT] != 0;
    out->is_old_value_erased = at[IS_LOST_AT] == ERASED;
    out->old.owner = take_view(rest, sizes[OLD_OWNER]);
    return words[OLD_CREATED] > 0 && words[OLD_CREATED] <= words[OLD_MODIFIED] &&
           words[OLD_MODIFIED] <= out->revision;
}

/* The caller releases *out_author. */
static bool
take_author(struct authors *authors, struct cs_view *rest, struct author **out_author)
{
    if (rest->bytes < AUTHOR_HEAD_BYTES ||
        load_u32(rest->data) > rest->bytes - AUTHOR_HEAD_BYTES) {
        return false;
    }
    const uint8_t *head = take_view(rest, AUTHOR_HEAD_BYTES).data;
    const struct cs_view name = take_view(rest, load_u32(head));
    *out_author = authors_take(authors, name, head[IS_CHILD_AT] != 0);
    return *out_author != nullptr || name.bytes == 0;
}

static void append(struct history *history, const struct history_record *record)
{
    const struct history_change change = {
        .revision = record->revision,
        .time_ms = record->time_ms,
        .item = &record->item,
        .old = &record->old,
        .deleted_revision = record->deleted_revision,
        .is_old_value_lost = record->is_old_value_lost && !record->is_old_value_erased,
        .is_old_value_erased = record->is_old_value_erased,
        .is_restored = record->is_restored,
        .reason = record->reason,
        .deleted_reason = record->deleted_reason};
    if (record->revision > history->floor) {
        (void)history_append(history, &change);
    }
}

void history_unpack_begin(struct kv *kv, uint64_t floor)
{
    history_forget(&kv->history, floor);
}

bool history_unpack(struct kv *kv,
                    struct cs_view records,
                    uint64_t floor,
                    uint64_t last_revision)
{
    uint64_t revision = floor;
    struct history_record record;
    while (records.bytes > 0) {
        const bool has_names =
            records.bytes > REASON_AT && (records.data[REASON_AT] & HAS_AUTHORS) != 0;
        if (!take_record(&records, &record) || record.revision < revision ||
            record.revision > last_revision) {
            return false;
        }
        if (record.revision > revision + 1) {
            kv->history.jump_end = record.revision - 1;
        }
        revision = record.revision;
        const bool is_whole =
            !has_names ||
            (take_author(&kv->items.authors, &records, &record.item.author) &&
             take_author(&kv->items.authors, &records, &record.old.author));
        if (is_whole) {
            append(&kv->history, &record);
        }
        author_release(record.item.author);
        author_release(record.old.author);
        if (!is_whole) {
            return false;
        }
    }
    if (last_revision > revision) { // no write has followed the jump
        kv->history.jump_end = last_revision;
    }
    return true;
}

/* True if history_read() will find the new value of the record. */
static bool has_new_value(const struct kv *kv, uint64_t position)
{
    const struct history *history = &kv->history;
    const struct history_record record = history_read_old(history, position);
    struct kv_item next = {};
    if (record.reason != REASON_WRITTEN) {
        return true;
    }
    const struct header *later =
        history_find_successor(history, header_at(history, position));
    if (later != nullptr) {
        return (later->is_erased || later->old_value_bytes == record.item.value.bytes) &&
               (later->place != VALUE_NOWHERE ||
                (later->old_value_bytes == 0 && !later->has_old_extras));
    }
    return kv_get(kv, record.item.key, &next) == CS_OK &&
           next.modified_revision == record.revision &&
           next.version == record.item.version &&
           next.value.bytes == record.item.value.bytes;
}

bool history_unpack_end(const struct kv *kv)
{
    for (uint64_t position = kv->history.first; position < kv->history.end; position++) {
        if (!has_new_value(kv, position)) {
            return false;
        }
    }
    return true;
}
