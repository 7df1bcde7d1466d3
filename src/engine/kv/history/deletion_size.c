#include "engine/kv/history/deletion_size.h"

#include "base/extremes.h"
#include "engine/kv/history/history_store.h"
#include "engine/kv/pace.h"
#include "engine/kv/state.h"
#include "engine/kv/txn/operations.h"

enum {
    // Beside its key, its value and its owner's key, no deleted key takes more of the history.
    RECORD_BYTES = sizeof(struct header) + sizeof(struct numbers) +
                   sizeof(struct extras) + sizeof(struct author_pair) + SLOT_BYTES +
                   2 * sizeof(void *),
};

/* The history may keep a large item as it is (history.c). */
static uint64_t history_bytes_of(uint64_t count, uint64_t bytes)
{
    return count * RECORD_BYTES + bytes +
           smaller(count, bytes / TAKEN_BYTES_MIN) * sizeof(struct item);
}

uint64_t deletion_size_of_item(const struct item *item)
{
    const struct kv_item view = item_view(item);
    return history_bytes_of(1, view.key.bytes + view.value.bytes) + view.owner.bytes;
}

static uint64_t measure_owned(const struct items *items, struct cs_view key)
{
    const struct owner *owner = expiries_find_owner(&items->expiries, key);
    return owner == nullptr ? 0
                            : history_bytes_of(owner->owned_count, owner->owned_bytes) +
                                  owner->owned_count * key.bytes;
}

/* False: the work is used up before the end of the range. */
static bool measure_range(struct deletion_size *size,
                          const struct items *items,
                          struct key_range range,
                          int64_t *work)
{
    const bool is_new = size->after_bytes == 0;
    size->cleared_count += is_new ? items_count(items, range) : 0;
    if (size->cleared_count > LIMIT_CLEARED_KEYS + 1) {
        size->branch_bytes = 0; // the state refuses it as too_many (quota.c)
        return true;
    }
    struct item *item =
        is_new ? items_find_from(items, range.key)
               : items_find_after(items, view_of(size->after, size->after_bytes));
    for (; item != nullptr && range_reaches(range, item_key(item));
         item = items_next(item)) {
        const struct cs_view owner = item_view(item).owner;
        const bool counts_with_owner = owner.bytes > 0 && range_has(range, owner);
        size->branch_bytes +=
            counts_with_owner
                ? 0
                : deletion_size_of_item(item) + measure_owned(items, item_key(item));
        *work -= (int64_t)(2 * (WORK_OF_VISIT + visits_of_long_key(item->key_bytes)));
        if (*work <= 0) {
            size->after_bytes = item->key_bytes;
            store_view(size->after, item_key(item));
            return false;
        }
    }
    return true;
}

static bool measure_step(struct deletion_size *size,
                         const struct items *items,
                         const struct operation *step,
                         int64_t *work)
{
    const enum op_effect effect = op_effect(step->number);
    *work -= WORK_OF_STEP;
    if (effect == EFFECT_CLEARS) {
        return measure_range(size, items, operation_range(step), work);
    }
    const struct item *item = items_find(items, step->key);
    if (item != nullptr && (effect == EFFECT_DELETES || effect == EFFECT_STORES)) {
        size->branch_bytes += deletion_size_of_item(item);
        size->branch_bytes +=
            effect == EFFECT_DELETES ? measure_owned(items, step->key) : 0;
    }
    return true;
}

static bool has_removal(const struct operation *steps, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (operation_is_removal(&steps[i])) {
            return true;
        }
    }
    return false;
}

bool deletion_size_applies(const struct kv *kv, const struct command *command)
{
    struct branches branches;
    return state_decode(kv, command, &branches) &&
           has_removal(branches.operations, branches.total.operation_count);
}

bool deletion_size_continue(struct deletion_size *size,
                            const struct kv *kv,
                            const struct command *command,
                            int64_t *work)
{
    struct branches branches;
    const bool is_valid = state_decode(kv, command, &branches);
    CHECK(is_valid && kv_marked_count(kv) == 0);
    const struct operation *steps = branches.operations;
    for (uint32_t i = 0; i < size->branch; i++) {
        steps += branches.sizes[i].operation_count;
    }
    while (size->branch < branches.count) {
        const uint32_t count = branches.sizes[size->branch].operation_count;
        for (; size->step < count; size->step++) {
            if (!measure_step(size, &kv->items, &steps[size->step], work)) {
                return false;
            }
            size->after_bytes = 0;
        }
        size->bytes =
            larger(size->bytes, has_removal(steps, count) ? size->branch_bytes : 0);
        size->branch_bytes = size->cleared_count = size->step = 0;
        size->branch++;
        steps += count;
    }
    return true;
}
