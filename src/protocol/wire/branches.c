/*
 * branches.c - the log form of a transaction.
 *
 *   branches   9x branch...                      1 to LIMIT_CASES
 *            | 9x guarded...                     1 to LIMIT_GUARDED_CASES
 *   branch     92 [condition...] [operation...]  in all at most LIMIT_CASE_PARTS of each
 *   guarded    93 guard [condition...] [operation...]   LIMIT_GUARDED_PARTS; no add, no touch
 *   guard      0: none; 2N: the earlier branch N failed; 2N + 1: it held
 *   condition  94 what relation key operand      bin for VALUE and OWNER, else an integer
 *            | 95 what relation key operand end  the end is not empty
 *   operation  9x number key value ttl_ms owner amount flags extras   only those its row takes
 *   extras     9x end lease flags after owned_by limit delimiter keys count ttl_left_ms
 *              planned_at
 *              likewise, and flags only if the operation has none; absent if all are 0 or empty.
 *              Only a put or a delete has the last two, and only up to one that is not 0
 *   amount     zigzag: 0, -1, 1, -2, ... become 0, 1, 2, 3, ...
 *
 * ttl_left_ms and the flag no_cascade need LEVEL_UNDO; the flag break_lock and the condition
 * CLAIM need LEVEL_GUARDED_LOCKS; planned_at needs LEVEL_SAME_OWNERS.
 *
 * Valid iff a strict reader takes all of it, no byte follows, each number is within its range and
 * each key and value within its limit.
 */
#include "protocol/wire/branches.h"

#include "base/extremes.h"
#include "base/level.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

enum {
    BRANCH_FIELDS = 2,
    CONDITION_FIELDS = 4,
    LISTING_FIELDS = 6,
    KNOWN_FLAGS = OPERATION_KEEPS | OPERATION_PREV | OPERATION_PREV_ITEM |
                  OPERATION_KEEPS_VALUE | OPERATION_MUST_EXIST | OPERATION_NO_CASCADE |
                  OPERATION_BREAKS_LOCK,
};

static uint64_t fold_sign(int64_t amount)
{
    uint64_t bits = (uint64_t)amount << 1;
    return amount < 0 ? ~bits : bits;
}

static int64_t unfold_sign(uint64_t folded)
{
    int64_t half = (int64_t)(folded >> 1);
    return (folded & 1) != 0 ? -half - 1 : half;
}

/* The elements of an operation: its number, and one for each argument. */
static uint32_t count_fields(uint32_t takes)
{
    return 1U + (uint32_t)__builtin_popcount(takes &
                                             (TAKES_KEY | TAKES_VALUE | TAKES_TTL |
                                              TAKES_OWNER | TAKES_AMOUNT | TAKES_FLAGS));
}

static bool has_flags_in_extras(uint32_t takes)
{
    return (takes & (TAKES_PREVIOUS | TAKES_FLAGS)) == TAKES_PREVIOUS;
}

static uint32_t count_extras(uint32_t takes)
{
    return (uint32_t)__builtin_popcount(takes & (TAKES_END | TAKES_LEASE)) +
           (has_flags_in_extras(takes) ? 1U : 0U) +
           ((takes & TAKES_PAGE) != 0 ? LISTING_FIELDS : 0U);
}

static uint32_t count_undo_extras(const struct operation *operation)
{
    return operation->planned_at != 0 ? 2 : operation->ttl_left_ms != 0 ? 1 : 0;
}

static bool has_extras(const struct operation *operation, uint32_t takes)
{
    const struct listing *listing = &operation->listing;
    return operation->end.bytes > 0 || operation->lease != 0 ||
           count_undo_extras(operation) > 0 ||
           (has_flags_in_extras(takes) && operation->flags != 0) ||
           ((takes & TAKES_PAGE) != 0 &&
            (listing->after.bytes > 0 || listing->owner.bytes > 0 ||
             listing->limit != 0 || listing->delimiter != 0 || listing->keys_only ||
             listing->counts));
}

/* ---- packing ------------------------------------------------------------------------ */

static void put_condition(struct cs_buffer *out, const struct condition *condition)
{
    writer_put_array(out, CONDITION_FIELDS + (condition->end.bytes > 0 ? 1 : 0));
    writer_put_u64(out, condition->what);
    writer_put_u64(out, condition->relation);
    writer_put_bytes(out, condition->key);
    if (condition_is_textual(condition)) {
        writer_put_bytes(out, condition->text);
    } else {
        writer_put_u64(out, condition->number);
    }
    if (condition->end.bytes > 0) {
        writer_put_bytes(out, condition->end);
    }
}

static void
put_extras(struct cs_buffer *out, const struct operation *operation, uint32_t takes)
{
    writer_put_array(out, count_extras(takes) + count_undo_extras(operation));
    if ((takes & TAKES_END) != 0) {
        writer_put_bytes(out, operation->end);
    }
    if ((takes & TAKES_LEASE) != 0) {
        writer_put_u64(out, operation->lease);
    }
    if (has_flags_in_extras(takes)) {
        writer_put_u64(out, operation->flags);
    }
    if ((takes & TAKES_PAGE) != 0) {
        writer_put_bytes(out, operation->listing.after);
        writer_put_bytes(out, operation->listing.owner);
        writer_put_u64(out, operation->listing.limit);
        writer_put_u64(out, operation->listing.delimiter);
        writer_put_u64(out, operation->listing.keys_only ? 1 : 0);
        writer_put_u64(out, operation->listing.counts ? 1 : 0);
    }
    if (count_undo_extras(operation) > 0) {
        writer_put_u64(out, operation->ttl_left_ms);
    }
    if (operation->planned_at != 0) {
        writer_put_u64(out, operation->planned_at);
    }
}

static void put_operation(struct cs_buffer *out, const struct operation *operation)
{
    uint32_t takes = op_row_of(operation->number)->takes;
    bool is_extended = has_extras(operation, takes);
    writer_put_array(out, count_fields(takes) + (is_extended ? 1 : 0));
    writer_put_u64(out, operation->number);
    if ((takes & TAKES_KEY) != 0) {
        writer_put_bytes(out, operation->key);
    }
    if ((takes & TAKES_VALUE) != 0) {
        writer_put_bytes(out, operation->value);
    }
    if ((takes & TAKES_TTL) != 0) {
        writer_put_u64(out, operation->ttl_ms);
    }
    if ((takes & TAKES_OWNER) != 0) {
        writer_put_bytes(out, operation->owner);
    }
    if ((takes & TAKES_AMOUNT) != 0) {
        writer_put_u64(out, fold_sign(operation->amount));
    }
    if ((takes & TAKES_FLAGS) != 0) {
        writer_put_u64(out, operation->flags);
    }
    if (is_extended) {
        put_extras(out, operation, takes);
    }
}

void branches_pack(struct cs_buffer *out, const struct branches *branches)
{
    const struct condition *condition = branches->conditions;
    const struct operation *operation = branches->operations;
    uint32_t fence_count = branches->fence == nullptr ? 0 : 1;
    writer_put_array(out, branches->count);
    for (uint32_t i = 0; i < branches->count; i++) {
        const struct guard *guards = branches->guards;
        writer_put_array(out, BRANCH_FIELDS + (guards != nullptr ? 1 : 0));
        if (guards != nullptr) {
            writer_put_u64(out, 2U * guards[i].branch + (guards[i].holds ? 1 : 0));
        }
        writer_put_array(out, branches->sizes[i].condition_count + fence_count);
        for (uint32_t k = 0; k < branches->sizes[i].condition_count; k++) {
            put_condition(out, condition++);
        }
        if (branches->fence != nullptr) {
            put_condition(out, branches->fence);
        }
        writer_put_array(out, branches->sizes[i].operation_count);
        for (uint32_t k = 0; k < branches->sizes[i].operation_count; k++) {
            put_operation(out, operation++);
        }
    }
}

/* ---- unpacking ---------------------------------------------------------------------- */

struct unpacking {
    struct reader reader;
    struct branches_storage *storage;
    uint32_t condition_count;
    uint32_t operation_count;
    uint64_t counted_keys; // by conditions
    bool has_guards;
    bool is_unknown;
    const char *reason;
};

static void fail(struct unpacking *unpacking, const char *reason)
{
    unpacking->reader.has_failed = true;
    if (unpacking->reason == nullptr) {
        unpacking->reason = reason;
    }
}

/* Well-formed bytes that only a later release can have written. */
static void fail_as_unknown(struct unpacking *unpacking, const char *reason)
{
    if (!unpacking->reader.has_failed) {
        unpacking->is_unknown = true;
    }
    fail(unpacking, reason);
}

static void take_condition(struct unpacking *unpacking)
{
    struct reader *reader = &unpacking->reader;
    struct condition *condition =
        &unpacking->storage->conditions[unpacking->condition_count];
    *condition = (struct condition){};
    uint32_t fields = reader_take_array(reader, CONDITION_FIELDS, CONDITION_FIELDS + 1);
    condition->what = (uint32_t)reader_take_u64(reader, UINT32_MAX);
    condition->relation = (uint32_t)reader_take_u64(reader, UINT32_MAX);
    if (condition->what >= CONDITION_WHATS || condition->relation >= RELATIONS) {
        fail_as_unknown(unpacking, "a condition is unknown");
    }
    condition->key = reader_take_bytes(reader, LIMIT_KEY_BYTES);
    if (condition_is_textual(condition)) {
        condition->text = reader_take_bytes(reader, LIMIT_VALUE_BYTES);
    } else {
        condition->number = reader_take_u64(reader, UINT64_MAX);
    }
    bool has_end = fields > CONDITION_FIELDS;
    if (has_end) {
        condition->end = reader_take_bytes(reader, LIMIT_KEY_BYTES);
    }
    if (unpacking->has_guards && condition->what == CONDITION_CLAIM) {
        fail(unpacking, "a txn with guards tests no claims");
    }
    bool is_count = condition->what == CONDITION_COUNT;
    if (condition->what == 0 || condition->relation == 0 ||
        (has_end ? condition->end.bytes == 0 : condition->key.bytes == 0 && !is_count)) {
        fail(unpacking, "a condition is [what, relation, key, operand]");
    }
    if (is_count && condition->number > LIMIT_COUNTED_KEYS - unpacking->counted_keys) {
        fail(unpacking, "conditions may count up to 10000 keys in total");
        return;
    }
    unpacking->counted_keys += is_count ? condition->number : 0;
    unpacking->condition_count++;
}

/* A flag beyond the field is unknown, like the field's highest. */
static uint16_t take_flags(struct reader *reader)
{
    return (uint16_t)smaller(reader_take_u64(reader, UINT64_MAX), UINT16_MAX);
}

static void take_arguments(struct reader *reader, uint32_t takes, struct operation *out)
{
    out->key = reader_take_bytes(reader, LIMIT_KEY_BYTES);
    if ((takes & TAKES_VALUE) != 0) {
        out->value = reader_take_bytes(reader, LIMIT_VALUE_BYTES);
    }
    if ((takes & TAKES_TTL) != 0) {
        out->ttl_ms = reader_take_u64(reader, LIMIT_TTL_MS);
    }
    if ((takes & TAKES_OWNER) != 0) {
        out->owner = reader_take_bytes(reader, LIMIT_KEY_BYTES);
    }
    if ((takes & TAKES_AMOUNT) != 0) {
        out->amount = unfold_sign(reader_take_u64(reader, UINT64_MAX));
    }
    if ((takes & TAKES_FLAGS) != 0) {
        out->flags = take_flags(reader);
    }
}

static void
take_extras(struct unpacking *unpacking, uint32_t takes, struct operation *out)
{
    struct reader *reader = &unpacking->reader;
    const bool is_array = reader_is_at_array(reader);
    const uint32_t count = is_array ? reader_take_array(reader, 0, UINT8_MAX) : 0;
    const uint32_t undo_count = count - count_extras(takes); // may wrap around
    if (!is_array || undo_count > ((takes & TAKES_FLAGS) != 0 ? 2 : 0)) {
        fail_as_unknown(unpacking, "an option is unknown");
    }
    if ((takes & TAKES_END) != 0) {
        out->end = reader_take_bytes(reader, LIMIT_KEY_BYTES);
    }
    if ((takes & TAKES_LEASE) != 0) {
        out->lease = reader_take_u64(reader, UINT64_MAX);
    }
    if (has_flags_in_extras(takes)) {
        out->flags = take_flags(reader);
    }
    if ((takes & TAKES_PAGE) != 0) {
        out->listing.after = reader_take_bytes(reader, LIMIT_KEY_BYTES);
        out->listing.owner = reader_take_bytes(reader, LIMIT_KEY_BYTES);
        out->listing.limit = reader_take_u64(reader, LIMIT_LIST_KEYS);
        out->listing.delimiter = (uint8_t)reader_take_u64(reader, UINT8_MAX);
        out->listing.keys_only = reader_take_u64(reader, 1) == 1;
        out->listing.counts = reader_take_u64(reader, 1) == 1;
    }
    out->ttl_left_ms = undo_count > 0 ? reader_take_u64(reader, LIMIT_TTL_MS) : 0;
    out->planned_at = undo_count > 1 ? reader_take_u64(reader, UINT64_MAX) : 0;
    if (undo_count != count_undo_extras(out) || out->ttl_left_ms > out->ttl_ms) {
        fail(unpacking, "ttl_left_ms must be from 1 to ttl_ms, and planned_at above 0");
    }
    if (!has_extras(out, takes)) {
        fail(unpacking, "the options of an operation are empty");
    }
}

static void take_operation(struct unpacking *unpacking)
{
    struct reader *reader = &unpacking->reader;
    struct operation *operation =
        &unpacking->storage->operations[unpacking->operation_count];
    *operation = (struct operation){};
    uint32_t fields = reader_take_array(reader, 1, UINT8_MAX);
    operation->number = (uint32_t)reader_take_u64(reader, UINT32_MAX);
    const struct op_row *row = op_row_of(operation->number);
    if (!op_is_step(operation->number) || fields < count_fields(row->takes) ||
        fields > count_fields(row->takes) + 1) {
        fail_as_unknown(unpacking, "an operation is [number, argument, ...]");
        return;
    }
    take_arguments(reader, row->takes, operation);
    if (fields > count_fields(row->takes)) {
        take_extras(unpacking, row->takes, operation);
    }
    if ((operation->flags & ~(uint64_t)KNOWN_FLAGS) != 0) {
        fail_as_unknown(unpacking, "a flag is unknown");
    }
    if (!op_accepts_key(operation->number, operation->key.bytes)) {
        fail(unpacking, "a key has 1 to 8192 bytes");
    }
    if (!operation_fits_lease(operation)) {
        fail(unpacking, OPERATION_LEASE_CONFLICT);
    }
    if (unpacking->has_guards && (op_effect(operation->number) == EFFECT_CREATES ||
                                  op_effect(operation->number) == EFFECT_RENEWS)) {
        fail_as_unknown(unpacking, "a txn with guards has no add and no touch");
    }
    unpacking->operation_count++;
}

/* The first branch determines whether all have a guard. */
static void take_guard(struct unpacking *unpacking, uint32_t index)
{
    struct reader *reader = &unpacking->reader;
    bool has_guard =
        reader_take_array(reader, BRANCH_FIELDS, BRANCH_FIELDS + 1) > BRANCH_FIELDS;
    unpacking->has_guards = index == 0 ? has_guard : unpacking->has_guards;
    if (has_guard != unpacking->has_guards || (!has_guard && index >= LIMIT_CASES)) {
        reader->has_failed = true;
    } else if (has_guard) {
        uint64_t guard = reader_take_u64(reader, 2 * (uint64_t)index + 1);
        reader->has_failed = reader->has_failed || guard == 1;
        unpacking->storage->guards[index] =
            (struct guard){(uint16_t)(guard / 2), guard % 2 == 1};
    }
}

static void take_branch(struct unpacking *unpacking, struct branch_size *out_size)
{
    struct reader *reader = &unpacking->reader;
    uint32_t parts_max = unpacking->has_guards ? LIMIT_GUARDED_PARTS : LIMIT_CASE_PARTS;
    uint32_t conditions_left = parts_max - unpacking->condition_count;
    uint32_t operations_left = parts_max - unpacking->operation_count;
    out_size->condition_count = reader_take_array(reader, 0, conditions_left);
    for (uint32_t i = 0; i < out_size->condition_count && !reader->has_failed; i++) {
        take_condition(unpacking);
    }
    out_size->operation_count = reader_take_array(reader, 0, operations_left);
    for (uint32_t i = 0; i < out_size->operation_count && !reader->has_failed; i++) {
        take_operation(unpacking);
    }
}

bool branches_unpack(struct cs_view bytes,
                     struct branches_storage *storage,
                     struct branches *out_branches,
                     const char **out_reason)
{
    struct unpacking unpacking = {.reader = reader_over(bytes, true), .storage = storage};
    uint32_t count = reader_take_array(&unpacking.reader, 1, LIMIT_GUARDED_CASES);
    for (uint32_t i = 0; i < count && !unpacking.reader.has_failed; i++) {
        take_guard(&unpacking, i);
        take_branch(&unpacking, &storage->sizes[i]);
    }
    *out_branches = (struct branches){
        .count = count,
        .sizes = storage->sizes,
        .guards = unpacking.has_guards ? storage->guards : nullptr,
        .conditions = storage->conditions,
        .operations = storage->operations,
        .total = {unpacking.condition_count, unpacking.operation_count}};
    out_branches->level = unpacking.is_unknown ? LEVEL_OWN + 1 : txn_level(out_branches);
    *out_reason =
        unpacking.reason == nullptr
            ? "there are too many conditions or operations, or a value is too large"
            : unpacking.reason;
    return reader_end(&unpacking.reader);
}
