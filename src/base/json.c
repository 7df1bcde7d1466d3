#include "base/json.h"

#include "base/escape.h"
#include "base/utf8.h"

#include <stdio.h>

enum {
    U64_DIGITS = 20,
    ESCAPE_BYTES = 6, // the longest form of a character
    PIECE_BYTES = 64, // of a string, for which room is reserved at once
    PLAIN_BYTES = 16, // of a piece, which are copied at once if none needs an escape
};

static const char BASE64[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

static void append(struct json *json, const char *text)
{
    buffer_append(json->out, text, strlen(text));
}

/* `name_end` closes the name, and may add a suffix to it. */
static void begin_member(struct json *json, const char *name, const char *name_end)
{
    if (json->needs_comma) {
        append(json, ",");
    }
    if (name != nullptr) {
        append(json, "\"");
        append(json, name);
        append(json, name_end);
    }
    json->needs_comma = true;
    json->value_count++;
}

void json_put_raw(struct json *json, const char *name, struct cs_view value)
{
    begin_member(json, name, "\":");
    buffer_append(json->out, value.data, value.bytes);
}

/* ---- objects and arrays ---------------------------------------------------------------- */

void json_open_object(struct json *json, const char *name)
{
    json_put_raw(json, name, view_of_text("{"));
    json->needs_comma = false;
}

void json_close_object(struct json *json)
{
    append(json, "}");
    json->needs_comma = true;
}

void json_open_array(struct json *json, const char *name)
{
    json_put_raw(json, name, view_of_text("["));
    json->needs_comma = false;
}

void json_close_array(struct json *json)
{
    append(json, "]");
    json->needs_comma = true;
}

struct json json_open_line(struct cs_buffer *out)
{
    struct json json = json_over(out);
    json_open_object(&json, nullptr);
    return json;
}

void json_close_line(struct json *json)
{
    append(json, "}\n");
    json->needs_comma = false;
}

bool json_print_line(struct json *json)
{
    json_close_line(json);
    struct cs_buffer *line = json->out;
    bool is_written = fwrite(line->data, 1, line->bytes, stdout) == line->bytes;
    buffer_fini(line);
    return fflush(stdout) == 0 && is_written;
}

/* ---- literals and numbers -------------------------------------------------------------- */

void json_put_null(struct json *json, const char *name)
{
    json_put_raw(json, name, view_of_text("null"));
}

void json_put_bool(struct json *json, const char *name, bool value)
{
    json_put_raw(json, name, view_of_text(value ? "true" : "false"));
}

void json_put_u64(struct json *json, const char *name, uint64_t number)
{
    char digits[U64_DIGITS];
    size_t at = sizeof digits;
    do {
        digits[--at] = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    json_put_raw(json, name, view_of(digits + at, sizeof digits - at));
}

void json_put_i64(struct json *json, const char *name, int64_t number)
{
    char text[24];
    (void)snprintf(text, sizeof text, "%lld", (long long)number);
    json_put_raw(json, name, view_of_text(text));
}

void json_put_u64_or_null(struct json *json,
                          const char *name,
                          bool is_known,
                          uint64_t number)
{
    if (is_known) {
        json_put_u64(json, name, number);
    } else {
        json_put_null(json, name);
    }
}

/* ---- strings --------------------------------------------------------------------------- */

/* Stores the first character of a text that is not empty, and returns its length there. */
static inline size_t store_character(uint8_t **to, struct cs_view text)
{
    static const char HEX[] = "0123456789abcdef";
    uint32_t code = text.data[0];
    size_t bytes = code < 0x80 ? 1 : utf8_character_bytes(text);
    if (code == '"' || code == '\\') {
        *(*to)++ = '\\';
    }
    if (code >= ' ' && code < 0x7f) {
        *(*to)++ = (uint8_t)code;
        return 1;
    }
    if (bytes > 1 && escape_safe_bytes(view_of(text.data, bytes)) > 0) {
        *to = (uint8_t *)memcpy(*to, text.data, bytes) + bytes;
        return bytes;
    }
    // A character that a terminal must not see has at most three bytes.
    code = bytes <= 1 ? code : code & 0x1fU;
    for (size_t i = 1; i < bytes; i++) {
        code = code << 6 | (text.data[i] & 0x3fU);
    }
    uint8_t *escape = memcpy(*to, "\\u", 2);
    for (size_t i = 0; i < 4; i++) {
        escape[2 + i] = (uint8_t)HEX[code >> 4 * (3 - i) & 15];
    }
    *to += ESCAPE_BYTES;
    return bytes > 0 ? bytes : 1;
}

/* True if all PLAIN_BYTES stand for themselves. Without a branch, the loop is vectorized. */
static bool are_plain(const uint8_t *bytes)
{
    uint8_t is_special = 0;
    for (size_t i = 0; i < PLAIN_BYTES; i++) {
        const uint8_t byte = bytes[i];
        is_special |= (byte < ' ') | (byte >= 0x7f) | (byte == '"') | (byte == '\\');
    }
    return is_special == 0;
}

void json_put_string(struct json *json, const char *name, struct cs_view text)
{
    json_put_raw(json, name, view_of_text("\""));
    for (size_t at = 0; at < text.bytes;) {
        size_t bytes = text.bytes - at < PIECE_BYTES ? text.bytes - at : PIECE_BYTES;
        uint8_t *to = buffer_reserve(json->out, bytes * ESCAPE_BYTES);
        const size_t end = at + bytes;
        for (; at + PLAIN_BYTES <= end && are_plain(text.data + at); at += PLAIN_BYTES) {
            to = (uint8_t *)memcpy(to, text.data + at, PLAIN_BYTES) + PLAIN_BYTES;
        }
        while (at < end) {
            at += store_character(&to, view_of(text.data + at, text.bytes - at));
        }
        json->out->bytes = (size_t)(to - json->out->data);
    }
    append(json, "\"");
}

void json_put_text(struct json *json, const char *name, const char *text)
{
    if (text != nullptr) {
        json_put_string(json, name, view_of_text(text));
    } else {
        json_put_null(json, name);
    }
}

/* ---- arbitrary bytes ------------------------------------------------------------------- */

static bool is_utf8(struct cs_view bytes)
{
    size_t at = 0;
    for (uint64_t word = 0; at + sizeof word <= bytes.bytes; at += sizeof word) {
        memcpy(&word, bytes.data + at, sizeof word);
        if ((word & 0x8080808080808080U) != 0) { // not ASCII
            break;
        }
    }
    for (size_t step = 1; step > 0 && at < bytes.bytes; at += step) {
        step = bytes.data[at] < 0x80
                   ? 1
                   : utf8_character_bytes(view_of(bytes.data + at, bytes.bytes - at));
    }
    return at == bytes.bytes;
}

static inline void encode_group(const uint8_t *from, uint8_t *to)
{
    const uint32_t bits = (uint32_t)from[0] << 16 | (uint32_t)from[1] << 8 | from[2];
    to[0] = (uint8_t)BASE64[bits >> 18];
    to[1] = (uint8_t)BASE64[bits >> 12 & 63];
    to[2] = (uint8_t)BASE64[bits >> 6 & 63];
    to[3] = (uint8_t)BASE64[bits & 63];
}

static void append_base64(struct json *json, struct cs_view bytes)
{
    append(json, "\"");
    uint8_t *to = buffer_extend(json->out, (bytes.bytes + 2) / 3 * 4);
    const size_t left = bytes.bytes % 3;
    for (size_t at = 0; at < bytes.bytes - left; at += 3, to += 4) {
        encode_group(bytes.data + at, to);
    }
    if (left > 0) {
        uint8_t last[3] = {};
        encode_group(memcpy(last, bytes.data + bytes.bytes - left, left), to);
        memset(to + 1 + left, '=', 3 - left);
    }
    append(json, "\"");
}

void json_put_base64(struct json *json, const char *name, struct cs_view bytes)
{
    begin_member(json, name, "\":");
    append_base64(json, bytes);
}

void json_put_bytes(struct json *json, const char *name, struct cs_view bytes)
{
    if (is_utf8(bytes)) {
        json_put_string(json, name, bytes);
        return;
    }
    json_open_object(json, name);
    json_put_base64(json, "base64", bytes);
    json_close_object(json);
}

void json_put_bytes_flat(struct json *json, const char *name, struct cs_view bytes)
{
    if (is_utf8(bytes)) {
        json_put_string(json, name, bytes);
        return;
    }
    begin_member(json, name, "_base64\":");
    append_base64(json, bytes);
}

bool json_decode_base64(struct cs_view digits, struct cs_buffer *out)
{
    uint32_t bits = 0;
    size_t count = digits.bytes;
    while (count > 0 && digits.bytes - count < 2 && digits.data[count - 1] == '=') {
        count--;
    }
    bool is_padded = count == digits.bytes || digits.bytes % 4 == 0;
    uint8_t values[UINT8_MAX + 1] = {}; // each plus 1; 0: not a digit
    for (uint8_t i = 0; i < 64; i++) {
        values[(uint8_t)BASE64[i]] = i + 1;
    }
    for (size_t i = 0; i < count; i++) {
        if (values[digits.data[i]] == 0) {
            return false;
        }
        bits = bits << 6 | (values[digits.data[i]] - 1U);
        if (i % 4 != 0) {
            *buffer_extend(out, 1) = (uint8_t)(bits >> (6 - 2 * (i % 4)));
        }
    }
    return is_padded && count % 4 != 1;
}

/* ---- the shape of a text --------------------------------------------------------------- */

/* Adds the first object or array to the shape, and returns the length up to its end. */
static size_t measure_first(struct cs_view text, struct json_shape *shape)
{
    bool is_in_string = false;
    size_t depth = 0;
    for (size_t i = 0; i < text.bytes; i++) {
        uint8_t byte = text.data[i];
        if (byte == '"') {
            is_in_string = !is_in_string;
        } else if (is_in_string) {
            i += byte == '\\' ? 1 : 0;
        } else if (byte == '[' || byte == '{') {
            shape->brackets++;
            depth++;
            shape->depth = depth > shape->depth ? depth : shape->depth;
        } else if (byte == ',') {
            shape->commas++;
        } else if ((byte == ']' || byte == '}') && depth > 0 && --depth == 0) {
            return i + 1;
        }
    }
    return text.bytes;
}

struct json_shape json_measure(struct cs_view text)
{
    struct json_shape shape = {};
    for (size_t at = 0; at < text.bytes;) {
        at += measure_first(view_of(text.data + at, text.bytes - at), &shape);
    }
    return shape;
}

size_t json_first_bytes(struct cs_view text)
{
    struct json_shape ignored = {};
    return measure_first(text, &ignored);
}
