#include "kv/txn.h"

#include "base/limits.h"
#include "base/work.h"
#include "kv/added.h"
#include "kv/conditions.h"
#include "kv/operations.h"
#include "kv/quota.h"
#include "wire/client_response.h"

#include <stdlib.h>

/* ---- written keys ---------------------------------------------------------------------- */

struct written { // a branch's operations, in order of their keys
    uint32_t count;
    const struct operation *sorted[LIMIT_CASE_PARTS];
};

/* A total order, so the refused operation does not depend on a node's qsort(). */
static int compare_written(const void *left_element, const void *right_element)
{
    const struct operation *left = *(const struct operation *const *)left_element;
    const struct operation *right = *(const struct operation *const *)right_element;
    int order = view_compare(left->key, right->key);
    return order != 0 ? order : (int)(left - right);
}

static void
sort_written(const struct operation *operations, uint32_t count, struct written *out)
{
    out->count = count;
    for (uint32_t i = 0; i < count; i++) {
        out->sorted[i] = &operations[i];
    }
    qsort((void *)out->sorted, count, sizeof(const struct operation *), compare_written);
}

static bool covers(const struct operation *operation, struct cs_view key)
{
    return op_effect(operation->number) == EFFECT_CLEARS
               ? view_begins_with(key, operation->key)
               : view_compare(operation->key, key) == 0;
}

static struct txn_trace refuse(enum kv_cause cause, ptrdiff_t index)
{
    return (struct txn_trace){.cause = (uint8_t)cause,
                              .operation = (uint16_t)(index + 1)};
}

/*
 * Refuses the later of two operations that write one key. The keys under a prefix follow it, so
 * only neighbours need to be compared.
 */
static struct txn_trace find_written_twice(const struct written *written,
                                           const struct operation *operations)
{
    for (uint32_t i = 1; i < written->count; i++) {
        const struct operation *one = written->sorted[i - 1];
        const struct operation *other = written->sorted[i];
        if (covers(one, other->key)) {
            bool are_adds = op_effect(one->number) == EFFECT_CREATES &&
                            op_effect(other->number) == EFFECT_CREATES;
            return refuse(are_adds ? CAUSE_ADDED_TWICE : CAUSE_WRITTEN_TWICE,
                          (one > other ? one : other) - operations);
        }
    }
    return (struct txn_trace){0};
}

/* No key is written twice, so only the last operation up to the key can cover it. */
static const struct operation *find_operation(const void *context, struct cs_view key)
{
    const struct written *written = context;
    uint32_t low = 0;
    uint32_t high = written->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        bool is_reached = view_compare(written->sorted[middle]->key, key) <= 0;
        low = is_reached ? middle + 1 : low;
        high = is_reached ? high : middle;
    }
    return low > 0 && covers(written->sorted[low - 1], key) ? written->sorted[low - 1]
                                                            : NULL;
}

/* ---- applying ---------------------------------------------------------------------- */

/* The limit below LEVEL_QUOTA, which does not count owned keys. */
static bool
clears_too_many(const struct kv *kv, const struct operation *operations, uint32_t count)
{
    uint64_t left = LIMIT_CLEARED_KEYS + 1;
    for (uint32_t i = 0; i < count && left > 0; i++) {
        if (op_effect(operations[i].number) == EFFECT_CLEARS) {
            left -= conditions_count_keys(kv, operations[i].key, left);
        }
    }
    return left == 0;
}

/* The cause is CAUSE_NONE if all operations can be applied. */
static struct txn_trace check_all(const struct kv *kv,
                                  uint64_t user,
                                  struct operation *operations,
                                  uint32_t count)
{
    struct scratch *scratch = kv->scratch;
    bool has_quota = kv->level >= LEVEL_QUOTA;
    size_t bytes = 0;
    struct written written;
    added_name_keys(kv, operations, count, &scratch->names);
    sort_written(operations, count, &written);
    struct txn_trace twice = find_written_twice(&written, operations);
    if (twice.cause != CAUSE_NONE) {
        return twice;
    }
    for (uint32_t i = 0; i < count; i++) {
        bytes += operation_result_bytes(kv, &operations[i]);
    }
    if (bytes >
        (kv->level >= LEVEL_RANGES ? LIMIT_RESULTS_BYTES : LIMIT_RESULTS_OLD_BYTES)) {
        return (struct txn_trace){.cause = CAUSE_RESULTS_TOO_LARGE};
    }
    if (!has_quota && clears_too_many(kv, operations, count)) {
        return (struct txn_trace){.cause = CAUSE_REMOVES_TOO_MANY};
    }
    for (uint32_t i = 0; i < count; i++) {
        enum kv_cause cause =
            operation_check(kv, user, &operations[i], find_operation, &written);
        if (cause != CAUSE_NONE) {
            return refuse(cause, i);
        }
    }
    const struct quota_request request = {operations, count, find_operation, &written};
    enum kv_cause limit =
        has_quota ? quota_check(kv, &request, &scratch->work) : CAUSE_NONE;
    return (struct txn_trace){.cause = (uint8_t)limit};
}

static void apply_branch(struct kv *kv,
                         uint64_t user,
                         struct operation *operations,
                         uint32_t count,
                         uint64_t time_ms,
                         struct response *out_response)
{
    struct scratch *scratch = kv->scratch;
    struct key_result result = {0};
    out_response->trace = check_all(kv, user, operations, count);
    out_response->result.status = cause_status(out_response->trace.cause);
    if (out_response->result.status != CS_OK) {
        return;
    }
    uint64_t revision = kv->revision + 1;
    for (uint32_t i = 0; i < count; i++) {
        scratch->texts.bytes = 0;
        operation_apply(kv, &operations[i], revision, time_ms, &scratch->texts, &result);
        key_result_pack(&scratch->results, &result);
    }
    (void)state_remove_owned(kv);
    if (count == 1) {
        out_response->result = result;
    }
}

void txn_apply(struct kv *kv,
               const struct command *command,
               uint64_t time_ms,
               struct response *out_response)
{
    struct scratch *scratch = kv->scratch;
    struct branches branches;
    if (!state_decode(kv, command, &branches)) {
        // All nodes refuse a malformed command alike; an unknown one halts this node (K3).
        out_response->result.status =
            branches.level > LEVEL_OWN ? CS_OLD_RELEASE : CS_MALFORMED;
        return;
    }
    uint64_t parts = branches.total.condition_count + branches.total.operation_count;
    scratch->work += parts * WORK_OF_STEP;
    const struct condition *conditions = branches.conditions;
    struct operation *operations = scratch->storage.operations;
    scratch->results.bytes = 0;
    out_response->result.status = CS_PRECONDITION;
    for (uint32_t i = 0; i < branches.count; i++) {
        const struct branch_size *size = &branches.sizes[i];
        if (conditions_find_failing(kv, conditions, size->condition_count) ==
            size->condition_count) {
            apply_branch(kv, command->user, operations, size->operation_count, time_ms,
                         out_response);
            out_response->trace.branch = (uint8_t)(i + 1);
            break;
        }
        conditions += size->condition_count;
        operations += size->operation_count;
    }
    out_response->revision = kv->revision;
    out_response->results = view_of_buffer(&scratch->results);
}

/* ---- estimates ------------------------------------------------------------------------- */

uint32_t kv_level_needed(const struct kv *kv, const struct command *command)
{
    if (command->op.number == OP_TXN) {
        struct branches branches;
        (void)state_decode(kv, command, &branches);
        return branches.level;
    }
    uint32_t level = txn_operation_level(&command->op);
    return level == LEVEL_FIRST && command_is_plain(command) ? LEVEL_PLAIN : level;
}

bool kv_stores(const struct kv *kv, const struct command *command)
{
    struct branches branches;
    bool stores =
        command->op.number == OP_TOKEN_ADD || command->op.number == OP_LEASE_GRANT;
    if (!state_decode(kv, command, &branches)) {
        return false;
    }
    for (uint32_t i = 0; i < branches.total.operation_count; i++) {
        stores = stores || operation_stores(&branches.operations[i]);
    }
    return stores;
}

bool kv_deletes(const struct kv *kv, const struct command *command)
{
    struct branches branches;
    bool deletes = false;
    if (command->op.number == OP_TOKEN_RM) {
        return true; // even if this node does not know the user yet (U4)
    }
    if (command->op.number == OP_LEASE_REVOKE) {
        return leases_find(&kv->items.leases, command->op.lease) != NULL;
    }
    if (!state_decode(kv, command, &branches)) {
        return false;
    }
    for (uint32_t i = 0; i < branches.total.operation_count; i++) {
        if (!operation_is_removal(&branches.operations[i])) {
            return false;
        }
        deletes = deletes || operation_deletes(kv, &branches.operations[i]);
    }
    return deletes;
}

uint64_t kv_growth(const struct kv *kv, const struct command *command)
{
    struct branches branches;
    uint64_t most = 0;
    if (command->op.number == OP_TOKEN_ADD) {
        return users_growth(&command->op);
    }
    if (command->op.number == OP_LEASE_GRANT) {
        return LEASE_BYTES;
    }
    if (!state_decode(kv, command, &branches)) {
        return 0;
    }
    const struct operation *operation = branches.operations;
    for (uint32_t i = 0; i < branches.count; i++) {
        uint64_t growth = 0;
        for (uint32_t k = 0; k < branches.sizes[i].operation_count; k++) {
            growth += operation_growth(kv, operation++);
        }
        most = growth > most ? growth : most;
    }
    return most;
}
