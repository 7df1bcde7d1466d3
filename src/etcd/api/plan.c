/*
 * plan.c - flattens etcd's nested txn into the branches of a native one, and rebuilds the nested
 * response. A path has one decision, success or failure, for each txn with compares that it visits.
 * Paths can be exponentially many, so each compare and step appears once, in a branch with a guard:
 * it runs only if a given earlier branch has held, or has failed.
 */
#include "etcd/api/plan.h"

#include "etcd/api/checks.h"
#include "etcd/api/range_response.h"
#include "etcd/api/writes.h"
#include "protocol/wire/branches.h"

/* ---- paths ---- */

struct cursor {
    struct cs_view path;     // decisions; any further ones hold
    uint32_t decision_count; // so far
};

struct steps {
    bool is_success;
    Pb__Step *const *items;
    size_t count;
};

/*
 * Returns the list that the txn takes on the cursor's path. Without compares it uses no decision.
 */
static struct steps decide(struct cursor *cursor, const Pb__TxnRequest *txn)
{
    bool fails = txn->n_compare > 0 && cursor->decision_count < cursor->path.bytes &&
                 cursor->path.data[cursor->decision_count] == DECISION_FAILS;
    cursor->decision_count += txn->n_compare > 0 ? 1 : 0;
    return fails ? (struct steps){false, txn->failure, txn->n_failure}
                 : (struct steps){true, txn->success, txn->n_success};
}

// NOLINTBEGIN(misc-no-recursion): checks_txn() has bounded the depth

/* Returns the number of leaves on the path. */
static size_t follow(struct cursor *cursor, const Pb__TxnRequest *txn)
{
    struct steps steps = decide(cursor, txn);
    size_t leaf_count = 0;
    for (size_t i = 0; i < steps.count; i++) {
        const Pb__Step *step = steps.items[i];
        leaf_count += step->kind_case == PB__STEP__KIND_REQUEST_TXN
                          ? follow(cursor, step->request_txn)
                          : 1;
    }
    return leaf_count;
}

/* ---- the native form ---- */

/* An operand of another kind than the target counts as 0, or as empty. */
static struct condition condition_of(const Pb__Compare *compare, struct arena *arena)
{
    static const uint32_t RELATION_OF[] = {
        [PB__COMPARE__RESULT__EQUAL] = RELATION_EQUAL,
        [PB__COMPARE__RESULT__GREATER] = RELATION_GREATER,
        [PB__COMPARE__RESULT__LESS] = RELATION_LESS,
        [PB__COMPARE__RESULT__NOT_EQUAL] = RELATION_UNEQUAL,
    };
    static const struct {
        uint32_t what;
        Pb__Compare__OperandCase operand;
    } TARGETS[] = {
        [PB__COMPARE__TARGET__VERSION] = {CONDITION_VERSION,
                                          PB__COMPARE__OPERAND_VERSION},
        [PB__COMPARE__TARGET__CREATE] = {CONDITION_CREATED,
                                         PB__COMPARE__OPERAND_CREATE_REVISION},
        [PB__COMPARE__TARGET__MOD] = {CONDITION_REVISION,
                                      PB__COMPARE__OPERAND_MOD_REVISION},
        [PB__COMPARE__TARGET__VALUE] = {CONDITION_VALUE, PB__COMPARE__OPERAND_VALUE},
        [PB__COMPARE__TARGET__LEASE] = {CONDITION_LEASE, PB__COMPARE__OPERAND_LEASE},
    };
    struct key_range range = keys_range_of(compare->key, compare->range_end, arena);
    struct condition condition = {.what = TARGETS[compare->target].what,
                                  .relation = RELATION_OF[compare->result],
                                  .key = range.key,
                                  .end = range.end};
    if (compare->operand_case != TARGETS[compare->target].operand) {
        return condition;
    }
    if (condition.what == CONDITION_VALUE) {
        condition.text = message_view(compare->value);
        return condition;
    }
    condition.number = (uint64_t)compare->version; // the union's numbers are all alike
    if (compare->version < 0 && !condition_is_signed(&condition)) {
        // No key has this number, and every key is greater.
        bool holds = condition.relation == RELATION_GREATER ||
                     condition.relation == RELATION_UNEQUAL;
        condition.relation = holds ? RELATION_UNEQUAL : RELATION_EQUAL;
    }
    return condition;
}

static struct operation operation_of(const Pb__Step *step, struct arena *arena)
{
    if (step->kind_case == PB__STEP__KIND_REQUEST_PUT) {
        return writes_put_operation(step->request_put);
    }
    if (step->kind_case == PB__STEP__KIND_REQUEST_DELETE_RANGE) {
        return writes_delete_operation(step->request_delete_range, arena);
    }
    struct range_response range_response; // holds no memory yet
    range_response_init(&range_response, step->request_range, arena);
    return range_response_operation(&range_response);
}

struct packing {
    struct arena *arena;
    bool has_operations;
    bool has_closed_branch;
    struct deferred_reads deferred;
    size_t late_cursor;
    uint32_t branch_count;
    struct guard open; // an operation with this guard joins the last branch
    // The arrays of struct branches.
    struct cs_buffer sizes;
    struct cs_buffer guards;
    struct cs_buffer conditions;
    struct cs_buffer operations;
};

static struct branch_size *last_size(const struct packing *packing)
{
    struct branch_size *sizes = (void *)packing->sizes.data;
    return &sizes[packing->branch_count - 1];
}

static void add_compares(struct packing *packing, const Pb__TxnRequest *txn)
{
    for (size_t i = 0; i < txn->n_compare; i++) {
        const struct condition condition = condition_of(txn->compare[i], packing->arena);
        buffer_append(&packing->conditions, &condition, sizeof condition);
        last_size(packing)->condition_count++;
    }
}

static void add_operation(struct packing *packing, struct operation operation)
{
    buffer_append(&packing->operations, &operation, sizeof operation);
    last_size(packing)->operation_count++;
}

/* Packs the branches for the log, and frees the arrays. False: the result is too large. */
static bool finish_packing(struct packing *packing, struct cs_buffer *out_packed)
{
    const struct branches branches = {.count = packing->branch_count,
                                      .sizes = (void *)packing->sizes.data,
                                      .guards = (void *)packing->guards.data,
                                      .conditions = (void *)packing->conditions.data,
                                      .operations = (void *)packing->operations.data};
    out_packed->bytes = 0;
    branches_pack(out_packed, &branches);
    buffer_fini(&packing->sizes);
    buffer_fini(&packing->guards);
    buffer_fini(&packing->conditions);
    buffer_fini(&packing->operations);
    return out_packed->bytes <= LIMIT_CASES_BYTES;
}

static void add_branch(struct packing *packing, struct guard guard)
{
    buffer_append(&packing->sizes, &(struct branch_size){}, sizeof(struct branch_size));
    packing->branch_count++;
    buffer_append(&packing->guards, &guard, sizeof guard);
    packing->open = guard;
}

/*
 * Adds a range or a write; neighbors with the same guard share a branch. A deferred range stays
 * only for the check of rights, behind a guard that never opens.
 */
static void add_leaf(struct packing *packing, const Pb__Step *step, struct guard guard)
{
    struct operation operation = operation_of(step, packing->arena);
    if (deferred_source_of(&packing->deferred, step, &packing->late_cursor) !=
        DEFERRED_NEVER) {
        operation.flags = 0;
        guard = op_is_write(operation.number) ? guard : (struct guard){1, false};
    }
    if (packing->branch_count == 0 || packing->open.branch != guard.branch ||
        packing->open.holds != guard.holds) {
        add_branch(packing, guard);
    }
    add_operation(packing, operation);
}

static void
add_txn(struct packing *packing, const Pb__TxnRequest *txn, struct guard guard);

static void add_steps(struct packing *packing,
                      Pb__Step *const *steps,
                      size_t count,
                      struct guard guard)
{
    for (size_t i = 0; i < count; i++) {
        if (steps[i]->kind_case == PB__STEP__KIND_REQUEST_TXN) {
            add_txn(packing, steps[i]->request_txn, guard);
        } else if (packing->has_operations) {
            add_leaf(packing, steps[i], guard);
        }
    }
}

/* The compares become one branch, whose outcome guards the steps of both lists. */
static void
add_txn(struct packing *packing, const Pb__TxnRequest *txn, struct guard guard)
{
    if (txn->n_compare == 0) {
        add_steps(packing, txn->success, txn->n_success, guard);
        return;
    }
    add_branch(packing, guard);
    add_compares(packing, txn);
    const uint16_t branch = (uint16_t)packing->branch_count;
    packing->open = (struct guard){branch, true};
    add_steps(packing, txn->success, txn->n_success, (struct guard){branch, true});
    add_steps(packing, txn->failure, txn->n_failure, (struct guard){branch, false});
}

/* Opens the branch for add_omitted(), behind a guard that never opens. */
static void maybe_add_closed_branch(struct packing *packing)
{
    if (!packing->has_closed_branch) {
        packing->has_closed_branch = true;
        add_branch(packing, (struct guard){});
        add_branch(packing, (struct guard){(uint16_t)packing->branch_count, false});
    }
}

/*
 * Adds the parts that add_txn() has left out, only for the check of rights: the ranges of a txn
 * without writes, deferred previous keys, and the failure of a txn without compares.
 */
static void
add_omitted(struct packing *packing, const Pb__TxnRequest *txn, bool is_reached)
{
    if (!is_reached && txn->n_compare > 0) {
        maybe_add_closed_branch(packing);
        add_compares(packing, txn);
    }
    for (size_t i = 0; i < txn->n_success + txn->n_failure; i++) {
        bool is_success = i < txn->n_success;
        bool may_run = is_reached && (is_success || txn->n_compare > 0);
        const Pb__Step *step =
            is_success ? txn->success[i] : txn->failure[i - txn->n_success];
        if (step->kind_case == PB__STEP__KIND_REQUEST_TXN) {
            add_omitted(packing, step->request_txn, may_run);
        } else if (!may_run || !packing->has_operations ||
                   (step->kind_case == PB__STEP__KIND_REQUEST_DELETE_RANGE &&
                    deferred_source_of(&packing->deferred, step, &packing->late_cursor) !=
                        DEFERRED_NEVER)) {
            maybe_add_closed_branch(packing);
            add_operation(packing, operation_of(step, packing->arena));
        }
    }
}

/* An account needs the rights for all steps, even those that cannot run, so they are added too. */
static struct failure pack_txn(const Pb__TxnRequest *txn,
                               bool has_account,
                               struct arena *arena,
                               struct txn_plan *plan,
                               struct cs_buffer *out_packed)
{
    struct packing packing = {.arena = arena, .has_operations = plan->has_writes};
    packing.deferred = plan->deferred;
    if (plan->deferred.count > 0) { // branch 1 always holds
        add_branch(&packing, (struct guard){});
    }
    add_txn(&packing, txn, (struct guard){});
    if (has_account) {
        packing.late_cursor = 0;
        add_omitted(&packing, txn, true);
    }
    if (packing.branch_count == 0) {
        add_branch(&packing, (struct guard){});
    }
    return finish_packing(&packing, out_packed) ? FAILURE_NONE : FAILURE_TOO_LARGE;
}

struct failure plan_make(const Pb__TxnRequest *txn,
                         struct plan_terms terms,
                         struct arena *arena,
                         struct txn_plan *out_plan,
                         struct cs_buffer *out_packed)
{
    struct txn_survey survey;
    struct failure failure = checks_txn(txn, arena, &survey);
    if (failure.code != ETCD_OK) {
        return failure;
    }
    *out_plan = (struct txn_plan){
        .has_writes = survey.write_count > 0,
        .is_local = survey.write_count == 0 && survey.range_count > 0 &&
                    survey.serializable_count == survey.range_count,
    };
    if (out_plan->has_writes &&
        (survey.names_revision || terms.scope == DEFERRED_ALL_POSSIBLE)) {
        out_plan->deferred = deferred_find(txn, survey.write_count + survey.range_count,
                                           terms.scope, arena);
    }
    // Further ranges fit no native transaction. The scan of each is still checked.
    bool has_account = terms.has_account && survey.range_count <= LIMIT_GUARDED_PARTS;
    return pack_txn(txn, has_account, arena, out_plan, out_packed);
}

/* ---- the response ---- */

/* Builds the nested response of the path, and lists its leaves for the flat native results. */
static Pb__TxnResponse *outline_path(struct cursor *cursor,
                                     const Pb__TxnRequest *txn,
                                     struct arena *arena,
                                     struct plan_outline *outline)
{
    struct steps steps = decide(cursor, txn);
    Pb__TxnResponse *response = message_new(&pb__txn_response__descriptor, arena);
    response->header = message_new(&pb__header__descriptor, arena);
    response->succeeded = steps.is_success;
    response->n_responses = steps.count;
    response->responses = arena_reserve(arena, steps.count * sizeof(Pb__StepResult *));
    for (size_t i = 0; i < steps.count; i++) {
        const Pb__Step *step = steps.items[i];
        Pb__StepResult *result = message_new(&pb__step_result__descriptor, arena);
        response->responses[i] = result;
        if (step->kind_case == PB__STEP__KIND_REQUEST_TXN) {
            result->kind_case = PB__STEP_RESULT__KIND_RESPONSE_TXN;
            result->response_txn =
                outline_path(cursor, step->request_txn, arena, outline);
        } else {
            outline->leaves[outline->leaf_count++] =
                (struct plan_leaf){.step = step, .result = result};
        }
    }
    return response;
}

// NOLINTEND(misc-no-recursion)

/*
 * Builds the still empty response for the path that the engine took, and marks the deferred reads.
 */
struct plan_outline plan_outline(const Pb__TxnRequest *txn,
                                 const struct txn_plan *plan,
                                 struct cs_view path,
                                 struct arena *arena)
{
    size_t leaf_count = follow(&(struct cursor){.path = path}, txn);
    struct plan_outline outline = {
        .leaves = arena_reserve(arena, leaf_count * sizeof(struct plan_leaf))};
    outline.response = outline_path(&(struct cursor){.path = path}, txn, arena, &outline);
    size_t cursor = 0;
    for (size_t i = 0; i < leaf_count; i++) {
        struct plan_leaf *leaf = &outline.leaves[i];
        leaf->source = plan->has_writes
                           ? deferred_source_of(&plan->deferred, leaf->step, &cursor)
                           : DEFERRED_BEFORE;
    }
    return outline;
}
