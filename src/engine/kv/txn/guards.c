#include "engine/kv/txn/guards.h"

#include "engine/kv/txn/conditions.h"

#include <string.h>

void guards_begin(struct reduction *out,
                  const struct branches *branches,
                  struct branches_storage *storage)
{
    memset(out, 0, offsetof(struct reduction, decisions));
    out->branches = *branches;
    out->operations = storage->operations;
}

static bool is_tested(const struct reduction *reduction)
{
    const struct guard guard = reduction->branches.guards[reduction->branch];
    uint8_t wanted = guard.holds ? DECISION_HOLDS : DECISION_FAILS;
    return guard.branch == 0 || reduction->outcomes[guard.branch - 1] == wanted;
}

static enum cs_status
test_branch(const struct kv *kv, struct reduction *reduction, uint64_t *visited)
{
    const struct branches *branches = &reduction->branches;
    for (; reduction->condition < branches->sizes[reduction->branch].condition_count;
         reduction->condition++) {
        struct condition condition =
            branches
                ->conditions[reduction->passed.condition_count + reduction->condition];
        const struct item *last = nullptr;
        if (reduction->rest_bytes > 0) {
            condition.key = view_of(reduction->rest, reduction->rest_bytes);
        }
        enum cs_status status = conditions_test_one(kv, &condition, visited, &last);
        reduction->rest_bytes = 0;
        if (status == CS_TOO_MANY) {
            reduction->rest_bytes = last->key_bytes;
            memcpy(reduction->rest, item_key(last).data, last->key_bytes);
        }
        if (status != CS_OK) {
            return status;
        }
    }
    return CS_OK;
}

bool guards_reduce(const struct kv *kv, struct reduction *reduction, uint64_t *visited)
{
    for (; reduction->branch < reduction->branches.count; reduction->branch++) {
        const struct branch_size size = reduction->branches.sizes[reduction->branch];
        uint8_t outcome = 0;
        if (is_tested(reduction)) {
            enum cs_status status = test_branch(kv, reduction, visited);
            if (status == CS_TOO_MANY) {
                return false;
            }
            outcome = status == CS_OK ? DECISION_HOLDS : DECISION_FAILS;
        }
        if (outcome != 0 && size.condition_count > 0) {
            reduction->decisions[reduction->decision_count++] = outcome;
        }
        if (outcome == DECISION_HOLDS) {
            memmove(reduction->operations + reduction->operation_count,
                    reduction->operations + reduction->passed.operation_count,
                    size.operation_count * sizeof(struct operation));
            reduction->operation_count += size.operation_count;
        }
        reduction->outcomes[reduction->branch] = outcome;
        reduction->passed.condition_count += size.condition_count;
        reduction->passed.operation_count += size.operation_count;
        reduction->condition = 0;
    }
    return true;
}
