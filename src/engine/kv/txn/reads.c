#include "engine/kv/txn/reads.h"

#include "base/check.h"
#include "base/extremes.h"
#include "base/level.h"
#include "base/work.h"
#include "engine/kv/pace.h"
#include "engine/kv/store/list_page.h"
#include "engine/kv/txn/locks.h"
#include "engine/kv/txn/operations.h"

enum {
    ITEM_OVERHEAD_BYTES =
        64, // of a packed item or result, besides its key, value and owner
    // list_page.c finds the keys of such an owner without walking the range, even if the request
    // adds LIMIT_GUARDED_PARTS more.
    SMALL_OWNER_KEYS = 4096,
    // Each list is compared with all writes. Beyond LIMIT_CASE_PARTS, so many count as a visit.
    VISIT_WRITES = 8,
    SAMPLED_KEYS = 8, // stand for the sizes of all keys of a range
};

struct tally {
    const struct kv *kv;
    const struct write_set *write_set;
    uint64_t visited; // without marked keys, so it does not depend on the pace
    uint64_t bytes;
    uint64_t work;
};

static bool is_exceeded(const struct tally *tally)
{
    return tally->visited > LIMIT_VISITED_KEYS || tally->bytes > LIMIT_READ_BYTES;
}

static uint64_t limit_of(const struct operation *list)
{
    return list->listing.limit == 0 ? UINT64_MAX : list->listing.limit;
}

/* 0 if the item is NULL. */
static uint64_t bytes_of(const struct item *item, bool has_value)
{
    if (item == nullptr) {
        return 0;
    }
    const struct kv_item view = item_view(item);
    return ITEM_OVERHEAD_BYTES + view.key.bytes + view.owner.bytes +
           (has_value ? view.value.bytes : 0);
}

/* An upper bound for the item that a write stores. It may keep its present owner. */
static uint64_t
bytes_after(const struct kv *kv, const struct operation *store, bool has_value)
{
    bool may_keep = op_row_of(store->number)->ownership == OWNER_KEPT ||
                    (store->flags & OPERATION_KEEPS) != 0;
    const struct item *old = may_keep ? items_find(&kv->items, store->key) : nullptr;
    size_t owner_bytes = old != nullptr ? item_view(old).owner.bytes : 0;
    owner_bytes = store->owner.bytes > owner_bytes ? store->owner.bytes : owner_bytes;
    if (may_keep && owner_bytes < LIMIT_SHORT_KEY_BYTES) {
        owner_bytes = LIMIT_SHORT_KEY_BYTES; // another count needs a new level (K3)
    }
    return ITEM_OVERHEAD_BYTES + store->key.bytes + owner_bytes +
           (has_value ? operation_value_bytes(kv, store) : 0);
}

/* ---- lists: the keys that earlier writes store, plus a full page of the others ---------- */

static void count_stored(struct tally *tally, const struct operation *list)
{
    for (uint32_t i = 0; i < tally->write_set->count && !is_exceeded(tally); i++) {
        const struct operation *write = tally->write_set->sorted[i];
        if (write < list && operation_stores(write) &&
            range_has(operation_range(list), write->key)) {
            tally->visited++;
            tally->bytes += bytes_after(tally->kv, write, !list->listing.keys_only);
        }
    }
    tally->work += (uint64_t)tally->write_set->count * WORK_OF_VISIT;
}

/* The common prefix that stands for the key on the page; empty: none. */
static struct cs_view
group_of(const struct operation *list, size_t from, struct cs_view key)
{
    const uint8_t *end = nullptr;
    if (list->listing.delimiter != 0 && key.bytes > from) {
        end = memchr(key.data + from, list->listing.delimiter, key.bytes - from);
    }
    return view_of(key.data, end == nullptr ? 0 : (size_t)(end - key.data) + 1);
}

static bool is_wanted(const struct item *item, const struct listing *listing)
{
    return !item_is_marked(item) &&
           (listing->owner.bytes == 0 ||
            view_compare(item_view(item).owner, listing->owner) == 0);
}

/* True if an earlier operation writes the key. A lock outlasts a clear, so its bytes count. */
static bool skip_written(struct tally *tally,
                         const struct operation *list,
                         const struct item *item,
                         uint32_t *cursor)
{
    if (!write_set_is_before(tally->write_set, list, item_key(item), cursor)) {
        return false;
    }
    if (locks_spare(tally->kv, item)) {
        tally->bytes += bytes_of(item, !list->listing.keys_only);
    }
    return true;
}

static void count_page(struct tally *tally, const struct operation *list)
{
    const struct items *items = &tally->kv->items;
    const struct listing *listing = &list->listing;
    const struct key_range range = operation_range(list);
    size_t prefix_bytes = range_common_prefix(range).bytes;
    struct cs_view last = listing->after;
    uint64_t left = limit_of(list);
    uint32_t cursor = 0;
    // Only in old logs does a count without an owner visit its keys.
    bool visits_all = listing->counts &&
                      (listing->owner.bytes > 0 || tally->kv->level < LEVEL_FREE_COUNTS);
    struct item *item =
        items_find_from(items, view_compare(last, range.key) > 0 ? last : range.key);
    while (item != nullptr && range_reaches(range, item_key(item)) &&
           !is_exceeded(tally)) {
        const struct cs_view group = group_of(list, prefix_bytes, item_key(item));
        const struct cs_view entry = group.bytes > 0 ? group : item_key(item);
        const bool is_listed =
            is_wanted(item, listing) && !skip_written(tally, list, item, &cursor);
        uint64_t visits = 1 + visits_of_long_key(item->key_bytes) +
                          visits_of_long_key(listing->owner.bytes);
        tally->visited += item_is_marked(item) ? 0 : visits;
        tally->work += visits * WORK_OF_VISIT;
        bool is_new = is_listed && view_compare(entry, last) != 0;
        if (is_new && left > 0) {
            tally->bytes += bytes_of(item, group.bytes == 0 && !listing->keys_only);
            left--;
            last = entry;
        } else if (is_new && !visits_all) {
            return;
        }
        bool skips = is_listed && group.bytes > 0 && !visits_all;
        item = skips ? items_find_after_prefix(items, group) : items_next(item);
    }
}

/* The keys of an owner have no order, so any of them may be on the page. */
static void
count_owned(struct tally *tally, const struct operation *list, const struct owner *owner)
{
    uint64_t sum = 0;
    uint64_t largest = 0;
    struct expiry *expiry = nullptr;
    LIST_FOREACH(expiry, &owner->owned, owned)
    {
        const struct item *item = item_of_expiry(expiry);
        uint64_t bytes = range_has(operation_range(list), item_key(item))
                             ? bytes_of(item, !list->listing.keys_only)
                             : 0;
        tally->visited += visits_of_long_key(item->key_bytes);
        sum += bytes;
        largest = bytes > largest ? bytes : largest;
    }
    uint64_t page = list->listing.limit * largest;
    tally->bytes += page > 0 && page < sum ? page : sum;
    tally->work += owner->owned_count * WORK_OF_VISIT;
}

static void count_list(struct tally *tally, const struct operation *list)
{
    count_stored(tally, list);
    if (list->listing.owner.bytes == 0) {
        count_page(tally, list);
        return;
    }
    const struct owner *owner =
        expiries_find_owner(&tally->kv->items.expiries, list->listing.owner);
    if (owner != nullptr && owner->owned_count <= SMALL_OWNER_KEYS) {
        tally->visited += owner->owned_count;
        count_owned(tally, list, owner);
    } else if (owner != nullptr) {
        tally->visited += SMALL_OWNER_KEYS;
        count_page(tally, list);
    }
}

/* ---- single keys and previous items ----------------------------------------------------- */

static void count_get(struct tally *tally, const struct operation *get)
{
    const struct operation *write = write_set_find(tally->write_set, get->key);
    tally->bytes += write != nullptr && write < get && operation_stores(write)
                        ? bytes_after(tally->kv, write, true)
                        : bytes_of(items_find(&tally->kv->items, get->key), true);
}

static void count_previous(struct tally *tally, const struct operation *write)
{
    if (op_effect(write->number) != EFFECT_CLEARS) {
        tally->bytes += bytes_of(items_find(&tally->kv->items, write->key), true);
        return;
    }
    struct item *item = items_find_from(&tally->kv->items, write->key);
    while (item != nullptr && range_reaches(operation_range(write), item_key(item)) &&
           !is_exceeded(tally)) {
        tally->bytes += bytes_of(item, true);
        tally->work += WORK_OF_VISIT;
        item = items_next(item);
    }
}

enum kv_reason reads_check(const struct kv *kv,
                           const struct operation *operations,
                           uint32_t count,
                           const struct write_set *write_set,
                           uint64_t visited)
{
    struct tally tally = {.kv = kv, .write_set = write_set, .visited = visited};
    for (uint32_t i = 0; i < count && !is_exceeded(&tally); i++) {
        const struct operation *operation = &operations[i];
        if (operation->number == OP_GET) {
            count_get(&tally, operation);
        } else if (operation->number == OP_LIST) {
            tally.visited +=
                count > LIMIT_CASE_PARTS ? write_set->count / VISIT_WRITES : 0;
            count_list(&tally, operation);
        } else if ((operation->flags & OPERATION_PREV_ITEM) != 0) {
            count_previous(&tally, operation);
        }
    }
    // The results are copied once into `results`, and once into the response.
    kv->scratch->work += tally.work + 2 * tally.bytes / WORK_COPIED_BYTES;
    return tally.visited > LIMIT_VISITED_KEYS ? REASON_VISITS_TOO_MANY
           : tally.bytes > LIMIT_READ_BYTES   ? REASON_READS_TOO_MUCH
                                              : REASON_NONE;
}

/* ---- estimates, which affect no result -------------------------------------------------- */

/*
 * Estimates the work of returning a range from a few evenly spaced keys, because visiting all would
 * cost as much as the read itself.
 */
static uint64_t estimate_range(const struct items *items, const struct operation *read)
{
    const struct key_range range = operation_range(read);
    const uint64_t all = items_count(items, range);
    const uint64_t first = item_tree_rank_after(&items->tree, range) - all;
    const uint64_t count =
        read->listing.owner.bytes > 0 ? all : smaller(all, limit_of(read));
    uint64_t bytes = 0;
    for (uint64_t i = 0; i < SAMPLED_KEYS && count > 0; i++) {
        bytes +=
            bytes_of(item_tree_find_rank(&items->tree, first + i * count / SAMPLED_KEYS),
                     !read->listing.keys_only);
    }
    return WORK_OF_RANGE +
           smaller(bytes / SAMPLED_KEYS * count, LIMIT_READ_BYTES) / WORK_RESULT_BYTES;
}

/*
 * The service uses this estimate to let other writes pass a costly transaction. All branches count,
 * because the one that runs is known only when the command is applied.
 */
uint64_t kv_estimate_reads(const struct kv *kv, const struct command *command)
{
    struct branches branches;
    if (!state_decode(kv, command, &branches)) {
        return 0;
    }
    uint64_t work = (uint64_t)branches.total.condition_count * WORK_OF_STEP;
    for (uint32_t i = 0; i < branches.total.condition_count; i++) {
        const struct condition *condition = &branches.conditions[i];
        if (condition->end.bytes > 0 && condition->what != CONDITION_COUNT) {
            const struct key_range range = {condition->key, condition->end};
            work += WORK_OF_RANGE + items_count(&kv->items, range) *
                                        (WORK_OF_VISIT + condition->text.bytes / 1024);
        }
    }
    for (uint32_t i = 0; i < branches.total.operation_count; i++) {
        const struct operation *step = &branches.operations[i];
        bool has_previous = (step->flags & OPERATION_PREV_ITEM) != 0;
        if (step->number == OP_LIST ||
            (has_previous && op_effect(step->number) == EFFECT_CLEARS)) {
            work += estimate_range(&kv->items, step);
        } else if (step->number == OP_GET || has_previous) {
            work += bytes_of(items_find(&kv->items, step->key), true) / WORK_RESULT_BYTES;
        }
    }
    return work;
}

/* ---- reading ---------------------------------------------------------------------------- */

/* Of two deadlines, of which 0 means never. */
static uint64_t earlier(uint64_t one_ms, uint64_t other_ms)
{
    return one_ms == 0 || (other_ms != 0 && other_ms < one_ms) ? other_ms : one_ms;
}

uint64_t kv_ttl_left_ms(const struct kv *kv, const struct kv_item *item, uint64_t time_ms)
{
    const struct lease *lease =
        item->lease != 0 ? leases_find(&kv->items.leases, item->lease) : nullptr;
    uint64_t deadline_ms =
        lease != nullptr ? lease->terms.deadline_ms : item->deadline_ms;
    const struct item *owner =
        item->owner.bytes > 0 ? items_find(&kv->items, item->owner) : nullptr;
    if (owner != nullptr) {
        deadline_ms = earlier(deadline_ms, item_view(owner).deadline_ms);
    }
    if (deadline_ms == 0) {
        return 0;
    }
    return deadline_ms > time_ms ? deadline_ms - time_ms : 1;
}

static void
run_get(const struct kv *kv, struct cs_view key, uint64_t time_ms, struct key_result *out)
{
    const struct item *item = items_find(&kv->items, key);
    *out = item_result(item != nullptr ? CS_OK : CS_NOT_FOUND, item);
    if (item != nullptr) {
        const struct kv_item view = item_view(item);
        out->has_value = true;
        out->value = view.value;
        out->ttl_ms = view.ttl_ms;
        out->ttl_left_ms = kv_ttl_left_ms(kv, &view, time_ms);
        out->owner = view.owner;
        out->lease = view.lease;
    }
}

static void
run_list(const struct kv *kv, const struct operation *list, struct key_result *out)
{
    struct cs_buffer *items = &kv->scratch->items;
    struct page_query query = {.range = operation_range(list),
                               .listing = list->listing,
                               .bytes_max = UINT64_MAX,
                               .has_leases = true};
    struct list_page page;
    query.listing.limit = limit_of(list);
    items->bytes = 0;
    bool is_complete = page_read(kv, &query, UINT64_MAX, items, &page);
    CHECK(is_complete);
    kv->scratch->work += page.work;
    *out = (struct key_result){.status = CS_OK,
                               .items = view_of_buffer(items),
                               .item_count = page.item_count,
                               .has_more_items = page.has_more,
                               .has_count = list->listing.counts,
                               .count = list->listing.counts ? page.count : 0};
}

void reads_run(const struct kv *kv,
               const struct operation *read,
               uint64_t time_ms,
               struct key_result *out_result)
{
    if (read->number == OP_GET) {
        run_get(kv, read->key, time_ms, out_result);
    } else {
        run_list(kv, read, out_result);
    }
}
