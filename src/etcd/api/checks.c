/*
 * checks.c - validates KV requests before they reach the engine. The checks run in etcd's order, so
 * that a request with several faults gets the same error as there.
 */
#include "etcd/api/checks.h"

#include "base/extremes.h"
#include "etcd/api/duplicates.h"

static_assert(LIMIT_KEY_BYTES == 8192 && LIMIT_GUARDED_PARTS == 4096 &&
                  LIMIT_ETCD_TXN_DEPTH == 128,
              "as in the messages");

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

struct room {      // for a txn
    size_t length; // of each list
    uint32_t depth;
};

// NOLINTBEGIN(misc-no-recursion): each level uses up one of LIMIT_ETCD_TXN_DEPTH

static struct failure
check_shape(const Pb__TxnRequest *txn, struct room room, struct txn_survey *survey);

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

/* Also counts the ranges and writes, from which plan.c chooses the txn's native form. */
static struct failure
check_step(const Pb__Step *step, struct room room, struct txn_survey *survey)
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
        return check_shape(step->request_txn, room, survey);
    default:
        return FAILURE_NO_KEY;
    }
}

/* As in etcd, the longest list of a txn reduces the limit of operations for the txns within it. */
static struct failure
check_shape(const Pb__TxnRequest *txn, struct room room, struct txn_survey *survey)
{
    size_t length = larger(txn->n_compare, larger(txn->n_success, txn->n_failure));
    if (length > room.length) {
        return FAILURE_TOO_MANY_OPS;
    }
    if (room.depth == 0) {
        return OWN_FAILURE(INVALID_ARGUMENT,
                           "the txn is nested more than 128 levels deep: split it");
    }
    room = (struct room){room.length - length, room.depth - 1};
    survey->compare_count += (uint32_t)txn->n_compare;
    struct failure failure = FAILURE_NONE;
    for (size_t i = 0; i < txn->n_compare && failure.code == ETCD_OK; i++) {
        failure = check_compare(txn->compare[i]);
    }
    for (size_t i = 0; i < txn->n_success && failure.code == ETCD_OK; i++) {
        failure = check_step(txn->success[i], room, survey);
    }
    for (size_t i = 0; i < txn->n_failure && failure.code == ETCD_OK; i++) {
        failure = check_step(txn->failure[i], room, survey);
    }
    return failure;
}

// NOLINTEND(misc-no-recursion)

struct failure
checks_txn(const Pb__TxnRequest *txn, struct arena *arena, struct txn_survey *out_survey)
{
    const struct room room = {LIMIT_ETCD_TXN_OPERATIONS, LIMIT_ETCD_TXN_DEPTH};
    *out_survey = (struct txn_survey){};
    struct failure failure = check_shape(txn, room, out_survey);
    if (failure.code != ETCD_OK) {
        return failure;
    }
    uint32_t write_count = out_survey->write_count;
    if (out_survey->compare_count > LIMIT_GUARDED_PARTS ||
        (write_count > 0 &&
         write_count + out_survey->range_count > LIMIT_GUARDED_PARTS)) {
        return OWN_FAILURE(INVALID_ARGUMENT,
                           "a txn has at most 4096 compares and 4096 operations on all "
                           "its levels together: split it");
    }
    return write_count > 1 && duplicates_exist(txn, write_count, arena)
               ? FAILURE_DUPLICATE_KEY
               : FAILURE_NONE;
}
