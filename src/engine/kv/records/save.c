/*
 * A save scans the items in key order. Each item that existed at its start is appended once: by the
 * scan, or by the first write that changes it before the scan arrives (copy on write). An item
 * whose modified_revision is above the start revision is new or appended already. So items need no
 * mark, and an abandoned save leaves nothing to clean up.
 *
 * A renewal changes an item without a new revision, so it stores the number of the save in the
 * item. Saving an item in advance does the same. The leases are scanned before the items, by id,
 * and all use that mark. The stored responses come before the leases, and keep their own place.
 */
#include "engine/kv/records/save.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/limits.h"
#include "engine/kv/records/record.h"
#include "engine/kv/state.h"

#include <stdlib.h>

struct save {
    struct cs_buffer *out;
    struct author_numbers authors;
    uint64_t revision;          // at the start
    struct cs_buffer kept;      // records made at the start, and then stored responses
    size_t kept_at;             // those before this offset are in `out`
    struct cs_buffer deletions; // also made at the start; they follow the responses
    struct cs_digest kept_sum;  // digests at the start, minus those in `out`
    struct cs_digest item_sum;  // likewise
    struct cs_digest lease_sum; // likewise
    uint64_t lease_id;          // the scan has passed this lease and all before it
    size_t key_bytes;           // the scan has passed this key and all before it
    uint8_t key[LIMIT_KEY_BYTES];
};

void kv_save_begin(struct kv *kv, struct cs_buffer *out)
{
    CHECK(kv->save == nullptr);
    struct save *save = alloc_zeroed(1, sizeof(*save));
    save->out = out;
    save->authors = (struct author_numbers){.out = out, .save = ++kv->save_count};
    uint64_t totals[KV_TOTALS];
    state_count(kv, totals);
    kv_record_put_words(out, KV_RECORD_TOTALS, totals, KV_TOTALS);
    save->revision = kv->revision;
    save->item_sum = kv->items.sum;
    save->lease_sum = kv->items.leases.sum;
    save->kept_sum = sessions_sum(&kv->sessions);
    digest_add(&save->kept_sum, kv->idempotency.sum);
    digest_add(&save->kept_sum, kv->users.sum);
    digest_add(&save->kept_sum, kv->accounts.sum);
    // This comes first: loading checks the other records against it. Only old logs lack it.
    if (kv->level > LEVEL_FIRST) {
        const uint64_t level = kv->level;
        kv_record_put_words(&save->kept, KV_RECORD_LATER, &level, 1);
    }
    users_save(&kv->users, &save->kept);
    accounts_save(&kv->accounts, &save->kept);
    urls_save(&kv->urls, &save->kept);
    member_table_save(&kv->members, &save->kept);
    if (kv->compacted_revisions > 0) {
        const uint64_t mark[] = {KV_LATER_MARK, kv_compaction_mark(kv)};
        kv_record_put_words(&save->kept, KV_RECORD_LATER, mark, 2);
    }
    if (kv->erased_slot > 0) {
        const uint64_t erased[] = {KV_LATER_ERASED, kv->erased_slot, kv->erased_mark};
        kv_record_put_words(&save->kept, KV_RECORD_LATER, erased, 3);
    }
    sessions_save(&kv->sessions, &save->kept);
    if (kv->level >= LEVEL_FIRST) { // false only before any level, or in old logs
        deletions_save(&kv->deletions, &save->authors, &save->deletions);
        kv_record_put_words(&save->deletions, KV_RECORD_TXNS, &kv->deletions.forgotten,
                            1);
    }
    idempotency_save_begin(&kv->idempotency, &save->kept);
    kv->save = save;
}

/* The digest is computed from the bytes in `out`, not from those in the table. */
static void append_item(struct save *save, const struct item *item)
{
    struct kv_item view = item_view(item);
    view.author_number = author_save(view.author, &save->authors);
    size_t at = save->out->bytes;
    kv_record_put_item(save->out, &view);
    struct cs_view rest = view_of(save->out->data + at, save->out->bytes - at);
    struct state_record record = {};
    CHECK(state_record_take(&rest, &record));
    CHECK(kv_record_take_item(&record, &view));
    view.author = item_author(item);
    digest_subtract(&save->item_sum, item_digest(&view));
}

/* False: the item is new, or it has changed since the start and is in `out` already. */
static bool is_unsaved(const struct kv *kv, const struct item *item)
{
    bool is_renewed = item_has_expiry_space(item) &&
                      ((const struct expiry *)item - 1)->saved == kv->save_count;
    return item->modified_revision <= kv->save->revision && !is_renewed;
}

void save_before_change(const struct kv *kv, const struct item *item)
{
    struct save *save = kv->save;
    if (save == nullptr || !is_unsaved(kv, item)) {
        return;
    }
    if (view_compare(item_key(item), view_of(save->key, save->key_bytes)) > 0) {
        append_item(save, item);
    }
}

size_t save_ahead(const struct kv *kv, struct item *item)
{
    size_t before = kv->save->out->bytes;
    if (item_has_expiry_space(item)) {
        save_before_change(kv, item);
        ((struct expiry *)item - 1)->saved = kv->save_count;
    }
    return kv->save->out->bytes - before;
}

void save_lease(const struct kv *kv, struct lease *lease)
{
    if (kv->save != nullptr && lease->saved != (uint32_t)kv->save_count) {
        lease->saved = (uint32_t)kv->save_count;
        const uint32_t author = author_save(lease->terms.author, &kv->save->authors);
        kv_record_put_lease(kv->save->out, &lease->terms, author);
        digest_subtract(&kv->save->lease_sum, lease_digest(&lease->terms));
    }
}

/* Appends one record and returns its size. */
static size_t append_kept(struct save *save)
{
    const struct cs_view left =
        view_of(save->kept.data + save->kept_at, save->kept.bytes - save->kept_at);
    struct cs_view rest = left;
    struct state_record record = {};
    CHECK(state_record_take(&rest, &record));
    size_t bytes = left.bytes - rest.bytes;
    buffer_append(save->out, left.data, bytes);
    if (record.type == KV_RECORD_SESSION) {
        digest_subtract(&save->kept_sum, sessions_digest_record(record.fields));
    } else if (record.type == KV_RECORD_RESPONSE) {
        digest_subtract(&save->kept_sum, idempotency_digest_record(record.fields));
    } else if (record.type == KV_RECORD_LATER) {
        digest_subtract(&save->kept_sum, users_digest_record(record.fields));
        digest_subtract(&save->kept_sum, accounts_digest_record(record.fields));
    }
    save->kept_at += bytes;
    if (rest.bytes == 0) {
        save->kept_at = save->kept.bytes = 0;
    }
    return bytes;
}

/* Scans about `bytes` more. True: no item is left. */
static bool append_items(struct kv *kv, size_t bytes)
{
    struct save *save = kv->save;
    struct item *last = nullptr;
    struct item *item = items_find_after(&kv->items, view_of(save->key, save->key_bytes));
    for (size_t seen_bytes = 0; item != nullptr && seen_bytes < bytes;) {
        seen_bytes += ITEM_HEAD_BYTES; // skipped items take time too
        if (is_unsaved(kv, item)) {
            append_item(save, item);
            seen_bytes += (size_t)item->key_bytes + item->value_bytes;
        }
        last = item;
        item = items_next(item);
    }
    if (last != nullptr) {
        save->key_bytes = last->key_bytes;
        memcpy(save->key, last->bytes, last->key_bytes);
    }
    return item == nullptr;
}

static bool is_zero(struct cs_digest digest)
{
    return digest.high == 0 && digest.low == 0;
}

/* False: no record is left before the leases. */
static bool refill_kept(struct kv *kv)
{
    struct save *save = kv->save;
    if (save->kept.bytes == 0 && !idempotency_save_next(&kv->idempotency)) {
        buffer_fini(&save->kept);
        save->kept = save->deletions;
        save->deletions = (struct cs_buffer){};
    }
    return save->kept.bytes > 0;
}

enum kv_save_step kv_save_next(struct kv *kv, size_t bytes)
{
    struct save *save = kv->save;
    CHECK(save != nullptr);
    size_t done_bytes = 0;
    while (done_bytes < bytes && refill_kept(kv)) {
        done_bytes += append_kept(save);
    }
    struct lease *lease = nullptr;
    while (done_bytes < bytes &&
           (lease = leases_find_after(&kv->items.leases, save->lease_id)) != nullptr) {
        save_lease(kv, lease);
        save->lease_id = lease->terms.id;
        done_bytes += sizeof *lease; // more than its record, for the search
    }
    if (done_bytes >= bytes || !append_items(kv, bytes - done_bytes)) {
        return KV_SAVE_MORE;
    }
    bool is_valid = is_zero(save->item_sum) && is_zero(save->lease_sum) &&
                    is_zero(save->kept_sum) && !save->authors.is_corrupted;
    kv_save_abandon(kv);
    return is_valid ? KV_SAVE_DONE : KV_SAVE_DAMAGED;
}

bool kv_is_saving(const struct kv *kv)
{
    return kv->save != nullptr;
}

void kv_save_abandon(struct kv *kv)
{
    if (kv->save != nullptr) {
        idempotency_save_end(&kv->idempotency);
        buffer_fini(&kv->save->kept);
        buffer_fini(&kv->save->deletions);
        free(kv->save);
        kv->save = nullptr;
    }
}
