#include "engine/kv/txn/growth.h"

#include "base/alloc.h"
#include "base/extremes.h"
#include "engine/kv/txn/operations.h"

#include <stdlib.h>

/* The item that the operation would move from another team, or from none, to this one. */
static const struct item *
find_taken(const struct kv *kv, const struct operation *operation, struct cs_view team)
{
    const bool writes =
        op_effect(operation->number) == EFFECT_STORES ||
        (operation->number == OP_TOUCH && operation_shortens_life(kv, operation));
    const struct item *item =
        team.bytes > 0 && writes ? items_find(&kv->items, operation->key) : nullptr;
    const struct author *author = item != nullptr ? item_author(item) : nullptr;
    return author != nullptr && view_compare(author_name(author->team), team) == 0
               ? nullptr
               : item;
}

static uint64_t
growth_of(const struct kv *kv, const struct operation *operation, struct cs_view team)
{
    const struct item *taken = find_taken(kv, operation, team);
    if (taken == nullptr) {
        return operation_growth(kv, operation);
    }
    const uint64_t value_bytes = operation_stores(operation)
                                     ? operation_value_bytes(kv, operation)
                                     : taken->value_bytes;
    return items_count_bytes(1, taken->key_bytes + value_bytes + sizeof(struct expiry));
}

static uint64_t growth_of_guarded(const struct kv *kv,
                                  const struct branches *branches,
                                  struct cs_view team)
{
    // Of the branches that depend on each one, if it fails and if it holds. [0]: of all.
    uint64_t (*sums)[2] = alloc_zeroed((size_t)branches->count + 1, sizeof *sums);
    const struct operation *operation =
        branches->operations + branches->total.operation_count;
    for (uint32_t i = branches->count; i > 0; i--) {
        const struct guard guard = branches->guards[i - 1];
        for (uint32_t k = 0; k < branches->sizes[i - 1].operation_count; k++) {
            sums[i][true] += growth_of(kv, --operation, team);
        }
        sums[guard.branch][guard.holds] += larger(sums[i][true], sums[i][false]);
    }
    const uint64_t growth = sums[0][false];
    free(sums);
    return growth;
}

uint64_t growth_of_branches(const struct kv *kv,
                            const struct branches *branches,
                            struct cs_view team)
{
    if (branches->guards != nullptr) {
        return growth_of_guarded(kv, branches, team);
    }
    const struct operation *operation = branches->operations;
    uint64_t most = 0;
    for (uint32_t i = 0; i < branches->count; i++) {
        uint64_t growth = 0;
        for (uint32_t k = 0; k < branches->sizes[i].operation_count; k++) {
            growth += growth_of(kv, operation++, team);
        }
        most = larger(most, growth);
    }
    return most;
}

uint64_t
growth_of_team(const struct kv *kv, const struct command *command, struct cs_view team)
{
    struct branches branches;
    if (command->op.number == OP_LEASE_GRANT || !state_decode(kv, command, &branches)) {
        return kv_growth(kv, command);
    }
    return growth_of_branches(kv, &branches, team);
}
