#include "base/text.h"

#include "base/check.h"
#include "base/hex.h"

#include <stdarg.h>
#include <stdckdint.h>
#include <stdio.h>

enum { SHOWN_CHARACTERS = 40, U64_DIGITS = 20 };

bool text_equals_any_case(struct cs_view text, const char *word)
{
    return text.bytes == strlen(word) && text_starts_any_case(text, word);
}

static char lower(char character)
{
    return character >= 'A' && character <= 'Z' ? (char)(character + ('a' - 'A'))
                                                : character;
}

bool text_starts_any_case(struct cs_view text, const char *word)
{
    size_t i = 0;
    for (; word[i] != '\0'; i++) {
        if (i == text.bytes || lower((char)text.data[i]) != lower(word[i])) {
            return false;
        }
    }
    return true;
}

bool text_take_prefix(struct cs_view *text, const char *prefix)
{
    if (!text_starts_any_case(*text, prefix)) {
        return false;
    }
    *text = view_of(text->data + strlen(prefix), text->bytes - strlen(prefix));
    return true;
}

/* Checks that a name or address from outside can be printed as one word, without escaping. */
bool text_is_graphic(struct cs_view text, const char *excluded)
{
    for (size_t i = 0; i < text.bytes; i++) {
        uint8_t byte = text.data[i];
        if (byte <= ' ' || byte > '~' || strchr(excluded, byte) != nullptr) {
            return false;
        }
    }
    return true;
}

static bool is_blank(int byte)
{
    return byte == ' ' || byte == '\t';
}

static inline struct cs_view trim(struct cs_view text, bool (*is_space)(int byte))
{
    while (text.bytes > 0 && is_space(text.data[0])) {
        text = view_of(text.data + 1, text.bytes - 1);
    }
    while (text.bytes > 0 && is_space(text.data[text.bytes - 1])) {
        text.bytes--;
    }
    return text;
}

struct cs_view text_trim(struct cs_view text)
{
    return trim(text, is_blank);
}

struct cs_view text_trim_whitespace(struct cs_view text)
{
    return trim(text, text_is_whitespace);
}

bool text_take_part(struct cs_view *rest, char separator, struct cs_view *out_part)
{
    if (rest->bytes == 0) {
        return false;
    }
    const uint8_t *end = memchr(rest->data, separator, rest->bytes);
    if (end == nullptr) {
        *out_part = *rest;
        *rest = view_of(rest->data + rest->bytes, 0);
        return true;
    }
    size_t part_bytes = (size_t)(end - rest->data);
    *out_part = view_of(rest->data, part_bytes);
    *rest = view_of(end + 1, rest->bytes - part_bytes - 1);
    return true;
}

bool text_has_option(struct cs_view query, const char *name)
{
    struct cs_view part = {};
    struct cs_view word = {};
    while (text_take_part(&query, '&', &part)) {
        if (text_take_part(&part, '=', &word) && view_is_text(word, name)) {
            return true;
        }
    }
    return false;
}

bool text_parse_u64(struct cs_view text, uint64_t *out_value)
{
    uint64_t value = 0;
    for (size_t i = 0; i < text.bytes; i++) {
        if (text.data[i] < '0' || text.data[i] > '9' || ckd_mul(&value, value, 10) ||
            ckd_add(&value, value, text.data[i] - '0')) {
            return false;
        }
    }
    *out_value = value;
    return text.bytes > 0;
}

bool text_decode_percent(struct cs_view text,
                         uint8_t *out,
                         size_t capacity_bytes,
                         size_t *out_bytes)
{
    size_t bytes = 0;
    for (size_t i = 0; i < text.bytes; i++) {
        uint8_t byte = text.data[i];
        if (byte == '%') {
            int high = text.bytes - i > 2 ? hex_digit_value(text.data[i + 1]) : -1;
            int low = text.bytes - i > 2 ? hex_digit_value(text.data[i + 2]) : -1;
            if (high < 0 || low < 0) {
                return false;
            }
            byte = (uint8_t)(high * 16 + low);
            i += 2;
        }
        if (bytes < capacity_bytes) {
            out[bytes] = byte;
        }
        bytes++;
    }
    *out_bytes = bytes;
    return true;
}

void text_append_u64(struct cs_buffer *out, uint64_t value)
{
    char digits[U64_DIGITS];
    size_t at = sizeof(digits);
    do {
        at--;
        digits[at] = (char)('0' + value % 10);
        value /= 10;
    } while (value > 0);
    buffer_append(out, digits + at, sizeof(digits) - at);
}

/* Untrusted text must not bring control characters into a log or a terminal. */
void text_copy_printable(struct cs_view text, char *out, size_t capacity_bytes)
{
    size_t i = 0;
    for (; i < text.bytes && i + 1 < capacity_bytes; i++) {
        out[i] = (char)(text.data[i] >= ' ' && text.data[i] <= '~' ? text.data[i] : '?');
    }
    out[i] = '\0';
}

void text_show(struct cs_view text, char out[TEXT_SHOWN_BYTES])
{
    text_copy_printable(text, out, SHOWN_CHARACTERS + 1);
    if (text.bytes > SHOWN_CHARACTERS) {
        memcpy(out + SHOWN_CHARACTERS, "...", sizeof "...");
    }
}

size_t text_end_prefix(uint8_t *prefix, size_t bytes)
{
    while (bytes > 0 && ++prefix[bytes - 1] == 0) {
        bytes--; // the byte has wrapped around, so the one before it takes the carry
    }
    return bytes;
}

void text_format(struct cs_buffer *out, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    const int bytes = vsnprintf(nullptr, 0, format, arguments);
    va_end(arguments);
    CHECK(bytes >= 0);
    char *end = (char *)buffer_reserve(out, (size_t)bytes + 1);
    va_start(arguments, format);
    out->bytes += (size_t)vsnprintf(end, (size_t)bytes + 1, format, arguments);
    va_end(arguments);
}
