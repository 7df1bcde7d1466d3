#include "engine/kv/txn/sequential_keys.h"

#include "base/check.h"
#include "base/level.h"
#include "engine/kv/txn/operations.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { SUFFIX_BYTES = 5 }; // "-0001"

static_assert(LIMIT_CASE_PARTS <= 10000, "a suffix has four digits");

/* The number of the prefix's last sequential key; 0: there is none. */
static uint64_t find_highest(const struct kv *kv, struct cs_view prefix)
{
    uint8_t limit[LIMIT_KEY_BYTES + 1];
    memcpy(limit, prefix.data, prefix.bytes);
    limit[prefix.bytes] = '9' + 1;
    const struct item *last =
        items_find_before(&kv->items, view_of(limit, prefix.bytes + 1));
    if (last == nullptr || !item_begins_with(last, prefix) ||
        last->key_bytes < prefix.bytes + ADDED_NAME_BYTES) {
        return 0;
    }
    int64_t number = 0;
    bool is_number = operation_read_number(
        view_of(last->bytes + prefix.bytes, ADDED_NAME_BYTES), &number);
    return is_number && number > 0 && number < INT64_MAX ? (uint64_t)number : 0;
}

/* A name is also taken if it is the prefix of a key, which may be that name with a suffix. */
static bool is_taken(const struct kv *kv, struct cs_view name)
{
    // Only old logs have no suffixes.
    return kv->level >= LEVEL_SEVERAL_ADDS
               ? items_count(&kv->items, (struct key_range){.key = name}) > 0
               : items_find(&kv->items, name) != nullptr;
}

static struct cs_view
name_first(const struct kv *kv, struct cs_view prefix, struct cs_buffer *names)
{
    uint64_t highest = find_highest(kv, prefix);
    uint64_t number = (highest > kv->revision ? highest : kv->revision) + 1;
    size_t at = names->bytes;
    struct cs_view name;
    do {
        char digits[ADDED_NAME_BYTES + 1];
        int bytes =
            snprintf(digits, sizeof digits, "%0*" PRIu64, ADDED_NAME_BYTES, number++);
        CHECK(bytes == ADDED_NAME_BYTES);
        names->bytes = at;
        buffer_append(names, prefix.data, prefix.bytes);
        buffer_append(names, digits, ADDED_NAME_BYTES);
        name = view_of(names->data + at, names->bytes - at);
    } while (is_taken(kv, name));
    return name;
}

/* `rank` is the number of earlier ADDs of the request to the same prefix. */
static struct cs_view name_further(const struct kv *kv,
                                   struct cs_view first,
                                   uint32_t rank,
                                   struct cs_buffer *names)
{
    // A suffix never makes a key long: the request has not asked for that. Old logs have none.
    size_t bytes_max =
        first.bytes > LIMIT_SHORT_KEY_BYTES ? LIMIT_KEY_BYTES : LIMIT_SHORT_KEY_BYTES;
    if (kv->level < LEVEL_SEVERAL_ADDS || first.bytes + SUFFIX_BYTES > bytes_max) {
        return first;
    }
    char suffix[SUFFIX_BYTES + 1];
    int bytes = snprintf(suffix, sizeof suffix, "-%04" PRIu32, rank);
    CHECK(bytes == SUFFIX_BYTES);
    size_t at = names->bytes;
    buffer_append(names, first.data, first.bytes);
    buffer_append(names, suffix, SUFFIX_BYTES);
    return view_of(names->data + at, names->bytes - at);
}

struct add {
    struct cs_view prefix;
    uint32_t index; // of the operation
};

static int compare_adds(const void *left_add, const void *right_add)
{
    const struct add *left = left_add;
    const struct add *right = right_add;
    int order = view_compare(left->prefix, right->prefix);
    return order != 0 ? order : (int)left->index - (int)right->index;
}

void added_name_keys(const struct kv *kv,
                     struct operation *operations,
                     uint32_t count,
                     struct cs_buffer *names)
{
    struct add adds[LIMIT_CASE_PARTS];
    uint32_t add_count = 0;
    size_t names_bytes = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (op_effect(operations[i].number) == EFFECT_CREATES) {
            adds[add_count++] = (struct add){.prefix = operations[i].key, .index = i};
            names_bytes += operations[i].key.bytes + ADDED_NAME_BYTES + SUFFIX_BYTES;
        }
    }
    if (add_count == 0) {
        return;
    }
    qsort(adds, add_count, sizeof *adds, compare_adds);
    // The views must not move while more names follow.
    names->bytes = 0;
    (void)buffer_extend(names, names_bytes);
    names->bytes = 0;
    uint32_t first = 0; // of the ADDs to one prefix
    for (uint32_t i = 0; i < add_count; i++) {
        first = view_compare(adds[i].prefix, adds[first].prefix) == 0 ? first : i;
        operations[adds[i].index].key =
            i == first
                ? name_first(kv, adds[i].prefix, names)
                : name_further(kv, operations[adds[first].index].key, i - first, names);
    }
}
