/*
 * user.h - a user (protocol/api/access.h) as the value of token_add, and as JSON.
 *
 *   value  a msgpack map; each field occurs at most once, and unknown fields are refused
 *            hash            32 bytes: the SHA-256 of the token's secret; required
 *            key             32 bytes: its CURVE public key; without it the token is HTTPS-only
 *            token, https_only  instead of those two; the node derives them, and logs no token
 *            read, write     arrays of prefixes, bin or str
 *            monitor, admin  booleans
 *            replace         boolean; it is never stored
 *            ttl_ms, quota_bytes  integers; 0: none
 *            delegate        boolean
 *            if_fingerprint  integer, only for token_set; it is never stored
 *          The log also has created and created_by, and a record expires, last_used and narrowed.
 *   JSON   the same without hash and key, and with the boolean https_only and the string token. A
 *          prefix that is not UTF-8 is {"base64": "..."}.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_USER_H
#define CONSENS_PROTOCOL_WIRE_USER_H

#include "base/error.h"
#include "base/json.h"
#include "protocol/api/access.h"

struct operation;

// A refused token_add has this in its message only if it would succeed without that name's user.
#define USER_REPLACEABLE "replace it (--from FILE --replace)"

#define USER_TTL_MS_MAX  ((uint64_t)3660 * 24 * 3600 * 1000) // ten years
#define USER_TIME_MS_MAX ((uint64_t)1 << 47)                 // in the year 6429

enum {
    USER_ORIGIN_BYTES = 128, // of created_by
    USER_VALUE_BYTES_MAX = 512 + LIMIT_USER_GRANTS * (3 + LIMIT_USER_PREFIX_BYTES),
    USER_USES_MAX = 256,
};

struct user_uses { // the value of token_use: the time, then an array of the users' ids
    uint64_t unix_ms;
    uint32_t count;
    uint64_t ids[USER_USES_MAX];
};

/* False: no user can have this name. */
bool user_check_name(struct cs_view name, struct error *out_error);
/* The same for the key of this operation of USER_OPS: token_confirm also takes USER_ALL_NAMES. */
bool user_check_key(uint32_t operation, struct cs_view key, struct error *out_error);

/* Appends the value of token_add. It has neither the name nor the id. */
void user_pack(struct cs_buffer *out, const struct user *user);
/* Appends the value of token_set, which has no digests; with token_text, that of a token_add. */
void user_pack_change(struct cs_buffer *out, const struct user *change);
/* Checks the key and the value of token_add. The user's views point into them; its id is 0. */
bool user_unpack(struct cs_view name,
                 struct cs_view value,
                 struct user *out_user,
                 struct error *out_error);
/* The same for token_set. `given` says what it changes. */
bool user_unpack_change(struct cs_view name,
                        struct cs_view value,
                        struct user *out_change,
                        struct error *out_error);
/* The same for any write of USER_OPS, as a client may send it. */
bool user_unpack_request(const struct operation *operation,
                         struct user *out_user,
                         struct error *out_error);
void user_pack_uses(struct cs_buffer *out, const struct user_uses *uses);
bool user_unpack_uses(struct cs_view value, struct user_uses *out_uses);
/* The cluster level that a logged token_add with this value implies. Only old logs are below it. */
uint32_t user_level(struct cs_view value);

/*
 * Reads the rights of a new user. The caller sets the digests. The prefixes point into `storage`,
 * which the caller frees, also after a failure.
 */
bool user_read_json(struct cs_view name,
                    struct cs_view text,
                    struct cs_buffer *storage,
                    struct user *out_user,
                    struct error *out_error);
/* The second step of user_read_json(): `packed` is the JSON as msgpack. */
bool user_take_rights(struct cs_view packed, struct user *user, struct error *out_error);
/* Appends an object with the name, the rights and any suspension, never the digests. */
void user_put_json(struct json *json, const struct user *user);
/* Adds those members to an open object. */
void user_put_terms(struct json *json, const struct user *user);

#endif
