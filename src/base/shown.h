/*
 * shown.h - prints untrusted bytes so that a terminal takes them as text.
 *
 * Unsafe are control characters (up to U+001F, and U+007F to U+009F), Unicode's line separators
 * and bidirectional overrides, and bytes that are not UTF-8.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_SHOWN_H
#define CONSENS_BASE_SHOWN_H

#include "base/bytes.h"

/* The number of bytes before the first unsafe one. */
size_t shown_safe_bytes(struct cs_view bytes);

/* Appends one line as printf '%b' reads it: \n, \t, \\, and \xNN for other unsafe bytes. */
void shown_append(struct cs_buffer *out, struct cs_view bytes);

/* Appends several lines: line ends and tabs stay, other unsafe bytes become \xNN. */
void shown_append_lines(struct cs_buffer *out, struct cs_view bytes);

/* Replaces each unsafe byte by '?'. */
void shown_mask(void *data, size_t bytes);

#endif
