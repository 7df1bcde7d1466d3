/*
 * hex.h - bytes as hexadecimal digits.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_HEX_H
#define CONSENS_BASE_HEX_H

#include "base/bytes.h"

/* The value of a digit in either case, or -1. */
int hex_digit_value(uint8_t digit);
/* Writes two lowercase digits for each byte, and a NUL. */
void hex_encode(struct cs_view bytes, char *out_text);
/* False unless the text is exactly 2 * `bytes` digits. */
bool hex_decode(struct cs_view text, uint8_t *out, size_t bytes);

#endif
