/*
 * etcd_txn: the protobuf bytes of a TxnRequest, which can hold every other request of KV.
 *
 *   - A refusal has a reason. An accepted message packs to bytes that are stable.
 *   - The native form of an accepted txn is valid, and no branch of it puts a key twice.
 *   - Whichever compares hold, the native form selects the operations that a walk of the nested
 *     txn finds, and the response has that walk's shape.
 *
 *   input  16 bits that say which compares hold, by the first byte of their keys; the message
 */
#include "fuzz/input.h"

#include "etcd/api/plan.h"
#include "protocol/wire/branches.h"

struct walk {
    uint64_t truths;
    const struct plan_outline *outline;
    const struct operation *operations;
    size_t operation_count;
    size_t leaf_count;
    size_t logged_count; // of those leaves
};

static bool holds(const struct walk *walk, const uint8_t *key)
{
    return (walk->truths >> (key[0] % 16) & 1) != 0;
}

static void
check_leaf(struct walk *walk, const Pb__Step *step, const Pb__StepResult *result)
{
    size_t index = walk->leaf_count++;
    CHECK(index < walk->outline->leaf_count);
    CHECK(walk->outline->leaves[index].step == step);
    CHECK(walk->outline->leaves[index].result == result);
    if (walk->outline->leaves[index].source != DEFERRED_NEVER &&
        step->kind_case == PB__STEP__KIND_REQUEST_RANGE) {
        return;
    }
    index = walk->logged_count++;
    CHECK(index < walk->operation_count);
    const struct operation *operation = &walk->operations[index];
    bool is_put = step->kind_case == PB__STEP__KIND_REQUEST_PUT;
    bool is_range = step->kind_case == PB__STEP__KIND_REQUEST_RANGE;
    ProtobufCBinaryData key = is_put     ? step->request_put->key
                              : is_range ? step->request_range->key
                                         : step->request_delete_range->key;
    CHECK(view_compare(operation->key, message_view(key)) == 0);
    CHECK(is_put == (operation->number == OP_PUT));
    CHECK(is_range != op_is_write(operation->number));
    for (size_t i = 0; is_put && i < index; i++) {
        CHECK(walk->operations[i].number != OP_PUT ||
              view_compare(walk->operations[i].key, operation->key) != 0);
    }
}

// NOLINTBEGIN(misc-no-recursion): MESSAGE_DEPTH_MAX bounds it
static void
check_path(struct walk *walk, const Pb__TxnRequest *txn, const Pb__TxnResponse *response)
{
    bool succeeds = true;
    for (size_t i = 0; i < txn->n_compare; i++) {
        succeeds = succeeds && holds(walk, txn->compare[i]->key.data);
    }
    CHECK(succeeds == (response->succeeded != 0));
    CHECK(response->n_responses == (succeeds ? txn->n_success : txn->n_failure));
    for (size_t i = 0; i < response->n_responses; i++) {
        const Pb__Step *step = succeeds ? txn->success[i] : txn->failure[i];
        if (step->kind_case == PB__STEP__KIND_REQUEST_TXN) {
            check_path(walk, step->request_txn, response->responses[i]->response_txn);
        } else {
            check_leaf(walk, step, response->responses[i]);
        }
    }
}

// NOLINTEND(misc-no-recursion)

/* Appends the operations that run. Returns the response's `branch`. */
static struct cs_view select_operations(struct walk *walk,
                                        const struct branches *branches,
                                        struct operation *selected)
{
    static uint8_t outcomes[LIMIT_GUARDED_CASES + 1];
    static uint8_t decisions[LIMIT_GUARDED_CASES];
    size_t decision_count = 0;
    const struct condition *condition = branches->conditions;
    const struct operation *operation = branches->operations;
    outcomes[0] = DECISION_FAILS;
    for (uint32_t i = 0; i < branches->count; i++) {
        const struct branch_size size = branches->sizes[i];
        const struct guard guard = branches->guards[i];
        bool is_tested =
            outcomes[guard.branch] == (guard.holds ? DECISION_HOLDS : DECISION_FAILS);
        bool is_taken = is_tested;
        for (uint32_t k = 0; k < size.condition_count; k++) {
            is_taken = holds(walk, condition++->key.data) && is_taken;
        }
        const uint8_t decision = is_taken ? DECISION_HOLDS : DECISION_FAILS;
        outcomes[i + 1] = is_tested ? decision : 0;
        if (is_tested && size.condition_count > 0) {
            decisions[decision_count++] = outcomes[i + 1];
        }
        for (uint32_t k = 0; is_taken && k < size.operation_count; k++) {
            selected[walk->operation_count++] = operation[k];
        }
        operation += size.operation_count;
    }
    return view_of(decisions, decision_count);
}

static void check_branches(const Pb__TxnRequest *txn,
                           const struct txn_plan *plan,
                           const struct branches *branches,
                           uint64_t truths)
{
    static struct operation selected[LIMIT_GUARDED_PARTS];
    struct arena arena = {};
    struct walk walk = {.truths = truths};
    struct cs_view branch = select_operations(&walk, branches, selected);
    const struct plan_outline outline = plan_outline(txn, plan, branch, &arena);
    walk.outline = &outline;
    walk.operations = selected;
    check_path(&walk, txn, outline.response);
    CHECK(walk.leaf_count == outline.leaf_count);
    CHECK(walk.operation_count == walk.logged_count);
    arena_fini(&arena);
}

static void check_packing(const ProtobufCMessage *message, struct arena *arena)
{
    struct cs_buffer first = {};
    struct cs_buffer second = {};
    struct error error;
    message_pack(&first, message);
    message = message_unpack(message->descriptor, view_of_buffer(&first), arena, &error);
    CHECK(message != nullptr);
    message_pack(&second, message);
    CHECK(view_compare(view_of_buffer(&first), view_of_buffer(&second)) == 0);
    buffer_fini(&first);
    buffer_fini(&second);
}

static void
check_plan(const Pb__TxnRequest *txn, struct arena *arena, uint64_t truths, size_t bytes)
{
    static struct branches_storage storage;
    struct branches branches;
    const enum deferred_scope scope =
        truths % 3 == 0 ? DEFERRED_ALL_POSSIBLE : DEFERRED_NAMED_REVISIONS;
    struct txn_plan plan;
    struct cs_buffer packed = {};
    const char *reason = nullptr;
    struct failure failure = plan_make(
        txn, (struct plan_terms){scope, .has_account = false}, arena, &plan, &packed);
    CHECK((failure.code == ETCD_OK) == (failure.text[0] == '\0'));
    if (failure.code == ETCD_OK) {
        CHECK(branches_unpack(view_of_buffer(&packed), &storage, &branches, &reason));
        CHECK(branches.guards != nullptr);
        if (bytes <= LIMIT_KEY_BYTES) { // otherwise a key may have been shortened
            check_branches(txn, &plan, &branches, truths);
        }
        packed.bytes = 0; // the form for an account has further parts, which never run
        CHECK(bytes > LIMIT_KEY_BYTES ||
              (plan_make(txn, (struct plan_terms){scope, .has_account = true}, arena,
                         &plan, &packed)
                       .code == ETCD_OK &&
               branches_unpack(view_of_buffer(&packed), &storage, &branches, &reason)));
    }
    buffer_fini(&packed);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct input input = input_over(data, bytes);
    uint64_t truths = input_take_number(&input, 2);
    struct arena arena = {};
    struct error error = {""};
    const ProtobufCMessage *message =
        message_unpack(&pb__txn_request__descriptor, input_rest(&input), &arena, &error);
    CHECK((message == nullptr) == (error.text[0] != '\0'));
    if (message != nullptr) {
        check_packing(message, &arena);
        check_plan((const Pb__TxnRequest *)message, &arena, truths, bytes);
    }
    arena_fini(&arena);
    return 0;
}
