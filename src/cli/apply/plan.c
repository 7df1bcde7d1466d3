#include "cli/apply/plan.h"

#include "base/log.h"
#include "base/text.h"
#include "cli/apply/source_dir.h"
#include "cli/console.h"
#include "cli/deliver/key_set.h"
#include "client/request.h"
#include "protocol/api/kubernetes.h"

#include <inttypes.h>

enum {
    FENCES_MAX = 8,          // conditions that the guard leaves to nested locks
    GUARD_BYTES = 16 * 1024, // after which its last range begins
};

static int refuse_changed(struct cs_view key, uint64_t revision)
{
    log_message("consens apply: \"%s\" has changed since revision %" PRIu64
                ". Preview the change again",
                console_show_key(key).text, revision);
    return CLI_CONFLICT;
}

int apply_plan_check_unchanged(const struct key_list *old, const struct key_list *current)
{
    const struct kv_item *item = key_list_find_change(old, current);
    return item == nullptr ? CLI_OK : refuse_changed(item->key, old->revision);
}

/* ---- planning ---- */

struct planning {
    struct apply_plan *plan;
    struct key_list owners; // of the listed keys
    size_t missing_count;   // wanted, not listed, and not yet seen in a page
};

static struct cs_view name_of(const struct apply_plan *plan, struct cs_view key)
{
    const size_t bytes = undo_pages_range(&plan->pages).key.bytes;
    return view_of(key.data + bytes, key.bytes - bytes);
}

/* True if `sync` could not deliver the listed key, or a directory could not bring it back. */
static bool is_invalid(const struct apply_plan *plan, struct cs_view key)
{
    const struct key_list *listed = &plan->listed;
    struct cs_buffer folder = {};
    buffer_append(&folder, key.data, key.bytes);
    buffer_append(&folder, "/", 1);
    size_t index = key_list_seek(listed, view_of_buffer(&folder));
    while (index < listed->count && key_list_is_temporary(&listed->items[index]) &&
           view_begins_with(listed->items[index].key, view_of_buffer(&folder))) {
        index++;
    }
    const bool is_shadowed =
        index < listed->count &&
        view_begins_with(listed->items[index].key, view_of_buffer(&folder));
    buffer_fini(&folder);
    return plan->is_from_directory &&
           (is_shadowed || source_dir_omits(name_of(plan, key)));
}

/* The node skips a key that is wanted as an expired one, and so neither writes nor counts it. */
static void spare_keys(struct planning *planning)
{
    struct apply_plan *plan = planning->plan;
    struct key_list source = plan->wanted; // its sorted part
    planning->missing_count = source.count;
    for (size_t i = 0; i < plan->listed.count; i++) {
        const struct kv_item *item = &plan->listed.items[i];
        source.items = plan->wanted.items;
        const bool is_wanted = key_list_find(&source, item->key) != nullptr;
        const bool is_temporary = key_list_is_temporary(item);
        planning->missing_count -= is_wanted;
        if (!is_wanted &&
            (is_temporary || (plan->spares_invalid && is_invalid(plan, item->key)))) {
            (void)key_list_add(&plan->wanted, item->key, (struct kv_item){.ttl_ms = 1});
        } else if (!is_temporary) {
            plan->permanent_count++;
        }
        if (item->owner.bytes > 0) {
            (void)key_list_add(&planning->owners, item->owner, (struct kv_item){});
        }
    }
    key_list_sort(&plan->wanted);
    key_list_sort(&planning->owners);
}

/* Adapts the node's verdict. False: the key needs no change. */
static bool judge(struct planning *planning, struct undo_change *change)
{
    const struct apply_plan *plan = planning->plan;
    const struct cs_view key = change->write.key;
    const struct kv_item *listed = key_list_find(&plan->listed, key);
    const struct kv_item *wanted = key_list_find(&plan->wanted, key);
    if (wanted != nullptr ? key_list_is_temporary(wanted) : listed == nullptr) {
        return false; // spared; or new, and then the guard decides
    }
    if (listed == nullptr) {
        planning->missing_count--;
        return !plan->is_from_directory || !key_set_names_folder(name_of(plan, key));
    }
    if (key_list_is_temporary(listed)) {
        const bool is_equal = change->action == UNDO_UPDATE &&
                              view_compare(change->current, change->write.value) == 0;
        *change = (struct undo_change){UNDO_SKIP_TEMPORARY, .write.key = key};
        return !is_equal;
    }
    if (change->action == UNDO_DELETE &&
        key_list_find(&planning->owners, key) != nullptr) {
        *change = (struct undo_change){UNDO_SKIP_OWNING, .write.key = key};
    }
    return true;
}

static void take_page(void *context, const struct undo_page *page)
{
    struct planning *planning = context;
    struct apply_plan *plan = planning->plan;
    struct undo_change change;
    for (struct cs_view rest = page->changes; undo_change_take(&rest, &change);) {
        if (judge(planning, &change)) {
            if (!plan->needs_values && !kubernetes_is_object(change.current)) {
                change.current.bytes = 0;
            }
            undo_change_pack(&plan->changes, &change);
            plan->counts[undo_is_skip(change.action) ? UNDO_SKIP_CHANGED
                                                     : change.action]++;
            plan->invalid_count +=
                change.action == UNDO_DELETE && is_invalid(plan, change.write.key);
        }
    }
}

int apply_plan_make(struct apply_plan *plan)
{
    struct planning planning = {.plan = plan};
    struct undo_pages *pages = &plan->pages;
    spare_keys(&planning);
    pages->state = (struct backup_items){plan->wanted.items, plan->wanted.count};
    pages->has_state = pages->undoing.has_as_of = true;
    pages->undoing.as_of = plan->listed.revision;
    int code = undo_pages_preview(pages, take_page, &planning);
    key_list_fini(&planning.owners);
    // Another client has just created a wanted key, and may delete it before the guard is checked.
    if (code == CLI_OK && planning.missing_count > 0) {
        code = refuse_changed(undo_pages_range(pages).key, plan->listed.revision);
    }
    return code;
}

/* ---- the guard ---- */

struct prefix_guard {
    consens_request_t *txn;
    uint64_t revision;
    size_t uncounted; // keys that its conditions may still count
};

/*
 * The revisions reveal a write, and the count a deletion. Beyond the keys that a transaction may
 * count, only the listing just before it reveals a deletion.
 */
static void guard_range(struct prefix_guard *guard,
                        struct cs_view first,
                        struct cs_view end,
                        size_t count)
{
    const struct consens_range range = {first.data, first.bytes, end.data, end.bytes};
    consens_txn_if_range(guard->txn, CONSENS_KEY_REVISION, &range, CONSENS_LESS,
                         guard->revision + 1);
    if (count <= guard->uncounted) {
        consens_txn_if_range(guard->txn, CONSENS_KEY_COUNT, &range, CONSENS_EQUAL, count);
        guard->uncounted -= count;
    }
}

/*
 * Adds the conditions that the prefix is as listed. They leave out up to `gaps_max` gaps between
 * permanent keys in which there are temporary ones, so that a busy lock cannot starve the command.
 */
static void guard_prefix(consens_request_t *txn,
                         struct cs_view prefix,
                         const struct key_list *listed,
                         size_t gaps_max)
{
    struct prefix_guard guard = {txn, listed->revision, LIMIT_COUNTED_KEYS};
    const struct cs_buffer *conditions = &txn->texts[REQUEST_CONDITIONS];
    const size_t bytes_max = conditions->bytes + GUARD_BYTES;
    struct cs_buffer end = {};
    size_t first = 0; // of the range
    for (size_t i = 0; i < listed->count && gaps_max > 0 && conditions->bytes < bytes_max;
         i++) {
        if (!key_list_is_temporary(&listed->items[i])) {
            continue;
        }
        if (i > first) {
            end.bytes = 0;
            buffer_append(&end, listed->items[i - 1].key.data,
                          listed->items[i - 1].key.bytes);
            buffer_append(&end, "", 1);
            guard_range(&guard, first == 0 ? prefix : listed->items[first].key,
                        view_of_buffer(&end), i - first);
            gaps_max--;
        }
        first = i + 1;
    }
    if (first == 0 || first < listed->count) {
        end.bytes = 0;
        buffer_append(&end, prefix.data, prefix.bytes);
        end.bytes = text_end_prefix(end.data, end.bytes);
        guard_range(&guard, first == 0 ? prefix : listed->items[first].key,
                    end.bytes > 0 ? view_of_buffer(&end) : view_of("", 1),
                    listed->count - first);
    }
    buffer_fini(&end);
}

/* ---- writing ---- */

/* Takes the changes of one transaction off `rest`. */
static struct undo_page take_part(struct cs_view *rest)
{
    const struct cs_view all = *rest;
    struct undo_change change;
    size_t count = 0;
    size_t bytes = 0;
    bool has_object = false;
    for (struct cs_view next = all; undo_change_take(&next, &change); *rest = next) {
        const bool may_join =
            kubernetes_may_join(&has_object, change.current, change.write.value);
        change.current.bytes = 0;
        bytes += undo_change_bytes(&change);
        if (!may_join || ++count > UNDO_PAGE_KEYS ||
            (count > 1 && bytes > LIMIT_VALUE_BYTES)) {
            break;
        }
    }
    return (struct undo_page){.changes = view_of(all.data, all.bytes - rest->bytes)};
}

bool apply_plan_is_atomic(const struct apply_plan *plan)
{
    struct cs_view rest = view_of_buffer(&plan->changes);
    (void)take_part(&rest);
    return rest.bytes == 0;
}

/* A failed guard is tried again while only temporary keys have changed. */
static int write_guarded(struct apply_plan *plan, const struct undo_page *part)
{
    struct undo_pages *pages = &plan->pages;
    const struct key_list_query query = {.prefix = pages->remote->arguments.values[0]};
    struct key_list current = {};
    int code = UNDO_PAGES_OUTDATED;
    for (int i = 0; code == UNDO_PAGES_OUTDATED && i < UNDO_ATTEMPTS; i++) {
        code = key_list_read(&current, pages->remote, &pages->query, query);
        code =
            code == CLI_OK ? apply_plan_check_unchanged(&plan->listed, &current) : code;
        if (code == CLI_OK) {
            consens_request_t *txn = undo_pages_make_txn(part);
            const size_t range_count =
                (LIMIT_CASE_PARTS - FENCES_MAX - txn->condition_count) / 2;
            guard_prefix(txn, view_of_text(query.prefix), &current,
                         i == 0 ? 0 : range_count - 1);
            code = undo_pages_send(pages, txn, true);
        }
    }
    key_list_fini(&current);
    return code;
}

/*
 * Only the nodes know their limits, which must not stop a split change halfway. So this tries the
 * longest key with the largest value, under a condition that never holds.
 */
static int check_limits(struct apply_plan *plan)
{
    struct operation most = {};
    struct undo_change change;
    for (struct cs_view rest = view_of_buffer(&plan->changes);
         undo_change_take(&rest, &change);) {
        const struct operation *put = &change.write;
        if (change.action != UNDO_DELETE) {
            most.key = put->key.bytes > most.key.bytes ? put->key : most.key;
            most.value = put->value.bytes > most.value.bytes ? put->value : most.value;
        }
    }
    if (most.key.bytes == 0) {
        return CLI_OK;
    }
    consens_request_t *txn = consens_request_txn();
    consens_request_t *put = consens_request_put(most.key.data, most.key.bytes,
                                                 most.value.data, most.value.bytes);
    consens_txn_if(txn, CONSENS_KEY_REVISION, most.key.data, most.key.bytes, CONSENS_LESS,
                   0);
    consens_txn_then(txn, put);
    consens_request_destroy(&put);
    const int code = undo_pages_send(&plan->pages, txn, true);
    return code == UNDO_PAGES_OUTDATED ? CLI_OK : code;
}

/* The later parts of a split change only guard their own keys. */
int apply_plan_write(struct apply_plan *plan)
{
    struct undo_pages *pages = &plan->pages;
    int code = apply_plan_is_atomic(plan) ? CLI_OK : check_limits(plan);
    for (struct cs_view rest = view_of_buffer(&plan->changes);
         code == CLI_OK && rest.bytes > 0;) {
        const struct undo_page part = take_part(&rest);
        code = pages->txn_count == 0
                   ? write_guarded(plan, &part)
                   : undo_pages_send(pages, undo_pages_make_txn(&part), true);
    }
    return code == UNDO_PAGES_OUTDATED
               ? refuse_changed(undo_pages_range(pages).key, plan->listed.revision)
               : code;
}

void apply_plan_fini(struct apply_plan *plan)
{
    undo_pages_fini(&plan->pages);
    key_list_fini(&plan->wanted);
    key_list_fini(&plan->listed);
    buffer_fini(&plan->changes);
}
