/*
 * access.h - the caller of a request, and the users that the state holds.
 *
 * A front only records the caller's credential. The service finds the user and checks the rights.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_API_ACCESS_H
#define CONSENS_PROTOCOL_API_ACCESS_H

#include "base/bytes.h"
#include "base/limits.h"

#define USER_ROOT_NAME "root"
#define USER_ALL_NAMES "*" // for token_confirm

// The message of a 401. Only a caller that has proved the user's credential gets it.
#define USER_SUSPENDED                                                                   \
    "this user is suspended, because the cluster has gone back to earlier data. An "     \
    "administrator lets it in again with consens token confirm"

#define USER_EXPIRED                                                                     \
    "the token has expired, or this node's clock is wrong. An administrator or the "     \
    "token's parent extends it with consens token set --ttl, or adds a new one"

enum { CREDENTIAL_BYTES = 32 }; // of a SHA-256 hash, and of a CURVE key

enum credential_kind : uint32_t {
    CREDENTIAL_NONE = 0,
    CREDENTIAL_HASH, // the SHA-256 of a bearer token's secret
    CREDENTIAL_KEY,  // a CURVE public key, proven in the handshake
    CREDENTIAL_NAME, // the CN of a verified client certificate
    // a login token (protocol/api/login.h); empty: a token of an unknown form
    CREDENTIAL_LOGIN,
    // The same on a call or connection for which it was accepted before: it does not expire.
    CREDENTIAL_KEPT_LOGIN,
    CREDENTIAL_PASSWORD, // with the name of its account (protocol/wire/password.h)
    CREDENTIAL_KINDS,
};

enum undo_step : uint32_t { // engine/service/keys/lock_undo.h
    UNDO_NONE = 0,
    UNDO_NOTE, // on a write: it may have to be undone
    // These two replace the request's operation, which is `ready`, or `cancel` for no response.
    UNDO_KEEP,
    UNDO_NOW,
};

enum scan_flags {
    SCAN_OMITS_VALUES = 1, // a list has only the sizes of its larger values
    SCAN_HAS_BEGUN = 2,    // a compaction since the range's first page does not end it
    SCAN_WANTS_LAST = 4,   // a list that counts may skip all but its last `limit` keys
    SCAN_RETRIES = 8,      // the front repeats a refused page, so that is no refusal yet
};

// Of a large range of etcd's API, which takes many requests (engine/service/keys/revision_pins.h).
struct scan_step {
    uint64_t id;         // of the range; 0: none
    uint64_t revision;   // that it needs until its end
    uint64_t rest_bytes; // of its response, as far as that is unsent and known
    uint32_t page_bytes; // of a list; 0: LIMIT_LIST_BYTES
    uint32_t flags;      // enum scan_flags
};

struct caller {
    enum credential_kind kind;
    struct cs_view credential;
    struct cs_view address; // the remote IP address as text, for the audit log
    enum undo_step undo_step;
    uint32_t source; // the descriptor of the client's connection; 0: unknown
    bool is_sequel;  // a further step of a call of etcd's API, which may have written
    bool
        asks_name; // the value of a local operation is then the name of the verified user
    uint64_t undo_id; // names the call of etcd's API that the step belongs to
    struct scan_step scan;
};

/* Both credentials of a token. Its secret cannot be computed from them. */
struct token_digests {
    uint8_t hash[CREDENTIAL_BYTES];
    uint8_t key[CREDENTIAL_BYTES];
};

struct grant {
    struct cs_view prefix; // empty: all keys
    bool may_write;        // includes reading
};

enum user_term {     // the terms that a request gives and token_set changes
    USER_RIGHTS = 1, // the grants, monitor and admin
    USER_TTL = 2,
    USER_DELEGATE = 4,
    USER_QUOTA = 8,
};

struct account;

/* Times are Unix milliseconds. A child is named PARENT/NAME. */
struct user {    // views are borrowed
    uint64_t id; // never reused; 0: root, or not stored yet
    struct cs_view name;
    struct token_digests digests;
    bool is_https_only;   // digests.key is unused and zero
    bool is_monitor;      // may read the status, the members and the metrics
    bool is_admin;        // has every right
    bool is_suspended;    // after a loss of writes: its credentials are refused (U16)
    bool may_delegate;    // may manage its children (U19)
    bool was_narrowed;    // it has lost a right since it was added (U20)
    uint64_t ttl_ms;      // as it was last given; 0: no expiry of its own
    uint64_t expires_ms;  // 0: never; see user_expires_ms()
    uint64_t quota_bytes; // for it and its children; 0: none. A child has none.
    // The node that receives a token_add or token_set stamps it with these two:
    uint64_t created_ms;       // 0: unknown
    struct cs_view created_by; // USER@ADDRESS
    uint64_t last_used_ms;     // to within an hour; 0: unknown
    const struct user *parent; // of a stored child, else NULL
    uint32_t grant_count;
    struct grant grants[LIMIT_USER_GRANTS];
    const struct account
        *account; // engine/kv/auth/accounts.h; it replaces the grants. NULL: a token.
    // Only in a request:
    uint32_t given;            // enum user_term
    bool replaces;             // a different user of this name is removed
    uint64_t if_fingerprint;   // token_set needs a user with this one; 0: any
    struct cs_view token_text; // over HTTP: the caller's own token; empty: none
};

/* The part before the slash; empty if the name is not that of a child. */
struct cs_view user_parent_name(struct cs_view name);

bool user_has_same_token(const struct user *left, const struct user *right);
/* Also compares the TTL and the quota. Ignores the order of the grants, and repeated ones. */
bool user_has_same_rights(const struct user *left, const struct user *right);

/* True if `user` has each grant of `other`, and its monitor and admin. Parents do not count. */
bool user_includes(const struct user *user, const struct user *other);
/* One of the user's own grants that covers the key, or NULL. */
const struct grant *
user_find_grant(const struct user *user, struct cs_view key, bool is_write);

/* ---- A child has only what its parent has too, at this moment (U19). ---- */

/*
 * One test serves for keys and prefixes: if a prefix begins with a grant, so does each of its keys.
 * That includes the keys that `add` generates.
 */
bool user_is_granted(const struct user *user, struct cs_view key, bool is_write);
bool user_may_monitor(const struct user *user);
bool user_is_suspended(const struct user *user);
/* 0: never. */
uint64_t user_expires_ms(const struct user *user);
bool user_has_expired(const struct user *user, uint64_t unix_ms);

/* False if the user has each right that it ever had, so no check needs to be repeated (U20). */
static inline bool user_may_have_lost_rights(const struct user *user)
{
    return user->was_narrowed || user->parent != nullptr;
}

/* USER_SUSPENDED or USER_EXPIRED if the message is that one, else NULL. */
const char *user_find_lapse(struct cs_view message);

#endif
