/*
 * password.h - the name and the password of an account, as a CREDENTIAL_PASSWORD and before a
 * message on the plain client port (config/docs/protocol.md).
 *
 *   credential   name, 0, password
 *   prefix       0xc1, 'U', credential, 0
 *
 * A name has at most LIMIT_USER_NAME_BYTES. A password is cut at PASSWORD_BYTES_MAX.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_PASSWORD_H
#define CONSENS_PROTOCOL_WIRE_PASSWORD_H

#include "protocol/api/access.h"
#include "protocol/api/login.h"

enum {
    // Of an HTTP login beyond the front's limit. It suffices only for a remembered password.
    PASSWORD_NO_WAIT_MS = 1,
    PASSWORD_MARK = 0xc1,
    PASSWORD_PREFIX_BYTES_MAX = PASSWORD_CREDENTIAL_BYTES_MAX + 3
};

/* These return the size; 0: the name is empty or too long, or either has a zero byte. */
size_t password_pack(struct cs_view name,
                     struct cs_view password,
                     uint8_t out[PASSWORD_CREDENTIAL_BYTES_MAX]);
size_t password_pack_prefix(struct cs_view name,
                            struct cs_view password,
                            uint8_t out[PASSWORD_PREFIX_BYTES_MAX]);

/* Removes a valid prefix from the message, and returns its credential; otherwise an empty view. */
struct cs_view password_take_prefix(struct cs_view *message);
/* Returns the name. Any bytes are accepted. */
struct cs_view password_unpack(struct cs_view credential, struct cs_view *out_password);

struct basic_credentials { // of HTTP
    bool is_valid;         // false: another scheme, or bad base64, at which the views end
    struct cs_view name;
    struct cs_view password;
};

/* Reads the value of an Authorization field. The views point into `storage`. */
struct basic_credentials password_read_basic(struct cs_view field,
                                             struct cs_buffer *storage);

#endif
