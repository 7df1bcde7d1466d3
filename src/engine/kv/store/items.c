/*
 * Items form a tree for ranges and counts, and a hash index for single keys. An item is one
 * allocation with its key and value; when the value's length changes, a new one takes its place.
 *
 * The digest of an item is the XXH3-128 of these numbers, 8 bytes each, little endian:
 *   key bytes, value bytes, created, modified, version, H(key), H(value)
 *   and, if it has a TTL or an owner: ttl, deadline, owner's key bytes, H(owner's key)
 *   or, if it has a lease: its id
 * If it has an author, the digest of that name is added to the low half of H(key).
 * Each write subtracts the old item's digest from the sum and adds the new one's.
 *
 * Renewing or deleting a key takes the same time for any size of value. For that, a large value is
 * followed by H(value), and a very large one always has space for a struct expiry.
 */
#include "engine/kv/store/items.h"

#include "base/check.h"
#include "base/limits.h"

enum {
    ALLOCATION_BYTES = 8, // for rounding (cells.c)
    ITEM_BYTES = ITEM_HEAD_BYTES + ALLOCATION_BYTES,
    PLAIN_WORDS = 9,              // of an item's digest
    EXPIRY_WORDS = 5,             // added by a TTL or an owner
    LARGE_BYTES = 1024,           // a larger value is hashed once
    VERY_LARGE_BYTES = 16 * 1024, // a larger value is not moved for its first TTL
};

static_assert(LIMIT_VALUE_BYTES <= UINT32_MAX, "value_bytes holds any");
static_assert(LIMIT_VALUE_BYTES + LIMIT_KEY_BYTES + LARGE_BYTES <= CELLS_BYTES_MAX,
              "a cell holds any item");
static_assert(LIMIT_KEY_BYTES <= UINT16_MAX, "key_bytes holds any");
static_assert(ITEM_HEAD_BYTES == 64 || sizeof(void *) != 8, "as in every release");

void items_init(struct items *items)
{
    *items = (struct items){};
    item_tree_init(&items->tree);
    hash_index_init(&items->index);
    expiries_init(&items->expiries, &items->cells);
    items->leases.cells = &items->cells;
}

/* The part of a cell that lies before the item. */
static size_t expiry_bytes(size_t value_bytes, bool has_expiry)
{
    return has_expiry || value_bytes > VERY_LARGE_BYTES ? sizeof(struct expiry) : 0;
}

bool item_has_expiry_space(const struct item *item)
{
    return expiry_bytes(item->value_bytes, item->has_expiry) > 0;
}

static size_t cell_bytes(size_t value_offset, size_t value_bytes, bool has_expiry)
{
    return expiry_bytes(value_bytes, has_expiry) + sizeof(struct item) + value_offset +
           value_bytes + (value_bytes > LARGE_BYTES ? sizeof(struct cs_digest) : 0);
}

void items_release(struct items *items, struct item *item)
{
    if (item_is_kept(item)) {
        items->kept_bytes -= sizeof *item + item->key_bytes + item->value_bytes;
    }
    author_release(item_author(item));
    void *cell = (uint8_t *)item - expiry_bytes(item->value_bytes, item->has_expiry);
    cells_give(&items->cells, cell,
               cell_bytes(item_value_offset(item), item->value_bytes, item->has_expiry));
}

/* The item has left the table. */
static void release_or_keep(struct items *items, struct item *item)
{
    if (item != items->kept) {
        items_release(items, item);
        return;
    }
    item->removal = CHANGE_REASONS;
    items->kept_bytes += sizeof *item + item->key_bytes + item->value_bytes;
    item->created_revision = items->kept_tag;
    items->kept = nullptr;
}

/* Frees each item after its children, without rebalancing the tree. */
void items_fini(struct items *items)
{
    struct item *item = items->tree.root;
    while (item != nullptr) {
        struct item **children = item->links.children;
        struct item **child =
            &children[children[TREE_LEFT] != nullptr ? TREE_LEFT : TREE_RIGHT];
        struct item *next = *child;
        *child = nullptr;
        if (next == nullptr) {
            next = item->links.parent;
            items_release(items, item);
        }
        item = next;
    }
    item_tree_fini(&items->tree);
    expiries_fini(&items->expiries);
    leases_fini(&items->leases);
    cells_fini(&items->cells);
    hash_index_fini(&items->index);
}

/* ---- lookups ----------------------------------------------------------------------- */

struct item *items_find(const struct items *items, struct cs_view key)
{
    struct item *item = hash_index_find(&items->index, key);
    return item != nullptr && item_is_marked(item) ? nullptr : item;
}

struct item *items_find_after(const struct items *items, struct cs_view key)
{
    struct item *item = items_find_from(items, key);
    return item != nullptr && view_compare(key, item_key(item)) == 0 ? items_next(item)
                                                                     : item;
}

struct item *items_find_before(const struct items *items, struct cs_view key)
{
    struct item *next = items_find_from(items, key);
    return next != nullptr ? item_tree_step(next, TREE_LEFT)
                           : item_tree_find_end(&items->tree, TREE_RIGHT);
}

struct item *items_find_after_prefix(const struct items *items, struct cs_view prefix)
{
    struct item *item = items->tree.root;
    struct item *best = nullptr;
    while (item != nullptr) {
        bool is_after =
            view_compare(prefix, item_key(item)) < 0 && !item_begins_with(item, prefix);
        best = is_after ? item : best;
        item = item->links.children[is_after ? TREE_LEFT : TREE_RIGHT];
    }
    return best;
}

struct item *items_find_from(const struct items *items, struct cs_view key)
{
    return item_tree_find_from(&items->tree, key);
}

struct item *items_find_end(const struct items *items, struct key_range range)
{
    if (range.end.bytes == 0) {
        return items_find_after_prefix(items, range.key);
    }
    bool is_empty = view_compare(range.end, range.key) < 0;
    return range_is_endless(range)
               ? nullptr
               : items_find_from(items, is_empty ? range.key : range.end);
}

bool item_begins_with(const struct item *item, struct cs_view prefix)
{
    return view_begins_with(item_key(item), prefix);
}

uint64_t items_count(const struct items *items, struct key_range range)
{
    return items_count_from(items, items_find_from(items, range.key), range);
}

uint64_t items_count_from(const struct items *items,
                          const struct item *first,
                          struct key_range range)
{
    if (first == nullptr || !range_reaches(range, item_key(first))) {
        return 0;
    }
    return item_tree_rank_after(&items->tree, range) -
           item_tree_rank(&items->tree, first);
}

struct item *items_skip_marked(const struct items *items, struct item *item)
{
    if (item == nullptr || !item_is_marked(item)) {
        return item;
    }
    return item_tree_find_rank(&items->tree, item_tree_rank(&items->tree, item));
}

struct item *items_next(struct item *item)
{
    return item_tree_step(item, TREE_RIGHT);
}

/* ---- accounting: bytes, items and the sum of their digests ------------------------- */

static struct cs_digest hash(struct cs_view bytes)
{
    return digest_128(bytes.data, bytes.bytes, 0);
}

/* `key` and `value`: H(key) and H(value). */
static inline struct cs_digest
digest_with(const struct kv_item *item, struct cs_digest key, struct cs_digest value)
{
    uint64_t words[PLAIN_WORDS + EXPIRY_WORDS];
    size_t count = 0;
    words[count++] = item->key.bytes;
    words[count++] = item->value.bytes;
    words[count++] = item->created_revision;
    words[count++] = item->modified_revision;
    words[count++] = item->version;
    words[count++] = key.high;
    words[count++] = key.low + (item->author != nullptr ? item->author->digest : 0);
    words[count++] = value.high;
    words[count++] = value.low;
    if (item->lease != 0) {
        words[count++] = item->lease;
    } else if (item_needs_expiry(item)) {
        struct cs_digest owner = hash(item->owner);
        words[count++] = item->ttl_ms;
        words[count++] = item->deadline_ms;
        words[count++] = item->owner.bytes;
        words[count++] = owner.high;
        words[count++] = owner.low;
    }
    return digest_words(words, count);
}

/* Computed from the bytes every time, so it detects bit flips in memory. */
struct cs_digest item_digest(const struct kv_item *item)
{
    return digest_with(item, hash(item->key), hash(item->value));
}

/* Uses the stored hash of a large value. The next snapshot detects bit flips in such a value. */
static struct cs_digest digest_quickly(const struct item *item, struct cs_digest key)
{
    struct cs_digest value;
    if (item->value_bytes <= LARGE_BYTES) {
        value = hash(item_value(item));
    } else {
        memcpy(&value, item_value(item).data + item->value_bytes, sizeof value);
    }
    const struct kv_item view = item_view(item);
    return digest_with(&view, key, value);
}

uint64_t items_count_bytes(uint64_t count, uint64_t bytes)
{
    return count * ITEM_BYTES + bytes;
}

static uint64_t count_bytes(const struct item *item)
{
    return items_count_bytes(1, (uint64_t)item->key_bytes + item->value_bytes) +
           (item->has_expiry ? sizeof(struct expiry) : 0);
}

static void count_in(struct items *items, const struct item *item, struct cs_digest key)
{
    digest_add(&items->sum, digest_quickly(item, key));
    items->count += 1;
    items->has_had_long_key |= item->key_bytes > LIMIT_SHORT_KEY_BYTES;
    items->bytes += count_bytes(item);
    if (item->has_author) {
        author_count_in(item_author(item), 1, count_bytes(item));
    }
}

/* Returns H(key), for count_in(). */
static struct cs_digest count_out(struct items *items, const struct item *item)
{
    struct cs_digest key = hash(item_key(item));
    digest_subtract(&items->sum, digest_quickly(item, key));
    items->count -= 1;
    items->bytes -= count_bytes(item);
    if (item->has_author) {
        author_count_out(item_author(item), 1, count_bytes(item));
    }
    return key;
}

/* ---- changes ----------------------------------------------------------------------- */

static struct item *
allocate(struct items *items, size_t value_offset, size_t value_bytes, bool has_expiry)
{
    CHECK(value_bytes <= LIMIT_VALUE_BYTES);
    enum cell_kind kind =
        expiry_bytes(value_bytes, has_expiry) > 0 ? CELL_EXPIRY_AND_ITEM : CELL_ITEM;
    uint8_t *memory = cells_take(&items->cells, kind,
                                 cell_bytes(value_offset, value_bytes, has_expiry));
    memset(memory, 0, expiry_bytes(value_bytes, has_expiry));
    return (struct item *)(void *)(memory + expiry_bytes(value_bytes, has_expiry));
}

static void set_value(struct item *item, struct cs_view value)
{
    uint8_t *to = item->bytes + item_value_offset(item);
    item->value_bytes = (uint32_t)value.bytes;
    store_view(to, value);
    if (value.bytes > LARGE_BYTES) {
        struct cs_digest digest = digest_128(to, value.bytes, 0);
        memcpy(to + value.bytes, &digest, sizeof digest);
    }
}

static struct item *copy(struct items *items, const struct kv_item *from)
{
    const size_t author_bytes = from->author != nullptr ? sizeof(struct author *) : 0;
    CHECK(from->key.bytes >= 1);
    CHECK(from->key.bytes <= LIMIT_KEY_BYTES);
    struct item *item = allocate(items, from->key.bytes + author_bytes, from->value.bytes,
                                 item_needs_expiry(from));
    *item = (struct item){
        .created_revision = from->created_revision,
        .modified_revision = from->modified_revision,
        .version = from->version,
        .key_bytes = (uint16_t)from->key.bytes,
        .has_expiry = item_needs_expiry(from),
        .has_author = author_hold(from->author) != nullptr,
    };
    memcpy(item->bytes, from->key.data, from->key.bytes);
    if (item->has_author) {
        memcpy(item->bytes + item->key_bytes, (const void *)&from->author,
               sizeof(struct author *));
    }
    set_value(item, from->value);
    if (item->has_expiry) {
        *item_expiry(item) = (struct expiry){.ttl_ms = from->ttl_ms,
                                             .deadline_ms = from->deadline_ms,
                                             .lease = from->lease};
    }
    return item;
}

static void link_expiry(struct items *items, struct item *item, struct cs_view owner)
{
    if (item_lease(item) != 0) {
        leases_attach(&items->leases, item);
    } else if (item->has_expiry) {
        expiries_link(&items->expiries, item_expiry(item), owner);
    }
}

static void unlink_expiry(struct items *items, struct item *item)
{
    if (item_lease(item) != 0) {
        leases_detach(&items->leases, item);
    } else if (item->has_expiry) {
        expiries_unlink(&items->expiries, item_expiry(item));
    }
}

struct item *items_create(struct items *items, const struct kv_item *item)
{
    struct item *created = copy(items, item);
    bool is_new = item_tree_insert(&items->tree, created);
    CHECK(is_new); // the caller looked the key up
    link_expiry(items, created, item->owner);
    hash_index_add(&items->index, created);
    count_in(items, created, hash(item->key));
    return created;
}

/* Puts the new item into the old one's place in the tree and the index. */
static void take_place(struct items *items, struct item *old, struct item *item)
{
    hash_index_replace(&items->index, old, item);
    item_tree_replace(&items->tree, old, item);
}

void items_relink(struct items *items, struct item *old, struct item *moved)
{
    take_place(items, old, moved);
    if (item_lease(moved) != 0) {
        leases_relink_key(&items->leases, old, moved);
    } else if (moved->has_expiry) {
        expiries_relink(&items->expiries, item_expiry(old), item_expiry(moved));
    }
}

/* Reallocates the item for a value of another length. */
static struct item *resize(struct items *items, struct item *old, size_t value_bytes)
{
    struct item *item = allocate(items, item_value_offset(old), value_bytes, false);
    memcpy(item, old, sizeof(*item) + item_value_offset(old));
    (void)author_hold(item_author(item));
    take_place(items, old, item);
    release_or_keep(items, old);
    return item;
}

struct item *items_update(struct items *items,
                          struct item *item,
                          struct cs_view value,
                          uint64_t revision)
{
    CHECK(!item->has_expiry);
    struct cs_digest key = count_out(items, item);
    if (value.bytes != item->value_bytes) {
        item = resize(items, item, value.bytes);
    }
    set_value(item, value);
    item->modified_revision = revision;
    item->version++;
    count_in(items, item, key);
    return item;
}

struct item *
items_replace(struct items *items, struct item *old, const struct kv_item *to)
{
    uint8_t owner[LIMIT_KEY_BYTES]; // unlinking the old item may free its owner
    store_view(owner, to->owner);
    struct item *item = copy(items, to);
    struct cs_digest key = count_out(items, old);
    unlink_expiry(items, old);
    link_expiry(items, item, view_of(owner, to->owner.bytes));
    take_place(items, old, item);
    release_or_keep(items, old);
    count_in(items, item, key);
    return item;
}

struct item *items_renew(struct items *items, struct item *item, const struct kv_item *to)
{
    if (expiry_bytes(item->value_bytes, item->has_expiry) == 0) {
        return items_replace(items, item, to);
    }
    struct cs_digest key = count_out(items, item);
    if (!item->has_expiry) {
        item->has_expiry = true;
        *item_expiry(item) = (struct expiry){};
    }
    expiries_renew(&items->expiries, item_expiry(item), to->ttl_ms, to->deadline_ms);
    count_in(items, item, key);
    return item;
}

void items_mark(struct items *items, struct item *item, enum change_reason reason)
{
    CHECK(!item_is_marked(item) && reason != REASON_WRITTEN);
    item->removal = (uint8_t)reason;
    item_tree_note_marked(&items->tree, item);
}

void items_remove(struct items *items, struct item *item)
{
    (void)count_out(items, item);
    unlink_expiry(items, item);
    hash_index_remove(&items->index, item);
    item_tree_remove(&items->tree, item);
    release_or_keep(items, item);
}

bool items_load(struct items *items, const struct kv_item *item, struct item **last)
{
    struct item *loaded = copy(items, item);
    if ((*last == nullptr || !item_tree_insert_after(&items->tree, loaded, *last)) &&
        !item_tree_insert(&items->tree, loaded)) {
        items_release(items, loaded);
        return false;
    }
    link_expiry(items, loaded, item->owner);
    *last = loaded;
    count_in(items, loaded, hash(item->key));
    return true;
}

/* Only now is the number of items known to be true, so the index is sized once. */
void items_finish_load(struct items *items)
{
    hash_index_reserve(&items->index, items->count);
    for (struct item *item = item_tree_find_end(&items->tree, TREE_LEFT); item != nullptr;
         item = items_next(item)) {
        hash_index_add(&items->index, item);
    }
}
