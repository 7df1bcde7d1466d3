#include "engine/kv/undo/target.h"

#include "base/extremes.h"
#include "engine/kv/state.h"

#include <stdlib.h>

/* ---- the history ---- */

/* The time that the item had left at `time_ms`. 0: it would have expired by now. */
static uint64_t
time_left(const struct undo_target *target, const struct kv_item *item, uint64_t time_ms)
{
    // Without a recorded deadline, the key counts as just renewed.
    const uint64_t deadline_ms =
        item->deadline_ms != 0 ? item->deadline_ms : time_ms + item->ttl_ms;
    return deadline_ms > target->query->time_ms ? minus(deadline_ms, time_ms) : 0;
}

/* The same for a key that its holder has kept renewing since it was `old`. */
static uint64_t time_left_renewed(struct undo_target *target,
                                  struct cs_view key,
                                  const struct kv_item *old)
{
    struct history_record last = {.time_ms = target->query->time_ms};
    if (kv_get(target->kv, key, &last.old) != CS_OK) {
        last = history_read_old(
            &target->kv->history,
            changed_keys_find_last(&target->changed, key, &target->work));
    }
    return last.old.ttl_ms > 0 && last.old.created_revision == old->created_revision
               ? time_left(target, &last.old, last.time_ms)
               : 0;
}

/* A key's first change in the span has its state before the span. */
static bool next_in_history(struct undo_target *target,
                            struct key_cursor cursor,
                            struct wanted *out_wanted)
{
    const uint64_t position = changed_keys_find(&target->changed, cursor, &target->work);
    if (position == 0) {
        return false;
    }
    const struct history_record record = history_read_old(&target->kv->history, position);
    const struct kv_item *old = &record.old;
    *out_wanted = (struct wanted){.state = record.is_old_value_lost ? WANTED_ERASED
                                           : old->version > 0       ? WANTED_PRESENT
                                                                    : WANTED_MISSING,
                                  .put = {.key = record.item.key,
                                          .value = old->value,
                                          .ttl_ms = old->ttl_ms,
                                          .owner = old->owner,
                                          .lease = old->lease},
                                  .revision = old->modified_revision};
    uint64_t left_ms = time_left(target, old, record.time_ms);
    if (left_ms == 0 && old->ttl_ms > 0) {
        left_ms = time_left_renewed(target, record.item.key, old);
    }
    out_wanted->put.ttl_left_ms = smaller(left_ms, old->ttl_ms);
    return true;
}

/* ---- a part of a backup ---- */

static int compare_puts(const void *left, const void *right)
{
    return view_compare(((const struct wanted *)left)->put.key,
                        ((const struct wanted *)right)->put.key);
}

static void sort_backup(struct undo_target *target)
{
    const struct undo_page *backup = target->query->backup;
    const uint64_t age_ms =
        backup->time_ms > 0 ? minus(target->query->time_ms, backup->time_ms) : 0;
    struct undo_change change;
    size_t count = 0;
    for (struct cs_view rest = backup->changes; undo_change_take(&rest, &change);
         count++) {
        if (change.write.ttl_left_ms <= age_ms) {
            change.write.ttl_left_ms = 0;
        }
        const struct wanted wanted = {WANTED_PRESENT, change.write, change.revision};
        buffer_append(&target->puts, &wanted, sizeof wanted);
    }
    if (count > 0) {
        qsort(target->puts.data, count, sizeof(struct wanted), compare_puts);
    }
    target->work += count * WORK_OF_STEP;
}

/* NULL: there is none. */
static const struct wanted *find_put(const struct undo_target *target,
                                     struct key_cursor cursor)
{
    const struct wanted *puts = (const void *)target->puts.data;
    const size_t count = target->puts.bytes / sizeof *puts;
    size_t low = 0;
    for (size_t high = count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (key_cursor_precedes(cursor, puts[middle].put.key)) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low < count ? &puts[low] : nullptr;
}

/* The backup lacks the live keys that lie between its own. */
static bool next_in_backup(struct undo_target *target,
                           struct key_cursor cursor,
                           struct wanted *out_wanted)
{
    const struct wanted *put = find_put(target, cursor);
    const struct item *item = key_cursor_find_item(cursor, &target->kv->items);
    target->work += WORK_OF_STEP;
    if (item != nullptr &&
        (put == nullptr || view_compare(item_key(item), put->put.key) < 0)) {
        *out_wanted = (struct wanted){.state = WANTED_MISSING, .put.key = item_key(item)};
    } else if (put != nullptr) {
        *out_wanted = *put;
    }
    return item != nullptr || put != nullptr;
}

/* Outside its bounds, a part has only the owners and the markers of its keys. */
static bool is_in_part(const struct undo_query *query, struct cs_view key)
{
    return query->backup == nullptr ||
           (view_compare(key, query->after) > 0 &&
            (!query->backup->has_more || view_compare(key, query->backup->after) <= 0));
}

/* ---- both ---- */

bool undo_target_init(struct undo_target *target,
                      const struct kv *kv,
                      const struct undo_query *query)
{
    *target = (struct undo_target){.kv = kv, .query = query};
    if (query->backup != nullptr) {
        sort_backup(target);
        return true;
    }
    return changed_keys_init(&target->changed, &kv->history, query->since, query->until,
                             WORK_OF_TURN, &target->work);
}

void undo_target_fini(struct undo_target *target)
{
    changed_keys_fini(&target->changed);
    buffer_fini(&target->puts);
}

static bool next(struct undo_target *target, struct key_cursor cursor, struct wanted *out)
{
    return target->query->backup != nullptr ? next_in_backup(target, cursor, out)
                                            : next_in_history(target, cursor, out);
}

static bool
next_in_range(struct undo_target *target, struct key_cursor cursor, struct wanted *out)
{
    return next(target, cursor, out) && range_has(target->query->range, out->put.key);
}

bool undo_target_next(struct undo_target *target,
                      struct key_cursor cursor,
                      struct wanted *out_wanted)
{
    return next_in_range(target, cursor, out_wanted) &&
           is_in_part(target->query, out_wanted->put.key);
}

bool undo_target_find(struct undo_target *target,
                      struct cs_view key,
                      struct wanted *out_wanted)
{
    return next_in_range(target, (struct key_cursor){BEFORE_KEY, key}, out_wanted) &&
           view_compare(out_wanted->put.key, key) == 0 &&
           (out_wanted->state != WANTED_MISSING || is_in_part(target->query, key));
}

bool undo_target_had(struct undo_target *target,
                     struct cs_view key,
                     struct operation *out_put)
{
    struct wanted wanted = {};
    const bool is_found = next(target, (struct key_cursor){BEFORE_KEY, key}, &wanted) &&
                          view_compare(wanted.put.key, key) == 0;
    *out_put = wanted.put;
    return is_found && wanted.state != WANTED_MISSING;
}
