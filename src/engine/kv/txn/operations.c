#include "engine/kv/txn/operations.h"

#include "base/check.h"
#include "base/extremes.h"
#include "base/limits.h"
#include "base/text.h"
#include "engine/kv/store/list_page.h"
#include "engine/kv/txn/locks.h"
#include "protocol/api/lock.h"
#include "protocol/wire/client_response.h"

#include <inttypes.h>
#include <stdckdint.h>
#include <stdio.h>

enum { NUMBER_BYTES_MAX = 20 }; // a sign and 19 digits

struct change { // the operation being applied
    const struct operation *operation;
    const struct write_set *writes; // of its request; NULL: a clear counts no owned keys
    uint64_t revision;
    uint64_t time_ms;
    struct item *item; // of its key; NULL: there is none
    struct cs_buffer *texts;
    bool has_value; // in the result
    struct cs_view value;
    struct cs_buffer *items; // the previous ones
    uint32_t item_count;
};

/* ---- numbers ------------------------------------------------------------------------- */

bool operation_read_number(struct cs_view text, int64_t *out_number)
{
    bool is_negative = text_take_prefix(&text, "-");
    uint64_t limit = (uint64_t)INT64_MAX + (is_negative ? 1 : 0);
    uint64_t size = 0;
    if (!text_parse_u64(text, &size) || size > limit) {
        return false;
    }
    *out_number = is_negative ? (int64_t)(0 - size) : (int64_t)size;
    return true;
}

static enum kv_reason
add_amount(const struct item *item, const struct operation *operation, int64_t *out_sum)
{
    int64_t number = 0;
    if (item != nullptr && !operation_read_number(item_value(item), &number)) {
        return REASON_NO_NUMBER;
    }
    return ckd_add(out_sum, number, operation->amount) ? REASON_OVERFLOW : REASON_NONE;
}

/*
 * ---- the columns `check` and `size` of the table (protocol/api/ops.h) -------------------------
 */

static enum kv_reason check_nothing(const struct kv *kv,
                                    const struct operation *operation)
{
    (void)kv;
    (void)operation;
    return REASON_NONE;
}

static enum kv_reason check_sum(const struct kv *kv, const struct operation *operation)
{
    int64_t sum = 0;
    const struct item *item = items_find(&kv->items, operation->key);
    bool is_long = item != nullptr && item->value_bytes > LIMIT_NUMBER_BYTES;
    // Only old logs add to a long number.
    return is_long && kv->level >= LEVEL_SHORT_NUMBERS
               ? REASON_NO_NUMBER
               : add_amount(item, operation, &sum);
}

/* 0 if the operation takes no value. */
static size_t size_given(const struct kv *kv, const struct operation *operation)
{
    const struct item *kept = (operation->flags & OPERATION_KEEPS_VALUE) != 0
                                  ? items_find(&kv->items, operation->key)
                                  : nullptr;
    return kept != nullptr ? kept->value_bytes : operation->value.bytes;
}

static size_t size_of_number(const struct kv *kv, const struct operation *operation)
{
    (void)kv;
    (void)operation;
    return NUMBER_BYTES_MAX;
}

/* ---- operations ---------------------------------------------------------------------- */

static struct cs_view keep_text(struct cs_buffer *texts, struct cs_view text)
{
    size_t at = texts->bytes;
    buffer_append(texts, text.data, text.bytes);
    return view_of(texts->data + at, text.bytes);
}

static void return_number(struct change *change, int64_t number)
{
    char text[NUMBER_BYTES_MAX + 1];
    int bytes = snprintf(text, sizeof text, "%" PRId64, number);
    change->has_value = true;
    change->value = keep_text(change->texts, view_of(text, (size_t)bytes));
}

static void return_item(struct change *change, const struct item *item)
{
    if (item != nullptr && (change->operation->flags & OPERATION_PREV_ITEM) != 0) {
        const struct kv_item view = item_view(item);
        struct response_item previous = response_item_of(&view, true);
        previous.lease = view.lease;
        response_item_pack(change->items, &previous);
        change->item_count++;
    }
}

static void return_previous(struct change *change)
{
    return_item(change, change->item);
    if (change->item != nullptr && (change->operation->flags & OPERATION_PREV) != 0) {
        change->has_value = true;
        change->value = keep_text(change->texts, item_value(change->item));
    }
}

static void set_ttl(struct kv_item *item, uint64_t ttl_ms, uint64_t time_ms)
{
    item->ttl_ms = ttl_ms;
    item->deadline_ms = ttl_ms == 0 ? 0 : time_ms + ttl_ms;
}

/* Writes the key with the value, TTL and owner in `to`. */
static enum cs_status write(struct kv *kv, struct change *change, struct kv_item *to)
{
    bool is_new = change->item == nullptr;
    kv->revision = change->revision;
    to->created_revision = is_new ? change->revision : change->item->created_revision;
    to->modified_revision = change->revision;
    to->author = kv->author;
    to->version = is_new ? 1 : change->item->version + 1;
    change->item = state_put(kv, change->item, to);
    return is_new ? CS_CREATED : CS_UPDATED;
}

static enum cs_status apply_put(struct kv *kv, struct change *change)
{
    const struct operation *operation = change->operation;
    struct kv_item to = {.key = operation->key, .value = operation->value};
    return_previous(change);
    if (change->item != nullptr && (operation->flags & OPERATION_KEEPS_VALUE) != 0) {
        // A copy, because the write may move the item. `prev` has made one already.
        to.value = change->has_value ? change->value
                                     : keep_text(change->texts, item_value(change->item));
    }
    if (operation_keeps_owner(operation, change->item)) {
        struct kv_item old = item_view(change->item);
        to.owner = old.owner;
        to.lease = old.lease;
        set_ttl(&to, old.ttl_ms, change->time_ms);
    } else if (operation->lease != 0) {
        to.lease = operation->lease;
    } else {
        to.owner = operation->owner;
        set_ttl(&to, operation->ttl_ms, change->time_ms);
        if (operation->ttl_left_ms != 0) {
            to.deadline_ms = change->time_ms + operation->ttl_left_ms;
        }
    }
    return write(kv, change, &to);
}

static enum cs_status apply_delete(struct kv *kv, struct change *change)
{
    if (change->item == nullptr) {
        return CS_NOT_FOUND;
    }
    return_previous(change);
    kv->revision = change->revision;
    state_remove(kv, change->item, REASON_DELETED);
    change->item = nullptr;
    return CS_DELETED;
}

/*
 * Counts the keys that end with this owner, and that no operation deletes or releases. They are
 * deleted at the end of the request.
 */
static int64_t
count_taken_along(const struct kv *kv, const struct change *change, struct cs_view key)
{
    const struct owner *owner = change->writes != nullptr
                                    ? expiries_find_owner(&kv->items.expiries, key)
                                    : nullptr;
    struct expiry *owned = owner != nullptr ? LIST_FIRST(&owner->owned) : nullptr;
    int64_t count = 0;
    for (; owned != nullptr; owned = LIST_NEXT(owned, owned)) {
        const struct item *item = item_of_expiry(owned);
        const struct operation *last = write_set_find(change->writes, item_key(item));
        count += last == nullptr || operation_keeps_owner(last, item) ? 1 : 0;
    }
    return count;
}

static enum cs_status apply_clear(struct kv *kv, struct change *change)
{
    int64_t count = 0;
    struct item *item = items_find_from(&kv->items, change->operation->key);
    const struct item *end =
        items_find_end(&kv->items, operation_range(change->operation));
    while (item != end) {
        struct item *next = items_next(item);
        // An earlier deletion of this request may have marked it.
        if (!item_is_marked(item) && !locks_spare(kv, item)) {
            return_item(change, item);
            count += 1 + count_taken_along(kv, change, item_key(item));
            kv->revision = change->revision;
            state_remove(kv, item, REASON_DELETED);
        }
        item = next;
    }
    return_number(change, count);
    change->item = nullptr;
    return CS_DELETED;
}

static enum cs_status apply_add(struct kv *kv, struct change *change)
{
    const struct operation *operation = change->operation;
    struct kv_item to = {.key = operation->key,
                         .value = operation->value,
                         .owner = operation->owner};
    set_ttl(&to, operation->ttl_ms, change->time_ms);
    change->has_value = true;
    change->value = operation->key;
    return write(kv, change, &to);
}

bool operation_shortens_life(const struct kv *kv, const struct operation *touch)
{
    const struct item *item =
        touch->ttl_ms > 0 ? items_find(&kv->items, touch->key) : nullptr;
    if (item == nullptr || kv->level < LEVEL_FIRST_TTLS) {
        return false;
    }
    const struct kv_item now = item_view(item);
    // A lock's release gives the marker a TTL, in the request that deletes it.
    return (now.ttl_ms == 0 || touch->ttl_ms < now.ttl_ms) &&
           !lock_is_marker(now.key, now.owner);
}

/* A renewal keeps the key's revision. A touch that shortens the key's life is a write. */
static enum cs_status apply_touch(struct kv *kv, struct change *change)
{
    if (change->item == nullptr) {
        return CS_NOT_FOUND;
    }
    struct kv_item to = item_view(change->item);
    uint64_t ttl_ms = change->operation->ttl_ms;
    set_ttl(&to, ttl_ms > 0 ? ttl_ms : to.ttl_ms, change->time_ms);
    if (operation_shortens_life(kv, change->operation)) {
        to.key = change->operation->key;
        to.value = keep_text(change->texts, to.value); // the write may move the item
        (void)write(kv, change, &to);
    } else if (to.ttl_ms > 0) {
        change->item = state_renew(kv, change->item, &to);
    }
    return_number(change, (int64_t)to.ttl_ms);
    return CS_OK;
}

static enum cs_status apply_incr(struct kv *kv, struct change *change)
{
    int64_t sum = 0;
    enum kv_reason cause = add_amount(change->item, change->operation, &sum);
    CHECK(cause == REASON_NONE); // operation_check()
    return_number(change, sum);
    struct kv_item to = {.key = change->operation->key, .value = change->value};
    if (change->item == nullptr) {
        set_ttl(&to, change->operation->ttl_ms, change->time_ms);
    } else { // a rate limit's window starts at its first event
        struct kv_item old = item_view(change->item);
        to.ttl_ms = old.ttl_ms;
        to.deadline_ms = old.deadline_ms;
        to.owner = old.owner;
        to.lease = old.lease;
    }
    return write(kv, change, &to);
}

static const struct {
    enum cs_status (*apply)(struct kv *kv, struct change *change);
    enum kv_reason (*check)(const struct kv *kv, const struct operation *operation);
    size_t (*size)(const struct kv *kv, const struct operation *operation);
} FUNCTIONS[OP_NUMBERS] = {
#define COLUMN_STATE(effect, ownership, check, size) check, size
#define X(NAME, name, number, level, kind, right, takes, returns, state, ...)            \
    [OP_##NAME] = {apply_##name, COLUMN_##state},
    KEY_OPS(X)
#undef X
};

/* ---- rules that follow from the table ------------------------------------------------ */

bool operation_stores(const struct operation *operation)
{
    enum op_effect effect = op_effect(operation->number);
    return effect == EFFECT_STORES || effect == EFFECT_CREATES;
}

bool operation_is_removal(const struct operation *operation)
{
    enum op_effect effect = op_effect(operation->number);
    return effect == EFFECT_DELETES || effect == EFFECT_CLEARS;
}

bool operation_deletes(const struct kv *kv, const struct operation *operation)
{
    enum op_effect effect = op_effect(operation->number);
    return effect == EFFECT_CLEARS || (effect == EFFECT_DELETES &&
                                       items_find(&kv->items, operation->key) != nullptr);
}

bool operation_keeps_owner(const struct operation *operation, const struct item *item)
{
    return item != nullptr && (op_row_of(operation->number)->ownership == OWNER_KEPT ||
                               (operation->flags & OPERATION_KEEPS) != 0);
}

size_t operation_value_bytes(const struct kv *kv, const struct operation *operation)
{
    return FUNCTIONS[operation->number].size(kv, operation);
}

/* The bookkeeping for a TTL, an owner or a lease that the key does not have yet. */
static uint64_t expiry_growth(const struct operation *operation, const struct item *item)
{
    bool expires =
        operation->ttl_ms > 0 || operation->owner.bytes > 0 || operation->lease != 0;
    return expires && (item == nullptr || !item->has_expiry) ? sizeof(struct expiry) : 0;
}

/* True for an incr whose sum is no longer than the item's value. */
static bool fits_counter(const struct operation *operation, const struct item *item)
{
    int64_t sum = 0;
    return operation->number == OP_INCR && item != nullptr &&
           item->value_bytes <= LIMIT_NUMBER_BYTES &&
           add_amount(item, operation, &sum) == REASON_NONE &&
           (size_t)snprintf(nullptr, 0, "%" PRId64, sum) <= item->value_bytes;
}

uint64_t operation_growth(const struct kv *kv, const struct operation *operation)
{
    enum op_effect effect = op_effect(operation->number);
    if (!operation_stores(operation) && effect != EFFECT_RENEWS) {
        return 0;
    }
    const struct item *item =
        effect == EFFECT_CREATES ? nullptr : items_find(&kv->items, operation->key);
    if (effect == EFFECT_RENEWS || fits_counter(operation, item)) {
        return item != nullptr ? expiry_growth(operation, item) : 0;
    }
    uint64_t bytes =
        operation_value_bytes(kv, operation) + expiry_growth(operation, item);
    return item == nullptr ? items_count_bytes(1, operation->key.bytes + bytes)
                           : minus(bytes, item->value_bytes);
}

/* True if the key exists after `last`, the request's only operation on it, or NULL. */
static bool exists_after(const struct item *item, const struct operation *last)
{
    if (last == nullptr) {
        return item != nullptr;
    }
    switch (op_effect(last->number)) {
    case EFFECT_STORES:
    case EFFECT_CREATES:
        return true;
    case EFFECT_DELETES:
    case EFFECT_CLEARS:
        return false;
    case EFFECT_RENEWS:
    case EFFECT_NONE:
        break;
    }
    return item != nullptr;
}

/* The key's owner after `last`, or an empty view. The key must exist then. */
static struct cs_view owner_after(const struct item *item, const struct operation *last)
{
    bool keeps = last == nullptr || operation_keeps_owner(last, item);
    return keeps ? item_view(item).owner : last->owner;
}

/* Likewise a lease. */
static bool is_leased_after(const struct item *item, const struct operation *last)
{
    bool keeps = last == nullptr || operation_keeps_owner(last, item);
    return (keeps ? item_lease(item) : last->lease) != 0;
}

/* A key that owns others cannot get an owner or a lease. */
static bool is_owning(const struct kv *kv, struct cs_view key)
{
    const struct owner *owner = expiries_find_owner(&kv->items.expiries, key);
    return owner != nullptr && owner->owned_count > 0;
}

/* Only for old logs: the limit below LEVEL_QUOTA, which ignores the request's other operations. */
static bool is_owner_full(const struct kv *kv, struct cs_view key)
{
    const struct owner *owner = expiries_find_owner(&kv->items.expiries, key);
    return owner != nullptr && owner->owned_count >= LIMIT_OWNED_KEYS;
}

/* `last` is the request's operation on the owner, or NULL. */
static enum kv_reason check_owner(const struct kv *kv,
                                  const struct operation *operation,
                                  const struct operation *last)
{
    const struct item *owner = items_find(&kv->items, operation->owner);
    if (!exists_after(owner, last)) {
        return REASON_OWNER_MISSING;
    }
    // A lock owns its marker even if it has an owner itself (K19).
    const struct cs_view above = owner_after(owner, last);
    const bool marks_lock = kv->level >= LEVEL_GUARDED_LOCKS &&
                            lock_is_marker(operation->key, operation->owner) &&
                            !lock_is_marker(operation->owner, above);
    if (above.bytes > 0 && !marks_lock) {
        return REASON_OWNER_IS_OWNED;
    }
    if (is_leased_after(owner, last)) {
        return REASON_KEY_IS_LEASED;
    }
    if (is_owning(kv, operation->key)) {
        return REASON_KEY_IS_OWNER;
    }
    bool is_full = kv->level < LEVEL_QUOTA && is_owner_full(kv, operation->owner);
    return is_full ? REASON_OWNER_FULL : REASON_NONE;
}

/* A key with a lease has no TTL and owns no keys, so it ends with its lease alone (N1). */
static enum kv_reason
check_lease(const struct kv *kv, uint64_t user, const struct operation *operation)
{
    bool is_touch = op_effect(operation->number) == EFFECT_RENEWS;
    if (operation->lease == 0 && !is_touch) {
        return REASON_NONE;
    }
    const struct item *item = items_find(&kv->items, operation->key);
    if (is_touch) {
        return item != nullptr && item_lease(item) != 0 ? REASON_KEY_IS_LEASED
                                                        : REASON_NONE;
    }
    if (operation_keeps_owner(operation, item)) {
        return REASON_NONE;
    }
    struct kv_lease lease;
    enum kv_reason cause = kv_find_lease(kv, user, operation->lease, &lease);
    return cause == REASON_NONE && is_owning(kv, operation->key) ? REASON_LEASE_ON_OWNER
                                                                 : cause;
}

/* True if the key owns one that the request does not release. The request bounds its work. */
static bool would_cascade(const struct kv *kv,
                          struct cs_view key,
                          const struct operation *(*find)(const void *request,
                                                          struct cs_view key),
                          const void *request)
{
    const struct owner *owner = expiries_find_owner(&kv->items.expiries, key);
    struct expiry *owned = owner != nullptr ? LIST_FIRST(&owner->owned) : nullptr;
    for (; owned != nullptr; owned = LIST_NEXT(owned, owned)) {
        const struct item *item = item_of_expiry(owned);
        const struct operation *last = find(request, item_key(item));
        if (last == nullptr || op_effect(last->number) == EFFECT_CLEARS ||
            operation_keeps_owner(last, item)) {
            return true;
        }
    }
    return false;
}

static struct kv_item find_or_zeros(const struct kv *kv, struct cs_view key)
{
    const struct item *item = key.bytes > 0 ? items_find(&kv->items, key) : nullptr;
    return item != nullptr ? item_view(item) : (struct kv_item){};
}

/*
 * True if the write of an undo would end what a process has come to hold since the plan, give a
 * TTL to a key that has become an owner, or give a key to a successor of its owner or lease (V13,
 * V14). None of these changes the key's revision.
 */
static bool is_plan_outdated(const struct kv *kv, const struct operation *write)
{
    const struct kv_item now = find_or_zeros(kv, write->key);
    const struct kv_item holder = find_or_zeros(kv, now.owner);
    const struct kv_item owner = find_or_zeros(kv, write->owner);
    const struct lease *lease = leases_find(&kv->items.leases, write->lease);
    if (write->ttl_ms > 0 && now.version > 0 && now.ttl_ms == 0 &&
        is_owning(kv, write->key)) {
        return true;
    }
    return holder.ttl_ms > 0 ||
           (write->ttl_left_ms > 0 && write->ttl_left_ms < now.ttl_ms) ||
           owner.created_revision > write->planned_at ||
           (lease != nullptr && lease->terms.first_revision > write->planned_at);
}

enum kv_reason operation_check(const struct kv *kv,
                               uint64_t user,
                               const struct operation *operation,
                               const struct operation *(*find)(const void *request,
                                                               struct cs_view key),
                               const void *request)
{
    if ((operation->flags & OPERATION_MUST_EXIST) != 0 &&
        items_find(&kv->items, operation->key) == nullptr) {
        return REASON_KEY_MISSING;
    }
    if (operation->planned_at != 0 && is_plan_outdated(kv, operation)) {
        return REASON_PLAN_OUTDATED;
    }
    if ((operation->flags & OPERATION_NO_CASCADE) != 0 &&
        would_cascade(kv, operation->key, find, request)) {
        return REASON_WOULD_CASCADE;
    }
    if (operation->owner.bytes > 0 &&
        !operation_keeps_owner(operation, items_find(&kv->items, operation->key))) {
        enum kv_reason cause =
            check_owner(kv, operation, find(request, operation->owner));
        if (cause != REASON_NONE) {
            return cause;
        }
    }
    enum kv_reason of_lease = check_lease(kv, user, operation);
    if (of_lease != REASON_NONE) {
        return of_lease;
    }
    if (operation_value_bytes(kv, operation) > LIMIT_VALUE_BYTES) {
        return REASON_VALUE_TOO_LARGE;
    }
    return FUNCTIONS[operation->number].check(kv, operation);
}

size_t operation_result_bytes(const struct kv *kv, const struct operation *operation)
{
    static const size_t NUMBERS_BYTES = 64; // includes a number as text
    const struct item *item = (operation->flags & OPERATION_PREV) != 0
                                  ? items_find(&kv->items, operation->key)
                                  : nullptr;
    bool has_key = op_row_of(operation->number)->returns == RETURNS_KEY;
    return NUMBERS_BYTES + (has_key ? operation->key.bytes : 0) +
           (item == nullptr ? 0 : item->value_bytes);
}

void operation_apply(struct kv *kv,
                     const struct operation *operation,
                     const struct write_set *writes,
                     uint64_t revision,
                     uint64_t time_ms,
                     struct key_result *out_result)
{
    struct change change = {
        .operation = operation,
        .writes = writes,
        .revision = revision,
        .time_ms = time_ms,
        .item = items_find(&kv->items, operation->key),
        .texts = &kv->scratch->texts,
        .items = &kv->scratch->items,
    };
    change.texts->bytes = change.items->bytes = 0;
    enum cs_status status = FUNCTIONS[operation->number].apply(kv, &change);
    *out_result = item_result(status, change.item);
    out_result->has_value = change.has_value;
    out_result->value = change.value;
    out_result->items = view_of_buffer(change.items);
    out_result->item_count = change.item_count;
}

bool operation_clear_some(struct kv *kv,
                          const struct operation *operation,
                          uint64_t revision,
                          uint64_t *count,
                          struct key_result *out_result)
{
    struct item *item = items_find_from(&kv->items, operation->key);
    while (item != nullptr && range_reaches(operation_range(operation), item_key(item))) {
        struct item *next = items_next(item);
        if (locks_spare(kv, item)) {
            item = next;
            continue;
        }
        if (state_is_spent(kv)) {
            return false;
        }
        kv->revision = revision;
        state_remove(kv, item, REASON_DELETED);
        (*count)++;
        item = next;
    }
    struct change change = {.texts = &kv->scratch->texts};
    change.texts->bytes = 0;
    return_number(&change, (int64_t)*count);
    *out_result = (struct key_result){.status = CS_DELETED,
                                      .has_value = true,
                                      .value = change.value};
    return true;
}
