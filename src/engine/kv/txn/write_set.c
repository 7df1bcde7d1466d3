#include "engine/kv/txn/write_set.h"

#include "engine/kv/txn/operations.h"

#include <stdlib.h>

/* A total order, so the refused operation does not depend on a node's qsort(). */
static int compare_written(const void *left_element, const void *right_element)
{
    const struct operation *left = *(const struct operation *const *)left_element;
    const struct operation *right = *(const struct operation *const *)right_element;
    int order = view_compare(left->key, right->key);
    return order != 0 ? order : (int)(left - right);
}

static bool is_clear(const struct operation *operation)
{
    return op_effect(operation->number) == EFFECT_CLEARS;
}

static bool covers(const struct operation *operation, struct cs_view key)
{
    return is_clear(operation) ? range_has(operation_range(operation), key)
                               : view_compare(operation->key, key) == 0;
}

/* `other` covers the first key of `one`. If both end alike, either result is right. */
static bool ends_later(const struct operation *one, const struct operation *other)
{
    if (!is_clear(one) || !is_clear(other)) {
        return is_clear(one);
    }
    if (range_is_endless(operation_range(other)) ||
        range_is_endless(operation_range(one))) {
        return range_is_endless(operation_range(one));
    }
    return one->end.bytes > 0
               ? !range_reaches(operation_range(other), one->end)
               : other->end.bytes > 0 && view_begins_with(other->end, one->key);
}

static struct txn_trace refuse_later(const struct operation *one,
                                     const struct operation *other,
                                     const struct operation *operations)
{
    bool are_adds = op_effect(one->number) == EFFECT_CREATES &&
                    op_effect(other->number) == EFFECT_CREATES;
    return (struct txn_trace){
        .cause = are_adds ? REASON_ADDED_TWICE : REASON_WRITTEN_TWICE,
        .operation = (uint16_t)((one > other ? one : other) - operations + 1)};
}

struct txn_trace write_set_init(struct write_set *out,
                                const struct operation *operations,
                                uint32_t count,
                                uint32_t level)
{
    out->count = 0;
    out->has_overlaps = false;
    for (uint32_t i = 0; i < count; i++) {
        if (op_is_write(operations[i].number) &&
            covers(&operations[i], operations[i].key)) {
            out->sorted[out->count++] = &operations[i];
        }
    }
    qsort((void *)out->sorted, out->count, sizeof(const struct operation *),
          compare_written);
    const struct operation *farthest = nullptr;
    for (uint32_t i = 0; i < out->count; i++) {
        const struct operation *next = out->sorted[i];
        bool overlaps = farthest != nullptr && covers(farthest, next->key);
        // Only old logs refuse deletions that overlap.
        if (overlaps && (level < LEVEL_RANGES || !operation_is_removal(farthest) ||
                         !operation_is_removal(next))) {
            return refuse_later(farthest, next, operations);
        }
        out->has_overlaps = out->has_overlaps || overlaps;
        farthest = !overlaps || ends_later(next, farthest) ? next : farthest;
        out->farthest[i] = farthest;
    }
    return (struct txn_trace){};
}

const struct operation *write_set_find(const void *context, struct cs_view key)
{
    const struct write_set *write_set = context;
    uint32_t low = 0;
    uint32_t high = write_set->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        bool is_reached = view_compare(write_set->sorted[middle]->key, key) <= 0;
        low = is_reached ? middle + 1 : low;
        high = is_reached ? high : middle;
    }
    return low > 0 && covers(write_set->farthest[low - 1], key)
               ? write_set->farthest[low - 1]
               : nullptr;
}

bool write_set_is_before(const struct write_set *write_set,
                         const struct operation *step,
                         struct cs_view key,
                         uint32_t *cursor)
{
    for (; *cursor < write_set->count; (*cursor)++) {
        const struct operation *write = write_set->sorted[*cursor];
        if (write > step || op_effect(write->number) == EFFECT_RENEWS) {
            continue;
        }
        if (view_compare(write->key, key) > 0) {
            return false;
        }
        if (covers(write, key)) {
            return true;
        }
    }
    return false;
}
