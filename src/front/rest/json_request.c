#include "front/rest/json_request.h"

#include "base/error.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "protocol/api/options.h"
#include "protocol/wire/arguments.h"
#include "protocol/wire/in_json.h"

#define BYTES_HINT "a string, or {\"base64\": \"...\"}"
// JavaScript rounds larger numbers before it sends them.
#define EXACT_MAX ((INT64_C(1) << 53) - 1)

enum { // after the options of protocol/api/options.h
    FIELD_KEY = OPTION_COUNT,
    FIELD_VALUE,
    FIELD_BY,
    FIELD_TOKEN,
    FIELDS,
};

enum {
    ESCAPE_BYTES = 6, // \u0000
    KEYS_MAX = 5,     // in one body, with room for all other fields
    MSGPACK_FALSE = 0xc2,
};

// The server needs timeout, wait and the idempotency key before the body, or shares them with txn.
static const bool IS_OFFERED[OPTION_COUNT] = {
    [OPTION_IF_ABSENT] = true,    [OPTION_IF_EXISTS] = true,
    [OPTION_IF_REVISION] = true,  [OPTION_TTL] = true,
    [OPTION_OWNER] = true,        [OPTION_KEEP] = true,
    [OPTION_FENCE] = true,        [OPTION_CONSISTENCY] = true,
    [OPTION_MIN_REVISION] = true, [OPTION_UNLESS_REVISION] = true,
    [OPTION_AFTER] = true,        [OPTION_DELIMITER] = true,
    [OPTION_LIMIT] = true,        [OPTION_KEYS] = true,
    [OPTION_END] = true,          [OPTION_COUNT_KEYS] = true,
    [OPTION_OWNED_BY] = true,     [OPTION_REVISION] = true,
    [OPTION_PREV_ITEM] = true,    [OPTION_PREFER_REVISION] = true,
    [OPTION_KEEP_VALUE] = true,   [OPTION_MUST_EXIST] = true,
    [OPTION_AT] = true,           [OPTION_PARTIAL] = true,
    [OPTION_ALL] = true,          [OPTION_UNDOABLE] = true,
    [OPTION_BREAK_LOCK] = true,
};

struct parser {
    struct reader reader;
    struct route *route;
    struct request *request;
    struct refusal *refusal;
    struct cs_view key;
    bool is_given[FIELDS];
};

uint64_t json_request_bytes_max(uint32_t operation, uint64_t value_bytes_max)
{
    uint64_t value_bytes = op_takes(operation, TAKES_VALUE) ? value_bytes_max : 0;
    return ESCAPE_BYTES * (value_bytes + (uint64_t)KEYS_MAX * LIMIT_KEY_BYTES);
}

/* ---- names ---- */

static bool offers(const struct route *route, enum option_id id)
{
    if (!IS_OFFERED[id] || !option_applies(id, route->operation)) {
        return false;
    }
    if (route->lock != ROUTE_NO_LOCK) { // the verb sets the condition or the fence
        return id == OPTION_TTL || id == OPTION_OWNER;
    }
    return id != OPTION_UNLESS_REVISION || route->operation == OP_GET;
}

// NULL: the verb does not have the field.
static const char *name_of(const struct route *route, int field)
{
    uint32_t operation = route->operation;
    switch (field) {
    case FIELD_KEY:
        return op_takes(operation, TAKES_PREFIX) || operation == OP_ADD ? "prefix"
                                                                        : "key";
    case FIELD_VALUE:
        return op_takes(operation, TAKES_VALUE) ? "value" : nullptr;
    case FIELD_BY:
        return op_takes(operation, TAKES_AMOUNT) ? "by" : nullptr;
    case FIELD_TOKEN:
        return route->lock == ROUTE_HOLDS_LOCK ? "token" : nullptr;
    default:
        return offers(route, (enum option_id)field)
                   ? option_row_of((enum option_id)field)->word
                   : nullptr;
    }
}

static bool refuse_unknown(const struct parser *parser, struct cs_view name)
{
    struct error names = {};
    char shown[TEXT_SHOWN_BYTES];
    if (view_begins_with(name, view_of_text("wait")) ||
        view_begins_with(name, view_of_text("timeout"))) {
        return refuse(parser->refusal, CS_MALFORMED,
                      "wait and timeout belong in the query, such as ?wait=30s");
    }
    for (int i = 0; i < FIELDS; i++) {
        const char *known = name_of(parser->route, (FIELD_KEY + i) % FIELDS);
        if (known != nullptr) {
            error_add(&names, ", %s", known);
        }
    }
    text_show(name, shown);
    return refuse(parser->refusal, CS_MALFORMED, "unknown field \"%s\": the fields are%s",
                  shown, names.text + 1);
}

// False: the last value was not of this kind.
static bool expect(const struct parser *parser, int field, const char *hint)
{
    return !parser->reader.has_failed ||
           refuse(parser->refusal, CS_MALFORMED, "the field %s must be %s%s",
                  name_of(parser->route, field), hint,
                  field < FIELD_KEY ? ", or be omitted" : "");
}

/* ---- values ---- */

static struct option_value take_fence(struct reader *reader)
{
    struct option_value fence = {};
    bool has_both = reader_take_map(reader, 2) == 2;
    for (int i = 0; i < 2 && has_both; i++) { // the parser has rejected duplicate names
        struct cs_view name = reader_take_bytes(reader, SIZE_MAX);
        if (view_is_text(name, "key")) {
            fence.text = reader_take_bytes(reader, SIZE_MAX);
        } else {
            has_both = view_is_text(name, "token");
            fence.number = reader_take_u64(reader, UINT64_MAX);
        }
    }
    reader->has_failed = reader->has_failed || !has_both;
    return fence;
}

static bool read_option(struct parser *parser, enum option_id id)
{
    struct reader *reader = &parser->reader;
    const struct option_row *row = option_row_of(id);
    if (row->form == FORM_FLAG && reader_peek(reader) == MSGPACK_FALSE) {
        reader_skip(reader);
        return true;
    }
    if (id == OPTION_AT) {
        struct cs_view text = reader_take_bytes(reader, SIZE_MAX);
        reader->has_failed |= !timestamp_parse(text, &parser->request->past.at_s);
        return expect(parser, (int)id, TIMESTAMP_HINT);
    }
    bool is_fence = row->form == FORM_FENCE;
    struct option_value value =
        is_fence ? take_fence(reader) : arguments_take_option(reader, id);
    reader->has_failed = reader->has_failed || !(option_is_blank(id, value) ||
                                                 option_set(id, value, parser->request));
    return !reader->has_failed || expect(parser, (int)id,
                                         is_fence ? "{\"key\": KEY, \"token\": N}"
                                                  : option_hint(id, false).text);
}

static bool read_amount(struct parser *parser)
{
    struct reader *reader = &parser->reader;
    int64_t *amount = &parser->request->command.op.amount;
    struct reader as_text = *reader;
    struct cs_view digits = reader_take_bytes(&as_text, SIZE_MAX);
    if (as_text.has_failed) {
        *amount = reader_take_i64(reader);
        reader->has_failed =
            reader->has_failed || *amount > EXACT_MAX || *amount < -EXACT_MAX;
    } else {
        *reader = as_text;
        reader->has_failed = !options_parse_amount(digits, amount);
    }
    return expect(parser, FIELD_BY,
                  "an integer; from 2^53 on, send its digits as a string");
}

static bool read_field(struct parser *parser, int field)
{
    struct reader *reader = &parser->reader;
    struct command *command = &parser->request->command;
    parser->is_given[field] = true;
    switch (field) {
    case FIELD_KEY:
        parser->key = reader_take_bytes(reader, SIZE_MAX);
        return expect(parser, field, BYTES_HINT);
    case FIELD_VALUE:
        command->op.value = reader_take_bytes(reader, SIZE_MAX);
        return expect(parser, field, BYTES_HINT ". To store JSON, send its text");
    case FIELD_BY:
        return read_amount(parser);
    case FIELD_TOKEN:
        command->fence_created = reader_take_u64(reader, UINT64_MAX);
        return expect(parser, field, "the integer that /-/json/lock has returned");
    default:
        return read_option(parser, (enum option_id)field);
    }
}

static bool read_member(struct parser *parser)
{
    struct cs_view name = reader_take_bytes(&parser->reader, SIZE_MAX);
    for (int field = 0; field < FIELDS; field++) {
        const char *known = name_of(parser->route, field);
        if (known != nullptr && view_is_text(name, known)) {
            return reader_take_nil(&parser->reader) || read_field(parser, field);
        }
    }
    return refuse_unknown(parser, name);
}

/* ---- the whole request ---- */

static bool require(const struct parser *parser, int field)
{
    const char *name = name_of(parser->route, field);
    return name == nullptr || parser->is_given[field] ||
           refuse(parser->refusal, CS_MALFORMED, "the field %s is missing", name);
}

static bool complete_lock(const struct parser *parser)
{
    struct command *command = &parser->request->command;
    if (parser->route->lock == ROUTE_HOLDS_LOCK) {
        command->fence = parser->key;
        return require(parser, FIELD_TOKEN);
    }
    command->condition = COMMAND_IF_ABSENT;
    parser->request->takes_lock = true;
    return true;
}

static bool complete(const struct parser *parser)
{
    struct operation *operation = &parser->request->command.op;
    if (!op_takes(operation->number, TAKES_PREFIX) && parser->key.bytes == 0) {
        return refuse(parser->refusal, CS_MALFORMED, "the field %s is missing or empty",
                      name_of(parser->route, FIELD_KEY));
    }
    if (op_takes(operation->number, TAKES_AMOUNT) && !parser->is_given[FIELD_BY]) {
        operation->amount = 1;
    }
    return route_set_key(parser->route, parser->key, parser->refusal) &&
           (parser->route->lock != ROUTE_NO_LOCK ? complete_lock(parser)
                                                 : require(parser, FIELD_VALUE));
}

bool json_request_read(struct cs_view body,
                       struct cs_buffer *storage,
                       struct route *route,
                       struct options *options,
                       struct refusal *refusal)
{
    char reason[IN_JSON_REASON_BYTES];
    storage->bytes = 0;
    if (!in_json_read(body.bytes > 0 ? body : view_of_text("{}"), storage, reason)) {
        refusal->status = CS_MALFORMED;
        refusal_take_detail(refusal, view_of_text(reason));
        return false;
    }
    struct parser parser = {.reader = reader_over(view_of_buffer(storage), false),
                            .route = route,
                            .request = &options->request,
                            .refusal = refusal};
    uint32_t count = reader_take_map(&parser.reader, UINT32_MAX);
    if (parser.reader.has_failed) {
        return refuse(refusal, CS_MALFORMED,
                      "the body must be a JSON object, such as {\"%s\": \"color\"}",
                      name_of(route, FIELD_KEY));
    }
    for (uint32_t i = 0; i < count; i++) {
        if (!read_member(&parser)) {
            return false;
        }
    }
    return complete(&parser) && options_check_combinations(options, refusal);
}
