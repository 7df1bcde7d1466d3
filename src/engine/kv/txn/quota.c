#include "engine/kv/txn/quota.h"

#include "base/limits.h"
#include "base/work.h"
#include "engine/kv/txn/locks.h"
#include "engine/kv/txn/operations.h"

static_assert(LIMIT_OWNED_KEYS <= LIMIT_CLEARED_KEYS, "each owner can be deleted");

struct gain { // of an owner that is near its limit
    const struct owner *owner;
    int64_t keys;
};

struct tally {
    const struct kv *kv;
    const struct quota_request *request;
    uint64_t visited;   // keys in the cleared ranges, once for each range
    uint64_t removed;   // those, and the keys of removed owners; each once
    bool removes_owner; // that has keys
    uint32_t gain_count;
    struct gain gains[LIMIT_GUARDED_PARTS];
};

/* NULL: the item is missing or has no owner. */
static const struct owner *owner_of(struct item *item)
{
    return item != nullptr && item->has_expiry ? item_expiry(item)->owner : nullptr;
}

/* ---- owners ---- */

static void count_gain(struct tally *tally, const struct owner *owner, int64_t keys)
{
    if (owner == nullptr ||
        owner->owned_count + tally->request->count <= LIMIT_OWNED_KEYS) {
        return;
    }
    uint32_t at = 0;
    while (at < tally->gain_count && tally->gains[at].owner != owner) {
        at++;
    }
    if (at < tally->gain_count) {
        tally->gains[at].keys += keys;
    } else if (keys > 0) {
        tally->gains[tally->gain_count++] = (struct gain){owner, keys};
    }
}

static void count_joining(struct tally *tally, const struct operation *operation)
{
    const struct items *items = &tally->kv->items;
    if (operation->owner.bytes > 0 &&
        !operation_keeps_owner(operation, items_find(items, operation->key))) {
        count_gain(tally, expiries_find_owner(&items->expiries, operation->owner), 1);
    }
}

static void count_leaving(struct tally *tally, const struct operation *operation)
{
    struct item *item = items_find(&tally->kv->items, operation->key);
    if (!operation_keeps_owner(operation, item)) {
        count_gain(tally, owner_of(item), -1);
    }
}

/* An owner that exceeds the limit already may keep its keys. */
static bool fills_an_owner(const struct tally *tally)
{
    for (uint32_t i = 0; i < tally->gain_count; i++) {
        const struct gain *gain = &tally->gains[i];
        if (gain->keys > 0 &&
            gain->owner->owned_count + (uint64_t)gain->keys > LIMIT_OWNED_KEYS) {
            return true;
        }
    }
    return false;
}

/* ---- leases ---- */

/* Unlike for an owner, the keys that the same request detaches make no room. */
static bool fills_a_lease(const struct kv *kv, const struct quota_request *request)
{
    const struct lease
        *joined[LIMIT_GUARDED_PARTS]; // for each new key of a nearly full lease
    uint32_t count = 0;
    for (uint32_t i = 0; i < request->count; i++) {
        const struct operation *operation = &request->operations[i];
        const struct lease *lease = leases_find(&kv->items.leases, operation->lease);
        if (lease == nullptr || lease->key_count + request->count <= LIMIT_OWNED_KEYS) {
            continue;
        }
        const struct item *item = items_find(&kv->items, operation->key);
        if (operation_keeps_owner(operation, item) ||
            (item != nullptr && item_lease(item) == operation->lease)) {
            continue;
        }
        uint64_t keys = lease->key_count;
        joined[count++] = lease;
        for (uint32_t k = 0; k < count; k++) {
            keys += joined[k] == lease ? 1 : 0;
        }
        if (keys > LIMIT_OWNED_KEYS) {
            return true;
        }
    }
    return false;
}

/* ---- removals ---- */

/* An owner from an old log can exceed the limit. It must remain deletable. */
static void count_owned(struct tally *tally, struct cs_view key)
{
    const struct owner *owner = expiries_find_owner(&tally->kv->items.expiries, key);
    if (owner != nullptr) {
        uint64_t count = owner->owned_count;
        tally->removed += count < LIMIT_OWNED_KEYS ? count : LIMIT_OWNED_KEYS;
        // Its name is read several times. One owner is free, as in removes_too_many().
        tally->visited += tally->removes_owner ? visits_of_long_key(key.bytes) : 0;
        tally->removes_owner = true;
    }
}

static bool is_removed(const struct quota_request *request, const struct owner *owner)
{
    const struct operation *operation =
        owner == nullptr ? nullptr : request->find(request->context, owner_key(owner));
    return operation != nullptr && operation_is_removal(operation);
}

/* One owner is not counted, so that a prefix may cover an owner with the maximum of keys. */
static bool removes_too_many(const struct tally *tally)
{
    return tally->visited > LIMIT_CLEARED_KEYS + 1 ||
           tally->removed > LIMIT_CLEARED_KEYS + (tally->removes_owner ? 1u : 0u);
}

/* Of overlapping deletions, only one accounts for a key. */
static bool accounts_for(const struct quota_request *request,
                         const struct operation *operation,
                         struct cs_view key)
{
    return !request->has_overlaps || request->find(request->context, key) == operation;
}

static void count_cleared(struct tally *tally, const struct operation *clear)
{
    if (RB_EMPTY(&tally->kv->items.expiries.owners) && !tally->request->has_overlaps) {
        uint64_t count = items_count(&tally->kv->items, operation_range(clear));
        tally->visited += count;
        tally->removed += count;
        return;
    }
    struct item *item = items_find_from(&tally->kv->items, clear->key);
    const struct item *end = items_find_end(&tally->kv->items, operation_range(clear));
    const struct owner *last_owner = nullptr;
    bool is_last_removed = false;
    while (item != end && tally->visited <= LIMIT_CLEARED_KEYS + 1) {
        tally->visited++;
        if (accounts_for(tally->request, clear, item_key(item))) {
            const struct owner *owner = owner_of(item);
            if (owner != last_owner) {
                last_owner = owner;
                is_last_removed = is_removed(tally->request, owner);
            }
            tally->removed += is_last_removed ? 0 : 1;
            count_owned(tally, item_view(item).key);
            if (owner != nullptr && tally->gain_count > 0 &&
                !locks_spare(tally->kv, item)) {
                count_gain(tally, owner, -1);
            }
        }
        item = items_next(item);
    }
}

enum kv_reason
quota_check(const struct kv *kv, const struct quota_request *request, uint64_t *work)
{
    struct tally tally; // `gains` stays uninitialized: most requests use none
    tally.kv = kv;
    tally.request = request;
    tally.visited = tally.removed = tally.gain_count = 0;
    tally.removes_owner = false;
    for (uint32_t i = 0; i < request->count; i++) {
        count_joining(&tally, &request->operations[i]);
    }
    for (uint32_t i = 0; i < request->count; i++) {
        const struct operation *operation = &request->operations[i];
        enum op_effect effect = op_effect(operation->number);
        if (request->may_pause && operation_is_removal(operation)) {
            continue;
        }
        if (effect == EFFECT_DELETES &&
            !accounts_for(request, operation, operation->key)) {
            continue;
        }
        if (effect == EFFECT_CLEARS) {
            count_cleared(&tally, operation);
        } else if (tally.gain_count > 0) {
            count_leaving(&tally, operation);
        }
        if (effect == EFFECT_DELETES) {
            count_owned(&tally, operation->key);
        }
    }
    *work += (tally.visited < LIMIT_CLEARED_KEYS ? tally.visited : LIMIT_CLEARED_KEYS) *
             WORK_OF_VISIT;
    if (removes_too_many(&tally)) {
        return REASON_REMOVES_TOO_MANY;
    }
    // Only old logs have this limit.
    if (kv->level < LEVEL_LARGE_LEASES && fills_a_lease(kv, request)) {
        return REASON_LEASE_FULL;
    }
    return fills_an_owner(&tally) ? REASON_OWNER_FULL : REASON_NONE;
}
