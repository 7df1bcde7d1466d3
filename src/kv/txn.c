#include "kv/txn.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/work.h"
#include "kv/added.h"
#include "kv/conditions.h"
#include "kv/operations.h"
#include "kv/quota.h"
#include "kv/reads.h"
#include "wire/client_response.h"

/* ---- applying ---------------------------------------------------------------------- */

/* The limit below LEVEL_QUOTA, which does not count owned keys. */
static bool
clears_too_many(const struct kv *kv, const struct operation *operations, uint32_t count)
{
    uint64_t left = LIMIT_CLEARED_KEYS + 1;
    for (uint32_t i = 0; i < count && left > 0; i++) {
        if (op_effect(operations[i].number) == EFFECT_CLEARS) {
            left -= conditions_count_keys(kv, operation_range(&operations[i]), left);
        }
    }
    return left == 0;
}

/* The cause is CAUSE_NONE if all operations can be applied. `visited`: keys, by conditions. */
static struct txn_trace check_all(const struct kv *kv,
                                  uint64_t user,
                                  struct operation *operations,
                                  uint32_t count,
                                  uint64_t visited)
{
    struct scratch *scratch = kv->scratch;
    bool has_quota = kv->level >= LEVEL_QUOTA;
    size_t bytes = 0;
    struct written written;
    added_name_keys(kv, operations, count, &scratch->names);
    struct txn_trace twice = written_init(&written, operations, count, kv->level);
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
            op_is_write(operations[i].number)
                ? operation_check(kv, user, &operations[i], written_find, &written)
                : CAUSE_NONE;
        if (cause != CAUSE_NONE) {
            return (struct txn_trace){.cause = (uint8_t)cause,
                                      .operation = (uint16_t)(i + 1)};
        }
    }
    const struct quota_request request = {operations, count, written_find, &written,
                                          written.has_overlaps};
    enum kv_cause limit =
        has_quota ? quota_check(kv, &request, &scratch->work) : CAUSE_NONE;
    if (limit == CAUSE_NONE) {
        limit = reads_check(kv, operations, count, &written, visited);
    }
    return (struct txn_trace){.cause = (uint8_t)limit};
}

/*
 * Selects the branch and checks it. Returns its operations, and none unless the status is CS_OK.
 */
static const struct operation *prepare(const struct kv *kv,
                                       uint64_t user,
                                       const struct branches *branches,
                                       uint32_t *out_count,
                                       struct response *out_response)
{
    struct scratch *scratch = kv->scratch;
    const struct condition *conditions = branches->conditions;
    struct operation *operations = scratch->storage.operations;
    uint64_t parts = branches->total.condition_count + branches->total.operation_count;
    uint64_t visited = 0;
    scratch->work += parts * WORK_OF_STEP;
    scratch->results.bytes = 0;
    *out_count = 0;
    out_response->result.status = CS_PRECONDITION;
    for (uint32_t i = 0; i < branches->count; i++) {
        const struct branch_size *size = &branches->sizes[i];
        enum cs_status status =
            conditions_test(kv, conditions, size->condition_count, &visited);
        if (status != CS_PRECONDITION) {
            out_response->trace =
                status == CS_OK
                    ? check_all(kv, user, operations, size->operation_count, visited)
                    : (struct txn_trace){.cause = CAUSE_VISITS_TOO_MANY};
            out_response->trace.branch = (uint8_t)(i + 1);
            out_response->result.status = cause_status(out_response->trace.cause);
            *out_count = out_response->result.status == CS_OK ? size->operation_count : 0;
            break;
        }
        conditions += size->condition_count;
        operations += size->operation_count;
    }
    return operations;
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
    uint32_t count = 0;
    const struct operation *operations =
        prepare(kv, command->user, &branches, &count, out_response);
    uint64_t revision = kv->revision + 1;
    struct key_result result = {0};
    for (uint32_t i = 0; i < count; i++) {
        scratch->texts.bytes = 0;
        if (op_is_write(operations[i].number)) {
            operation_apply(kv, &operations[i], revision, time_ms, &scratch->texts,
                            &result);
        } else {
            reads_run(kv, &operations[i], time_ms, &result);
        }
        key_result_pack(&scratch->results, &result);
    }
    (void)state_remove_owned(kv);
    if (count == 1) {
        out_response->result = result;
    }
    out_response->revision = kv->revision;
    out_response->results = view_of_buffer(&scratch->results);
}

void kv_read_txn(const struct kv *kv,
                 const struct command *command,
                 uint64_t time_ms,
                 struct response *out_response)
{
    struct branches branches;
    *out_response =
        (struct response){.result.status = CS_MALFORMED, .revision = kv->revision};
    if (!state_decode(kv, command, &branches)) {
        return;
    }
    CHECK(txn_only_reads(&branches));
    uint32_t count = 0;
    const struct operation *operations =
        prepare(kv, command->user, &branches, &count, out_response);
    for (uint32_t i = 0; i < count; i++) {
        struct key_result result;
        reads_run(kv, &operations[i], time_ms, &result);
        key_result_pack(&kv->scratch->results, &result);
    }
    out_response->results = view_of_buffer(&kv->scratch->results);
}

/* ---- replays ---- */

bool kv_has_ended_lock(const struct kv *kv,
                       const struct command *command,
                       const struct response *replay)
{
    struct branches branches;
    // A session stores neither the branch nor results: its write has one of each.
    uint32_t branch = replay->trace.branch > 0 ? replay->trace.branch - 1u : 0;
    if (status_applied(replay->result.status) != CS_APPLIED_YES ||
        !state_decode(kv, command, &branches) || branch >= branches.count) {
        return false;
    }
    const struct operation *operation = branches.operations;
    for (uint32_t i = 0; i < branch; i++) {
        operation += branches.sizes[i].operation_count;
    }
    struct cs_view rest = replay->results;
    for (uint32_t i = 0; i < branches.sizes[branch].operation_count; i++, operation++) {
        struct key_result result;
        if (!key_result_take(&rest, &result)) {
            result = replay->result;
        }
        if (operation->number != OP_PUT || !operation_is_leased(operation)) {
            continue;
        }
        const struct item *item = items_find(&kv->items, operation->key);
        if (item == NULL || item_view(item).created_revision != result.created_revision) {
            return true;
        }
    }
    return false;
}

/* ---- estimates ------------------------------------------------------------------------- */

uint32_t kv_level_needed(const struct kv *kv, const struct command *command)
{
    if (command->op.number == OP_TXN) {
        struct branches branches;
        (void)state_decode(kv, command, &branches);
        return branches.level;
    }
    if (command->fence.bytes > LIMIT_SHORT_KEY_BYTES) {
        return LEVEL_LONG_KEYS;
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
        if (op_is_write(branches.operations[i].number) &&
            !operation_is_removal(&branches.operations[i])) {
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
