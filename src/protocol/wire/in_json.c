/*
 * in_json.c - jansson parses the text into a tree, which is then packed. Both steps recurse.
 * jansson allows 2,048 levels, which would overflow a worker's stack, so the depth is checked
 * first. So is the number of elements, because the tree takes up to 80 times the text's size.
 */
#include "protocol/wire/in_json.h"

#include "base/json.h"
#include "base/limits.h"
#include "base/utf8.h"
#include "protocol/wire/writer.h"

#include <jansson.h>
#include <stdio.h>

enum {
    DEPTH_MAX = 64, // enough for any request
    // The largest txn has 5 brackets and 5 commas for each condition, 7 and 10 for each operation,
    // with all bytes in base64 and all options. The extra 1 covers its branches.
    BRACKETS_MAX = (5 + 7 + 1) * LIMIT_CASE_PARTS,
    COMMAS_MAX = (5 + 10 + 1) * LIMIT_CASE_PARTS,
    // A node's largest JSON is its list of tokens, with two parts for each grant.
    REPORT_PARTS_MAX = LIMIT_USERS * (2 * LIMIT_USER_GRANTS + 32),
};

struct bounds {
    size_t brackets;
    size_t commas;
    const char *reason;
};

static const struct bounds REQUEST = {BRACKETS_MAX, COMMAS_MAX,
                                      "the JSON has too many parts: a txn has at most "
                                      "1024 conditions and 1024 operations"};
static const struct bounds PART = {
    BRACKETS_MAX, COMMAS_MAX,
    "the object has too many parts: each key is an object like "
    "{\"key\": \"k\", \"value\": \"v\"}, whose value is a string"};
static const struct bounds REPORT = {REPORT_PARTS_MAX, REPORT_PARTS_MAX, ""};

static bool fail(char *out_reason, const char *reason)
{
    (void)snprintf(out_reason, IN_JSON_REASON_BYTES, "%s", reason);
    return false;
}

static bool put_value(struct cs_buffer *out, json_t *value, char *out_reason);

static bool put_base64(struct cs_buffer *out, const json_t *digits, char *out_reason)
{
    struct cs_buffer bytes = {};
    bool is_valid = json_decode_base64(in_json_view(digits), &bytes);
    writer_put_bytes(out, view_of_buffer(&bytes));
    buffer_fini(&bytes);
    return is_valid || fail(out_reason, "the text of \"base64\" is not base64");
}

// DEPTH_MAX ends the recursion. NOLINTBEGIN(misc-no-recursion)
static bool put_object(struct cs_buffer *out, json_t *object, char *out_reason)
{
    const json_t *digits = json_object_get(object, "base64");
    if (json_object_size(object) == 1 && json_is_string(digits)) {
        return put_base64(out, digits, out_reason);
    }
    writer_put_map(out, json_object_size(object));
    bool is_valid = true;
    for (void *at = json_object_iter(object); at != nullptr && is_valid;
         at = json_object_iter_next(object, at)) {
        const char *key = json_object_iter_key(at);
        writer_put_text(out, key, strlen(key));
        is_valid = put_value(out, json_object_iter_value(at), out_reason);
    }
    return is_valid;
}

static bool put_array(struct cs_buffer *out, json_t *array, char *out_reason)
{
    size_t count = json_array_size(array);
    writer_put_array(out, count);
    for (size_t i = 0; i < count; i++) {
        if (!put_value(out, json_array_get(array, i), out_reason)) {
            return false;
        }
    }
    return true;
}

static bool put_value(struct cs_buffer *out, json_t *value, char *out_reason)
{
    switch (json_typeof(value)) {
    case JSON_OBJECT:
        return put_object(out, value, out_reason);
    case JSON_ARRAY:
        return put_array(out, value, out_reason);
    case JSON_STRING:
        writer_put_text(out, json_string_value(value), json_string_length(value));
        return true;
    case JSON_INTEGER:
        writer_put_i64(out, json_integer_value(value));
        return true;
    case JSON_REAL:
        writer_put_double(out, json_real_value(value));
        return true;
    case JSON_TRUE:
        writer_put_bool(out, true);
        return true;
    case JSON_FALSE:
        writer_put_bool(out, false);
        return true;
    case JSON_NULL:
        break;
    }
    writer_put_nil(out);
    return true;
}

// NOLINTEND(misc-no-recursion)

/*
 * The only call of the parser. Without a value, the cause is in *out_error if its line is not 0,
 * otherwise in out_reason.
 */
static json_t *load(struct cs_view text,
                    const struct bounds *bounds,
                    size_t flags,
                    json_error_t *out_error,
                    char *out_reason)
{
    const struct json_shape shape = json_measure(text);
    if (shape.depth > DEPTH_MAX) {
        (void)fail(out_reason, "the JSON is nested too deeply");
    } else if (shape.brackets > bounds->brackets || shape.commas > bounds->commas) {
        (void)fail(out_reason, bounds->reason);
    } else {
        json_t *value = json_loadb(text.bytes == 0 ? "" : (const char *)text.data,
                                   text.bytes, JSON_ALLOW_NUL | flags, out_error);
        out_error->line = value != nullptr ? 0 : out_error->line;
        return value;
    }
    out_error->line = 0;
    return nullptr;
}

/* Reports a failure as load() does. */
static bool parse(struct cs_view text,
                  const struct bounds *bounds,
                  size_t flags,
                  struct cs_buffer *out,
                  json_error_t *out_error,
                  char *out_reason)
{
    json_t *value = load(text, bounds, JSON_REJECT_DUPLICATES | JSON_DECODE_ANY | flags,
                         out_error, out_reason);
    if (value == nullptr) {
        return false;
    }
    bool is_valid = put_value(out, value, out_reason);
    json_decref(value);
    return is_valid;
}

static void explain(const json_error_t *error, const char *place, char *out_reason)
{
    if (json_error_code(error) == json_error_numeric_overflow) {
        (void)snprintf(out_reason, IN_JSON_REASON_BYTES,
                       "a number does not fit into 64 signed bits: %.48s%.100s", place,
                       error->text);
        return;
    }
    bool is_other_encoding = json_error_code(error) == json_error_invalid_utf8;
    (void)snprintf(out_reason, IN_JSON_REASON_BYTES, "this is not JSON: %.48s%.100s%s",
                   place, error->text, is_other_encoding ? "; save it as UTF-8" : "");
}

bool in_json_read(struct cs_view text,
                  struct cs_buffer *out,
                  char out_reason[IN_JSON_REASON_BYTES])
{
    json_error_t error;
    if (utf8_is_utf16(text)) {
        return fail(out_reason, IN_JSON_UTF16);
    }
    text = utf8_skip_mark(text);
    bool is_valid = parse(text, &REQUEST, 0, out, &error, out_reason);
    if (error.line != 0) {
        char place[48];
        (void)snprintf(place, sizeof place, "line %d, column %d: ", error.line,
                       error.column);
        explain(&error, place, out_reason);
    }
    return is_valid;
}

bool in_json_read_part(struct cs_view text,
                       struct cs_buffer *out,
                       uint32_t *out_line_index,
                       char out_reason[IN_JSON_REASON_BYTES])
{
    json_error_t error;
    bool is_valid = parse(text, &PART, 0, out, &error, out_reason);
    if (error.line != 0 && json_error_code(&error) == json_error_numeric_overflow) {
        // Other stores export unsigned 64-bit integers, such as Consul's flags.
        is_valid = parse(text, &PART, JSON_DECODE_INT_AS_REAL, out, &error, out_reason);
    }
    *out_line_index = error.line > 0 ? (uint32_t)error.line - 1 : 0;
    if (error.line != 0) {
        // The parser quotes the text there, which may be a secret, and the message ends up in logs.
        char *quotation = strstr(error.text, " near '");
        if (quotation != nullptr) {
            *quotation = '\0';
        }
        explain(&error, "", out_reason);
    }
    return is_valid;
}

json_t *in_json_load(struct cs_view text)
{
    char reason[IN_JSON_REASON_BYTES];
    json_error_t error;
    return load(text, &REPORT, 0, &error, reason);
}

bool in_json_is_object(struct cs_view text)
{
    json_t *value = in_json_load(text);
    bool is_object = json_is_object(value);
    json_decref(value);
    return is_object;
}

struct cs_view in_json_view(const json_t *value)
{
    return json_is_string(value)
               ? view_of(json_string_value(value), json_string_length(value))
               : view_of_text("");
}

bool in_json_is_text(const json_t *value)
{
    return value == nullptr || json_is_null(value) || json_is_string(value);
}
