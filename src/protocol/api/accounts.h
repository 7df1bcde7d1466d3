/*
 * accounts.h - etcd's users and roles in requests and responses. Such a user is called an account,
 * because the holder of a token is a user, too.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_API_ACCOUNTS_H
#define CONSENS_PROTOCOL_API_ACCOUNTS_H

#include "base/bytes.h"

#define ROLE_ROOT_NAME "root" // it has every right, and need not exist as a role

enum {
    ACCOUNT_HASH_BYTES_MAX = 128, // bcrypt's have 60
    LOGIN_KEY_BYTES = 32,
};

// For command.generation: the credential does not depend on a password.
#define GENERATION_ANY UINT32_MAX

enum permission_type : uint32_t { // etcd's numbers
    PERMISSION_READ = 0,
    PERMISSION_WRITE, // does not include reading
    PERMISSION_READWRITE,
    PERMISSION_TYPES,
};

struct permission {
    enum permission_type type;
    struct cs_view key;
    struct cs_view
        end; // empty: only the key; one zero byte: the key and all that follow it
};

enum auth_action : uint32_t { // the log stores these numbers
    AUTH_ENABLE = 1,
    AUTH_DISABLE,
    AUTH_SET_KEY, // gives the state a key for login tokens, unless it has one
    AUTH_USER_ADD,
    AUTH_USER_DELETE,
    AUTH_USER_PASSWORD,
    AUTH_USER_GRANT,
    AUTH_USER_REVOKE,
    AUTH_ROLE_ADD,
    AUTH_ROLE_DELETE,
    AUTH_ROLE_GRANT,
    AUTH_ROLE_REVOKE,
    AUTH_ACTIONS,
};

enum auth_secret : uint32_t { // the meaning of auth_change.secret
    SECRET_STORED = 0,        // a password's hash, or the key that the service has drawn
    SECRET_PASSWORD, // the service replaces it by its hash, so it never reaches the log
    SECRET_NONE,     // the new account can never have a password
    SECRET_KINDS,
};

struct auth_change { // the value of auth_change (protocol/wire/auth_change.h)
    enum auth_action action;
    struct cs_view user;
    struct cs_view role;
    enum auth_secret secret_kind;
    struct cs_view secret;
    struct permission permission;
};

enum auth_query { // the amount of auth_read, whose key is a name
    AUTH_GET_STATUS = 0,
    AUTH_GET_USER,
    AUTH_GET_ROLE,
    AUTH_LIST_USERS,
    AUTH_LIST_ROLES,
};

/* X(NAME, text): the reasons to refuse a request. etcd has the same texts, up to AUTH_ETCD_LAST. */
// clang-format off
#define AUTH_VERDICTS(X)                                                                 \
    X(NOT_ENABLED, "authentication is not enabled")                                      \
    X(NO_ROOT_USER, "root user does not exist")                                          \
    X(NO_ROOT_ROLE, "root user does not have root role")                                 \
    X(USER_EXISTS, "user name already exists")                                           \
    X(NO_USER, "user name not found")                                                    \
    X(ROLE_EXISTS, "role name already exists")                                           \
    X(NO_ROLE, "role name not found")                                                    \
    X(ROLE_NOT_GRANTED, "role is not granted to the user")                               \
    X(PERMISSION_NOT_GRANTED, "permission is not granted to the role")                   \
    X(USER_EMPTY, "user name is empty")                                                  \
    X(ROLE_EMPTY, "role name is empty")                                                  \
    X(BAD_PASSWORD, "authentication failed, invalid user ID or password")                \
    X(INVALID, "invalid auth management")                                                \
    X(PASSWORD_UNUSED, "authentication failed, password was given for no password user") \
    X(BAD_NAME, "a name has at most 256 bytes, and no zero byte: choose another")        \
    X(NAME_OF_TOKEN, "a token has this name: choose another, or remove the token with "  \
                     "consens token rm")                                                 \
    X(TOO_MANY, "the cluster has reached its limit of 16384 users, of 16384 roles, or "  \
                "of 4 MiB for their names and permissions: remove some first")           \
    X(TOO_MANY_ROLES, "a user has at most 128 roles: combine some of them")              \
    X(TOO_MANY_PERMISSIONS, "a role has at most 4096 permissions, with 1 MiB in total: " \
                            "use ranges, or several roles")
// clang-format on

enum auth_verdict {
    AUTH_OK = 0,
#define X(NAME, text) AUTH_##NAME,
    AUTH_VERDICTS(X)
#undef X
        AUTH_VERDICT_COUNT,
    AUTH_ETCD_LAST = AUTH_PASSWORD_UNUSED,
};

/* A response with a verdict has the status CS_CHANGE_REFUSED, and this text as its detail. */
const char *auth_verdict_text(enum auth_verdict verdict);
/* AUTH_OK: the text is no verdict. */
enum auth_verdict auth_verdict_of(struct cs_view text);

/* True if the action may add to the size of the state. */
bool auth_action_stores(uint32_t action);
/* For the audit log, such as "user_add". */
const char *auth_action_word(uint32_t action);

#endif
