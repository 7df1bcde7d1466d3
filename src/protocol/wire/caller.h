/*
 * caller.h - the caller that an HTTP worker puts before a request on CLIENT_INNER_ENDPOINT.
 *
 *   0xc1, kind, length, credential, length, address      kind and lengths are one byte each
 *
 * If the top bit of `kind` is set, an undo step of one byte and its id of eight follow. If the next
 * bit is set, a struct scan_step follows as it lies in memory: the bytes never leave the process.
 * If the third is set, the source follows in four bytes. The fourth is `is_sequel`.
 *
 * No msgpack value begins with 0xc1, so every other port rejects such a message as malformed.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_CALLER_H
#define CONSENS_PROTOCOL_WIRE_CALLER_H

#include "protocol/api/access.h"

/* Appends nothing for an empty caller. Fields are cut at 255 bytes, beyond any valid one. */
void caller_pack(struct cs_buffer *out, const struct caller *caller);

/*
 * Removes the caller from the front of the message; its views point into that. Without a valid
 * one, the message stays and the caller is empty.
 */
struct caller caller_take(struct cs_view *message);

#endif
