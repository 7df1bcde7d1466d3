#include "front/rest/options.h"

#include "base/duration.h"
#include "base/error.h"
#include "base/hex.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "protocol/api/options.h"

#include <stddef.h>

enum { // after those of protocol/api/options.h, the parameters that only HTTP has
    PARAMETER_IF_MATCH = OPTION_COUNT,
    PARAMETER_IF_NONE_MATCH,
    PARAMETER_TO,
    PARAMETER_CLUSTER,
    PARAMETER_NODE,
    PARAMETER_PREFIX,
    PARAMETER_SELECTOR, // of the request's operation (protocol/api/ops.h)
    PARAMETERS,
};

enum { NO_HEADER = -1 };

static const struct parameter {
    const char *name; // NULL: not offered
    int header;       // the equivalent enum head_field, or NO_HEADER
    uint32_t takes;   // an operation accepts it if it takes all of this
} TABLE[PARAMETER_SELECTOR] = {
    [PARAMETER_IF_MATCH] = {"if-match", HEAD_IF_MATCH, TAKES_NOTHING},
    [PARAMETER_IF_NONE_MATCH] = {"if-none-match", HEAD_IF_NONE_MATCH, TAKES_NOTHING},
    [PARAMETER_TO] = {"to", NO_HEADER, TAKES_NOTHING},
    [PARAMETER_CLUSTER] = {"cluster", NO_HEADER, TAKES_NOTHING},
    [PARAMETER_NODE] = {"node", NO_HEADER, TAKES_NOTHING},
    [PARAMETER_PREFIX] = {"prefix", NO_HEADER, TAKES_END},
#define COLUMN_HTTP(name, header, takes) name, header, takes
#define COLUMN_NO_HTTP                   nullptr, NO_HEADER, 0
#define X(NAME, word, takes, form, min, max, storage, http, cli)                         \
    [OPTION_##NAME] = {COLUMN_##http},
    REQUEST_OPTIONS(X)
#undef X
};

// The same parameters in hexadecimal, for clients behind a proxy that decodes the query.
static const char *const HEX_NAMES[PARAMETERS] = {
    [OPTION_OWNER] = "owner-hex",
    [OPTION_AFTER] = "after-hex",
    [PARAMETER_PREFIX] = "prefix-hex",
};

struct parser {
    const struct route *route;
    struct options *options;
    struct refusal *refusal;
    struct cs_view values[PARAMETERS]; // data is NULL if not given
    bool is_query[PARAMETERS];         // then the value is percent-decoded
};

static const char *name_of(const struct parser *parser, int id)
{
    return id == PARAMETER_SELECTOR ? route_selector(parser->route->operation)
                                    : TABLE[id].name;
}

static bool refuse_misplaced(const struct parser *parser, const char *name)
{
    return refuse(parser->refusal, CS_MALFORMED,
                  "the option %s does not apply to this request", name);
}

static bool refuse_value(const struct parser *parser, int id, const char *hint)
{
    return refuse(parser->refusal, CS_MALFORMED, "the option %s must be %s",
                  name_of(parser, id), hint);
}

static bool applies(const struct parser *parser, enum option_id id)
{
    uint32_t operation = parser->route->operation;
    // A transaction that only reads is a read; the client port refuses the option for others.
    bool may_read = id == OPTION_MIN_REVISION && operation == OP_TXN;
    return option_applies(id, operation) &&
           (may_read || op_takes(operation, TABLE[id].takes));
}

/* ---- collecting ---- */

static bool decode(struct options *options, struct cs_view *value)
{
    uint8_t *to = options->text + options->text_bytes;
    size_t capacity = sizeof(options->text) - options->text_bytes;
    size_t bytes = 0;
    if (!text_decode_percent(*value, to, capacity, &bytes) || bytes > capacity) {
        return false;
    }
    options->text_bytes += bytes;
    *value = view_of(to, bytes);
    return true;
}

static bool decode_hex(struct options *options, struct cs_view *value)
{
    uint8_t *to = options->text + options->text_bytes;
    size_t bytes = value->bytes / 2;
    if (bytes > sizeof(options->text) - options->text_bytes ||
        !hex_decode(*value, to, bytes)) {
        return false;
    }
    options->text_bytes += bytes;
    *value = view_of(to, bytes);
    return true;
}

static bool refuse_unknown(const struct parser *parser, struct cs_view name)
{
    struct error names = {};
    for (uint32_t operation = 0; operation < OP_NUMBERS; operation++) {
        const char *selector = route_selector(operation);
        if (selector != nullptr && view_is_text(name, selector)) {
            return refuse_misplaced(parser, selector);
        }
        if (selector != nullptr) {
            error_add(&names, ", %s", selector);
        }
    }
    for (int id = 0; id < PARAMETER_SELECTOR; id++) {
        // The names of all options would not fit into the message.
        if (TABLE[id].name != nullptr &&
            (id >= OPTION_COUNT || applies(parser, (enum option_id)id))) {
            error_add(&names, ", %s", TABLE[id].name);
        }
    }
    char shown[TEXT_SHOWN_BYTES];
    text_show(name, shown);
    return refuse(parser->refusal, CS_MALFORMED,
                  "unknown query option \"%s\": the options are%s", shown,
                  names.text + 1);
}

/* Form encoders write a space as '+', while other clients mean a plus sign. */
static bool has_ambiguous_key(int id, struct cs_view encoded)
{
    bool is_key = id == PARAMETER_PREFIX || id == OPTION_END || id == OPTION_AFTER ||
                  id == OPTION_DELIMITER || id == OPTION_OWNER || id == OPTION_OWNED_BY ||
                  id == OPTION_FENCE;
    return is_key && encoded.bytes > 0 &&
           memchr(encoded.data, '+', encoded.bytes) != nullptr;
}

static bool collect_parameter(struct parser *parser, struct cs_view value)
{
    struct cs_view name = {};
    (void)text_take_part(&value, '=', &name);
    for (int id = 0; id < PARAMETERS; id++) {
        const char *known = name_of(parser, id);
        bool is_hex = HEX_NAMES[id] != nullptr && view_is_text(name, HEX_NAMES[id]);
        if (known == nullptr || !(is_hex || view_is_text(name, known))) {
            continue;
        }
        if (parser->values[id].data != nullptr) {
            return refuse(parser->refusal, CS_MALFORMED, "the option %s is given twice",
                          known);
        }
        parser->values[id] = value;
        parser->is_query[id] = true;
        if (is_hex) {
            return decode_hex(parser->options, &parser->values[id]) ||
                   refuse(
                       parser->refusal, CS_MALFORMED,
                       "the query option %s is too long, or not two hexadecimal digits "
                       "for each byte",
                       HEX_NAMES[id]);
        }
        if (has_ambiguous_key(id, value)) {
            return refuse(parser->refusal, CS_MALFORMED,
                          "the query option %s has a '+', which is ambiguous: write %%2B "
                          "for a plus sign, or %%20 for a space",
                          known);
        }
        return decode(parser->options, &parser->values[id]) ||
               refuse(parser->refusal, CS_MALFORMED,
                      "the query option %s is too long, or has a '%%' without two "
                      "hexadecimal digits after it",
                      known);
    }
    return refuse_unknown(parser, name);
}

static bool collect(struct parser *parser, const struct head *head, struct cs_view query)
{
    for (int id = 0; id < PARAMETER_SELECTOR; id++) {
        if (TABLE[id].header != NO_HEADER) {
            parser->values[id] = head->fields[TABLE[id].header];
        }
    }
    struct cs_view part = {};
    while (text_take_part(&query, '&', &part)) {
        if (part.bytes > 0 && !collect_parameter(parser, part)) {
            return false;
        }
    }
    return true;
}

/* ---- the options of the table ---- */

/* KEY=TOKEN; the key may contain '='. */
static bool parse_fence(struct cs_view text, struct option_value *out)
{
    size_t at = text.bytes;
    while (at > 0 && text.data[at - 1] != '=') {
        at--;
    }
    out->text = view_of(text.data, at > 0 ? at - 1 : 0);
    return text_parse_u64(view_of(text.data + at, text.bytes - at), &out->number);
}

static bool
parse_value(struct parser *parser, enum option_id id, struct option_value *out)
{
    struct cs_view text = parser->values[id];
    switch (option_row_of(id)->form) {
    case FORM_FLAG:
        return text.bytes == 0;
    case FORM_NUMBER:
        return id == OPTION_AT ? timestamp_parse(text, &out->number)
                               : text_parse_u64(text, &out->number);
    case FORM_DURATION:
        return duration_parse_ms(text, &out->number) && out->number > 0;
    case FORM_TEXT: {
        // The standard puts an idempotency key in quotes; many clients omit them.
        bool is_quoted = id == OPTION_ONCE && text.bytes >= 2 && text.data[0] == '"' &&
                         text.data[text.bytes - 1] == '"';
        out->text = is_quoted ? view_of(text.data + 1, text.bytes - 2) : text;
        return true;
    }
    case FORM_FENCE: // in a header field, too, the key is percent-encoded
        return (parser->is_query[id] || decode(parser->options, &text)) &&
               parse_fence(text, out);
    case FORM_SESSION:
        break;
    }
    return false;
}

static bool read_option(struct parser *parser, enum option_id id)
{
    uint32_t operation = parser->route->operation;
    if (id == OPTION_CONSISTENCY && op_is_write(operation) &&
        view_is_text(parser->values[id], "linearizable")) {
        return true; // every write is
    }
    if (!applies(parser, id)) {
        return refuse_misplaced(parser, TABLE[id].name);
    }
    struct option_value value = {};
    return (parse_value(parser, id, &value) &&
            option_set(id, value, &parser->options->request)) ||
           refuse_value(parser, (int)id,
                        id == OPTION_AT ? TIMESTAMP_HINT : option_hint(id, true).text);
}

/* ---- the parameters that only HTTP has ---- */

bool options_parse_amount(struct cs_view text, int64_t *out_amount)
{
    size_t sign_bytes = text.bytes > 0 && text.data[0] == '-' ? 1 : 0;
    uint64_t size = 0;
    if (!text_parse_u64(view_of(text.data + sign_bytes, text.bytes - sign_bytes),
                        &size) ||
        size > INT64_MAX) {
        return false;
    }
    *out_amount = sign_bytes > 0 ? -(int64_t)size : (int64_t)size;
    return true;
}

/* A request in the JSON form has each option in one place. */
static bool check_json_form(const struct parser *parser)
{
    for (int id = 0; id < PARAMETERS && parser->route->kind == ROUTE_JSON; id++) {
        if (parser->values[id].data != nullptr && id != OPTION_TIMEOUT &&
            id != OPTION_WAIT && id != OPTION_ONCE) {
            return refuse(parser->refusal, CS_MALFORMED,
                          "the option %s belongs in the JSON body: only timeout, wait "
                          "and the idempotency key go into the query or the headers",
                          name_of(parser, id));
        }
    }
    return true;
}

/* The selector's value is the amount, if the operation takes one. */
static bool read_selector(const struct parser *parser)
{
    struct cs_view text = parser->values[PARAMETER_SELECTOR];
    if (text.data == nullptr) {
        return true;
    }
    if (!op_takes(parser->route->operation, TAKES_AMOUNT)) {
        return text.bytes == 0 ||
               refuse_value(parser, PARAMETER_SELECTOR, "given without a value");
    }
    return options_parse_amount(text, &parser->options->request.command.op.amount) ||
           refuse_value(parser, PARAMETER_SELECTOR, "an integer, such as 1 or -5");
}

static bool read_prefix(const struct parser *parser)
{
    struct cs_view prefix = parser->values[PARAMETER_PREFIX];
    parser->options->prefix = prefix;
    if (prefix.data != nullptr &&
        !op_takes(parser->route->operation, TABLE[PARAMETER_PREFIX].takes)) {
        return refuse_misplaced(parser, TABLE[PARAMETER_PREFIX].name);
    }
    if (prefix.data != nullptr && prefix.bytes == 0 &&
        op_is_write(parser->route->operation)) {
        return refuse(
            parser->refusal, CS_MALFORMED,
            "the option prefix is empty: omit it to delete all keys of the path");
    }
    return prefix.bytes <= LIMIT_KEY_BYTES ||
           refuse_value(parser, PARAMETER_PREFIX, "a string of up to 8192 bytes");
}

static bool read_to(const struct parser *parser)
{
    struct cs_view to = parser->values[PARAMETER_TO];
    parser->options->to = to;
    if (parser->route->kind != ROUTE_LEADER) {
        return to.data == nullptr ||
               refuse(parser->refusal, CS_MALFORMED, "only /-/leader has the option to");
    }
    return (to.bytes > 0 && to.bytes <= OPTIONS_NAME_BYTES_MAX) ||
           refuse(parser->refusal, CS_MALFORMED,
                  "name the new leader: POST /-/leader?to=NAME");
}

static bool read_destination(const struct parser *parser)
{
    struct options *options = parser->options;
    const struct cs_view cluster = parser->values[PARAMETER_CLUSTER];
    options->node = parser->values[PARAMETER_NODE];
    options->has_cluster = cluster.data != nullptr;
    if (parser->route->kind != ROUTE_CALL &&
        (options->has_cluster || options->node.data != nullptr)) {
        return refuse_misplaced(parser, options->has_cluster ? "cluster" : "node");
    }
    return !options->has_cluster || text_parse_u64(cluster, &options->cluster_tag) ||
           refuse_value(parser, PARAMETER_CLUSTER, "the cluster_tag of /-/live");
}

/* A browser that reconnects repeats its URL, and adds the id of the last event that it received. */
static bool read_last_event(const struct parser *parser, struct cs_view id)
{
    struct option_value since = {};
    if (id.bytes == 0 || !option_applies(OPTION_SINCE, parser->route->operation)) {
        return true;
    }
    return (text_parse_u64(id, &since.number) &&
            option_set(OPTION_SINCE, since, &parser->options->request)) ||
           refuse(parser->refusal, CS_MALFORMED, "Last-Event-ID is not from this server");
}

/* ---- conditions ---- */

static bool read_tags(const struct parser *parser, int id, struct tags *out_tags)
{
    bool is_match = id == PARAMETER_IF_MATCH;
    return tags_read(parser->values[id], parser->is_query[id], is_match, out_tags) ||
           refuse(parser->refusal, CS_MALFORMED,
                  "%s takes * or a list of tags in quotes, like \"41\", with at most %d "
                  "revisions",
                  is_match ? "If-Match" : "If-None-Match", TAGS_MAX);
}

static bool set_write_condition(const struct parser *parser)
{
    const struct tags *if_none_match = &parser->options->if_none_match;
    const struct tags *if_match = &parser->options->if_match;
    struct command *command = &parser->options->request.command;
    if (if_none_match->is_any || if_none_match->count > 0) {
        if (!if_none_match->is_any || !op_takes(command->op.number, TAKES_VALUE)) {
            return refuse(parser->refusal, CS_MALFORMED,
                          "on writes, If-None-Match must be * and works only with PUT; "
                          "otherwise If-Match: \"0\" requires that the key is absent");
        }
        if (if_match->are_given) {
            return refuse(
                parser->refusal, CS_MALFORMED,
                "If-Match and If-None-Match cannot be given together on writes");
        }
        command->condition = COMMAND_IF_ABSENT;
    } else if (if_match->is_any) {
        command->condition = COMMAND_IF_EXISTS;
    } else if (if_match->are_given) {
        command->condition = COMMAND_IF_REVISION;
        command->condition_revision = tags_highest(if_match);
    }
    return true;
}

bool options_check_combinations(const struct options *options, struct refusal *refusal)
{
    const struct request *request = &options->request;
    // A command has one revision, so write.c sends one command for each revision that it tries.
    if (options->if_match.count > 1 && request->command.once.bytes > 0) {
        return refuse(refusal, CS_MALFORMED,
                      "with Idempotency-Key, If-Match takes one revision");
    }
    if (options->if_none_match.count > 1 && request->wait_ms > 0) {
        return refuse(refusal, CS_MALFORMED,
                      "with wait, If-None-Match takes one revision");
    }
    if (request->consistency == REQUEST_LOCAL && request->wait_ms > 0) {
        return refuse(refusal, CS_MALFORMED, "with wait, a read cannot be local");
    }
    if ((request->command.op.flags & OPERATION_PREV) != 0 &&
        (request->command.op.flags & OPERATION_PREV_ITEM) != 0) {
        return refuse(refusal, CS_MALFORMED,
                      "use either prev or prev-item: each sets the body");
    }
    return true;
}

static bool read_conditions(const struct parser *parser)
{
    struct options *options = parser->options;
    uint32_t operation = parser->route->operation;
    bool is_conditional_write = op_takes(operation, TAKES_CONDITION);
    if (parser->route->kind == ROUTE_KEY &&
        (is_conditional_write || op_takes(operation, TAKES_READING))) {
        return read_tags(parser, PARAMETER_IF_MATCH, &options->if_match) &&
               read_tags(parser, PARAMETER_IF_NONE_MATCH, &options->if_none_match) &&
               (!is_conditional_write || set_write_condition(parser));
    }
    // Other responses have no entity tag, so an If-None-Match with a list of tags always holds.
    if (parser->values[PARAMETER_IF_MATCH].data != nullptr) {
        return refuse_misplaced(parser, TABLE[PARAMETER_IF_MATCH].name);
    }
    return !view_is_text(parser->values[PARAMETER_IF_NONE_MATCH], "*") ||
           refuse_misplaced(parser, TABLE[PARAMETER_IF_NONE_MATCH].name);
}

bool options_read(const struct route *route,
                  const struct head *head,
                  struct cs_view query,
                  struct options *out_options,
                  struct refusal *refusal)
{
    struct parser parser = {.route = route, .options = out_options, .refusal = refusal};
    struct request *request = &out_options->request;
    memset(out_options, 0, offsetof(struct options, text));
    request->command.op.number = route->operation;
    request->timeout_ms =
        route->kind == ROUTE_SNAPSHOT ? OPTIONS_SNAPSHOT_MS : CLIENT_TIMEOUT_DEFAULT_MS;
    request->command.op.listing.limit =
        op_takes(route->operation, TAKES_PAGE) ? LIMIT_LIST_KEYS : 0;
    if (!collect(&parser, head, query) || !check_json_form(&parser)) {
        return false;
    }
    if (head->fields[HEAD_CONTENT_RANGE].data != nullptr &&
        op_takes(route->operation, TAKES_VALUE)) {
        return refuse(refusal, CS_MALFORMED,
                      "Content-Range is not supported: send the whole value");
    }
    if (head->fields[HEAD_IF_UNMODIFIED_SINCE].data != nullptr &&
        op_has_effect(route->operation)) {
        return refuse(refusal, CS_MALFORMED,
                      "If-Unmodified-Since is not supported: use If-Match with the ETag");
    }
    for (enum option_id id = 0; id < OPTION_COUNT; id++) {
        if (parser.values[id].data != nullptr && !read_option(&parser, id)) {
            return false;
        }
    }
    out_options->has_limit = parser.values[OPTION_LIMIT].data != nullptr;
    return read_selector(&parser) && read_prefix(&parser) && read_to(&parser) &&
           read_destination(&parser) &&
           read_last_event(&parser, head->fields[HEAD_LAST_EVENT_ID]) &&
           read_conditions(&parser) && options_check_combinations(out_options, refusal);
}
