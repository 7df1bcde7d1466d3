/*
 * size.h - parses a size: a whole number of bytes, or a number with the unit K, M, G or T, such as
 * "64M" or "1.5G". Each unit is a power of 1024, in upper or lower case, and also with i, B or iB
 * after it: "2G", "2Gi", "2GiB" and "2gb" are the same. "500m" is refused, because it means 500 MiB
 * to Docker and half a byte to Kubernetes.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_SIZE_H
#define CONSENS_BASE_SIZE_H

#include "base/bytes.h"

#include <stdint.h>

/* Rounds up. False: `text` is malformed or longer than DECIMAL_TEXT_BYTES_MAX, or overflows. */
bool size_parse_bytes(struct cs_view text, uint64_t *out_bytes);

#endif
