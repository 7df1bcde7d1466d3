#include "engine/kv/state.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/work.h"
#include "engine/kv/erasure.h"
#include "engine/kv/pace.h"
#include "engine/kv/store/list_page.h"

static const struct kv_item NO_ITEM = {};

bool state_decode(const struct kv *kv,
                  const struct command *command,
                  struct branches *out_branches)
{
    static const struct branch_size SINGLE = {.operation_count = 1};
    const char *reason = nullptr;
    if (command->op.number == OP_TXN) {
        return branches_unpack(command->branches, &kv->scratch->storage, out_branches,
                               &reason);
    }
    *out_branches = (struct branches){.count = 1,
                                      .sizes = &SINGLE,
                                      .operations = &command->op,
                                      .total = SINGLE};
    return true;
}

/* Counts one change that copies, hashes or frees this many bytes. */
static void count_work(struct kv *kv, size_t bytes)
{
    kv->work += WORK_OF_STEP + bytes / WORK_COPIED_BYTES;
}

/* Call it before the change, as the old item must be intact. */
static void remember(struct kv *kv, struct history_change *change)
{
    change->time_ms = kv->time_ms;
    if (!LIST_EMPTY(&kv->scratch->scans)) {
        kv->work += page_note_change(kv, change->old);
    }
    const struct history_appended appended = history_append(&kv->history, change);
    kv->work += appended.work;
    kv->items.kept = appended.takes_old_item ? change->old_item : nullptr;
    kv->items.kept_tag = kv->history.end - 1;
}

static inline void
notify(const struct kv *kv, struct kv_item item, enum change_reason reason)
{
    if (kv->changed != nullptr) {
        const struct kv_change change = {.revision = kv->revision,
                                         .reason = reason,
                                         .item = item,
                                         .position = kv->history.end - 1};
        kv->changed(kv->changed_context, &change);
    }
}

static struct item *overwrite(struct kv *kv, struct item *item, const struct kv_item *to)
{
    save_before_change(kv, item);
    bool is_plain = !item->has_expiry && !item_needs_expiry(to) &&
                    kv->items.kept == nullptr && item_author(item) == to->author;
    return is_plain ? items_update(&kv->items, item, to->value, to->modified_revision)
                    : items_replace(&kv->items, item, to);
}

struct item *state_put(struct kv *kv, struct item *item, const struct kv_item *to)
{
    count_work(kv, to->key.bytes + to->value.bytes +
                       (item == nullptr ? 0 : item->value_bytes));
    if (item == nullptr) {
        struct history_change change = {.revision = kv->revision,
                                        .item = to,
                                        .old = &NO_ITEM};
        change.is_restored = to->ttl_ms > 0 && to->deadline_ms < kv->time_ms + to->ttl_ms;
        change.deleted_revision =
            deletions_drop(&kv->deletions, to->key, &change.deleted_reason);
        remember(kv, &change);
        item = items_create(&kv->items, to);
    } else {
        const struct kv_item old = item_view(item);
        remember(kv, &(struct history_change){.revision = kv->revision,
                                              .item = to,
                                              .old = &old,
                                              .old_item = item});
        item = overwrite(kv, item, to);
    }
    kv->counts.puts++;
    notify(kv, item_view(item), REASON_WRITTEN);
    return item;
}

struct item *state_renew(struct kv *kv, struct item *item, const struct kv_item *to)
{
    save_before_change(kv, item);
    uintptr_t place = (uintptr_t)item;
    item = items_renew(&kv->items, item, to);
    count_work(kv, to->key.bytes + ((uintptr_t)item == place ? 0 : to->value.bytes));
    struct expiry *expiry = item_expiry(item);
    CHECK(expiry != nullptr);
    // The revision does not show the scan that this item is saved already.
    expiry->saved = kv->save == nullptr ? 0 : kv->save_count;
    return item;
}

static void free_item(struct kv *kv, struct item *item, enum change_reason reason)
{
    enum { TOMBSTONE_COMPARISONS = 10 };
    const struct kv_item deleted = {.key = item_key(item), .author = kv->author};
    const struct kv_item old = item_view(item);
    count_work(kv, (size_t)item->key_bytes + item->value_bytes);
    kv->work += TOMBSTONE_COMPARISONS * visits_of_long_key(item->key_bytes);
    save_before_change(kv, item);
    kv->work += kv->save == nullptr ? 0 : item->value_bytes / WORK_SAVED_BYTES;
    remember(kv, &(struct history_change){.revision = kv->revision,
                                          .reason = reason,
                                          .item = &deleted,
                                          .old = &old,
                                          .old_item = item});
    deletions_add(&kv->deletions, &deleted, kv->revision, reason);
    kv->counts.deletes++;
    notify(kv, deleted, reason);
    items_remove(&kv->items, item);
}

/* Keeps the names of a command's first owned keys, for the audit. */
static void note_owned(struct kv *kv, struct cs_view key)
{
    enum { NAMES_BYTES_MAX = 64 * 1024 };
    struct cs_buffer *names = &kv->scratch->owned_keys;
    const uint32_t bytes = (uint32_t)key.bytes;
    names->bytes = kv->effect.owned_keys.bytes;
    if (kv->effect.owned_count++ < LIMIT_CASE_PARTS && names->bytes < NAMES_BYTES_MAX) {
        buffer_append(names, &bytes, sizeof bytes);
        buffer_append(names, key.data, key.bytes);
        kv->effect.owned_keys = view_of_buffer(names);
    }
}

void state_remove(struct kv *kv, struct item *item, enum change_reason reason)
{
    kv->effect.deleted_count++;
    if (reason == REASON_OWNER_DELETED) {
        note_owned(kv, item_key(item));
    }
    expiries_note_deleted(&kv->items.expiries, item_key(item));
    if (kv->work < kv->mark_at_work) {
        free_item(kv, item, reason);
        return;
    }
    items_mark(&kv->items, item, reason);
    buffer_append(&kv->marked, (const void *)&item, sizeof(struct item *));
}

static uint64_t remove_all_of(struct kv *kv, struct owner *owner)
{
    uint64_t count = 0;
    struct expiry *next = LIST_FIRST(&owner->owned);
    while (next != nullptr) { // freeing the last one frees the owner
        struct item *item = item_of_expiry(next);
        next = LIST_NEXT(next, owned);
        if (!item_is_marked(item)) {
            state_remove(kv, item, REASON_OWNER_DELETED);
            count++;
        }
    }
    return count;
}

bool state_remove_next_owned(struct kv *kv, uint64_t *count)
{
    struct owner *owner = expiries_take_deleted(&kv->items.expiries);
    // The same request may have created it again.
    if (owner != nullptr && items_find(&kv->items, owner_key(owner)) == nullptr) {
        *count += remove_all_of(kv, owner);
    }
    return owner != nullptr;
}

/* An owned lock joins the queue of owners when it is deleted, so its marker follows (K19). */
uint64_t state_remove_owned(struct kv *kv)
{
    uint64_t count = 0;
    while (state_remove_next_owned(kv, &count)) {
    }
    return count;
}

static void drop_lease(struct kv *kv, struct lease *lease)
{
    save_lease(kv, lease);
    leases_remove(&kv->items.leases, lease);
    kv->work += WORK_OF_STEP;
}

void state_end_lease(struct kv *kv, struct lease *lease)
{
    CHECK(kv->ending == 0); // so many keys end the expiry of a slot
    if (lease->key_count > LIMIT_CLEARED_KEYS && kv->mark_at_work != UINT64_MAX) {
        kv->effect.deleted_count += lease->key_count;
        kv->effect.owned_count += lease->key_count;
        kv->ending = lease->terms.id; // even marking them would take too long
        return;
    }
    struct item *next = lease_find_key_after(lease, view_of(nullptr, 0));
    while (next != nullptr) {
        struct item *item = next;
        next = lease_next_key(item);
        state_remove(kv, item, REASON_OWNER_DELETED);
    }
    drop_lease(kv, lease);
}

/* A key with a lease owns no keys (N1). */
static void continue_ending(struct kv *kv, uint64_t until_work)
{
    struct lease *lease = leases_find(&kv->items.leases, kv->ending);
    struct item *next = lease_find_key_after(lease, view_of(nullptr, 0));
    while (next != nullptr && kv->work <= until_work) {
        struct item *item = next;
        next = lease_next_key(item);
        free_item(kv, item, REASON_OWNER_DELETED);
    }
    if (next == nullptr) {
        drop_lease(kv, lease);
        kv->ending = 0;
    }
}

/* ---- pace.h -------------------------------------------------------------------------- */

uint64_t kv_work(const struct kv *kv)
{
    return kv->work + kv->scratch->work;
}

void kv_mark_after(struct kv *kv, uint64_t work)
{
    CHECK(kv_marked_count(kv) == 0);
    kv->mark_at_work = kv->work + work;
}

uint64_t kv_marked_count(const struct kv *kv)
{
    return (kv->marked.bytes - kv->swept_bytes) / sizeof(struct item *);
}

bool kv_is_applying(const struct kv *kv)
{
    return kv->scratch->run.stage != TXN_DONE;
}

bool kv_is_readable(const struct kv *kv)
{
    return kv->ending == 0 && kv->scratch->run.stage != TXN_WRITING;
}

bool kv_is_complete(const struct kv *kv)
{
    return kv_marked_count(kv) == 0 && kv_is_readable(kv);
}

bool kv_needs_sweep(const struct kv *kv)
{
    return kv_marked_count(kv) > 0 || kv->ending != 0 || erasure_is_running(kv);
}

void kv_sweep(struct kv *kv, uint64_t work)
{
    uint64_t until_work = kv->work + work;
    while (kv_marked_count(kv) > 0 && kv->work <= until_work) {
        struct item *item = nullptr;
        // cppcheck-suppress pointerSize ; the buffer holds pointers
        memcpy((void *)&item, kv->marked.data + kv->swept_bytes, sizeof(struct item *));
        kv->swept_bytes += sizeof(struct item *);
        free_item(kv, item, (enum change_reason)item->removal);
    }
    if (kv->ending != 0) {
        continue_ending(kv, until_work);
    }
    erasure_continue(kv, work);
    if (kv_marked_count(kv) == 0) {
        buffer_fini(&kv->marked);
        kv->swept_bytes = 0;
    }
}

bool kv_save_ahead(struct kv *kv, const struct command *command, uint64_t work)
{
    struct branches branches;
    uint64_t spent = 0;
    if (kv->save == nullptr || command->op.number != OP_TXN ||
        !state_decode(kv, command, &branches)) {
        return false;
    }
    for (uint32_t i = 0; i < branches.total.operation_count && spent <= work; i++) {
        const struct operation *step = &branches.operations[i];
        struct item *item =
            op_is_write(step->number) ? items_find(&kv->items, step->key) : nullptr;
        spent += item == nullptr ? 0 : save_ahead(kv, item) / WORK_SAVED_BYTES;
    }
    kv->work += spent;
    return spent > work;
}
