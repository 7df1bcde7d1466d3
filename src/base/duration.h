/*
 * duration.h - parses a duration: one or more numbers, each with a unit, such as "500ms", "1.5s",
 * "1h30m" or "7d". This is Go's syntax without a sign, and with days of 24 hours. Flags, settings
 * and HTTP parameters all use it; src/front/ui/format.js has the same for the web page.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_DURATION_H
#define CONSENS_BASE_DURATION_H

#include "base/bytes.h"

#include <stdint.h>

/*
 * Takes the units ms, s, m, h and d. It rounds up, so only zero gives 0. False: `text` is malformed
 * or longer than DECIMAL_TEXT_BYTES_MAX, or its nanoseconds overflow (584 years).
 */
bool duration_parse_ms(struct cs_view text, uint64_t *out_ms);

/* For etcd's flags. As Go does, it also takes us and ns, and any length, and rounds down. */
bool duration_parse_ns(struct cs_view text, uint64_t *out_ns);

/* Appends a text such as "1h30m", which duration_parse_ms() takes. 0 appends nothing. */
void duration_append(struct cs_buffer *out, uint64_t duration_ms);

#endif
