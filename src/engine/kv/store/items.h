/*
 * items.h - the table of keys: items in bytewise order, with their count, memory and digest.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_STORE_ITEMS_H
#define CONSENS_ENGINE_KV_STORE_ITEMS_H

#include "base/digest.h"
#include "base/limits.h"
#include "base/work.h"
#include "engine/kv/kv.h"
#include "engine/kv/memory/cells.h"
#include "engine/kv/store/authors.h"
#include "engine/kv/store/expiry.h"
#include "engine/kv/store/hash_index.h"
#include "engine/kv/store/item_tree.h"
#include "engine/kv/store/leases.h"
#include "protocol/api/range.h"

struct item {
    uint64_t created_revision;
    uint64_t modified_revision;
    uint64_t version;
    struct item_links links; // a search reads only from here on
    struct item *next_in_bucket;
    uint32_t value_bytes;
    uint16_t key_bytes;
    bool has_expiry : 1; // a struct expiry precedes the item
    bool has_author : 1;
    enum change_reason removal; // not 0: marked (pace.h)
    uint8_t bytes[];            // the key, the author's address if it has one, the value
};

// An item's size without the index. kv_bytes() uses it, so that a state fits the same memory limit
// in every release.
enum { ITEM_HEAD_BYTES = sizeof(struct item) - sizeof(struct item *) };

struct items {
    struct item_tree tree;
    struct hash_index index;
    uint64_t count;
    uint64_t bytes;       // memory of all items
    struct cs_digest sum; // of their digests
    bool has_had_long_key;
    struct cells cells;
    struct expiries expiries;
    struct leases leases;
    struct authors authors;
    // This item is not freed when it is removed or replaced. It keeps its key and value until
    // items_release(), and gets the tag as its created_revision.
    const struct item *kept;
    uint64_t kept_tag;
    uint64_t kept_bytes; // of all items that were kept, and are not released yet
};

static inline bool item_needs_expiry(const struct kv_item *item)
{
    return item->ttl_ms > 0 || item->owner.bytes > 0 || item->lease != 0;
}

/* NULL: the item has no TTL, owner or lease. */
static inline struct expiry *item_expiry(struct item *item)
{
    return item->has_expiry ? (struct expiry *)item - 1 : nullptr;
}

static inline struct item *item_of_expiry(struct expiry *expiry)
{
    return (struct item *)(expiry + 1);
}

/* 0: it has none. */
static inline uint64_t item_lease(const struct item *item)
{
    if (!item->has_expiry) {
        return 0;
    }
    const struct expiry *expiry = (const struct expiry *)item - 1;
    return expiry->owner == nullptr ? expiry->lease : 0;
}

static inline struct cs_view item_key(const struct item *item)
{
    return view_of(item->bytes, item->key_bytes);
}

/* NULL: it has none. */
static inline struct author *item_author(const struct item *item)
{
    struct author *author = nullptr;
    if (item->has_author) {
        memcpy((void *)&author, item->bytes + item->key_bytes, sizeof(struct author *));
    }
    return author;
}

static inline size_t item_value_offset(const struct item *item)
{
    return item->key_bytes + (item->has_author ? sizeof(struct author *) : 0);
}

static inline struct cs_view item_value(const struct item *item)
{
    return view_of(item->bytes + item_value_offset(item), item->value_bytes);
}

static inline bool item_is_kept(const struct item *item)
{
    return item->removal == CHANGE_REASONS;
}

static inline bool item_is_marked(const struct item *item)
{
    return item->removal != REASON_WRITTEN;
}

/* True if a struct expiry precedes the item: it needs one, or has a very large value. */
bool item_has_expiry_space(const struct item *item);

void items_init(struct items *items);
void items_fini(struct items *items);

/* NULL: the key is absent or marked. The other searches and items_next() return marked items. */
struct item *items_find(const struct items *items, struct cs_view key);
/* The first item whose key is greater than `key`. */
struct item *items_find_after(const struct items *items, struct cs_view key);
/* The last item whose key is less than `key`. */
struct item *items_find_before(const struct items *items, struct cs_view key);
/* The first item after all keys with this prefix, which is not empty. */
struct item *items_find_after_prefix(const struct items *items, struct cs_view prefix);
/* The first item whose key is not less than `key`. */
struct item *items_find_from(const struct items *items, struct cs_view key);
/* The item at which a walk of the range stops. Such a walk reads none of its keys. */
struct item *items_find_end(const struct items *items, struct key_range range);
bool item_begins_with(const struct item *item, struct cs_view prefix);
/* The number of unmarked keys in the range. These three functions take O(log n). */
uint64_t items_count(const struct items *items, struct key_range range);
/* The same from `first` on, which does not precede the range. NULL: 0. */
uint64_t items_count_from(const struct items *items,
                          const struct item *first,
                          struct key_range range);
/* The first unmarked item from this one on, which may be NULL. */
struct item *items_skip_marked(const struct items *items, struct item *item);
/* The next item in key order. */
struct item *items_next(struct item *item);

/* The further visits that reading a long key costs a walk, as work and against limits. */
static inline uint64_t visits_of_long_key(size_t key_bytes)
{
    return key_bytes > LIMIT_SHORT_KEY_BYTES ? key_bytes / WORK_COPIED_BYTES : 0;
}

/* Valid until the item is changed or removed. */
static inline struct kv_item item_view(const struct item *item)
{
    static const struct expiry NONE = {};
    const struct expiry *expiry =
        item->has_expiry ? (const struct expiry *)item - 1 : &NONE;
    return (struct kv_item){
        .key = item_key(item),
        .value = item_value(item),
        .created_revision = item->created_revision,
        .modified_revision = item->modified_revision,
        .version = item->version,
        .ttl_ms = expiry->ttl_ms,
        .deadline_ms = expiry->deadline_ms,
        .owner =
            expiry->owner == nullptr ? view_of(nullptr, 0) : owner_key(expiry->owner),
        .lease = expiry->owner == nullptr ? expiry->lease : 0,
        .author = item_author(item),
    };
}

/* A result with the revisions of the item, which may be NULL. */
static inline struct key_result item_result(enum cs_status status,
                                            const struct item *item)
{
    struct key_result result = {.status = status};
    if (item != nullptr) {
        result.item_revision = item->modified_revision;
        result.created_revision = item->created_revision;
        result.version = item->version;
    }
    return result;
}

struct cs_digest item_digest(const struct kv_item *item);

/* The memory of `count` items whose keys and values have `bytes` in total. */
uint64_t items_count_bytes(uint64_t count, uint64_t bytes);

/* Adds a copy. The key must be new. */
struct item *items_create(struct items *items, const struct kv_item *item);
/* The next three functions may move the item, and return its new address. */
/* Sets the value of an item that has no TTL, owner or lease, and keeps its author. */
struct item *items_update(struct items *items,
                          struct item *item,
                          struct cs_view value,
                          uint64_t revision);
/* Sets all fields but the key. The views in `to` may point into the old item. */
struct item *
items_replace(struct items *items, struct item *old, const struct kv_item *to);
/* Sets the TTL, which is not 0, and the deadline. The other fields of `to` must be unchanged. */
struct item *
items_renew(struct items *items, struct item *item, const struct kv_item *to);
/* Hides an unmarked item from items_find() and from counts (pace.h). */
void items_mark(struct items *items, struct item *item, enum change_reason reason);
void items_remove(struct items *items, struct item *item);
/* Redirects all indexes from an item to a copy of its cell (compact.h). */
void items_relink(struct items *items, struct item *old, struct item *moved);
/* Frees an item that was kept. */
void items_release(struct items *items, struct item *item);

/*
 * Adds a copy, without a search if its key follows that of *last, the previously loaded item or
 * NULL. Updates *last. False: the key exists.
 */
bool items_load(struct items *items, const struct kv_item *item, struct item **last);
/* Indexes the loaded items. Until then, items_find() does not find them. */
void items_finish_load(struct items *items);

#endif
