#include "engine/kv/txn/locks.h"

#include "base/level.h"
#include "base/work.h"
#include "protocol/api/lock.h"
#include "protocol/wire/branches.h"

struct tokens {
    const struct condition *conditions;
    uint32_t count;
};

/* ---- the parts of a lock ---- */

/* Looks for NAME`middle`ID, and tells whether `owner` owns it. */
static bool owns(const struct kv *kv,
                 struct cs_view owner,
                 struct cs_view name,
                 const char *middle,
                 struct cs_view id)
{
    uint8_t key[LIMIT_KEY_BYTES];
    const size_t bytes = name.bytes + strlen(middle) + id.bytes;
    if (bytes > sizeof key) {
        return false;
    }
    store_view(store_view(store_view(key, name), view_of_text(middle)), id);
    const struct item *marker = items_find(&kv->items, view_of(key, bytes));
    return marker != nullptr && view_compare(item_view(marker).owner, owner) == 0;
}

/* A key that has neither a TTL nor an owner would never end, so no marker makes it a lock. */
static bool can_end(const struct item *item)
{
    const struct kv_item view = item_view(item);
    return view.ttl_ms > 0 || view.owner.bytes > 0;
}

static bool is_lock(const struct kv *kv, const struct item *item)
{
    const struct cs_view key = item_key(item);
    struct cs_view name = {};
    struct cs_view id = {};
    kv->scratch->work += (1 + visits_of_long_key(key.bytes)) * WORK_OF_VISIT;
    return can_end(item) && (owns(kv, key, key, "/" LOCK_MARKER, id) ||
                             (lock_split_seat(key, &name, &id) &&
                              owns(kv, key, name, "/" LOCK_MARKER "/", id)));
}

/* Returns the lock whose marker this is, or NULL. */
static const struct item *find_marked_lock(const struct kv *kv,
                                           const struct kv_item *marker)
{
    const struct item *lock = lock_is_marker(marker->key, marker->owner)
                                  ? items_find(&kv->items, marker->owner)
                                  : nullptr;
    return lock != nullptr && can_end(lock) ? lock : nullptr;
}

static bool has_token(const struct kv *kv, struct tokens tokens, const struct item *item)
{
    kv->scratch->work += tokens.count;
    for (uint32_t i = 0; i < tokens.count; i++) {
        const struct condition *condition = &tokens.conditions[i];
        if (condition->number == item->created_revision &&
            condition->what == CONDITION_CREATED &&
            condition->relation == RELATION_EQUAL && condition->end.bytes == 0 &&
            view_compare(condition->key, item_key(item)) == 0) {
            return true;
        }
    }
    return false;
}

/* True if one of the owner's keys is a lock whose token is missing. */
static bool
owns_lock(const struct kv *kv, const struct owner *owner, struct tokens tokens)
{
    struct expiry *owned = nullptr;
    LIST_FOREACH(owned, &owner->owned, owned)
    {
        const struct item *item = item_of_expiry(owned);
        if (!item_is_marked(item) && is_lock(kv, item) && !has_token(kv, tokens, item)) {
            return true;
        }
    }
    return false;
}

/* Every lock is an owner, so a store without owners needs no lookup. */
static bool may_have_locks(const struct kv *kv)
{
    return kv->level >= LEVEL_GUARDED_LOCKS && !RB_EMPTY(&kv->items.expiries.owners);
}

/* ---- writes ---- */

/* True if the write deletes the key, or lets it expire sooner than its present TTL would. */
static bool may_end(const struct operation *write, const struct kv_item *item)
{
    const uint64_t ttl_ms = write->ttl_left_ms != 0 ? write->ttl_left_ms : write->ttl_ms;
    const bool sets_ttl =
        ttl_ms > 0 && write->number != OP_INCR && (write->flags & OPERATION_KEEPS) == 0;
    return write->number == OP_DELETE ||
           (sets_ttl && (item->ttl_ms == 0 || ttl_ms < item->ttl_ms));
}

enum kv_reason locks_check(const struct kv *kv,
                           const struct operation *write,
                           const struct condition *conditions,
                           uint32_t condition_count)
{
    const struct tokens tokens = {conditions, condition_count};
    const struct item *item =
        may_have_locks(kv) && op_takes(write->number, TAKES_CONDITION)
            ? items_find(&kv->items, write->key)
            : nullptr;
    if (item == nullptr) {
        return REASON_NONE;
    }
    const struct kv_item view = item_view(item);
    const struct item *lock = find_marked_lock(kv, &view);
    if (lock != nullptr) { // a break would not reach its holder
        return has_token(kv, tokens, lock) ? REASON_NONE : REASON_KEY_IS_MARKER;
    }
    const struct owner *owner = expiries_find_owner(&kv->items.expiries, view.key);
    const bool breaks =
        write->number == OP_DELETE && (write->flags & OPERATION_BREAKS_LOCK) != 0;
    if (owner == nullptr || breaks || has_token(kv, tokens, item)) {
        return REASON_NONE;
    }
    if (is_lock(kv, item)) {
        return REASON_KEY_IS_LOCK;
    }
    return may_end(write, &view) && owns_lock(kv, owner, tokens) ? REASON_KEY_OWNS_LOCK
                                                                 : REASON_NONE;
}

bool locks_spare(const struct kv *kv, const struct item *item)
{
    if (!may_have_locks(kv)) {
        return false;
    }
    const struct kv_item view = item_view(item);
    if (find_marked_lock(kv, &view) != nullptr) {
        return true;
    }
    const struct owner *owner = expiries_find_owner(&kv->items.expiries, view.key);
    return owner != nullptr &&
           (is_lock(kv, item) || owns_lock(kv, owner, (struct tokens){}));
}

void locks_keep_terms(const struct kv *kv, struct operation *write)
{
    // An undo states all terms of a key.
    const struct item *item =
        may_have_locks(kv) && write->number == OP_PUT && write->planned_at == 0
            ? items_find(&kv->items, write->key)
            : nullptr;
    if (item == nullptr || !can_end(item)) {
        return;
    }
    const struct kv_item now = item_view(item);
    const bool names_others =
        write->lease != 0 || write->ttl_left_ms != 0 ||
        (write->ttl_ms != 0 && write->ttl_ms != now.ttl_ms) ||
        (write->owner.bytes > 0 && view_compare(write->owner, now.owner) != 0);
    if (!names_others && locks_spare(kv, item)) {
        write->flags |= OPERATION_KEEPS;
    }
}

/* ---- retries ---- */

struct command locks_request_of(const struct kv *kv,
                                const struct command *txn,
                                struct cs_buffer *storage)
{
    struct command request = *txn;
    struct branches branches;
    if (!state_decode(kv, txn, &branches)) {
        return request;
    }
    // No client can state the condition on claims, so only that transaction has it.
    const uint32_t count = branches.total.condition_count;
    if (branches.count == 1 && branches.total.operation_count == 2 && count > 0 &&
        branches.conditions[count - 1].what == CONDITION_CLAIM) {
        branches.sizes = &(struct branch_size){count - 1, 1};
        branches_pack(storage, &branches);
        request.branches = view_of_buffer(storage);
    }
    return request;
}

/* ---- the claims of etcd's clients ---- */

/* Visits the keys from `item` on, in the order of `next`, while they are in the range. */
static enum cs_status find_claim(struct key_range range,
                                 struct item *item,
                                 struct item *(*next)(struct item *item),
                                 uint64_t *visited)
{
    const size_t name_bytes = range_common_prefix(range).bytes;
    for (; item != nullptr && range_reaches(range, item_key(item)); item = next(item)) {
        if (item_is_marked(item)) {
            continue;
        }
        if (++*visited > LIMIT_VISITED_KEYS) {
            return CS_TOO_MANY;
        }
        if (item_lease(item) != 0 &&
            lock_is_claim_name(
                view_of(item->bytes + name_bytes, item->key_bytes - name_bytes))) {
            return CS_PRECONDITION;
        }
    }
    return CS_OK;
}

/* A lock may be named like a large folder, so this walks the leases if they are fewer. */
enum cs_status
locks_test_claims(const struct kv *kv, struct key_range range, uint64_t *visited)
{
    const struct leases *leases = &kv->items.leases;
    const uint64_t before = *visited;
    enum cs_status status = CS_OK;
    if (items_count(&kv->items, range) <= leases->count) {
        status = find_claim(range, items_find_from(&kv->items, range.key), items_next,
                            visited);
    } else {
        for (const struct lease *lease = leases_find_after(leases, 0);
             lease != nullptr && status == CS_OK;
             lease = leases_find_after(leases, lease->terms.id)) {
            status = ++*visited > LIMIT_VISITED_KEYS
                         ? CS_TOO_MANY
                         : find_claim(range, lease_find_key_from(lease, range.key),
                                      lease_next_key, visited);
        }
    }
    kv->scratch->work += (*visited - before) * WORK_OF_VISIT;
    return status;
}
