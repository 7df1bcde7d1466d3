/*
 * utf8.h - validates UTF-8 in arbitrary bytes, and recognizes how Windows saves a text.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_UTF8_H
#define CONSENS_BASE_UTF8_H

#include "base/bytes.h"

/* The length of the first character; 0 if the input is empty or malformed (RFC 3629). */
size_t utf8_character_bytes(struct cs_view bytes);

enum { UTF8_HEAD_BYTES = 4 }; // the next two functions read no more

/*
 * True if a text that should be UTF-8 is UTF-16, as Windows PowerShell's > writes it: it begins
 * with that byte-order mark, or with two ASCII characters that have a zero byte each.
 */
bool utf8_is_utf16(struct cs_view text);
/* The text without the byte-order mark of UTF-8, which some editors write. */
struct cs_view utf8_skip_mark(struct cs_view text);

#endif
