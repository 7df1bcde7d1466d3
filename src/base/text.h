/*
 * text.h - parses untrusted text in views, and appends text to buffers.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_TEXT_H
#define CONSENS_BASE_TEXT_H

#include "base/bytes.h"

/* For strspn(). */
#define TEXT_ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

static inline bool text_begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static inline bool text_is_whitespace(int byte)
{
    return byte == ' ' || byte == '\t' || byte == '\r' || byte == '\n';
}

/* True if all bytes are printable ASCII other than the space and those in `excluded`. */
bool text_is_graphic(struct cs_view text, const char *excluded);

/* Ignore the case of ASCII letters, regardless of the locale. */
bool text_equals_any_case(struct cs_view text, const char *word);
bool text_starts_any_case(struct cs_view text, const char *word);
/* Removes a prefix, such as the scheme of a URL, in any case. False: the text lacks it. */
bool text_take_prefix(struct cs_view *text, const char *prefix);
/* Removes leading and trailing spaces and tabs. */
struct cs_view text_trim(struct cs_view text);
/* Also removes line ends. */
struct cs_view text_trim_whitespace(struct cs_view text);
/* Splits the part before the next `separator` off `rest`. False: `rest` was empty. */
bool text_take_part(struct cs_view *rest, char separator, struct cs_view *out_part);

/*
 * Turns a prefix into the first key after all keys that begin with it, and returns the length of
 * that key. 0: there is none, because all bytes are 0xff.
 */
size_t text_end_prefix(uint8_t *prefix, size_t bytes);

/* Whether a raw query has the option, with or without a value. */
bool text_has_option(struct cs_view query, const char *name);

/* Digits only, at least one, no overflow. */
bool text_parse_u64(struct cs_view text, uint64_t *out_value);

/*
 * Decodes %XX and nothing else, not even '+'. `out_bytes` is the full decoded length, even if it
 * exceeds capacity_bytes. False: an escape is malformed.
 */
bool text_decode_percent(struct cs_view text,
                         uint8_t *out,
                         size_t capacity_bytes,
                         size_t *out_bytes);

/* Inline, so that the length of a literal is computed at compile time. */
static inline void text_append(struct cs_buffer *out, const char *text)
{
    buffer_append(out, text, strlen(text));
}

void text_append_u64(struct cs_buffer *out, uint64_t value);
/* As printf(), at any length. It formats twice, so hot paths use the two above. */
void text_format(struct cs_buffer *out, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Copies as much as fits before a NUL, with '?' for all but printable ASCII. */
void text_copy_printable(struct cs_view text, char *out, size_t capacity_bytes);
/* The same for input that a message quotes: at most 40 characters, then an ellipsis. */
enum { TEXT_SHOWN_BYTES = 48 };
void text_show(struct cs_view text, char out[TEXT_SHOWN_BYTES]);

#endif
