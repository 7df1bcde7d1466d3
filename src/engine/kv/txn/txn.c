#include "engine/kv/txn/txn.h"

#include "base/check.h"
#include "base/extremes.h"
#include "base/limits.h"
#include "base/work.h"
#include "engine/kv/auth/auth_commands.h"
#include "engine/kv/auth/token_commands.h"
#include "engine/kv/pace.h"
#include "engine/kv/txn/conditions.h"
#include "engine/kv/txn/growth.h"
#include "engine/kv/txn/locks.h"
#include "engine/kv/txn/operations.h"
#include "engine/kv/txn/quota.h"
#include "engine/kv/txn/reads.h"
#include "engine/kv/txn/sequential_keys.h"
#include "protocol/wire/client_response.h"

enum { COMPARED_KEYS_MAX = 100 * LIMIT_VISITED_KEYS }; // with pauses; about a second

/* ---- applying ---------------------------------------------------------------------- */

/* Only for old logs: the limit below LEVEL_QUOTA, which does not count owned keys. */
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

struct checked { // a request, apart from its operations
    uint64_t user;
    const struct branches *branches;
    uint64_t visited; // keys, by its conditions
    bool may_pause;
};

/* The cause is REASON_NONE if all operations can be applied. */
static struct txn_trace check_all(const struct kv *kv,
                                  const struct checked *checked,
                                  struct operation *operations,
                                  uint32_t count)
{
    const uint64_t user = checked->user;
    struct scratch *scratch = kv->scratch;
    bool has_quota = kv->level >= LEVEL_QUOTA; // false only in old logs
    size_t bytes = 0;
    struct write_set write_set;
    added_name_keys(kv, operations, count, &scratch->names);
    struct txn_trace twice = write_set_init(&write_set, operations, count, kv->level);
    if (twice.cause != REASON_NONE) {
        return twice;
    }
    for (uint32_t i = 0; i < count; i++) {
        locks_keep_terms(kv, &operations[i]);
        bytes += operation_result_bytes(kv, &operations[i]);
    }
    // Only old logs have the lower limit.
    if (bytes >
        (kv->level >= LEVEL_RANGES ? LIMIT_RESULTS_BYTES : LIMIT_RESULTS_OLD_BYTES)) {
        return (struct txn_trace){.cause = REASON_RESULTS_TOO_LARGE};
    }
    if (!has_quota && clears_too_many(kv, operations, count)) {
        return (struct txn_trace){.cause = REASON_REMOVES_TOO_MANY};
    }
    for (uint32_t i = 0; i < count; i++) {
        enum kv_reason cause =
            locks_check(kv, &operations[i], checked->branches->conditions,
                        checked->branches->total.condition_count);
        if (cause == REASON_NONE && op_is_write(operations[i].number)) {
            cause = operation_check(kv, user, &operations[i], write_set_find, &write_set);
        }
        if (cause != REASON_NONE) {
            return (struct txn_trace){.cause = (uint8_t)cause,
                                      .operation = (uint16_t)(i + 1)};
        }
    }
    const struct quota_request request = {
        operations,        count, write_set_find, &write_set, write_set.has_overlaps,
        checked->may_pause};
    enum kv_reason limit =
        has_quota ? quota_check(kv, &request, &scratch->work) : REASON_NONE;
    if (limit == REASON_NONE) {
        limit = reads_check(kv, operations, count, &write_set, checked->visited);
    }
    return (struct txn_trace){.cause = (uint8_t)limit};
}

/* Checks the operations that guards have selected. Returns their number, or 0 if it refuses. */
static uint32_t check_reduced(const struct kv *kv,
                              const struct checked *checked,
                              const struct reduction *reduction,
                              struct response *out_response)
{
    // No branch has the number of a refused operation.
    enum kv_reason cause =
        check_all(kv, checked, reduction->operations, reduction->operation_count).cause;
    out_response->trace.cause = (uint8_t)cause;
    out_response->result.status = reason_status(cause);
    if (cause != REASON_NONE) {
        return 0;
    }
    out_response->branch = view_of(reduction->decisions, reduction->decision_count);
    return reduction->operation_count;
}

static void refuse(enum kv_reason cause, struct response *out_response)
{
    out_response->trace.cause = (uint8_t)cause;
    out_response->result.status = reason_status(cause);
}

static void count_parts(const struct kv *kv, const struct branches *branches)
{
    uint64_t parts = branches->total.condition_count + branches->total.operation_count;
    kv->scratch->work += parts * WORK_OF_STEP;
}

/* In a large store each lookup misses the cache. This lets the misses of many keys overlap. */
static void prefetch_keys(const struct kv *kv, const struct branches *branches)
{
    struct cs_view keys[KV_PREFETCH_KEYS];
    const uint32_t total = branches->total.operation_count;
    for (uint32_t i = 0; i < total; i++) {
        keys[i % KV_PREFETCH_KEYS] = branches->operations[i].key;
        if ((i + 1) % KV_PREFETCH_KEYS == 0 || i + 1 == total) {
            hash_index_prefetch(&kv->items.index, keys, i % KV_PREFETCH_KEYS + 1);
        }
    }
}

/*
 * Selects the branch and checks it. Returns its operations, and none unless the status is CS_OK.
 */
static const struct operation *prepare(const struct kv *kv,
                                       uint64_t user,
                                       const struct branches *branches,
                                       struct branches_storage *storage,
                                       uint32_t *out_count,
                                       struct response *out_response)
{
    struct scratch *scratch = kv->scratch;
    const struct condition *conditions = branches->conditions;
    struct operation *operations = storage->operations;
    struct checked checked = {.user = user, .branches = branches};
    count_parts(kv, branches);
    scratch->results.bytes = 0;
    *out_count = 0;
    if (branches->guards != nullptr) {
        guards_begin(&scratch->reduction, branches, storage);
        if (guards_reduce(kv, &scratch->reduction, &checked.visited)) {
            *out_count = check_reduced(kv, &checked, &scratch->reduction, out_response);
        } else {
            refuse(REASON_VISITS_TOO_MANY, out_response);
        }
        return operations;
    }
    out_response->result.status = CS_PRECONDITION;
    for (uint32_t i = 0; i < branches->count; i++) {
        const struct branch_size *size = &branches->sizes[i];
        enum cs_status status =
            conditions_test(kv, conditions, size->condition_count, &checked.visited);
        if (status != CS_PRECONDITION) {
            out_response->trace =
                status == CS_OK
                    ? check_all(kv, &checked, operations, size->operation_count)
                    : (struct txn_trace){.cause = REASON_VISITS_TOO_MANY};
            out_response->trace.branch = (uint8_t)(i + 1);
            out_response->result.status = reason_status(out_response->trace.cause);
            *out_count = out_response->result.status == CS_OK ? size->operation_count : 0;
            break;
        }
        conditions += size->condition_count;
        operations += size->operation_count;
    }
    return operations;
}

static void run_step(struct kv *kv,
                     struct txn_run *run,
                     const struct operation *step,
                     const struct write_set *writes)
{
    if (op_is_write(step->number)) {
        operation_apply(kv, step, writes, run->revision, run->time_ms, &run->result);
    } else {
        reads_run(kv, step, run->time_ms, &run->result);
    }
}

static void conclude(struct kv *kv,
                     const struct operation *operations,
                     uint32_t count,
                     struct response *out_response)
{
    struct scratch *scratch = kv->scratch;
    kv->effect.operations = operations;
    kv->effect.operation_count = count;
    if (count == 1) {
        out_response->result = scratch->run.result;
    }
    out_response->revision = kv->revision;
    out_response->results = view_of_buffer(&scratch->results);
    scratch->run.stage = TXN_DONE;
}

/* ---- transactions that may pause (Q4) ---- */

/* Stops after each LIMIT_VISITED_KEYS, so the verdict does not depend on the budget. */
static void test_some(struct kv *kv, struct txn_run *run, struct response *response)
{
    struct checked checked = {.user = run->user,
                              .branches = &run->reduction.branches,
                              .may_pause = true};
    if (guards_reduce(kv, &run->reduction, &checked.visited)) {
        run->reduction.operation_count =
            check_reduced(kv, &checked, &run->reduction, response);
    } else if ((run->compared_keys += LIMIT_VISITED_KEYS) < COMPARED_KEYS_MAX) {
        return;
    } else {
        run->reduction.operation_count = 0;
        refuse(REASON_COMPARES_TOO_MANY, response);
    }
    kv->scratch->results.bytes = 0;
    run->stage = TXN_WRITING;
}

/* A step marks keys only once the budget is spent, so they are swept before the next one. */
static void write_some(struct kv *kv, struct txn_run *run, struct response *response)
{
    for (; run->next < run->reduction.operation_count; run->next++) {
        const struct operation *step = &run->reduction.operations[run->next];
        if (state_is_spent(kv)) {
            return;
        }
        if (op_effect(step->number) != EFFECT_CLEARS || step->flags != 0) {
            run_step(kv, run, step, nullptr);
        } else if (!operation_clear_some(kv, step, run->revision, &run->cleared_count,
                                         &run->result)) {
            return;
        }
        run->cleared_count = 0;
        key_result_pack(&kv->scratch->results, &run->result);
    }
    uint64_t owned_count = 0;
    while (state_remove_next_owned(kv, &owned_count)) {
        if (state_is_spent(kv)) {
            return;
        }
    }
    conclude(kv, run->reduction.operations, run->reduction.operation_count, response);
}

void kv_continue(struct kv *kv, struct response *response)
{
    struct txn_run *run = &kv->scratch->run;
    CHECK(kv_marked_count(kv) == 0);
    do {
        if (run->stage == TXN_TESTING) {
            test_some(kv, run, response);
        }
        if (run->stage == TXN_WRITING) {
            write_some(kv, run, response);
        }
    } while (run->stage != TXN_DONE && kv->mark_at_work == UINT64_MAX);
}

static bool has_clear(const struct operation *operations, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (op_effect(operations[i].number) == EFFECT_CLEARS) {
            return true;
        }
    }
    return false;
}

void txn_apply(struct kv *kv,
               const struct command *command,
               uint64_t time_ms,
               struct response *out_response)
{
    struct txn_run *run = &kv->scratch->run;
    struct branches branches;
    const char *reason = nullptr;
    if (!branches_unpack(command->branches, &run->storage, &branches, &reason)) {
        // All nodes refuse a malformed command alike; an unknown one halts this node (K3).
        out_response->result.status =
            branches.level > LEVEL_OWN ? CS_OLD_RELEASE : CS_MALFORMED;
        return;
    }
    prefetch_keys(kv, &branches);
    memset(run, 0, offsetof(struct txn_run, reduction));
    run->user = command->user;
    run->time_ms = time_ms;
    run->revision = kv->revision + 1;
    // A transaction with a session or an idempotency key cannot pause, because the caller stores
    // its response on return.
    if (branches.guards != nullptr && command->session == 0 && command->once.bytes == 0) {
        count_parts(kv, &branches);
        guards_begin(&run->reduction, &branches, &run->storage);
        run->stage = TXN_TESTING;
        kv_continue(kv, out_response);
        return;
    }
    uint32_t count = 0;
    const struct operation *operations =
        prepare(kv, command->user, &branches, &run->storage, &count, out_response);
    // Guards serve etcd's API, whose count is that of the range and of its previous items.
    const bool counts_owned = kv->level >= LEVEL_OWNED_DELETIONS &&
                              branches.guards == nullptr && has_clear(operations, count);
    struct write_set writes;
    if (counts_owned) {
        (void)write_set_init(&writes, operations, count,
                             kv->level); // prepare() has checked it
    }
    for (uint32_t i = 0; i < count; i++) {
        run_step(kv, run, &operations[i], counts_owned ? &writes : nullptr);
        key_result_pack(&kv->scratch->results, &run->result);
    }
    (void)state_remove_owned(kv);
    conclude(kv, operations, count, out_response);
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
    const struct operation *operations = prepare(
        kv, command->user, &branches, &kv->scratch->storage, &count, out_response);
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
        !state_decode(kv, command, &branches) || branch >= branches.count ||
        branches.guards != nullptr) {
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
            if (i > 0) {
                break; // the lock was granted as a plain put, without a marker (K19)
            }
            result = replay->result;
        }
        if (operation->number != OP_PUT || !operation_is_leased(operation)) {
            continue;
        }
        const struct item *item = items_find(&kv->items, operation->key);
        if (item == nullptr ||
            item_view(item).created_revision != result.created_revision) {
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
    return op_changes_users(command->op.number) ? token_commands_level(&command->op)
                                                : txn_operation_level(&command->op);
}

bool kv_stores(const struct kv *kv, const struct command *command)
{
    struct branches branches;
    bool stores =
        command->op.number == OP_TOKEN_ADD || command->op.number == OP_LEASE_GRANT;
    if (command->op.number == OP_AUTH_CHANGE) {
        return auth_commands_growth(&command->op) > 0;
    }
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
    if (command->op.number == OP_TOKEN_RM || command->op.number == OP_TOKEN_SET) {
        return true; // even if this node does not know the user yet (U4)
    }
    if (command->op.number == OP_AUTH_CHANGE) {
        return auth_commands_growth(&command->op) == 0;
    }
    if (command->op.number == OP_LEASE_REVOKE) {
        return leases_find(&kv->items.leases, command->op.lease) != nullptr;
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
    if (command->op.number == OP_TOKEN_ADD) {
        return users_growth(&command->op);
    }
    if (command->op.number == OP_AUTH_CHANGE) {
        return auth_commands_growth(&command->op);
    }
    if (command->op.number == OP_LEASE_GRANT) {
        return LEASE_BYTES;
    }
    if (!state_decode(kv, command, &branches)) {
        return 0;
    }
    prefetch_keys(kv, &branches);
    return growth_of_branches(kv, &branches, (struct cs_view){});
}
