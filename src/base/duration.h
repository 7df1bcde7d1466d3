/*
 * duration.h - parses a duration: digits and a unit, such as "500ms", "5s", "1m", "1h" or "7d".
 * Flags, settings and HTTP parameters all use this form.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_DURATION_H
#define CONSENS_BASE_DURATION_H

#include "base/bytes.h"

#include <stdbool.h>
#include <stdint.h>

/* Returns false if `text` is malformed or the result overflows. */
bool duration_parse_ms(struct cs_view text, uint64_t *out_ms);

#endif
