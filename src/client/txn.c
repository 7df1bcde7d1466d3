#include "protocol/wire/txn.h"

#include "base/extremes.h"
#include "base/limits.h"
#include "client/request.h"

static_assert((int)CONSENS_KEY_VERSION == (int)CONDITION_VERSION, "same numbers");
static_assert((int)CONSENS_KEY_REVISION == (int)CONDITION_REVISION, "same numbers");
static_assert((int)CONSENS_KEY_CREATED == (int)CONDITION_CREATED, "same numbers");
static_assert((int)CONSENS_KEY_COUNT == (int)CONDITION_COUNT, "same numbers");
static_assert((int)CONSENS_KEY_VALUE == (int)CONDITION_VALUE, "same numbers");
static_assert((int)CONSENS_KEY_OWNER == (int)CONDITION_OWNER, "same numbers");
static_assert((int)CONSENS_KEY_NUMBER == (int)CONDITION_NUMBER, "same numbers");
static_assert((int)CONSENS_GREATER == (int)RELATION_GREATER, "same numbers");
static_assert((int)CONSENS_TXN_PARTS_MAX == (int)LIMIT_CASE_PARTS, "protocol.md");

/* Checked after each part: a node disconnects a client that sends a much larger message. */
static void limit_size(struct consens_request *txn)
{
    size_t bytes = txn->texts[REQUEST_CONDITIONS].bytes +
                   txn->texts[REQUEST_OPERATIONS].bytes +
                   txn->texts[REQUEST_OTHERS].bytes;
    if (bytes > LIMIT_CASES_BYTES) {
        request_refuse(txn, CONSENS_TOO_LARGE,
                       "the txn is too large: it has at most 1.5 MiB");
        txn->limit = LIMIT_CASES_BYTES;
        txn->actual = bytes;
    }
    if (txn->condition_count > LIMIT_CASE_PARTS ||
        txn->operation_count + txn->other_count > LIMIT_CASE_PARTS) {
        request_refuse(txn, CONSENS_MALFORMED,
                       "a txn has at most 1024 conditions and 1024 operations");
    }
}

/* Whether another condition or operation can be added. */
static bool is_open(struct consens_request *txn)
{
    if (request_op(txn) != OP_TXN) {
        request_refuse(txn, CONSENS_MALFORMED,
                       "only a txn has conditions and operations");
    }
    return txn->refusal == CONSENS_OK;
}

/* ---- conditions ------------------------------------------------------------------------ */

void request_add_condition(struct consens_request *txn, const struct condition *condition)
{
    bool is_many = condition->what == CONDITION_COUNT || condition->end.bytes > 0;
    if (!is_open(txn)) {
        return;
    }
    if (condition->what == 0 || condition->relation == 0 ||
        condition->relation >= RELATIONS || (condition->key.bytes == 0 && !is_many) ||
        condition->key.bytes > LIMIT_KEY_BYTES ||
        condition->end.bytes > LIMIT_KEY_BYTES) {
        request_refuse(txn, CONSENS_MALFORMED,
                       "a condition has a property, a relation and a key of 1 to 8192 "
                       "bytes; only VALUE and OWNER are compared with bytes");
        return;
    }
    if (condition_has_long_key(condition) && txn->in_parts.bytes == 0) {
        size_t bytes = larger(condition->key.bytes, condition->end.bytes);
        txn->in_parts =
            (struct long_key){bytes, LIMIT_SHORT_KEY_BYTES, CONSENS_MALFORMED};
    }
    txn_condition_pack(&txn->texts[REQUEST_CONDITIONS], condition);
    txn->condition_count++;
    txn->compares_revision |=
        condition->what <= CONDITION_CREATED && condition->number != 0;
    limit_size(txn);
}

static void add_numeric(struct consens_request *txn, struct condition condition)
{
    bool is_numeric =
        condition.what <= CONDITION_COUNT || condition.what == CONDITION_NUMBER;
    condition.what = is_numeric ? condition.what : 0;
    request_add_condition(txn, &condition);
}

static void add_textual(struct consens_request *txn, struct condition condition)
{
    condition.what = condition_is_textual(&condition) ? condition.what : 0;
    request_add_condition(txn, &condition);
}

static struct cs_view end_of(struct consens_request *txn,
                             const struct consens_range *range)
{
    if (range->end_bytes == 0) {
        request_refuse(txn, CONSENS_MALFORMED, "the end of a range must not be empty");
    }
    return view_of(range->end, range->end_bytes);
}

void consens_txn_if(consens_request_t *txn,
                    enum consens_property property,
                    const void *key,
                    size_t key_bytes,
                    enum consens_relation relation,
                    uint64_t number)
{
    add_numeric(txn, (struct condition){.what = (uint32_t)property,
                                        .relation = (uint32_t)relation,
                                        .key = view_of(key, key_bytes),
                                        .number = number});
}

// Key and operand have a length each. NOLINTNEXTLINE(readability-function-size)
void consens_txn_if_bytes(consens_request_t *txn,
                          enum consens_property property,
                          const void *key,
                          size_t key_bytes,
                          enum consens_relation relation,
                          const void *bytes,
                          size_t bytes_count)
{
    add_textual(txn, (struct condition){.what = (uint32_t)property,
                                        .relation = (uint32_t)relation,
                                        .key = view_of(key, key_bytes),
                                        .text = view_of(bytes, bytes_count)});
}

void consens_txn_if_range(consens_request_t *txn,
                          enum consens_property property,
                          const struct consens_range *range,
                          enum consens_relation relation,
                          uint64_t number)
{
    add_numeric(txn, (struct condition){.what = (uint32_t)property,
                                        .relation = (uint32_t)relation,
                                        .key = view_of(range->key, range->key_bytes),
                                        .number = number,
                                        .end = end_of(txn, range)});
}

void consens_txn_if_range_bytes(consens_request_t *txn,
                                enum consens_property property,
                                const struct consens_range *range,
                                enum consens_relation relation,
                                const void *bytes,
                                size_t bytes_count)
{
    add_textual(txn, (struct condition){.what = (uint32_t)property,
                                        .relation = (uint32_t)relation,
                                        .key = view_of(range->key, range->key_bytes),
                                        .text = view_of(bytes, bytes_count),
                                        .end = end_of(txn, range)});
}

/* ---- operations ------------------------------------------------------------------------ */

/* Whether a part has options that only the whole transaction can have. */
static bool has_own_options(const struct consens_request *request)
{
    return request->base.command.condition != COMMAND_ALWAYS ||
           request->base.wait_ms != 0 || request->base.command.fence.bytes > 0 ||
           request->base.command.once.bytes > 0 || request->base.past.revision != 0 ||
           request->base.min_revision != 0 ||
           request->base.consistency == REQUEST_LOCAL ||
           request->base.has_unless_revision;
}

/* Marks the transaction as invalid, and returns false, if it cannot take this part. */
static bool may_join(struct consens_request *txn, const struct consens_request *part)
{
    bool is_write = op_takes(request_op(part), TAKES_GUARD); // every write of a key does
    bool is_read = request_op(part) == OP_GET || request_op(part) == OP_LIST;
    if (!is_open(txn)) {
        return false;
    }
    if (part->refusal != CONSENS_OK) {
        request_refuse(txn, part->refusal, part->reason);
        txn->limit = part->limit;
        txn->actual = part->actual;
    } else if (!is_write && !is_read) {
        request_refuse(txn, CONSENS_MALFORMED,
                       "an operation of a txn must be a write, a get or a list");
    } else if (has_own_options(part)) {
        request_refuse(
            txn, CONSENS_MALFORMED,
            "an operation of a txn has no condition, wait, fence or idempotency "
            "key of its own: the txn has them. A read has no revision or "
            "consistency of its own");
    }
    txn->compares_revision |= part->compares_revision;
    txn->has_write = txn->has_write || request_is_write(part);
    txn->has_reads = txn->has_reads || part->has_reads || is_read ||
                     (part->base.command.op.flags & OPERATION_PREV_ITEM) != 0;
    if (txn->in_parts.bytes == 0) {
        txn->in_parts = request_find_long_key(part);
    }
    return txn->refusal == CONSENS_OK;
}

void consens_txn_then(consens_request_t *txn, const consens_request_t *operation)
{
    if (!may_join(txn, operation)) {
        return;
    }
    if (request_op(operation) == OP_TXN) {
        request_refuse(txn, CONSENS_MALFORMED, "a txn can be nested only in `else`");
        return;
    }
    txn_operation_pack(&txn->texts[REQUEST_OPERATIONS], &operation->base.command.op);
    txn->operation_count++;
    limit_size(txn);
}

void consens_txn_else(consens_request_t *txn, const consens_request_t *operation)
{
    struct cs_buffer *others = &txn->texts[REQUEST_OTHERS];
    if (!may_join(txn, operation)) {
        return;
    }
    bool is_txn = request_op(operation) == OP_TXN;
    bool has_txn = others->bytes > 0 && txn->other_count == 0;
    if (has_txn || (is_txn && others->bytes > 0)) {
        request_refuse(txn, CONSENS_MALFORMED,
                       "the `else` of a txn has operations, or one other txn");
        return;
    }
    if (is_txn) {
        request_pack_txn(operation, others);
    } else {
        txn_operation_pack(others, &operation->base.command.op);
        txn->other_count++;
    }
    limit_size(txn);
}
