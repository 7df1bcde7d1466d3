#include "front/etcd/checks.h"

#include "api/range.h"

_Static_assert(LIMIT_KEY_BYTES == 8192 && LIMIT_CASE_PARTS == 1024, "as in the messages");

struct failure checks_range(const Pb__RangeRequest *range)
{
    if (range->key.len == 0) {
        return FAILURE_EMPTY_KEY;
    }
    bool is_known = (uint32_t)range->sort_order <= PB__RANGE_REQUEST__ORDER__DESCEND &&
                    (uint32_t)range->sort_target <= PB__RANGE_REQUEST__TARGET__VALUE;
    return is_known ? FAILURE_NONE : FAILURE_SORT_OPTION;
}

struct failure checks_put(const Pb__PutRequest *put)
{
    if (put->key.len == 0) {
        return FAILURE_EMPTY_KEY;
    }
    if (put->ignore_value && put->value.len > 0) {
        return FAILURE_VALUE_PROVIDED;
    }
    if (put->ignore_lease && put->lease != 0) {
        return FAILURE_LEASE_PROVIDED;
    }
    if (put->key.len > LIMIT_KEY_BYTES) {
        return OWN_FAILURE(INVALID_ARGUMENT,
                           "the key is too long: a key has at most 8192 bytes");
    }
    return FAILURE_NONE;
}

struct failure checks_delete(const Pb__DeleteRequest *deletion)
{
    return deletion->key.len == 0 ? FAILURE_EMPTY_KEY : FAILURE_NONE;
}

/* ---- the shape of a txn ---- */

// NOLINTBEGIN(misc-no-recursion): each level uses up one of LIMIT_ETCD_TXN_OPERATIONS

static struct failure
check_shape(const Pb__TxnRequest *txn, size_t length_max, struct txn_survey *survey);

static struct failure check_compare(const Pb__Compare *compare)
{
    if (compare->key.len == 0) {
        return FAILURE_EMPTY_KEY;
    }
    bool is_known = (uint32_t)compare->result <= PB__COMPARE__RESULT__NOT_EQUAL &&
                    (uint32_t)compare->target <= PB__COMPARE__TARGET__LEASE;
    return is_known ? FAILURE_NONE
                    : OWN_FAILURE(INVALID_ARGUMENT,
                                  "a compare has an unknown result or target");
}

static struct failure
check_step(const Pb__Step *step, size_t length_max, struct txn_survey *survey)
{
    switch ((int)step->kind_case) {
    case PB__STEP__KIND_REQUEST_RANGE:
        survey->range_count++;
        survey->serializable_count += step->request_range->serializable ? 1 : 0;
        survey->names_revision =
            survey->names_revision || step->request_range->revision > 0;
        return checks_range(step->request_range);
    case PB__STEP__KIND_REQUEST_PUT:
        survey->write_count++;
        return checks_put(step->request_put);
    case PB__STEP__KIND_REQUEST_DELETE_RANGE:
        survey->write_count++;
        return checks_delete(step->request_delete_range);
    case PB__STEP__KIND_REQUEST_TXN:
        return check_shape(step->request_txn, length_max, survey);
    default:
        return FAILURE_NO_KEY;
    }
}

/* The longest list of a txn reduces the limit of the txns within it. */
static struct failure
check_shape(const Pb__TxnRequest *txn, size_t length_max, struct txn_survey *survey)
{
    size_t length = txn->n_success > txn->n_failure ? txn->n_success : txn->n_failure;
    length = txn->n_compare > length ? txn->n_compare : length;
    if (length > length_max) {
        return FAILURE_TOO_MANY_OPS;
    }
    struct failure failure = FAILURE_NONE;
    for (size_t i = 0; i < txn->n_compare && failure.code == ETCD_OK; i++) {
        failure = check_compare(txn->compare[i]);
    }
    for (size_t i = 0; i < txn->n_success && failure.code == ETCD_OK; i++) {
        failure = check_step(txn->success[i], length_max - length, survey);
    }
    for (size_t i = 0; i < txn->n_failure && failure.code == ETCD_OK; i++) {
        failure = check_step(txn->failure[i], length_max - length, survey);
    }
    return failure;
}

/* ---- keys that are written twice ---- */

struct counts {
    size_t puts;
    size_t deletions;
};

struct writes { // those found so far
    struct counts count;
    const Pb__PutRequest *puts[LIMIT_CASE_PARTS];
    const Pb__DeleteRequest *deletions[LIMIT_CASE_PARTS];
};

/* As in etcd, the end "\0" covers nothing here. The state machine refuses such an overlap. */
static bool covers(const Pb__DeleteRequest *deletion, struct cs_view key)
{
    int order = view_compare(key, message_view(deletion->key));
    return deletion->range_end.len == 0
               ? order == 0
               : order >= 0 && view_compare(key, message_view(deletion->range_end)) < 0;
}

static bool collides(const struct writes *writes,
                     struct counts from,
                     struct counts to,
                     const Pb__PutRequest *put)
{
    struct cs_view key = message_view(put->key);
    for (size_t i = from.puts; i < to.puts; i++) {
        if (view_compare(key, message_view(writes->puts[i]->key)) == 0) {
            return true;
        }
    }
    for (size_t i = from.deletions; i < to.deletions; i++) {
        if (covers(writes->deletions[i], key)) {
            return true;
        }
    }
    return false;
}

static bool has_duplicate(struct writes *writes, Pb__Step *const *steps, size_t count);

/* The two branches exclude each other, so only the writes from `first` up to them can collide. */
static bool
adds_duplicate(struct writes *writes, struct counts first, const Pb__TxnRequest *txn)
{
    const struct counts before = writes->count;
    bool is_found = has_duplicate(writes, txn->success, txn->n_success) ||
                    has_duplicate(writes, txn->failure, txn->n_failure);
    for (size_t i = before.puts; i < writes->count.puts && !is_found; i++) {
        is_found = collides(writes, first, before, writes->puts[i]);
    }
    return is_found;
}

static bool has_duplicate(struct writes *writes, Pb__Step *const *steps, size_t count)
{
    const struct counts first = writes->count;
    for (size_t i = 0; i < count; i++) {
        if (steps[i]->kind_case == PB__STEP__KIND_REQUEST_DELETE_RANGE) {
            writes->deletions[writes->count.deletions++] = steps[i]->request_delete_range;
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (steps[i]->kind_case == PB__STEP__KIND_REQUEST_TXN &&
            adds_duplicate(writes, first, steps[i]->request_txn)) {
            return true;
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (steps[i]->kind_case != PB__STEP__KIND_REQUEST_PUT) {
            continue;
        }
        if (collides(writes, first, writes->count, steps[i]->request_put)) {
            return true;
        }
        writes->puts[writes->count.puts++] = steps[i]->request_put;
    }
    return false;
}

// NOLINTEND(misc-no-recursion)

struct failure checks_txn(const Pb__TxnRequest *txn, struct txn_survey *out_survey)
{
    *out_survey = (struct txn_survey){0};
    struct failure failure = check_shape(txn, LIMIT_ETCD_TXN_OPERATIONS, out_survey);
    if (failure.code != ETCD_OK) {
        return failure;
    }
    if (out_survey->write_count > LIMIT_CASE_PARTS) {
        return OWN_FAILURE(INVALID_ARGUMENT,
                           "a txn has at most 1024 writes on all its levels: split it");
    }
    struct writes writes; // large, and read only up to its counts
    writes.count = (struct counts){0};
    return adds_duplicate(&writes, writes.count, txn) ? FAILURE_DUPLICATE_KEY
                                                      : FAILURE_NONE;
}
