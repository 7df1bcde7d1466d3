#include "front/etcd/plan.h"

#include "front/etcd/checks.h"
#include "front/etcd/selection.h"
#include "front/etcd/writes.h"
#include "wire/txn.h"

_Static_assert(LIMIT_CASES == 16 && LIMIT_CASE_PARTS == 1024, "as in the messages");

/* ---- paths ---- */

struct cursor {
    uint32_t path;
    uint32_t decision_count; // so far
};

struct steps {
    bool is_success;
    Pb__Step *const *items;
    size_t count;
};

static struct steps decide(struct cursor *cursor, const Pb__TxnRequest *txn)
{
    bool fails = txn->n_compare > 0 && cursor->decision_count < LIMIT_CASES &&
                 (cursor->path >> cursor->decision_count & 1) != 0;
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

/* False: there are more than LIMIT_CASES. */
static bool list_paths(const Pb__TxnRequest *txn, struct plan *plan)
{
    uint32_t path = 0;
    while (plan->branch_count < LIMIT_CASES) {
        struct cursor cursor = {.path = path};
        plan->paths[plan->branch_count++] = path;
        (void)follow(&cursor, txn);
        uint32_t count = cursor.decision_count;
        if (count >= LIMIT_CASES) {
            return false;
        }
        // The next path fails at this one's last success.
        while (count > 0 && (path >> (count - 1) & 1) != 0) {
            count--;
        }
        if (count == 0) {
            return true;
        }
        uint32_t bit = 1U << (count - 1);
        path = (path & (bit - 1)) | bit;
    }
    return false;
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
    struct selection selection; // holds no memory yet
    selection_init(&selection, step->request_range, arena);
    return selection_operation(&selection);
}

struct packing {
    struct arena *arena;
    bool has_operations;
    struct cursor cursor;
    struct cs_buffer conditions; // of one branch
    struct cs_buffer operations;
    struct branch_size total; // of all branches so far
};

static void pack_path(struct packing *packing, const Pb__TxnRequest *txn)
{
    struct steps steps = decide(&packing->cursor, txn);
    for (size_t i = 0; steps.is_success && i < txn->n_compare; i++) {
        const struct condition condition = condition_of(txn->compare[i], packing->arena);
        txn_condition_pack(&packing->conditions, &condition);
        packing->total.condition_count++;
    }
    for (size_t i = 0; i < steps.count; i++) {
        const Pb__Step *step = steps.items[i];
        if (step->kind_case == PB__STEP__KIND_REQUEST_TXN) {
            pack_path(packing, step->request_txn);
        } else if (packing->has_operations) {
            const struct operation operation = operation_of(step, packing->arena);
            txn_operation_pack(&packing->operations, &operation);
            packing->total.operation_count++;
        }
    }
}

/* Puts a branch before those in `packed`. */
static struct failure prepend_branch(struct packing *packing,
                                     const Pb__TxnRequest *txn,
                                     uint32_t path,
                                     struct cs_buffer *packed)
{
    const struct branch_size before = packing->total;
    packing->cursor = (struct cursor){.path = path};
    packing->conditions.bytes = 0;
    packing->operations.bytes = 0;
    pack_path(packing, txn);
    const struct txn_form form = {
        .conditions = {packing->total.condition_count - before.condition_count,
                       view_of_buffer(&packing->conditions)},
        .operations = {packing->total.operation_count - before.operation_count,
                       view_of_buffer(&packing->operations)},
        .other_txn = view_of_buffer(packed),
    };
    struct cs_buffer joined = {0};
    txn_pack(&joined, &form);
    buffer_fini(packed);
    *packed = joined;
    if (packing->total.condition_count > LIMIT_CASE_PARTS ||
        packing->total.operation_count > LIMIT_CASE_PARTS) {
        return OWN_FAILURE(
            INVALID_ARGUMENT,
            "the possible paths through this txn have more than 1024 compares "
            "or operations in total: split it, or nest fewer txns");
    }
    // The engine applies the exact limit, to the shorter form in the log.
    return packed->bytes > (size_t)2 * LIMIT_CASES_BYTES ? FAILURE_TOO_LARGE
                                                         : FAILURE_NONE;
}

struct failure plan_make(const Pb__TxnRequest *txn,
                         struct arena *arena,
                         struct plan *out_plan,
                         struct cs_buffer *out_packed)
{
    struct txn_survey survey;
    struct failure failure = checks_txn(txn, &survey);
    if (failure.code != ETCD_OK) {
        return failure;
    }
    *out_plan = (struct plan){
        .has_writes = survey.write_count > 0,
        .is_local = survey.write_count == 0 && survey.range_count > 0 &&
                    survey.serializable_count == survey.range_count,
    };
    if (out_plan->has_writes && survey.names_revision) {
        return OWN_FAILURE(
            UNIMPLEMENTED,
            "a txn that writes cannot read a past revision: use a separate Range");
    }
    if (!list_paths(txn, out_plan)) {
        return OWN_FAILURE(INVALID_ARGUMENT,
                           "the nested txns allow more than 16 paths through this txn: "
                           "split it, or nest fewer txns with compares");
    }
    struct packing packing = {.arena = arena, .has_operations = out_plan->has_writes};
    for (uint32_t i = out_plan->branch_count; i > 0 && failure.code == ETCD_OK; i--) {
        failure = prepend_branch(&packing, txn, out_plan->paths[i - 1], out_packed);
    }
    buffer_fini(&packing.conditions);
    buffer_fini(&packing.operations);
    return failure;
}

/* ---- the response ---- */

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
            outline->leaves[outline->leaf_count++] = (struct plan_leaf){step, result};
        }
    }
    return response;
}

// NOLINTEND(misc-no-recursion)

struct plan_outline
plan_outline(const Pb__TxnRequest *txn, uint32_t path, struct arena *arena)
{
    size_t leaf_count = follow(&(struct cursor){.path = path}, txn);
    struct plan_outline outline = {
        .leaves = arena_reserve(arena, leaf_count * sizeof(struct plan_leaf))};
    outline.response = outline_path(&(struct cursor){.path = path}, txn, arena, &outline);
    return outline;
}
