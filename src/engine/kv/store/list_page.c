/*
 * Each item of revision R is in exactly one place: still in the table, or the old item of a change
 * after R. A scan walks the table in key order and skips newer items. In step with that it walks
 * the old items in the history (revision_view.h).
 *
 * An item that changes while the scan runs comes from state.c directly, and waits for the walk
 * unless that has passed it. So a scan needs only the records that existed when it began, and no
 * write load can make a scan of the current revision fail.
 *
 * The count is that of the table, minus the growth of the range since R.
 *
 * An entry is an element of the page: an item, or a common prefix that stands for all its keys.
 */
#include "engine/kv/store/list_page.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/limits.h"
#include "base/tree.h"
#include "base/work.h"
#include "engine/kv/history/revision_view.h"
#include "engine/kv/pace.h"
#include "engine/kv/state.h"
#include "engine/kv/store/key_cursor.h"
#include "protocol/wire/client_response.h"

#include <stdlib.h>

// The keys of an owner have no order. Sorting this many takes a millisecond or two. Those of a
// larger owner are found by walking the range.
enum { SORTED_KEYS_MAX = 8192 };

struct old_entry { // an old item that waits for the walk
    RB_ENTRY(old_entry) links;
    size_t key_bytes;
    size_t packed_bytes;
    bool is_prefix;
    uint8_t bytes[]; // the key, then the packed item
};

RB_HEAD(old_tree, old_entry);

static struct cs_view entry_key(const struct old_entry *entry)
{
    return view_of(entry->bytes, entry->key_bytes);
}

// NOLINTNEXTLINE(clang-analyzer-unix.Malloc): remove_old() unlinks an entry before it frees it
KEY_TREE_DEFINE(old_tree, old_entry, entry_key);

struct page_scan {
    const struct kv *kv;
    struct page_query query;
    uint64_t revision;
    bool has_begun;
    struct revision_view_walk view_walk;
    bool has_table_count;     // page.count is that of the table when the scan began
    struct key_cursor cursor; // the walk has passed the keys before it
    bool is_done;
    bool is_lost;
    bool is_erased;      // it is lost because the page needs an erased value
    struct old_tree old; // at most one page; the smallest keys
    uint64_t old_count;
    uint64_t old_bytes;
    struct cs_buffer packed; // scratch
    struct cs_buffer *items;
    size_t start_bytes;         // of `items`
    struct cs_view last_prefix; // the last common prefix on the page; empty: none
    struct list_page page;
    LIST_ENTRY(page_scan) links;
    uint8_t *cursor_bytes; // these two have LIMIT_KEY_BYTES
    uint8_t *prefix_bytes;
};

struct response_item response_item_of(const struct kv_item *item, bool has_value)
{
    return (struct response_item){
        .key = item->key,
        .has_value = has_value,
        .value = item->value,
        .modified_revision = item->modified_revision,
        .created_revision = item->created_revision,
        .version = item->version,
        .ttl_ms = item->ttl_ms,
        .owner = item->owner,
    };
}

/* ---- entries ------------------------------------------------------------------------- */

static struct response_item entry_of(const struct page_scan *scan,
                                     const struct kv_item *item)
{
    struct cs_view prefix = common_prefix_of(&scan->query, item->key);
    if (prefix.bytes > 0) {
        return (struct response_item){.key = prefix, .is_prefix = true};
    }
    struct response_item entry = response_item_of(item, !scan->query.listing.keys_only);
    entry.lease = scan->query.has_leases ? item->lease : 0;
    entry.user = author_name(scan->query.has_users ? item->author : nullptr);
    if (scan->query.omits_values && entry.has_value &&
        entry.value.bytes > PAGE_SMALL_VALUE_BYTES) {
        entry.omitted_bytes = entry.value.bytes;
    }
    return entry;
}

static void note_lease(struct page_scan *scan, const struct kv_item *item)
{
    if (item->lease != 0) {
        scan->page.lease = item->lease;
    }
}

static bool fills_page(const struct page_scan *scan, uint64_t count, uint64_t bytes)
{
    return count >= scan->query.listing.limit || bytes >= scan->query.bytes_max;
}

static bool is_full(const struct page_scan *scan)
{
    return fills_page(scan, scan->page.item_count,
                      scan->items->bytes - scan->start_bytes);
}

/* True if a common prefix on the page stands for this key. */
static bool is_covered(const struct page_scan *scan, struct cs_view key)
{
    return scan->last_prefix.bytes > 0 && view_begins_with(key, scan->last_prefix);
}

static struct cs_view copy_key(uint8_t *to, struct cs_view key)
{
    memmove(to, key.data, key.bytes);
    return view_of(to, key.bytes);
}

/* Takes the next entry in key order. True: the caller must append it to the page. */
static bool admit(struct page_scan *scan, struct cs_view key, bool is_prefix)
{
    if (is_covered(scan, key)) {
        return false;
    }
    if (is_full(scan)) {
        scan->page.has_more = true;
        return false;
    }
    if (is_prefix) {
        scan->last_prefix = copy_key(scan->prefix_bytes, key);
    }
    scan->page.item_count++;
    return true;
}

/* ---- old items ----------------------------------------------------------------------- */

static void remove_old(struct page_scan *scan, struct old_entry *entry)
{
    (void)RB_REMOVE(old_tree, &scan->old, entry);
    scan->old_count--;
    scan->old_bytes -= entry->packed_bytes;
    free(entry);
}

static void insert_old(struct page_scan *scan, const struct response_item *item)
{
    scan->packed.bytes = 0;
    response_item_pack(&scan->packed, item);
    struct old_entry *entry =
        alloc_bytes(sizeof *entry + item->key.bytes + scan->packed.bytes);
    *entry = (struct old_entry){.key_bytes = item->key.bytes,
                                .packed_bytes = scan->packed.bytes,
                                .is_prefix = item->is_prefix};
    memcpy(entry->bytes, item->key.data, item->key.bytes);
    memcpy(entry->bytes + entry->key_bytes, scan->packed.data, scan->packed.bytes);
    scan->page.work += WORK_OF_STEP + 2 * entry->packed_bytes / WORK_COPIED_BYTES;
    if (RB_INSERT(old_tree, &scan->old, entry) != nullptr) {
        free(entry); // another key has the same common prefix
        return;
    }
    scan->old_count++;
    scan->old_bytes += entry->packed_bytes;
}

/* True if the old entries fill a page without the last one. */
static bool has_spare_old(struct page_scan *scan)
{
    const struct old_entry *last = RB_MAX(old_tree, &scan->old);
    return last != nullptr &&
           fills_page(scan, scan->old_count - 1, scan->old_bytes - last->packed_bytes);
}

/* Counts the item, and keeps it while it may be on the page, or be the first one after it. */
static void add_old(struct page_scan *scan, const struct kv_item *item)
{
    const struct response_item entry = entry_of(scan, item);
    note_lease(scan, item);
    scan->page.count += scan->query.listing.counts ? 1 : 0;
    struct old_entry *last = RB_MAX(old_tree, &scan->old);
    if (scan->page.has_more || is_covered(scan, entry.key) ||
        (last != nullptr && has_spare_old(scan) &&
         view_compare(entry.key, entry_key(last)) >= 0)) {
        return;
    }
    insert_old(scan, &entry);
    while (has_spare_old(scan) && (last = RB_MAX(old_tree, &scan->old)) != nullptr) {
        const struct old_entry *before = RB_PREV(old_tree, &scan->old, last);
        if (before == nullptr ||
            !fills_page(scan, scan->old_count - 2,
                        scan->old_bytes - last->packed_bytes - before->packed_bytes)) {
            break;
        }
        remove_old(scan, last);
    }
}

/* Moves the old entries up to this key to the page; all of them if it is NULL. */
static void merge_old(struct page_scan *scan, const struct cs_view *key)
{
    while (scan->old_count > 0) {
        struct old_entry *entry = RB_MIN(old_tree, &scan->old);
        if (key != nullptr && view_compare(entry_key(entry), *key) > 0) {
            return;
        }
        if (admit(scan, entry_key(entry), entry->is_prefix)) {
            buffer_append(scan->items, entry->bytes + entry->key_bytes,
                          entry->packed_bytes);
        }
        scan->page.work += WORK_OF_VISIT;
        remove_old(scan, entry);
    }
}

/* Negative: the walk has passed the key. Positive: the key follows the range. */
static int place_of(const void *context, struct cs_view key)
{
    const struct page_scan *scan = context;
    return !key_cursor_precedes(scan->cursor, key) ? -1
           : range_reaches(scan->query.range, key) ? 0
                                                   : 1;
}

static bool is_ahead(const struct page_scan *scan, struct cs_view key)
{
    return place_of(scan, key) == 0;
}

/* True if the item existed at the scan's revision, with the owner that the query asks for. */
static bool is_wanted(const struct page_scan *scan, const struct kv_item *item)
{
    const struct cs_view owner = scan->query.listing.owner;
    return item->version > 0 && item->modified_revision <= scan->revision &&
           (owner.bytes == 0 || view_compare(item->owner, owner) == 0);
}

uint64_t page_note_change(const struct kv *kv, const struct kv_item *old)
{
    uint64_t work = 0;
    struct page_scan *scan = nullptr;
    LIST_FOREACH(scan, &kv->scratch->scans, links)
    {
        scan->page.work = WORK_OF_VISIT;
        if (!scan->is_done && kv->revision > scan->revision && is_wanted(scan, old) &&
            scan->has_begun && is_ahead(scan, old->key)) {
            add_old(scan, old);
        }
        work += scan->page.work;
    }
    return work;
}

/* Takes the next old item from the history. False: its value is lost, and so is the scan. */
static bool take_past(struct page_scan *scan, struct kv_item *out_item)
{
    const struct history_record record =
        history_read_old(&scan->kv->history, revision_view_walk_peek(&scan->view_walk));
    revision_view_walk_advance(&scan->view_walk);
    scan->page.work += 2 * (WORK_OF_VISIT + visits_of_long_key(record.old.key.bytes));
    scan->is_erased = record.is_old_value_erased && is_wanted(scan, &record.old) &&
                      is_ahead(scan, record.old.key) &&
                      entry_of(scan, &record.old).has_value && !is_full(scan);
    scan->is_lost =
        record.is_old_value_erased ? scan->is_erased : record.is_old_value_lost;
    *out_item = record.old;
    return !scan->is_lost;
}

/* ---- the walk ------------------------------------------------------------------------ */

static void visit(struct page_scan *scan, const struct kv_item *item)
{
    scan->page.count += scan->query.listing.counts ? 1 : 0;
    if (scan->page.has_more) {
        return;
    }
    const struct response_item entry = entry_of(scan, item);
    note_lease(scan, item);
    merge_old(scan, &entry.key);
    if (admit(scan, entry.key, entry.is_prefix)) {
        response_item_pack(scan->items, &entry);
    }
}

static void visit_live(struct page_scan *scan, const struct item *item)
{
    const struct kv_item view = item_view(item);
    scan->page.work += WORK_OF_VISIT + visits_of_long_key(view.key.bytes) +
                       visits_of_long_key(scan->query.listing.owner.bytes);
    scan->page.visited_count++;
    // A marked item was deleted in the current revision.
    if ((!item_is_marked(item) || scan->revision < scan->kv->revision) &&
        is_wanted(scan, &view)) {
        visit(scan, &view);
    }
}

static bool needs_more(const struct page_scan *scan)
{
    return !scan->page.has_more || scan->query.listing.counts;
}

static struct item *seek(struct page_scan *scan)
{
    scan->page.work += WORK_OF_STEP;
    return key_cursor_find_item(scan->cursor, &scan->kv->items);
}

/* At a past revision, the marked items still exist. */
static struct item *skip_deleted(const struct page_scan *scan, struct item *item)
{
    bool is_current = scan->revision == scan->kv->revision;
    return is_current ? items_skip_marked(&scan->kv->items, item) : item;
}

/* True if the next old item of the history comes before this live one, which may be NULL. */
static bool is_past_next(const struct page_scan *scan, const struct item *item)
{
    const uint64_t position = revision_view_walk_peek(&scan->view_walk);
    return position != 0 &&
           (item == nullptr ||
            view_compare(history_key(&scan->kv->history, position), item_key(item)) <= 0);
}

/* Moves the cursor past a key that was visited. True: it has skipped a common prefix. */
static bool pass(struct page_scan *scan, struct cs_view key)
{
    merge_old(scan, &key); // so a page of old items ends the walk, too
    bool skips = !scan->query.listing.counts && is_covered(scan, key);
    scan->cursor = skips ? (struct key_cursor){AFTER_PREFIX, scan->last_prefix}
                         : (struct key_cursor){AFTER_KEY, key};
    return skips;
}

/* Visits the item, and returns the next. *new_count: consecutive items that were created later. */
static struct item *
step_live(struct page_scan *scan, struct item *item, uint64_t work, uint32_t *new_count)
{
    visit_live(scan, item);
    *new_count = item->created_revision > scan->revision ? *new_count + 1 : 0;
    if (*new_count == scan->view_walk.skip_count && *new_count > 0 &&
        kv_marked_count(scan->kv) == 0) {
        item =
            revision_view_walk_skip_new(&scan->view_walk, item, work, &scan->page.work);
        *new_count = 0;
    }
    return skip_deleted(scan, pass(scan, item_key(item)) ? seek(scan) : items_next(item));
}

/* False: the work is spent, or more keys than allowed were visited. It visits at least one. */
static bool walk_range(struct page_scan *scan, uint64_t work, uint64_t visited_max)
{
    struct item *item = skip_deleted(scan, seek(scan));
    uint32_t new_count = 0;
    while (needs_more(scan)) {
        struct kv_item old;
        if (is_past_next(scan, item)) {
            new_count = 0;
            if (take_past(scan, &old) && is_ahead(scan, old.key)) {
                visit(scan, &old);
                item = pass(scan, old.key) ? seek(scan) : item;
            }
        } else if (item != nullptr && range_reaches(scan->query.range, item_key(item))) {
            item = step_live(scan, item, work, &new_count);
        } else {
            break;
        }
        if (scan->page.work >= work || scan->page.visited_count > visited_max ||
            scan->is_lost) {
            scan->cursor.key = copy_key(scan->cursor_bytes, scan->cursor.key);
            return false;
        }
    }
    return true;
}

static int compare_items(const void *left, const void *right)
{
    return view_compare(item_key(*(const struct item *const *)left),
                        item_key(*(const struct item *const *)right));
}

/* Visits the keys of a small owner, which may be NULL, in one step. */
static void walk_owned(struct page_scan *scan, const struct owner *owner)
{
    if (owner == nullptr) {
        return;
    }
    const struct item **sorted =
        (const struct item **)alloc_zeroed(owner->owned_count + 1, sizeof(struct item *));
    size_t count = 0;
    struct expiry *expiry = nullptr;
    LIST_FOREACH(expiry, &owner->owned, owned)
    {
        sorted[count] = item_of_expiry(expiry);
        count += is_ahead(scan, item_key(sorted[count])) ? 1 : 0;
    }
    qsort((void *)sorted, count, sizeof(struct item *), compare_items);
    uint64_t visited_count = scan->page.visited_count + owner->owned_count;
    for (size_t i = 0; i < count && needs_more(scan); i++) {
        visit_live(scan, sorted[i]);
    }
    scan->page.visited_count = visited_count;
    scan->page.work += owner->owned_count * WORK_OF_VISIT + count * WORK_OF_STEP / 2;
    free((void *)sorted);
}

static void walk(struct page_scan *scan, uint64_t work, uint64_t visited_max)
{
    const struct cs_view name = scan->query.listing.owner;
    const struct owner *owner =
        name.bytes == 0 ? nullptr : expiries_find_owner(&scan->kv->items.expiries, name);
    size_t before_bytes = scan->items->bytes;
    if (name.bytes > 0 && (owner == nullptr || owner->owned_count <= SORTED_KEYS_MAX)) {
        walk_owned(scan, owner);
        scan->is_done = true;
    } else {
        scan->is_done = walk_range(scan, work, visited_max);
    }
    if (scan->is_done) {
        merge_old(scan, nullptr);
    }
    scan->page.work += (scan->items->bytes - before_bytes) / WORK_COPIED_BYTES;
}

/* ---- scans --------------------------------------------------------------------------- */

static struct page_scan scan_of(const struct kv *kv,
                                const struct page_query *query,
                                struct cs_buffer *items,
                                uint8_t keys[2 * LIMIT_KEY_BYTES])
{
    return (struct page_scan){.kv = kv,
                              .query = *query,
                              .revision = kv->revision,
                              .cursor = key_cursor_at_start(query),
                              .items = items,
                              .start_bytes = items->bytes,
                              .cursor_bytes = keys,
                              .prefix_bytes = keys + LIMIT_KEY_BYTES};
}

/* Takes the count from the tree if it can. The walk then ends with the page. */
static void maybe_count(struct page_scan *scan)
{
    struct listing *listing = &scan->query.listing;
    if (listing->counts && listing->owner.bytes == 0) {
        scan->has_table_count = true;
        scan->page.count =
            items_count_from(&scan->kv->items, seek(scan), scan->query.range);
        listing->counts = false;
    }
}

/* Follows maybe_count(), at the current revision. */
static void skip_to_last(struct page_scan *scan)
{
    const struct item_tree *tree = &scan->kv->items.tree;
    const uint64_t limit = scan->query.listing.limit;
    if (scan->page.count > limit && limit > 0) {
        const struct item *first = item_tree_find_rank(
            tree, item_tree_rank_after(tree, scan->query.range) - limit);
        scan->cursor = (struct key_cursor){BEFORE_KEY, item_key(first)};
    }
}

bool page_read(const struct kv *kv,
               const struct page_query *query,
               uint64_t visited_max,
               struct cs_buffer *items,
               struct list_page *out_page)
{
    uint8_t keys[2 * LIMIT_KEY_BYTES];
    struct page_scan scan = scan_of(kv, query, items, keys);
    maybe_count(&scan);
    if (query->wants_last) {
        skip_to_last(&scan);
    }
    walk(&scan, UINT64_MAX, visited_max);
    *out_page = scan.page;
    return scan.page.visited_count <= visited_max;
}

/* The table does not count marked keys, so a count of the past waits for the sweep. */
static void maybe_begin(struct page_scan *scan)
{
    const struct kv *kv = scan->kv;
    const bool is_past = scan->revision < kv->revision;
    scan->is_lost = scan->revision < kv->history.floor && is_past;
    if (scan->is_lost ||
        (is_past && scan->query.listing.counts && kv_marked_count(kv) > 0)) {
        return;
    }
    scan->has_begun = true;
    maybe_count(scan);
    if (is_past) {
        revision_view_walk_init(&scan->view_walk, &kv->history, scan->revision,
                                (struct revision_view_range){place_of, scan});
    }
}

/* True once the walk can start. The keys of an owner have no order, so it collects the old ones. */
static bool prepare(struct page_scan *scan, uint64_t work)
{
    if (!scan->has_begun) {
        maybe_begin(scan);
    }
    scan->is_lost |= revision_view_walk_is_lost(&scan->view_walk);
    if (!scan->has_begun || scan->is_lost) {
        scan->page.work = scan->is_lost ? 0 : work;
        return false;
    }
    if (!revision_view_walk_prepare(&scan->view_walk, work, &scan->page.work)) {
        return false;
    }
    while (scan->query.listing.owner.bytes > 0 &&
           revision_view_walk_peek(&scan->view_walk) != 0) {
        struct kv_item old;
        if (scan->page.work >= work || !take_past(scan, &old)) {
            return false;
        }
        if (is_wanted(scan, &old)) {
            add_old(scan, &old);
        }
    }
    return true;
}

struct page_scan *page_scan_new(const struct kv *kv,
                                const struct page_query *query,
                                uint64_t revision,
                                struct cs_buffer *items)
{
    CHECK(revision <= kv->revision);
    struct page_scan *scan = alloc_bytes(sizeof *scan + (size_t)2 * LIMIT_KEY_BYTES);
    *scan = scan_of(kv, query, items, (uint8_t *)(scan + 1));
    scan->revision = revision;
    maybe_begin(scan);
    LIST_INSERT_HEAD(&kv->scratch->scans, scan, links);
    return scan;
}

void page_scan_destroy(struct page_scan **scan)
{
    if (*scan == nullptr) {
        return;
    }
    while ((*scan)->old_count > 0) {
        // NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the removal sets a new root
        remove_old(*scan, RB_ROOT(&(*scan)->old));
    }
    LIST_REMOVE(*scan, links);
    revision_view_walk_fini(&(*scan)->view_walk);
    buffer_fini(&(*scan)->packed);
    free(*scan);
    *scan = nullptr;
}

enum scan_state
page_scan_continue(struct page_scan *scan, uint64_t work, struct list_page *out_page)
{
    CHECK(work > 0 && !scan->is_done);
    scan->page.work = 0;
    if (prepare(scan, work)) {
        walk(scan, work, UINT64_MAX);
    }
    *out_page = scan->page;
    out_page->count -= scan->has_table_count ? (uint64_t)scan->view_walk.growth : 0;
    if (scan->is_lost) {
        return scan->is_erased ? SCAN_ERASED : SCAN_LOST;
    }
    return scan->is_done ? SCAN_DONE : SCAN_RUNNING;
}
