#include "engine/kv/store/expiry.h"

#include "base/check.h"
#include "base/tree.h"
#include "engine/kv/store/items.h"

/* Equal deadlines are ordered by key, so that all nodes expire keys in the same order. */
static int compare_expiries(const struct expiry *left, const struct expiry *right)
{
    if (left->deadline_ms != right->deadline_ms) {
        return left->deadline_ms < right->deadline_ms ? -1 : 1;
    }
    const struct item *left_item = (const struct item *)(left + 1);
    const struct item *right_item = (const struct item *)(right + 1);
    return view_compare(item_key(left_item), item_key(right_item));
}

TREE_DEFINE(expiry_tree, expiry, links, compare_expiries);

/*
 * Each deleted key is looked up among the owners, whose order is otherwise unused. Long keys tend
 * to share a prefix, so their lengths and their ends are compared first.
 */
static int compare_names(struct cs_view left, struct cs_view right)
{
    enum { END_BYTES = 64 };
    if (left.bytes != right.bytes) {
        return left.bytes < right.bytes ? -1 : 1;
    }
    size_t at = left.bytes > END_BYTES ? left.bytes - END_BYTES : 0;
    int order = memcmp(left.data + at, right.data + at, left.bytes - at);
    return order != 0 || at == 0 ? order : memcmp(left.data, right.data, at);
}

static int compare_owners(const struct owner *left, const struct owner *right)
{
    return compare_names(owner_key(left), owner_key(right));
}

TREE_DEFINE(owner_tree, owner, links, compare_owners);

void expiries_init(struct expiries *expiries, struct cells *cells)
{
    *expiries = (struct expiries){.cells = cells};
    RB_INIT(&expiries->deadlines);
    RB_INIT(&expiries->owners);
    STAILQ_INIT(&expiries->deleted);
}

void expiries_fini(struct expiries *expiries)
{
    struct owner *owner = nullptr;
    while ((owner = RB_ROOT(&expiries->owners)) != nullptr) {
        (void)RB_REMOVE(owner_tree, &expiries->owners, owner);
        cells_give(expiries->cells, owner, sizeof *owner + owner->key_bytes);
    }
    expiries_init(expiries, expiries->cells);
}

struct expiry *expiries_first(const struct expiries *expiries)
{
    struct expiry_tree deadlines = expiries->deadlines;
    return RB_MIN(expiry_tree, &deadlines);
}

struct expiry *expiries_next(struct expiry *expiry)
{
    return RB_NEXT(expiry_tree, unused, expiry);
}

/* ---- owners -------------------------------------------------------------------------- */

struct owner *expiries_find_owner(const struct expiries *expiries, struct cs_view key)
{
    struct owner *owner = RB_ROOT(&expiries->owners);
    int order = 0;
    while (owner != nullptr && (order = compare_names(key, owner_key(owner))) != 0) {
        owner = order < 0 ? RB_LEFT(owner, links) : RB_RIGHT(owner, links);
    }
    return owner;
}

static struct owner *add_owner(struct expiries *expiries, struct cs_view key)
{
    struct owner *owner =
        cells_take(expiries->cells, CELL_OWNER, sizeof *owner + key.bytes);
    *owner = (struct owner){.key_bytes = (uint32_t)key.bytes};
    memcpy(owner->key, key.data, key.bytes);
    LIST_INIT(&owner->owned);
    (void)RB_INSERT(owner_tree, &expiries->owners, owner);
    expiries->bytes += sizeof(*owner) + key.bytes;
    return owner;
}

static void drop_owner(struct expiries *expiries, struct owner *owner)
{
    (void)RB_REMOVE(owner_tree, &expiries->owners, owner);
    expiries->bytes -= sizeof(*owner) + owner->key_bytes;
    cells_give(expiries->cells, owner, sizeof *owner + owner->key_bytes);
}

void expiries_note_deleted(struct expiries *expiries, struct cs_view key)
{
    struct owner *owner = expiries_find_owner(expiries, key);
    if (owner != nullptr && !owner->is_deleted) {
        owner->is_deleted = true;
        STAILQ_INSERT_TAIL(&expiries->deleted, owner, deleted_next);
    }
}

struct owner *expiries_take_deleted(struct expiries *expiries)
{
    struct owner *owner = nullptr;
    while ((owner = STAILQ_FIRST(&expiries->deleted)) != nullptr) {
        STAILQ_REMOVE_HEAD(&expiries->deleted, deleted_next);
        owner->is_deleted = false;
        if (owner->owned_count > 0) {
            return owner;
        }
        drop_owner(expiries, owner); // the request moved its last key to another owner
    }
    return nullptr;
}

/* ---- expiries ---------------------------------------------------------------------- */

static uint64_t bytes_of(struct expiry *expiry)
{
    const struct item *item = item_of_expiry(expiry);
    return (uint64_t)item->key_bytes + item->value_bytes;
}

void expiries_link(struct expiries *expiries, struct expiry *expiry, struct cs_view owner)
{
    if (expiry->deadline_ms > 0) {
        (void)RB_INSERT(expiry_tree, &expiries->deadlines, expiry);
    }
    expiry->owner = nullptr;
    if (owner.bytes > 0) {
        expiry->owner = expiries_find_owner(expiries, owner);
        expiry->owner =
            expiry->owner == nullptr ? add_owner(expiries, owner) : expiry->owner;
        LIST_INSERT_HEAD(&expiry->owner->owned, expiry, owned);
        expiry->owner->owned_count++;
        expiry->owner->owned_bytes += bytes_of(expiry);
    }
}

void expiries_unlink(struct expiries *expiries, struct expiry *expiry)
{
    struct owner *owner = expiry->owner;
    if (expiry->deadline_ms > 0) {
        (void)RB_REMOVE(expiry_tree, &expiries->deadlines, expiry);
    }
    if (owner != nullptr) {
        LIST_REMOVE(expiry, owned);
        owner->owned_count--;
        owner->owned_bytes -= bytes_of(expiry);
        if (owner->owned_count == 0 && !owner->is_deleted) {
            drop_owner(expiries, owner);
        }
        expiry->owner = nullptr;
    }
}

void expiries_renew(struct expiries *expiries,
                    struct expiry *expiry,
                    uint64_t ttl_ms,
                    uint64_t deadline_ms)
{
    if (expiry->deadline_ms > 0) {
        (void)RB_REMOVE(expiry_tree, &expiries->deadlines, expiry);
    }
    expiry->ttl_ms = ttl_ms;
    expiry->deadline_ms = deadline_ms;
    (void)RB_INSERT(expiry_tree, &expiries->deadlines, expiry);
}

/* ---- moves ------------------------------------------------------------------------- */

/* The order of an owner's keys stays, because they are deleted in that order on all nodes. */
void expiries_relink(struct expiries *expiries,
                     const struct expiry *old,
                     struct expiry *moved)
{
    if (moved->deadline_ms > 0) {
        TREE_RELINK(&expiries->deadlines, old, moved, links);
    }
    if (moved->owner != nullptr) {
        struct expiry *next = LIST_NEXT(moved, owned);
        *moved->owned.le_prev = moved;
        if (next != nullptr) {
            next->owned.le_prev = &LIST_NEXT(moved, owned);
        }
    }
}

void expiries_relink_owner(struct expiries *expiries,
                           const struct owner *old,
                           struct owner *moved)
{
    struct expiry *expiry = LIST_FIRST(&moved->owned);
    CHECK(!moved->is_deleted && expiry != nullptr);
    TREE_RELINK(&expiries->owners, old, moved, links);
    expiry->owned.le_prev = &LIST_FIRST(&moved->owned);
    for (; expiry != nullptr; expiry = LIST_NEXT(expiry, owned)) {
        expiry->owner = moved;
    }
}
