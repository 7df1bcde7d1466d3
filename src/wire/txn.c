#include "wire/txn.h"

#include "base/check.h"
#include "wire/reader.h"
#include "wire/writer.h"

#include <stdio.h>
#include <string.h>

enum { WORD_BYTES_MAX = 16 };

struct txn {
    struct reader reader;
    struct cases_room *room;
    uint32_t case_count;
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

/* Adds to the reason which element of a list is wrong; `index` counts from 0. */
static bool fail_at(struct txn *txn, const char *element, uint32_t index)
{
    struct cs_view branch = txn_branch_name(txn->case_count + 1);
    size_t at = strlen(txn->reason);
    (void)snprintf(txn->reason + at, TXN_REASON_BYTES - at, " (%s %u of branch %.*s)",
                   element, index + 1, (int)branch.bytes, (const char *)branch.data);
    return false;
}

struct cs_view txn_branch_name(uint32_t branch)
{
    static const char ELSES[] = "else.else.else.else.else.else.else.else."
                                "else.else.else.else.else.else.else";
    _Static_assert(sizeof ELSES == (LIMIT_CASES - 1) * sizeof "else",
                   "one for each case");
    CHECK(branch >= 1 && branch <= LIMIT_CASES);
    return branch == 1 ? view_of_text("then")
                       : view_of(ELSES, (branch - 1) * sizeof "else" - 1);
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
           fail(txn, "the key is too long: a key has 1 to 1024 bytes");
}

static bool take_key(struct txn *txn, struct cs_view *out_key)
{
    return take_prefix(txn, out_key) &&
           (out_key->bytes > 0 ||
            fail(txn, "the key is empty: a key has 1 to 1024 bytes"));
}

static bool take_value(struct txn *txn, struct cs_view *out_value)
{
    *out_value = reader_take_bytes(&txn->reader, SIZE_MAX);
    if (txn->reader.has_failed) {
        return fail(txn, "a value is a string: put a number or JSON text in quotes");
    }
    return out_value->bytes <= LIMIT_VALUE_BYTES ||
           fail(txn, "the value is too large: a value has up to 1 MiB");
}

/* ---- conditions ------------------------------------------------------------------------ */

static const char *const WHATS[CONDITION_WHATS] = {
    [CONDITION_VERSION] = "version", [CONDITION_REVISION] = "revision",
    [CONDITION_CREATED] = "created", [CONDITION_COUNT] = "count",
    [CONDITION_VALUE] = "value",     [CONDITION_OWNER] = "owner",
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

static bool is_textual(uint32_t what)
{
    return what == CONDITION_VALUE || what == CONDITION_OWNER;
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
    bool is_there = view_is_text(word, "exists");
    if (!is_there && !view_is_text(word, "absent")) {
        return fail(txn, "a condition with two elements is [\"exists\", key] or "
                         "[\"absent\", key]");
    }
    out->what = CONDITION_VERSION;
    out->relation = is_there ? RELATION_GREATER : RELATION_EQUAL;
    return take_key(txn, &out->key);
}

/* All that follows `what`. */
static bool take_comparison(struct txn *txn, struct condition *out)
{
    struct reader *reader = &txn->reader;
    if (!(out->what == CONDITION_COUNT ? take_prefix : take_key)(txn, &out->key)) {
        return false;
    }
    out->relation =
        find_word(RELATION_WORDS, RELATIONS, reader_take_bytes(reader, WORD_BYTES_MAX));
    if (out->relation == 0) {
        return fail(txn, "a condition is [what, key, relation, operand]: the relation is "
                         "=, !=, < or >");
    }
    if (is_textual(out->what)) {
        return take_value(txn, &out->text);
    }
    out->number = reader_take_u64(reader, UINT64_MAX);
    return !reader->has_failed ||
           fail(txn, "revision, created, version and count are compared with an integer "
                     "from 0, without quotes");
}

static bool take_condition(struct txn *txn)
{
    struct reader *reader = &txn->reader;
    if (txn->condition_count == LIMIT_CASE_PARTS) {
        return fail(txn, "a txn has at most 1024 conditions");
    }
    struct condition *condition = &txn->room->conditions[txn->condition_count++];
    uint32_t fields = reader_take_array(reader, 0, UINT32_MAX);
    if (reader->has_failed) {
        return fail(txn, "each condition is a list of its own: [[\"exists\", key], ...]");
    }
    struct cs_view word = reader_take_bytes(reader, WORD_BYTES_MAX);
    *condition = (struct condition){.what = find_word(WHATS, CONDITION_WHATS, word)};
    if (fields == 2) {
        return take_presence(txn, word, condition);
    }
    if (fields != 4 || condition->what == 0) {
        return fail(txn,
                    "a condition is [\"exists\" or \"absent\", key], or [what, key, "
                    "relation, operand] with revision, created, version, count, value "
                    "or owner");
    }
    return take_comparison(txn, condition);
}

/* ---- operations ------------------------------------------------------------------------ */

static bool take_option(struct txn *txn, struct operation *operation)
{
    struct reader *reader = &txn->reader;
    struct cs_view word = reader_take_bytes(reader, WORD_BYTES_MAX);
    bool has_life = op_takes(operation->number, TAKES_TTL);
    bool has_flags = op_takes(operation->number, TAKES_FLAGS);
    if (view_is_text(word, "ttl_ms") && has_life) {
        operation->ttl_ms = reader_take_u64(reader, LIMIT_TTL_MS);
        return !reader->has_failed ||
               fail(txn, "ttl_ms is an integer up to a year of milliseconds");
    }
    if (view_is_text(word, "owner") && op_takes(operation->number, TAKES_OWNER)) {
        operation->owner = reader_take_bytes(reader, LIMIT_KEY_BYTES);
        return !reader->has_failed ||
               fail(txn, "owner is a key: a string of up to 1024 bytes");
    }
    bool keeps = view_is_text(word, "keep") && operation->number == OP_PUT;
    bool wants_prev = view_is_text(word, "prev") && has_flags;
    if (keeps || wants_prev) {
        operation->flags |= keeps ? OPERATION_KEEPS : OPERATION_PREV;
        return reader_take_bool(reader) ||
               fail(txn, "keep and prev are true, or left out");
    }
    return fail(
        txn,
        "an operation of a txn has no such option: put takes ttl_ms, owner, keep and "
        "prev, delete prev, add ttl_ms and owner, touch and incr ttl_ms");
}

/* The key, and the value or amount if the operation has one. */
static bool take_arguments(struct txn *txn, struct operation *operation)
{
    uint32_t number = operation->number;
    if (!(op_takes(number, TAKES_PREFIX) ? take_prefix : take_key)(txn,
                                                                   &operation->key)) {
        return false;
    }
    if (number == OP_ADD && operation->key.bytes > LIMIT_KEY_BYTES - ADDED_NAME_BYTES) {
        return fail(txn, "the name that add makes would have more than 1024 bytes");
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
    struct operation *operation = &txn->room->operations[txn->operation_count++];
    uint32_t fields = reader_take_array(reader, 0, UINT32_MAX);
    if (reader->has_failed) {
        return fail(txn,
                    "each operation is a list of its own: [[\"put\", key, value], ...]");
    }
    uint32_t number = op_find(reader_take_bytes(reader, WORD_BYTES_MAX));
    bool has_operand = op_takes(number, TAKES_VALUE) || op_takes(number, TAKES_AMOUNT);
    uint32_t fixed = has_operand ? 3 : 2;
    *operation = (struct operation){.number = number};
    if (!op_is_write(number) || !op_takes(number, TAKES_KEY)) {
        return fail(
            txn,
            "an operation of a txn is [op, key, ...]: op is put, delete, clear, add, "
            "touch or incr");
    }
    if (fields != fixed && fields != fixed + 1) {
        return fail_form(txn, number);
    }
    if (!take_arguments(txn, operation)) {
        return false;
    }
    uint32_t options = fields > fixed ? reader_take_map(reader, UINT32_MAX) : 0;
    for (uint32_t i = 0; i < options; i++) {
        if (!take_option(txn, operation)) {
            return false;
        }
    }
    return !reader->has_failed || fail(txn, "the options of an operation are a map");
}

/* ---- cases ----------------------------------------------------------------------------- */

struct sections { // where the parts of a map begin; 0: it has none
    size_t conditions;
    size_t operations;
    size_t others;
};

static bool find_sections(struct txn *txn, struct sections *out)
{
    struct reader *reader = &txn->reader;
    *out = (struct sections){0};
    uint32_t pairs = reader_take_map(reader, UINT32_MAX);
    for (uint32_t i = 0; i < pairs; i++) {
        struct cs_view word = reader_take_bytes(reader, WORD_BYTES_MAX);
        size_t *section = view_is_text(word, "if")     ? &out->conditions
                          : view_is_text(word, "then") ? &out->operations
                          : view_is_text(word, "else") ? &out->others
                                                       : NULL;
        if (reader->has_failed || section == NULL || *section != 0) {
            return fail(txn,
                        "a txn has \"if\", \"then\" and \"else\", each at most once");
        }
        *section = reader->at;
        reader_skip(reader);
    }
    return !reader->has_failed ||
           fail(txn, txn->case_count == 0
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

static bool take_case(struct txn *txn, const struct sections *sections)
{
    uint32_t conditions = txn->condition_count;
    uint32_t operations = txn->operation_count;
    if (txn->case_count == LIMIT_CASES) {
        return fail(txn, "a txn has at most 16 cases");
    }
    if (!take_list(txn, sections->conditions, "condition", take_condition) ||
        !take_list(txn, sections->operations, "operation", take_operation)) {
        return false;
    }
    txn->room->sizes[txn->case_count++] = (struct case_size){
        .condition_count = txn->condition_count - conditions,
        .operation_count = txn->operation_count - operations,
    };
    return true;
}

static bool take_cases(struct txn *txn)
{
    struct sections sections;
    do {
        if (!find_sections(txn, &sections) || !take_case(txn, &sections)) {
            return false;
        }
        txn->reader.at = sections.others;
    } while (sections.others != 0 && !reader_is_at_array(&txn->reader));
    if (sections.others == 0) {
        return true;
    }
    const struct sections last = {.operations = sections.others};
    return take_case(txn, &last);
}

bool txn_unpack(struct cs_view bytes,
                struct cases_room *room,
                struct cases *out_cases,
                char out_reason[TXN_REASON_BYTES])
{
    struct txn txn = {.reader = reader_over(bytes, false),
                      .room = room,
                      .reason = out_reason};
    out_reason[0] = '\0';
    bool is_sound = take_cases(&txn);
    *out_cases = (struct cases){.count = txn.case_count,
                                .sizes = room->sizes,
                                .conditions = room->conditions,
                                .operations = room->operations};
    return is_sound;
}

bool txn_takes_lock(const struct cases *cases)
{
    const struct operation *operation = cases->operations;
    for (uint32_t i = 0; i < cases->count; i++) {
        for (uint32_t k = 0; k < cases->sizes[i].operation_count; k++, operation++) {
            bool is_leased = operation->ttl_ms > 0 || operation->owner.bytes > 0;
            if (is_leased && cases->sizes[i].condition_count > 0 &&
                op_takes(operation->number, TAKES_VALUE)) {
                return true;
            }
        }
    }
    return false;
}

/* ---- packing --------------------------------------------------------------------------- */

void txn_condition_pack(struct cs_buffer *out, const struct condition *condition)
{
    msgpack_packer packer = writer_over(out);
    writer_put_array(&packer, 4);
    writer_put_word(&packer, WHATS[condition->what]);
    writer_put_bytes(&packer, condition->key);
    writer_put_word(&packer, RELATION_WORDS[condition->relation]);
    if (is_textual(condition->what)) {
        writer_put_bytes(&packer, condition->text);
    } else {
        writer_put_u64(&packer, condition->number);
    }
}

static void put_options(struct cs_buffer *out, const struct operation *operation)
{
    struct writer_map map = writer_start_map(out);
    if (operation->ttl_ms != 0) {
        writer_put_number(&map, "ttl_ms", operation->ttl_ms);
    }
    if (operation->owner.bytes > 0) {
        writer_put_key(&map, "owner");
        writer_put_bytes(&map.packer, operation->owner);
    }
    if ((operation->flags & OPERATION_KEEPS) != 0) {
        writer_put_true(&map, "keep");
    }
    if ((operation->flags & OPERATION_PREV) != 0) {
        writer_put_true(&map, "prev");
    }
    writer_end_map(&map);
}

void txn_operation_pack(struct cs_buffer *out, const struct operation *operation)
{
    bool has_value = op_takes(operation->number, TAKES_VALUE);
    bool has_amount = op_takes(operation->number, TAKES_AMOUNT);
    bool has_options =
        operation->ttl_ms != 0 || operation->owner.bytes > 0 || operation->flags != 0;
    msgpack_packer packer = writer_over(out);
    writer_put_array(&packer,
                     2U + (has_value || has_amount ? 1U : 0U) + (has_options ? 1U : 0U));
    writer_put_word(&packer, op_row_of(operation->number)->word);
    writer_put_bytes(&packer, operation->key);
    if (has_value) {
        writer_put_bytes(&packer, operation->value);
    } else if (has_amount) {
        (void)msgpack_pack_int64(&packer, operation->amount);
    }
    if (has_options) {
        put_options(out, operation);
    }
}

static void put_list(struct writer_map *map, const char *key, const struct txn_list *list)
{
    writer_put_key(map, key);
    writer_put_array(&map->packer, list->count);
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
