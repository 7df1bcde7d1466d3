/*
 * auth_change.h - the value of auth_change, and the permissions in the result of auth_read.
 *
 *   change      98 action user role secret_kind secret type key end
 *   permission  type key end
 *
 * Fields that the action does not use are empty or 0, and are ignored.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_AUTH_CHANGE_H
#define CONSENS_PROTOCOL_WIRE_AUTH_CHANGE_H

#include "protocol/api/accounts.h"
#include "protocol/wire/reader.h"

/* No field may exceed LIMIT_KEY_BYTES. */
void auth_change_pack(struct cs_buffer *out, const struct auth_change *change);
/* False: it is malformed, and *out_change is all zero. The views point into `value`. */
bool auth_change_unpack(struct cs_view value, struct auth_change *out_change);

void permission_pack(struct cs_buffer *out, const struct permission *permission);
/* Sets reader->has_failed if there is none. */
struct permission permission_take(struct reader *reader);

#endif
