/*
 * Keys are planned in order. A write that depends on other writes takes them into its own page: a
 * returning key its owner, and a deleted owner its keys. If they do not all fit, the page ends
 * before that key, and the next page finds fewer of them left to do.
 */
#include "engine/kv/undo/plan.h"

#include "base/extremes.h"
#include "engine/kv/auth/account_rights.h"
#include "engine/kv/history/deletion_size.h"
#include "engine/kv/pace.h"
#include "engine/kv/state.h"
#include "engine/kv/txn/locks.h"
#include "engine/kv/undo/target.h"
#include "protocol/api/kubernetes.h"
#include "protocol/api/lock.h"

#include <inttypes.h>
#include <stdio.h>

enum { PAGE_WORK = 2 * WORK_OF_TURN };

#define UNDO_NOTHING UNDO_ACTIONS // the key is as wanted

struct plan {
    const struct kv *kv;
    const struct undo_query *query;
    struct undo_target target; // also counts the work
    uint64_t unchanged_until;  // a key that has changed later is skipped
    struct changed_keys later; // those keys, if the tombstones may lack some
    bool has_former_owners;
    uint64_t former_work;           // of finding them, which must not shorten the page
    struct cs_buffer former_owners; // struct former_owner
    struct cs_view returning;       // the last owner that was found to return
    struct undo_page page;
    struct cs_buffer changes;
    size_t bytes;
    uint32_t count;
    struct cs_view keys[UNDO_PAGE_KEYS];
    bool has_object;  // of Kubernetes
    bool has_pulled;  // some key has come before its turn
    bool lacks_index; // of a revision with expiries, so the page must be planned again
};

struct former_owner {
    const struct item *item;
    bool is_key_reverted; // the undo covers the write that gave it the key
};

/* ---- one key ---- */

static bool has_same_data(const struct operation *put, const struct kv_item *now)
{
    return now->lease == put->lease && view_compare(now->owner, put->owner) == 0 &&
           view_compare(now->value, put->value) == 0;
}

static bool is_same(const struct wanted *wanted, const struct item *item)
{
    if (item == nullptr || wanted->state != WANTED_PRESENT) {
        return item == nullptr && wanted->state == WANTED_MISSING;
    }
    const struct kv_item now = item_view(item);
    return now.ttl_ms == wanted->put.ttl_ms && has_same_data(&wanted->put, &now);
}

/* `operation` is OP_GET or OP_PUT. */
static bool may(const struct plan *plan, enum op operation, struct cs_view key)
{
    const struct account *account = kv_account_by_id(plan->kv, plan->query->user);
    const struct user *user = kv_user_by_id(plan->kv, plan->query->user);
    if (account != nullptr) {
        return !kv_auth_is_enabled(plan->kv) ||
               account_may_run(account,
                               &(struct command){.op = {.number = operation, .key = key}},
                               &(struct branches){}, &(struct missing_right){});
    }
    return user == nullptr || user->is_admin ||
           user_is_granted(user, key, operation == OP_PUT);
}

/*
 * True if the item that the reverted writes have left has expired in this revision, and the preview
 * has seen that. A lock does not count: its marker has ended too, and it must not return (V13).
 */
static bool has_only_expired(struct plan *plan, struct cs_view key, uint64_t revision)
{
    const struct history *history = &plan->kv->history;
    if (revision > plan->query->as_of || revision <= history->floor) {
        return false;
    }
    struct changed_keys ended;
    struct cs_buffer marker = {};
    uint64_t work = 0;
    bool is_expiry = false;
    undo_append_marker(&marker, key);
    if (changed_keys_init(&ended, history, revision - 1, revision, WORK_OF_TURN, &work)) {
        const uint64_t position = changed_keys_find_last(&ended, key, &work);
        const struct history_record record = position != 0
                                                 ? history_read_old(history, position)
                                                 : (struct history_record){};
        is_expiry = record.reason == REASON_EXPIRED &&
                    record.old.modified_revision <= plan->unchanged_until &&
                    changed_keys_find_last(&ended, view_of_buffer(&marker), &work) == 0;
    } else {
        plan->lacks_index = true;
    }
    plan->target.work += work;
    changed_keys_fini(&ended);
    buffer_fini(&marker);
    return is_expiry;
}

/* A missing key may have been created and deleted again. */
static bool has_changed(struct plan *plan, struct cs_view key, const struct item *item)
{
    struct kv_deletion deletion;
    if (item != nullptr) {
        return item->modified_revision > plan->unchanged_until;
    }
    if (kv_next_deletion(plan->kv, key, &deletion) &&
        view_compare(deletion.key, key) == 0) {
        return deletion.revision > plan->unchanged_until &&
               !has_only_expired(plan, key, deletion.revision);
    }
    const uint64_t position =
        changed_keys_find_last(&plan->later, key, &plan->target.work);
    return position != 0 &&
           !has_only_expired(plan, key,
                             history_read_old(&plan->kv->history, position).revision);
}

/* NULL: the key owns no others. */
static const struct owner *find_owned(const struct plan *plan, struct cs_view key)
{
    return expiries_find_owner(&plan->kv->items.expiries, key);
}

/* ---- keys that have left their owner since the preview ---- */

/* True if the undo reverts the write that made this item, which has an owner. */
static bool is_reverted(const struct plan *plan, const struct kv_item *item)
{
    return item->ttl_ms == 0 && item->modified_revision > plan->query->since &&
           item->modified_revision <= plan->unchanged_until &&
           range_has(plan->query->range, item->key);
}

/* Lists the owners of the keys that the preview has seen, and that have changed since. */
static void find_former_owners(struct plan *plan)
{
    const struct history *history = &plan->kv->history;
    const uint64_t as_of = plan->query->as_of;
    const uint64_t first = history_find_after(history, larger(as_of, history->floor));
    const uint64_t end = smaller(history->end, first + LIMIT_VISITED_KEYS);
    struct former_owner last = {};
    for (uint64_t position = first; position < end; position++) {
        const struct kv_item old = history_read_old(history, position).old;
        if (old.owner.bytes == 0 || old.modified_revision > as_of) {
            continue;
        }
        const struct item *owner = items_find(&plan->kv->items, old.owner);
        const bool is_key_reverted = is_reverted(plan, &old);
        if (owner != nullptr &&
            (owner != last.item || is_key_reverted != last.is_key_reverted) &&
            owner->modified_revision > plan->query->since) {
            last = (struct former_owner){owner, is_key_reverted};
            buffer_append(&plan->former_owners, &last, sizeof last);
        }
    }
    plan->has_former_owners = true;
    plan->former_work = (end - first) * WORK_OF_VISIT;
}

static bool was_owning(struct plan *plan, struct cs_view key, bool counts_reverted)
{
    if (!plan->has_former_owners) {
        find_former_owners(plan);
    }
    const struct item *item = items_find(&plan->kv->items, key);
    const struct former_owner *owners = (const void *)plan->former_owners.data;
    const size_t count = plan->former_owners.bytes / sizeof *owners;
    plan->target.work += count / WORK_OF_STEP;
    for (size_t i = 0; i < count; i++) {
        if (owners[i].item == item && (counts_reverted || !owners[i].is_key_reverted)) {
            return true;
        }
    }
    return false;
}

/* ---- what running processes hold (V13) ---- */

/* An owner that the caller may not read counts as one with a TTL, which reveals nothing (V15). */
static bool has_temporary_owner(const struct plan *plan, const struct kv_item *now)
{
    struct kv_item owner;
    return now->owner.bytes > 0 &&
           (!may(plan, OP_GET, now->owner) ||
            (kv_get(plan->kv, now->owner, &owner) == CS_OK && owner.ttl_ms > 0));
}

/* True if the put only takes back a touch that has shortened the key's life. */
static bool only_prolongs(const struct wanted *wanted, const struct kv_item *now)
{
    const uint64_t ttl_ms = wanted->put.ttl_ms;
    return wanted->state == WANTED_PRESENT && now->created_revision <= wanted->revision &&
           has_same_data(&wanted->put, now) && (ttl_ms == 0 || ttl_ms > now->ttl_ms);
}

/* Returns the skip for a live key that a process may hold, or else UNDO_UPDATE. */
static enum undo_action
spare_held(const struct plan *plan, const struct wanted *wanted, const struct item *item)
{
    const struct kv_item now = item_view(item);
    if (now.lease == 0 && !has_temporary_owner(plan, &now) &&
        (now.ttl_ms == 0 || only_prolongs(wanted, &now))) {
        struct operation write = wanted->put;
        write.number = wanted->state == WANTED_PRESENT ? OP_PUT : OP_DELETE;
        const enum kv_reason lock = locks_check(plan->kv, &write, nullptr, 0);
        return lock == REASON_NONE            ? UNDO_UPDATE
               : lock == REASON_KEY_OWNS_LOCK ? UNDO_SKIP_OWNING
                                              : UNDO_SKIP_TEMPORARY;
    }
    // The state of `consens apply` has no revisions, and asks only for values.
    const bool has_value = wanted->state == WANTED_PRESENT && wanted->revision == 0 &&
                           view_compare(now.value, wanted->put.value) == 0;
    return has_value ? UNDO_NOTHING : UNDO_SKIP_TEMPORARY;
}

/* True if the key owned its marker. It would return without a holder, and block the next one. */
static bool was_lock(struct plan *plan, const struct operation *put)
{
    if (put->ttl_ms == 0 && put->owner.bytes == 0) {
        return false;
    }
    struct cs_buffer name = {};
    struct operation marker;
    undo_append_marker(&name, put->key);
    const bool is_found = undo_target_had(&plan->target, view_of_buffer(&name), &marker);
    buffer_fini(&name);
    return is_found && view_compare(marker.owner, put->key) == 0;
}

/* A client of etcd's locks and elections names its key NAME/LEASE, and deletes it to resign. */
static bool was_claim(const struct operation *put)
{
    const bool is_negative = (int64_t)put->lease < 0;
    char end[sizeof "/-8000000000000000"];
    (void)snprintf(end, sizeof end, "/%s%" PRIx64, is_negative ? "-" : "",
                   is_negative ? -put->lease : put->lease);
    const size_t bytes = strlen(end);
    return put->lease != 0 && put->key.bytes >= bytes &&
           memcmp(put->key.data + put->key.bytes - bytes, end, bytes) == 0;
}

/* True if a key that owns others would get a lease, an owner or a first TTL, and they with it. */
static bool
would_bind_owner(struct plan *plan, const struct operation *put, const struct item *item)
{
    if (put->ttl_ms > 0 && item != nullptr && item_view(item).ttl_ms == 0 &&
        (find_owned(plan, put->key) != nullptr || was_owning(plan, put->key, true))) {
        return true;
    }
    return (put->lease != 0 || put->owner.bytes > 0) &&
           find_owned(plan, put->key) != nullptr;
}

/* ---- the verdict ---- */

/* Ignores the key's wanted owner, and the keys that its deletion would take along. */
static enum undo_action judge_alone(struct plan *plan, const struct wanted *wanted)
{
    const struct operation *put = &wanted->put;
    const struct item *item = items_find(&plan->kv->items, put->key);
    struct kv_lease lease;
    plan->target.work +=
        (uint64_t)2 * WORK_OF_STEP + put->value.bytes / WORK_COPIED_BYTES;
    if (is_same(wanted, item)) {
        return UNDO_NOTHING;
    }
    if (has_changed(plan, put->key, item)) {
        return UNDO_SKIP_CHANGED;
    }
    const enum undo_action held =
        item != nullptr ? spare_held(plan, wanted, item) : UNDO_UPDATE;
    if (held != UNDO_UPDATE) {
        return held;
    }
    if (wanted->state != WANTED_PRESENT) {
        return wanted->state == WANTED_ERASED ? UNDO_SKIP_ERASED : UNDO_DELETE;
    }
    if (put->ttl_ms > 0 && put->ttl_left_ms == 0) {
        return UNDO_SKIP_EXPIRED;
    }
    if (lock_is_marker(put->key, put->owner) || was_lock(plan, put) || was_claim(put)) {
        return UNDO_SKIP_LOCK;
    }
    if (put->lease != 0 &&
        (kv_find_lease(plan->kv, plan->query->user, put->lease, &lease) != REASON_NONE ||
         lease.first_revision > wanted->revision)) { // another one with the same id (V14)
        return UNDO_SKIP_NO_LEASE;
    }
    if (would_bind_owner(plan, put, item)) {
        return UNDO_SKIP_OWNING;
    }
    return item == nullptr ? UNDO_CREATE : UNDO_UPDATE;
}

static bool is_put(enum undo_action action)
{
    return action == UNDO_CREATE || action == UNDO_UPDATE;
}

/* ---- owners ---- */

/* True if an undo has created the key. A page has at most UNDO_PAGE_KEYS records. */
static bool was_restored(struct plan *plan, const struct kv_item *now)
{
    const struct history *history = &plan->kv->history;
    if (now->created_revision <= history->floor) {
        return false;
    }
    uint64_t position = history_find_after(history, now->created_revision - 1);
    const uint64_t end = smaller(history_find_after(history, now->created_revision),
                                 position + UNDO_PAGE_KEYS);
    while (position < end &&
           view_compare(history_key(history, position), now->key) != 0) {
        plan->target.work += WORK_OF_VISIT;
        position++;
    }
    return position < end && history_read_old(history, position).is_restored;
}

/*
 * True if the owner returns, or has returned as it was. A namesake with a TTL belongs to another
 * process, even if it is equal. `now` is all 0 if the key is missing, or cannot own others.
 */
static bool
returns_as_owner(struct plan *plan, struct cs_view key, const struct kv_item *now)
{
    struct wanted owner;
    const bool is_covered = undo_target_find(&plan->target, key, &owner);
    if (is_covered && owner.put.owner.bytes == 0 && owner.put.lease == 0 &&
        is_put(judge_alone(plan, &owner))) {
        return true;
    }
    struct operation past;
    return now->version > 0 &&
           (is_covered || now->created_revision <= plan->query->as_of) &&
           undo_target_had(&plan->target, key, &past) && has_same_data(&past, now) &&
           past.ttl_ms == now->ttl_ms && (now->ttl_ms == 0 || was_restored(plan, now));
}

/* True if the key's owner is still the same, or returns (V14). */
static bool will_have_owner(struct plan *plan, const struct wanted *wanted)
{
    const struct cs_view key = wanted->put.owner;
    struct kv_item now = {};
    if (kv_get(plan->kv, key, &now) != CS_OK || now.owner.bytes > 0 || now.lease != 0) {
        now = (struct kv_item){};
    } else if (now.created_revision <= wanted->revision) {
        return true;
    }
    if (view_compare(key, plan->returning) != 0 && returns_as_owner(plan, key, &now)) {
        plan->returning = key;
    }
    return view_compare(key, plan->returning) == 0;
}

/* True if deleting the key would take along a key that the undo does not revert. */
static bool would_cascade(struct plan *plan, struct cs_view key)
{
    const struct owner *owner = find_owned(plan, key);
    struct expiry *owned = owner != nullptr ? LIST_FIRST(&owner->owned) : nullptr;
    for (; owned != nullptr; owned = LIST_NEXT(owned, owned)) {
        const struct kv_item item = item_view(item_of_expiry(owned));
        plan->target.work += WORK_OF_VISIT;
        if (!is_reverted(plan, &item)) {
            return true;
        }
    }
    return was_owning(plan, key, false);
}

/*
 * The verdict must not depend on an owner that the caller may not read (V15). Naming one that it
 * may not write would have the whole page refused; a reader only previews.
 */
static bool has_foreign_owner(const struct plan *plan, const struct operation *put)
{
    return !may(plan, OP_GET, put->owner) ||
           (!may(plan, OP_PUT, put->owner) && may(plan, OP_PUT, put->key));
}

static enum undo_action judge(struct plan *plan, const struct wanted *wanted)
{
    const enum undo_action action = judge_alone(plan, wanted);
    if (action == UNDO_DELETE && would_cascade(plan, wanted->put.key)) {
        return UNDO_SKIP_OWNING;
    }
    if (is_put(action) && wanted->put.owner.bytes > 0 &&
        (has_foreign_owner(plan, &wanted->put) || !will_have_owner(plan, wanted))) {
        return UNDO_SKIP_NO_OWNER;
    }
    return action;
}

/* ---- the page ---- */

static bool has_key(struct plan *plan, struct cs_view key)
{
    plan->target.work += plan->count / (4 * WORK_OF_STEP);
    for (uint32_t i = 0; i < plan->count; i++) {
        if (view_compare(plan->keys[i], key) == 0) {
            return true;
        }
    }
    return false;
}

static uint64_t count_bytes(struct cs_view key, struct cs_view value)
{
    return items_count_bytes(1, key.bytes + value.bytes);
}

/*
 * A live key ends no sooner than a renewal would end it. A returning key never has its whole TTL
 * left, by which the history tells it from a new one.
 */
static uint64_t time_left_after(const struct operation *put, const struct kv_item *now)
{
    return put->ttl_ms == 0
               ? 0
               : larger(smaller(put->ttl_left_ms, larger(put->ttl_ms - 1, 1)),
                        now->ttl_ms);
}

/* False: the page is full. */
static bool add(struct plan *plan, const struct wanted *wanted, enum undo_action action)
{
    const struct cs_view key = wanted->put.key;
    struct undo_change change = {.action = action, .write = {.key = key}};
    struct kv_item now = {};
    if (action == UNDO_NOTHING || (plan->has_pulled && has_key(plan, key))) {
        return true;
    }
    if (!undo_is_skip(action)) {
        (void)kv_get(plan->kv, key, &now);
        change.revision = now.modified_revision;
        change.current = plan->query->is_confirmed ? view_of(nullptr, 0) : now.value;
        change.write = wanted->put;
        change.write.ttl_left_ms = time_left_after(&wanted->put, &now);
    } else if (action == UNDO_SKIP_NO_OWNER) {
        change.write.owner = wanted->put.owner;
    }
    const size_t bytes = undo_change_bytes(&change);
    if (plan->count == UNDO_PAGE_KEYS ||
        (plan->count > 0 && plan->bytes + bytes > UNDO_PAGE_BYTES) ||
        (plan->query->is_confirmed &&
         !kubernetes_may_join(&plan->has_object, now.value, change.write.value))) {
        return false;
    }
    undo_change_pack(&plan->changes, &change);
    plan->keys[plan->count++] = key;
    plan->bytes += bytes;
    plan->page.added_bytes += is_put(action) ? count_bytes(key, wanted->put.value) : 0;
    if (now.version > 0) {
        plan->page.removed_bytes += count_bytes(key, now.value);
        plan->page.replaced_bytes +=
            deletion_size_of_item(items_find(&plan->kv->items, key));
    }
    return true;
}

/* The same for a key on which the next one depends. */
static bool pull(struct plan *plan, const struct wanted *wanted, enum undo_action action)
{
    plan->has_pulled |= action != UNDO_NOTHING;
    return add(plan, wanted, action);
}

/* False: the page is full. */
static bool pull_owner(struct plan *plan, const struct wanted *wanted)
{
    struct wanted owner;
    if (wanted->put.owner.bytes == 0 ||
        !undo_target_find(&plan->target, wanted->put.owner, &owner)) {
        return true;
    }
    const enum undo_action action = judge(plan, &owner);
    return !is_put(action) || pull(plan, &owner, action);
}

/* Reverts an owner's keys, and then deletes it, unless one of them must stay. False: likewise. */
static bool add_deletion(struct plan *plan, const struct wanted *wanted)
{
    const struct owner *owner = find_owned(plan, wanted->put.key);
    struct expiry *owned = owner != nullptr ? LIST_FIRST(&owner->owned) : nullptr;
    for (; owned != nullptr; owned = LIST_NEXT(owned, owned)) {
        struct wanted member;
        const enum undo_action action =
            undo_target_find(&plan->target, item_key(item_of_expiry(owned)), &member)
                ? judge(plan, &member)
                : UNDO_NOTHING;
        if (action == UNDO_NOTHING || undo_is_skip(action)) {
            return add(plan, wanted, UNDO_SKIP_OWNING);
        }
        if (!pull_owner(plan, &member) || !pull(plan, &member, action)) {
            return false;
        }
    }
    return add(plan, wanted, UNDO_DELETE);
}

/* True if the write shrinks the data, and depends on no other. */
static bool
frees_space(const struct plan *plan, const struct operation *put, enum undo_action action)
{
    return action == UNDO_DELETE
               ? find_owned(plan, put->key) == nullptr
               : action == UNDO_UPDATE && put->owner.bytes == 0 &&
                     put->value.bytes <
                         items_find(&plan->kv->items, put->key)->value_bytes;
}

/* False: the page ends before this key. */
static bool visit(struct plan *plan, const struct wanted *wanted)
{
    const enum undo_action action = judge(plan, wanted);
    if (plan->query->only_frees && !frees_space(plan, &wanted->put, action)) {
        return true;
    }
    if (!plan->query->is_confirmed) {
        return add(plan, wanted, action);
    }
    if (action == UNDO_DELETE) {
        return add_deletion(plan, wanted);
    }
    return (!is_put(action) || pull_owner(plan, wanted)) && add(plan, wanted, action);
}

static void fill_page(struct plan *plan)
{
    const struct undo_query *query = plan->query;
    const uint64_t work_max = plan->target.work + PAGE_WORK;
    struct key_cursor cursor = key_cursor_at_start(
        &(struct page_query){.range = query->range, .listing.after = query->after});
    struct wanted wanted;
    plan->page.after = query->after;
    while (undo_target_next(&plan->target, cursor, &wanted)) {
        if (plan->target.work > work_max || !visit(plan, &wanted)) {
            plan->page.has_more = true;
            return;
        }
        plan->page.after = wanted.put.key;
        cursor = (struct key_cursor){AFTER_KEY, wanted.put.key};
    }
    if (query->backup != nullptr && query->backup->has_more) {
        plan->page.has_more = true;
        plan->page.after = query->backup->after;
    }
}

/* The history must be complete, which it is not while keys are marked. */
static bool prepare(struct plan *plan)
{
    const struct kv *kv = plan->kv;
    if (!kv_is_complete(kv)) {
        plan->target.work = WORK_OF_TURN;
        return false;
    }
    return undo_target_init(&plan->target, kv, plan->query) &&
           (kv_forgotten_revision(kv) <= plan->unchanged_until ||
            changed_keys_init(&plan->later, &kv->history,
                              larger(plan->unchanged_until, kv->history.floor),
                              kv->revision, WORK_OF_TURN, &plan->target.work));
}

bool undo_plan(const struct kv *kv,
               const struct undo_query *query,
               struct cs_buffer *out,
               bool *out_has_more,
               uint64_t *work)
{
    struct plan plan = {
        .kv = kv,
        .query = query,
        .unchanged_until = smaller(query->until, query->as_of),
        .page = {.as_of = query->as_of,
                 .level = kv->level,
                 .planned_at = kv->level >= LEVEL_SAME_OWNERS ? kv->revision : 0,
                 .room_bytes = history_room(&kv->history)}};
    bool is_ready = prepare(&plan);
    if (is_ready) {
        fill_page(&plan);
        is_ready = !plan.lacks_index;
    }
    if (is_ready) {
        plan.page.changes = view_of_buffer(&plan.changes);
        undo_page_pack(out, &plan.page);
    }
    *out_has_more = plan.page.has_more;
    *work += plan.target.work + plan.former_work + plan.bytes / WORK_COPIED_BYTES;
    undo_target_fini(&plan.target);
    changed_keys_fini(&plan.later);
    buffer_fini(&plan.former_owners);
    buffer_fini(&plan.changes);
    return is_ready;
}
