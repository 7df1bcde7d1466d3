#include "protocol/wire/txn.h"

#include "protocol/wire/arguments.h"

#include <stdio.h>
#include <string.h>

enum { WORD_BYTES_MAX = 16 };

struct txn {
    struct reader reader;
    struct branches_storage *storage;
    uint32_t branch_count;
    uint32_t condition_count;
    uint32_t operation_count;
    char *reason;
};

static bool fail(struct txn *txn, const char *reason)
{
    if (txn->reason[0] == '\0') {
        (void)snprintf(txn->reason, TXN_REASON_BYTES, "%s", reason);
    }
    txn->reader.has_failed = true;
    return false;
}

/* Appends the position of the invalid element to the error message. */
static bool fail_at(struct txn *txn, const char *element, uint32_t index)
{
    struct cs_view branch = txn_branch_name(txn->branch_count + 1);
    size_t at = strlen(txn->reason);
    (void)snprintf(txn->reason + at, TXN_REASON_BYTES - at, " (%s %u of branch %.*s)",
                   element, index + 1, (int)branch.bytes, (const char *)branch.data);
    return false;
}

/* ---- keys and values ------------------------------------------------------------------- */

/* It may be empty. */
static bool take_prefix(struct txn *txn, struct cs_view *out_key)
{
    *out_key = reader_take_bytes(&txn->reader, SIZE_MAX);
    if (txn->reader.has_failed) {
        return fail(txn, "a key is a string: put it in quotes");
    }
    return out_key->bytes <= LIMIT_KEY_BYTES ||
           fail(txn, "the key is too long: a key has 1 to 8192 bytes");
}

static bool take_key(struct txn *txn, struct cs_view *out_key)
{
    return take_prefix(txn, out_key) &&
           (out_key->bytes > 0 ||
            fail(txn, "the key is empty: a key has 1 to 8192 bytes"));
}

static bool take_value(struct txn *txn, struct cs_view *out_value)
{
    *out_value = reader_take_bytes(&txn->reader, SIZE_MAX);
    if (txn->reader.has_failed) {
        return fail(txn, "a value is a string: put a number or JSON text in quotes");
    }
    return out_value->bytes <= LIMIT_VALUE_BYTES ||
           fail(txn, "the value is too large: a value has up to 1.5 MiB");
}

/* ---- conditions ------------------------------------------------------------------------ */

static const char *const WHATS[CONDITION_CLAIM] = {
    [CONDITION_VERSION] = "version", [CONDITION_REVISION] = "revision",
    [CONDITION_CREATED] = "created", [CONDITION_COUNT] = "count",
    [CONDITION_VALUE] = "value",     [CONDITION_OWNER] = "owner",
    [CONDITION_NUMBER] = "number",   [CONDITION_LEASE] = "lease",
};

static const char *const RELATION_WORDS[RELATIONS] = {
    [RELATION_EQUAL] = "=",
    [RELATION_UNEQUAL] = "!=",
    [RELATION_LESS] = "<",
    [RELATION_GREATER] = ">",
};

const char *txn_what_word(uint32_t what)
{
    return WHATS[what];
}

const char *txn_relation_word(uint32_t relation)
{
    return RELATION_WORDS[relation];
}

/* Returns 0 if the word is none of them. */
static uint32_t find_word(const char *const *words, uint32_t count, struct cs_view word)
{
    for (uint32_t i = 1; i < count; i++) {
        if (view_is_text(word, words[i])) {
            return i;
        }
    }
    return 0;
}

static bool take_presence(struct txn *txn, struct cs_view word, struct condition *out)
{
    bool must_exist = view_is_text(word, "exists");
    if (!must_exist && !view_is_text(word, "absent")) {
        return fail(txn, "a condition with two elements is [\"exists\", key] or "
                         "[\"absent\", key]");
    }
    out->what = CONDITION_VERSION;
    out->relation = must_exist ? RELATION_GREATER : RELATION_EQUAL;
    return take_key(txn, &out->key);
}

/* The key, the relation and the operand. */
static bool take_comparison(struct txn *txn, bool has_end, struct condition *out)
{
    struct reader *reader = &txn->reader;
    bool may_be_empty = out->what == CONDITION_COUNT || has_end;
    if (!(may_be_empty ? take_prefix : take_key)(txn, &out->key)) {
        return false;
    }
    out->relation =
        find_word(RELATION_WORDS, RELATIONS, reader_take_bytes(reader, WORD_BYTES_MAX));
    if (out->relation == 0) {
        return fail(txn, "a condition is [what, key, relation, operand]: the relation is "
                         "=, !=, < or >");
    }
    if (condition_is_textual(out)) {
        return take_value(txn, &out->text);
    }
    if (condition_is_signed(out)) {
        out->number = (uint64_t)reader_take_i64(reader);
        return !reader->has_failed ||
               fail(txn,
                    "number and lease are compared with a signed integer of 64 bits, "
                    "without quotes");
    }
    out->number = reader_take_u64(reader, UINT64_MAX);
    return !reader->has_failed ||
           fail(txn, "revision, created, version and count are compared with an integer "
                     "from 0, without quotes");
}

static bool take_end(struct txn *txn, struct condition *out)
{
    struct reader *reader = &txn->reader;
    bool is_end = reader_take_map(reader, 1) == 1 &&
                  view_is_text(reader_take_bytes(reader, WORD_BYTES_MAX), "end");
    out->end = reader_take_bytes(reader, LIMIT_KEY_BYTES);
    return (is_end && out->end.bytes > 0) ||
           fail(txn, "the fifth element of a condition is {\"end\": key}, and that key "
                     "has 1 to 8192 bytes");
}

static bool take_condition(struct txn *txn)
{
    struct reader *reader = &txn->reader;
    if (txn->condition_count == LIMIT_CASE_PARTS) {
        return fail(txn, "a txn has at most 1024 conditions");
    }
    struct condition *condition = &txn->storage->conditions[txn->condition_count++];
    uint32_t fields = reader_take_array(reader, 0, UINT32_MAX);
    if (reader->has_failed) {
        return fail(txn, "each condition is a list of its own: [[\"exists\", key], ...]");
    }
    struct cs_view word = reader_take_bytes(reader, WORD_BYTES_MAX);
    *condition = (struct condition){.what = find_word(WHATS, CONDITION_CLAIM, word)};
    if (fields == 2) {
        return take_presence(txn, word, condition);
    }
    if ((fields != 4 && fields != 5) || condition->what == 0) {
        return fail(txn,
                    "a condition is [\"exists\" or \"absent\", key], or [what, key, "
                    "relation, operand] with revision, created, version, count, value, "
                    "owner or number");
    }
    return take_comparison(txn, fields == 5, condition) &&
           (fields == 4 || take_end(txn, condition));
}

/* ---- operations ------------------------------------------------------------------------ */

static bool fail_option(struct txn *txn, uint32_t number)
{
    int used = snprintf(txn->reason, TXN_REASON_BYTES,
                        "no such option: in a txn, %s takes", op_row_of(number)->word);
    const char *before = " ";
    for (enum option_id id = 0; id < OPTION_COUNT; id++) {
        if (option_applies_to_step(id, number)) {
            used += snprintf(txn->reason + used, TXN_REASON_BYTES - (size_t)used, "%s%s",
                             before, option_row_of(id)->word);
            before = ", ";
        }
    }
    (void)snprintf(txn->reason + used, TXN_REASON_BYTES - (size_t)used, "%s",
                   before[0] == ' ' ? " none" : "");
    return false;
}

static bool take_option(struct txn *txn, struct request *step)
{
    enum option_id id = option_find(reader_take_bytes(&txn->reader, WORD_BYTES_MAX));
    if (!option_applies_to_step(id, step->command.op.number)) {
        return fail_option(txn, step->command.op.number);
    }
    struct option_value value = arguments_take_option(&txn->reader, id);
    if (!option_is_blank(id, value) && !option_set(id, value, step)) {
        txn->reader.has_failed = true;
    }
    if (txn->reader.has_failed) {
        (void)snprintf(txn->reason, TXN_REASON_BYTES, "%s must be %s, or be omitted",
                       option_row_of(id)->word, option_hint(id, false).text);
    }
    return !txn->reader.has_failed;
}

static bool take_options(struct txn *txn, struct operation *operation)
{
    struct request step = {.command.op = *operation};
    uint32_t count = reader_take_map(&txn->reader, UINT32_MAX);
    for (uint32_t i = 0; i < count; i++) {
        if (!take_option(txn, &step)) {
            return false;
        }
    }
    *operation = step.command.op;
    if (!operation_fits_lease(operation)) {
        return fail(txn, OPERATION_LEASE_CONFLICT);
    }
    return !txn->reader.has_failed || fail(txn, "the options of an operation are a map");
}

/* The key, and the value or amount if the operation has one. */
static bool take_arguments(struct txn *txn, struct operation *operation)
{
    uint32_t number = operation->number;
    if (!(op_takes(number, TAKES_PREFIX) ? take_prefix : take_key)(txn,
                                                                   &operation->key)) {
        return false;
    }
    if (!op_accepts_key(number, operation->key.bytes)) {
        return fail(txn, "the generated key would have more than 8192 bytes");
    }
    if (op_takes(number, TAKES_AMOUNT)) {
        operation->amount = reader_take_i64(&txn->reader);
        return !txn->reader.has_failed ||
               fail(txn, "an amount is an integer of 64 bits, without quotes");
    }
    return !op_takes(number, TAKES_VALUE) || take_value(txn, &operation->value);
}

static bool fail_form(struct txn *txn, uint32_t number)
{
    const char *operand = op_takes(number, TAKES_VALUE)    ? ", value"
                          : op_takes(number, TAKES_AMOUNT) ? ", amount"
                                                           : "";
    (void)snprintf(txn->reason, TXN_REASON_BYTES,
                   "an operation of a txn is [\"%s\", key%s], and one map of options may "
                   "follow",
                   op_row_of(number)->word, operand);
    return false;
}

static bool take_operation(struct txn *txn)
{
    struct reader *reader = &txn->reader;
    if (txn->operation_count == LIMIT_CASE_PARTS) {
        return fail(txn, "a txn has at most 1024 operations");
    }
    struct operation *operation = &txn->storage->operations[txn->operation_count++];
    uint32_t fields = reader_take_array(reader, 0, UINT32_MAX);
    if (reader->has_failed) {
        return fail(txn,
                    "each operation is a list of its own: [[\"put\", key, value], ...]");
    }
    uint32_t number = op_find(reader_take_bytes(reader, WORD_BYTES_MAX));
    *operation = (struct operation){.number = number};
    if (!op_is_step(number)) {
#define X(NAME, name, ...) #name ", "
        return fail(txn, "an operation of a txn is [op, key, ...], and op is one "
                         "of " KEY_OPS(X) "get or list");
#undef X
    }
    uint32_t fixed = arguments_count(number);
    if (fields != fixed && fields != fixed + 1) {
        return fail_form(txn, number);
    }
    return take_arguments(txn, operation) &&
           (fields == fixed || take_options(txn, operation));
}

/* ---- branches -------------------------------------------------------------------------- */

struct sections { // the offsets of a map's values; 0: absent
    size_t conditions;
    size_t operations;
    size_t others;
};

static bool find_sections(struct txn *txn, struct sections *out)
{
    struct reader *reader = &txn->reader;
    *out = (struct sections){};
    uint32_t pairs = reader_take_map(reader, UINT32_MAX);
    for (uint32_t i = 0; i < pairs; i++) {
        struct cs_view word = reader_take_bytes(reader, WORD_BYTES_MAX);
        size_t *section = view_is_text(word, "if")     ? &out->conditions
                          : view_is_text(word, "then") ? &out->operations
                          : view_is_text(word, "else") ? &out->others
                                                       : nullptr;
        if (reader->has_failed || section == nullptr || *section != 0) {
            return fail(txn,
                        "a txn has \"if\", \"then\" and \"else\", each at most once");
        }
        *section = reader->at;
        reader_skip(reader);
    }
    return !reader->has_failed ||
           fail(txn, txn->branch_count == 0
                         ? "a txn is a map with \"if\", \"then\" and \"else\""
                         : "\"else\" is a list of operations, or another txn");
}

static bool
take_list(struct txn *txn, size_t at, const char *element, bool (*take)(struct txn *txn))
{
    if (at == 0) {
        return true;
    }
    txn->reader.at = at;
    uint32_t count = reader_take_array(&txn->reader, 0, UINT32_MAX);
    for (uint32_t i = 0; i < count; i++) {
        if (!take(txn)) {
            return fail_at(txn, element, i);
        }
    }
    return !txn->reader.has_failed || fail(txn, "\"if\" and \"then\" are lists");
}

static bool take_branch(struct txn *txn, const struct sections *sections)
{
    uint32_t conditions = txn->condition_count;
    uint32_t operations = txn->operation_count;
    if (txn->branch_count == LIMIT_CASES) {
        return fail(txn, "a txn has at most 16 branches");
    }
    if (!take_list(txn, sections->conditions, "condition", take_condition) ||
        !take_list(txn, sections->operations, "operation", take_operation)) {
        return false;
    }
    txn->storage->sizes[txn->branch_count++] = (struct branch_size){
        .condition_count = txn->condition_count - conditions,
        .operation_count = txn->operation_count - operations,
    };
    return true;
}

static bool take_branches(struct txn *txn)
{
    struct sections sections;
    do {
        if (!find_sections(txn, &sections) || !take_branch(txn, &sections)) {
            return false;
        }
        txn->reader.at = sections.others;
    } while (sections.others != 0 && !reader_is_at_array(&txn->reader));
    if (sections.others == 0) {
        return true;
    }
    const struct sections last = {.operations = sections.others};
    return take_branch(txn, &last);
}

bool txn_unpack(struct cs_view bytes,
                struct branches_storage *storage,
                struct branches *out_branches,
                char out_reason[TXN_REASON_BYTES])
{
    struct txn txn = {.reader = reader_over(bytes, false),
                      .storage = storage,
                      .reason = out_reason};
    out_reason[0] = '\0';
    bool is_valid = take_branches(&txn);
    *out_branches =
        (struct branches){.count = txn.branch_count,
                          .sizes = storage->sizes,
                          .conditions = storage->conditions,
                          .operations = storage->operations,
                          .total = {txn.condition_count, txn.operation_count}};
    out_branches->level = is_valid ? txn_level(out_branches) : 0;
    return is_valid;
}

/* ---- packing --------------------------------------------------------------------------- */

void txn_condition_pack(struct cs_buffer *out, const struct condition *condition)
{
    writer_put_array(out, condition->end.bytes > 0 ? 5 : 4);
    writer_put_word(out, WHATS[condition->what]);
    writer_put_bytes(out, condition->key);
    writer_put_word(out, RELATION_WORDS[condition->relation]);
    if (condition_is_textual(condition)) {
        writer_put_bytes(out, condition->text);
    } else if (condition_is_signed(condition)) {
        writer_put_i64(out, (int64_t)condition->number);
    } else {
        writer_put_u64(out, condition->number);
    }
    if (condition->end.bytes > 0) {
        struct writer_map map = writer_start_map(out);
        writer_put_key(&map, "end");
        writer_put_bytes(map.out, condition->end);
        writer_end_map(&map);
    }
}

void txn_operation_pack(struct cs_buffer *out, const struct operation *operation)
{
    const struct request step = {.command.op = *operation};
    bool has_options = option_mask(&step) != 0;
    writer_put_array(out, arguments_count(operation->number) + (has_options ? 1 : 0));
    arguments_pack(out, &step.command);
    if (has_options) {
        struct writer_map map = writer_start_map(out);
        arguments_put_options(&map, &step, 0);
        writer_end_map(&map);
    }
}

static void put_list(struct writer_map *map, const char *key, const struct txn_list *list)
{
    writer_put_key(map, key);
    writer_put_array(map->out, list->count);
    buffer_append(map->out, list->elements.data, list->elements.bytes);
}

void txn_pack(struct cs_buffer *out, const struct txn_form *form)
{
    struct writer_map map = writer_start_map(out);
    put_list(&map, "if", &form->conditions);
    put_list(&map, "then", &form->operations);
    if (form->other_txn.bytes > 0) {
        writer_put_key(&map, "else");
        buffer_append(out, form->other_txn.data, form->other_txn.bytes);
    } else if (form->others.count > 0) {
        put_list(&map, "else", &form->others);
    }
    writer_end_map(&map);
}
