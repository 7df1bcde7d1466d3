/*
 * json.c - jansson parses one object into a tree, which the descriptors then copy into a message.
 * The depth and the number of parts are checked first, because both steps recurse, and the tree
 * takes up to 80 times the text's size. Only the field types of etcd.proto are implemented.
 */
#include "etcd/proto/json.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/text.h"
#include "etcd/proto/number.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>

enum {
    DEPTH_MAX = 3 * LIMIT_ETCD_TXN_DEPTH + 8, // a nested txn takes three levels
    // Brackets and commas. A condition has 10 with all its fields, and an operation 15.
    PARTS_MAX = 32 * LIMIT_GUARDED_PARTS,
};

union value { // of one field, or of one element of a repeated field
    protobuf_c_boolean flag;
    int number; // of an enum
    int64_t signed_number;
    uint64_t unsigned_number;
    ProtobufCBinaryData bytes;
    char *text;
    ProtobufCMessage *message;
};

// The size of one value of the field in protobuf-c's struct.
static size_t bytes_of(const ProtobufCFieldDescriptor *field)
{
    ProtobufCType type = field->type;
    if (type == PROTOBUF_C_TYPE_BOOL || type == PROTOBUF_C_TYPE_ENUM) {
        return sizeof(int);
    }
    if (type == PROTOBUF_C_TYPE_UINT32) { // only in responses
        return sizeof(uint32_t);
    }
    if (type == PROTOBUF_C_TYPE_INT64 || type == PROTOBUF_C_TYPE_UINT64) {
        return sizeof(int64_t);
    }
    if (type == PROTOBUF_C_TYPE_BYTES) {
        return sizeof(ProtobufCBinaryData);
    }
    CHECK(type == PROTOBUF_C_TYPE_STRING || type == PROTOBUF_C_TYPE_MESSAGE);
    return sizeof(void *);
}

static bool is_in_oneof(const ProtobufCFieldDescriptor *field)
{
    return (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0;
}

/* ---- input ------------------------------------------------------------------------- */

struct reader {
    struct arena *arena;
    struct error *error;
};

static bool expect(const struct reader *reader,
                   const ProtobufCFieldDescriptor *field,
                   const char *what)
{
    return error_set(reader->error, "the field \"%s\" must be %s", field->name, what);
}

static struct cs_view text_of(const json_t *string)
{
    return view_of(json_string_value(string), json_string_length(string));
}

// True for a number that quote_numbers() has turned into a string, to keep it from being rounded.
static bool is_quoted_number(const json_t *from)
{
    return json_string_length(from) > 0 && json_string_value(from)[0] == '\0';
}

// True for a string without a zero byte, which would cut a C string short.
static bool is_text(const json_t *from)
{
    return json_is_string(from) &&
           strlen(json_string_value(from)) == json_string_length(from);
}

static enum number_form read_number(const json_t *from, struct number *out)
{
    if (json_is_integer(from)) {
        json_int_t number = json_integer_value(from);
        *out = (struct number){number < 0,
                               number < 0 ? 0 - (uint64_t)number : (uint64_t)number};
        return NUMBER_EXACT;
    }
    struct cs_view text = text_of(from);
    return number_parse(
        is_quoted_number(from) ? view_of(text.data + 1, text.bytes - 1) : text, out);
}

// A signed type has one more negative number than `max`.
static bool fits_signed(struct number number, uint64_t max)
{
    return number.magnitude <= max + (number.is_negative ? 1 : 0);
}

static bool read_integer(const struct reader *reader,
                         const ProtobufCFieldDescriptor *field,
                         const json_t *from,
                         uint64_t *out)
{
    struct number number;
    enum number_form form = read_number(from, &number);
    if (form == NUMBER_ROUNDED) {
        return expect(reader, field,
                      "written with digits only, best as a string: a number of this size "
                      "with a point or an exponent may have been rounded");
    }
    *out = number.is_negative ? 0 - number.magnitude : number.magnitude;
    bool fits = field->type == PROTOBUF_C_TYPE_INT64 ? fits_signed(number, INT64_MAX)
                                                     : !number.is_negative;
    return (form == NUMBER_EXACT && fits) ||
           expect(reader, field, "an integer of 64 bits");
}

// As on the wire, a number need not have a name.
static bool read_enum(const json_t *from, const ProtobufCEnumDescriptor *type, int *out)
{
    if (is_text(from)) {
        const ProtobufCEnumValue *named =
            protobuf_c_enum_descriptor_get_value_by_name(type, json_string_value(from));
        *out = named != nullptr ? named->value : 0;
        return named != nullptr;
    }
    struct number number;
    if (read_number(from, &number) != NUMBER_EXACT || !fits_signed(number, INT32_MAX)) {
        return false;
    }
    *out = (int)(number.is_negative ? -(int64_t)number.magnitude
                                    : (int64_t)number.magnitude);
    return true;
}

// Also accepts the URL-safe alphabet. Go's decoder skips line breaks, which tools such as `base64`
// insert.
static bool read_base64(const json_t *from, struct arena *arena, ProtobufCBinaryData *out)
{
    struct cs_view text = text_of(from);
    struct cs_buffer decoded = {};
    uint8_t *digits = arena_copy(arena, text);
    size_t count = 0;
    for (size_t i = 0; i < text.bytes; i++) {
        uint8_t digit = text.data[i];
        digits[count] = digit == '-' ? '+' : digit == '_' ? '/' : digit;
        count += digit != '\r' && digit != '\n' ? 1 : 0;
    }
    bool is_valid = json_decode_base64(view_of(digits, count), &decoded);
    store_view(digits, view_of_buffer(&decoded));
    *out = (ProtobufCBinaryData){.len = decoded.bytes, .data = digits};
    buffer_fini(&decoded);
    return is_valid;
}

// Like etcd's gateway, this takes base64 or an array of numbers.
static bool read_bytes(const json_t *from, struct arena *arena, ProtobufCBinaryData *out)
{
    if (!json_is_array(from)) {
        return json_is_string(from) && read_base64(from, arena, out);
    }
    out->len = json_array_size(from);
    out->data = arena_alloc(arena, out->len + 1);
    for (size_t i = 0; i < out->len; i++) {
        const json_t *element = json_array_get(from, i);
        json_int_t byte = json_is_integer(element) ? json_integer_value(element) : -1;
        if (byte < 0 || byte > UINT8_MAX) {
            return false;
        }
        out->data[i] = (uint8_t)byte;
    }
    return true;
}

static bool is_camel_case_of(const char *given, const char *name)
{
    for (; *name != '\0'; name++, given++) {
        int expected = *name == '_' ? *++name - 'a' + 'A' : *name;
        if (*given != expected) {
            return false;
        }
    }
    return *given == '\0';
}

// Like etcd's gateway, this takes both spellings, as in range_end and rangeEnd.
static const ProtobufCFieldDescriptor *find_field(const ProtobufCMessageDescriptor *type,
                                                  const char *name)
{
    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        if (strcmp(name, field->name) == 0 || is_camel_case_of(name, field->name)) {
            return field;
        }
    }
    return nullptr;
}

// DEPTH_MAX ends the recursion. NOLINTBEGIN(misc-no-recursion)
static bool read_fields(const struct reader *reader, json_t *from, ProtobufCMessage *out);

static bool read_value(const struct reader *reader,
                       const ProtobufCFieldDescriptor *field,
                       json_t *from,
                       union value *out)
{
    ProtobufCType type = field->type;
    if (type == PROTOBUF_C_TYPE_BOOL) {
        out->flag = json_is_true(from);
        return json_is_boolean(from) || expect(reader, field, "true or false");
    }
    if (type == PROTOBUF_C_TYPE_ENUM) {
        return read_enum(from, field->descriptor, &out->number) ||
               expect(reader, field, "one of its names, in upper case, or a number");
    }
    if (type == PROTOBUF_C_TYPE_BYTES) {
        return read_bytes(from, reader->arena, &out->bytes) ||
               expect(reader, field, "a string in base64");
    }
    if (type == PROTOBUF_C_TYPE_STRING) {
        out->text = (char *)arena_copy(reader->arena, text_of(from));
        return is_text(from) || expect(reader, field, "a string without zero bytes");
    }
    if (type == PROTOBUF_C_TYPE_MESSAGE) {
        out->message = message_new(field->descriptor, reader->arena);
        return json_is_object(from) ? read_fields(reader, from, out->message)
                                    : expect(reader, field, "an object");
    }
    return read_integer(reader, field, from, &out->unsigned_number);
}

static bool read_into(const struct reader *reader,
                      const ProtobufCFieldDescriptor *field,
                      json_t *from,
                      uint8_t *to)
{
    union value value = {};
    bool is_valid = read_value(reader, field, from, &value);
    memcpy(to, &value, bytes_of(field));
    return is_valid;
}

static bool read_field(const struct reader *reader,
                       const ProtobufCFieldDescriptor *field,
                       json_t *from,
                       uint8_t *message)
{
    if (is_in_oneof(field)) {
        memcpy(message + field->quantifier_offset, &field->id, sizeof field->id);
    }
    if (field->label != PROTOBUF_C_LABEL_REPEATED) {
        return read_into(reader, field, from, message + field->offset);
    }
    size_t count = json_array_size(from);
    uint8_t *elements = arena_alloc(reader->arena, count * bytes_of(field));
    memcpy(message + field->quantifier_offset, &count, sizeof count);
    memcpy(message + field->offset, (const void *)&elements, sizeof elements);
    bool is_valid = json_is_array(from) || expect(reader, field, "an array");
    for (size_t i = 0; i < count && is_valid; i++) {
        is_valid = read_into(reader, field, json_array_get(from, i),
                             elements + i * bytes_of(field));
    }
    return is_valid;
}

// Ignores unknown fields and nulls, as etcd's gateway does.
static bool read_fields(const struct reader *reader, json_t *from, ProtobufCMessage *out)
{
    bool is_valid = true;
    for (void *at = json_object_iter(from); at != nullptr && is_valid;
         at = json_object_iter_next(from, at)) {
        const ProtobufCFieldDescriptor *field =
            find_field(out->descriptor, json_object_iter_key(at));
        json_t *value = json_object_iter_value(at);
        is_valid = field == nullptr || json_is_null(value) ||
                   read_field(reader, field, value, (uint8_t *)out);
    }
    return is_valid;
}

// NOLINTEND(misc-no-recursion)

bool json_has_message(struct cs_view text)
{
    return text_trim_whitespace(text).bytes > 0;
}

// The offset after the string whose first byte is at `at`.
static size_t skip_string(struct cs_view text, size_t at)
{
    while (at < text.bytes && text.data[at] != '"') {
        at += text.data[at] == '\\' ? 2 : 1;
    }
    return at + 1;
}

static bool is_part_of_number(uint8_t byte)
{
    return (byte >= '0' && byte <= '9') || byte == '-' || byte == '+' || byte == '.' ||
           byte == 'e' || byte == 'E';
}

/*
 * jansson rounds fractions, and refuses integers from 2^63 on. Such a number therefore becomes a
 * string that begins with a zero byte, which no other type accepts. Otherwise `out` stays empty.
 */
static void quote_numbers(struct cs_view text, struct cs_buffer *out)
{
    size_t copied = 0;
    for (size_t at = 0; at < text.bytes;) {
        size_t end = at;
        while (end < text.bytes && is_part_of_number(text.data[end])) {
            end++;
        }
        if (end == at) {
            end = text.data[at] == '"' ? skip_string(text, at + 1) : at + 1;
        } else if (number_is_unusual(view_of(text.data + at, end - at))) {
            buffer_append(out, text.data + copied, at - copied);
            text_append(out, "\"\\u0000");
            buffer_append(out, text.data + at, end - at);
            text_append(out, "\"");
            copied = end;
        }
        at = end;
    }
    if (copied > 0) {
        buffer_append(out, text.data + copied, text.bytes - copied);
    }
}

static json_t *parse(struct cs_view text, struct error *out_error)
{
    struct json_shape shape = json_measure(text);
    json_error_t error;
    if (shape.depth > DEPTH_MAX || shape.brackets + shape.commas > PARTS_MAX) {
        (void)error_set(out_error, "the JSON has more than %d levels or %d parts",
                        DEPTH_MAX, PARTS_MAX);
        return nullptr;
    }
    struct cs_buffer quoted = {};
    quote_numbers(text, &quoted);
    const bool is_quoted = quoted.bytes > 0;
    text = is_quoted ? view_of_buffer(&quoted) : text;
    json_t *tree = json_loadb((const char *)text.data, text.bytes,
                              JSON_DECODE_ANY | JSON_ALLOW_NUL, &error);
    buffer_fini(&quoted);
    if (json_is_object(tree) || json_is_null(tree)) {
        return tree;
    }
    // jansson's text quotes the input, which may hold a password.
    if (tree == nullptr && is_quoted) {
        (void)error_set(out_error, "the JSON is malformed"); // the position has shifted
    } else if (tree == nullptr) {
        (void)error_set(out_error, "the JSON is malformed at byte %d", error.position);
    } else {
        (void)error_set(out_error, "a request must be a JSON object");
    }
    json_decref(tree);
    return nullptr;
}

ProtobufCMessage *json_take_message(const ProtobufCMessageDescriptor *type,
                                    struct cs_view *text,
                                    struct arena *arena,
                                    struct error *out_error)
{
    const struct reader reader = {.arena = arena, .error = out_error};
    ProtobufCMessage *message = message_new(type, arena);
    if (!json_has_message(*text)) {
        return message;
    }
    struct cs_view first = view_of(text->data, json_first_bytes(*text));
    *text = view_of(text->data + first.bytes, text->bytes - first.bytes);
    json_t *tree = parse(first, out_error);
    bool is_valid = tree != nullptr && read_fields(&reader, tree, message);
    json_decref(tree);
    return is_valid ? message : nullptr;
}

/* ---- output ------------------------------------------------------------------------ */

static union value load(const ProtobufCFieldDescriptor *field, const uint8_t *from)
{
    union value value;
    memset(&value, 0, sizeof value);
    memcpy(&value, from, bytes_of(field));
    return value;
}

// The output omits zero and empty fields, as etcd's does, except the chosen field of a oneof.
static bool is_set(const ProtobufCFieldDescriptor *field, const uint8_t *message)
{
    union value value = load(field, message + field->offset);
    if (is_in_oneof(field)) {
        return memcmp(message + field->quantifier_offset, &field->id, sizeof field->id) ==
               0;
    }
    if (field->type == PROTOBUF_C_TYPE_STRING) {
        return value.text != nullptr && value.text[0] != '\0';
    }
    return field->type == PROTOBUF_C_TYPE_BYTES ? value.bytes.len > 0
                                                : value.unsigned_number != 0;
}

static void put_enum(struct json *json,
                     const char *name,
                     const ProtobufCEnumDescriptor *type,
                     int number)
{
    const ProtobufCEnumValue *named = protobuf_c_enum_descriptor_get_value(type, number);
    if (named != nullptr) {
        json_put_text(json, name, named->name);
    } else {
        json_put_i64(json, name, number);
    }
}

// A response is nested as deeply as its request. NOLINTBEGIN(misc-no-recursion)
// Protobuf's JSON has integers of 64 bits as strings, because a double would round them.
static void put_value(struct json *json,
                      const char *name,
                      const ProtobufCFieldDescriptor *field,
                      const uint8_t *from)
{
    union value value = load(field, from);
    ProtobufCType type = field->type;
    char digits[24];
    if (type == PROTOBUF_C_TYPE_BOOL) {
        json_put_bool(json, name, value.flag != 0);
    } else if (type == PROTOBUF_C_TYPE_ENUM) {
        put_enum(json, name, field->descriptor, value.number);
    } else if (type == PROTOBUF_C_TYPE_BYTES) {
        json_put_base64(json, name, message_view(value.bytes));
    } else if (type == PROTOBUF_C_TYPE_STRING) {
        json_put_string(json, name, view_of_text(value.text));
    } else if (type == PROTOBUF_C_TYPE_MESSAGE) {
        json_put_message(json, name, value.message);
    } else if (type == PROTOBUF_C_TYPE_UINT32) {
        json_put_u64(json, name, (uint32_t)value.number);
    } else if (type == PROTOBUF_C_TYPE_INT64) {
        (void)snprintf(digits, sizeof digits, "\"%" PRId64 "\"", value.signed_number);
        json_put_raw(json, name, view_of_text(digits));
    } else {
        (void)snprintf(digits, sizeof digits, "\"%" PRIu64 "\"", value.unsigned_number);
        json_put_raw(json, name, view_of_text(digits));
    }
}

static void put_repeated(struct json *json,
                         const ProtobufCFieldDescriptor *field,
                         const uint8_t *message)
{
    size_t count = 0;
    const uint8_t *elements = nullptr;
    memcpy(&count, message + field->quantifier_offset, sizeof count);
    memcpy((void *)&elements, message + field->offset, sizeof elements);
    if (count == 0) {
        return;
    }
    json_open_array(json, field->name);
    for (size_t i = 0; i < count; i++) {
        put_value(json, nullptr, field, elements + i * bytes_of(field));
    }
    json_close_array(json);
}

void json_put_message(struct json *json,
                      const char *name,
                      const ProtobufCMessage *message)
{
    const uint8_t *bytes = (const uint8_t *)message;
    json_open_object(json, name);
    for (unsigned i = 0; message != nullptr && i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            put_repeated(json, field, bytes);
        } else if (is_set(field, bytes)) {
            put_value(json, field->name, field, bytes + field->offset);
        }
    }
    json_close_object(json);
}

// NOLINTEND(misc-no-recursion)
