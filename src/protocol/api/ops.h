/*
 * ops.h - the table of operations. The codecs, the state machine, the fronts, libconsens and the
 * command line all read it. README.md explains how to add a row.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_API_OPS_H
#define CONSENS_PROTOCOL_API_OPS_H

#include "base/bytes.h"
#include "base/limits.h"

#include <stdint.h>

enum op_kind {
    OP_IS_WRITE, // goes through the log; every node applies it
    OP_IS_READ,  // reads keys
    OP_IS_LOCAL, // concerns the nodes themselves, and needs no quorum
    OP_IS_ORDER, // changes the cluster, not its keys
    OP_IS_FILE,  // reads a file that the node creates for the client
    OP_IS_WATCH, // reports changes until it is cancelled
    OP_IS_END,   // cancels a blocking request or a watch, and gets no response itself
};

enum op_right {   // the right that a secure cluster requires (access.h)
    NEEDS_TOKENS, // admin or delegate, and a credential even while others may go without
    NEEDS_ADMIN,
    NEEDS_MONITOR,
    NEEDS_BRANCHES, // the rights for every condition and operation of a transaction
    NEEDS_WRITE,    // on the key or the prefix
    NEEDS_READ,     // likewise
    NEEDS_USER,     // any valid credential
    NEEDS_NOTHING,  // not even a credential
};

enum op_takes { // arguments, and groups of options (options.h)
    TAKES_NOTHING = 0,
    TAKES_KEY = 1 << 0,    // or the name of a node or of a user
    TAKES_PREFIX = 1 << 1, // the key is a prefix, and may be empty
    TAKES_VALUE = 1 << 2,
    TAKES_AMOUNT = 1 << 3,
    TAKES_BRANCHES = 1 << 4,  // a transaction (txn.h)
    TAKES_CONDITION = 1 << 5, // if_absent, if_exists, if_revision
    TAKES_SESSION = 1 << 6,
    TAKES_TTL = 1 << 7,
    TAKES_OWNER = 1 << 8,
    TAKES_FLAGS = 1 << 9,  // prev; with a value also keep
    TAKES_GUARD = 1 << 10, // fence, once
    TAKES_WAIT = 1 << 11,
    TAKES_REVISION = 1 << 12, // consistency, min_revision
    TAKES_READING = 1 << 13,  // unless_revision
    TAKES_AFTER = 1 << 24,
    TAKES_PAGE = 1 << 14 | TAKES_AFTER, // also limit
    TAKES_KEYS = 1 << 15,
    TAKES_SINCE = 1 << 16, // since, exact, every
    TAKES_PART = 1 << 17,  // slot, offset
    TAKES_END = 1 << 18,   // makes the prefix a range (range.h)
    TAKES_NAMED_REVISION = 1 << 25,
    TAKES_PAST = 1 << 19 | TAKES_NAMED_REVISION, // also at, prefer_revision
    TAKES_LEASE = 1 << 20,
    TAKES_PREVIOUS = 1 << 21, // prev_item
    TAKES_SCOPE = 1 << 22,    // partial, all: its prefixes must pass prefix.h
    TAKES_UNDOABLE = 1 << 23,
    TAKES_UNDO = 1 << 26, // struct undoing (request.h)
    CHANGES_KEY = TAKES_KEY | TAKES_CONDITION | TAKES_GUARD | TAKES_WAIT,
    READS_KEY = TAKES_KEY | TAKES_READING | TAKES_REVISION | TAKES_PAST | TAKES_WAIT,
};

enum op_returns {   // the body of an HTTP response, and the output of the command line
    RETURNS_STATUS, // the status word
    RETURNS_DATA,   // the response's value: a stored value, a list, a report or a file
    RETURNS_NUMBER, // the result's value: a decimal number
    RETURNS_KEY,    // the result's value: the name of the new key
};

enum op_effect {    // on the key; the quota and the ownership rules follow from it
    EFFECT_NONE,    // writes no key
    EFFECT_STORES,  // the key exists afterwards, with a new value
    EFFECT_CREATES, // likewise a new key: the given one with a generated suffix
    EFFECT_RENEWS,  // neither creates a key nor changes a value; safe to repeat
    EFFECT_DELETES,
    EFFECT_CLEARS, // deletes all keys with the prefix
};

enum op_ownership { // of a key that exists; a new key gets the operation's owner
    OWNER_KEPT,
    OWNER_REPLACED, // by the operation's owner or by none, unless the option keep is set
};

enum op_target { // of an HTTP request
    ON_KEY = 1,
    ON_PREFIX = 2, // the path ends in '/'
    ON_PAGE = 4,   // a path under /-/
};

/*
 * X(NAME, name, number, level, kind, right, takes, returns, state, http, library, cli)
 *
 *   name     the word in the client protocol and in transactions
 *   number   identifies a write in the log, so it never changes
 *   level    the cluster level that a write requires (base/level.h)
 *   state    STATE(effect, ownership, check, size): `check` and `size` name functions of
 *            engine/kv/txn/operations.c, which find a reason to refuse it and the size of the new
 *            value
 *   http     HTTP(method, targets, selector): the selector is a query parameter, or NULL
 *   library  LIBRARY(shape): the parameters of consens_request_NAME() (client/request.c)
 *   cli      CLI(command, arguments, summary, example, notes): a command that cli/keys/keys.c runs
 *
 * A reader of the table prefixes a column that it uses with COLUMN_, and defines that macro.
 */
// clang-format off
#define KEY_OPS(X) /* apply_NAME() in engine/kv/txn/operations.c */                      \
    X(PUT, put, 1, LEVEL_BASE, OP_IS_WRITE, NEEDS_WRITE,                                 \
      CHANGES_KEY | TAKES_SESSION | TAKES_VALUE | TAKES_TTL | TAKES_OWNER |              \
      TAKES_FLAGS | TAKES_LEASE | TAKES_PREVIOUS,                                        \
      RETURNS_STATUS, STATE(EFFECT_STORES, OWNER_REPLACED, check_nothing, size_given),   \
      HTTP("PUT", ON_KEY, nullptr), LIBRARY(KEY_VALUE),                                  \
      CLI("put", "KEY VALUE", "set the value of a key", "app/color blue",                \
          "Prints created or updated. Retries never apply the write twice. Without\n"    \
          "--keep it replaces the TTL and the owner.\n"))                                \
    X(DELETE, delete, 2, LEVEL_BASE, OP_IS_WRITE, NEEDS_WRITE,                           \
      CHANGES_KEY | TAKES_SESSION | TAKES_FLAGS | TAKES_PREVIOUS | TAKES_UNDOABLE,       \
      RETURNS_STATUS, STATE(EFFECT_DELETES, OWNER_REPLACED, check_nothing, size_given),  \
      HTTP("DELETE", ON_KEY, nullptr), LIBRARY(KEY),                                     \
      CLI("del", "KEY", "delete a key", "app/color",                                     \
          "Also deletes the keys that it owns.\n"))                                      \
    X(INCR, incr, 7, LEVEL_BASE, OP_IS_WRITE, NEEDS_WRITE,                               \
      CHANGES_KEY | TAKES_AMOUNT | TAKES_TTL,                                            \
      RETURNS_NUMBER, STATE(EFFECT_STORES, OWNER_KEPT, check_sum, size_of_number),       \
      HTTP("POST", ON_KEY, "incr"), LIBRARY(KEY_AMOUNT),                                 \
      CLI("incr", "KEY [N]", "increment a counter atomically", "visits",                 \
          "Adds N (default 1, may be negative) and prints the sum. A missing key\n"      \
          "counts as 0. --ttl applies only to a new key. The exit code is 3 if the\n"    \
          "value is not a number.\n"))                                                   \
    X(TOUCH, touch, 6, LEVEL_BASE, OP_IS_WRITE, NEEDS_WRITE,                             \
      CHANGES_KEY | TAKES_TTL,                                                           \
      RETURNS_STATUS, STATE(EFFECT_RENEWS, OWNER_KEPT, check_nothing, size_given),       \
      HTTP("POST", ON_KEY, "touch"), LIBRARY(KEY),                                       \
      CLI("touch", "KEY", "renew the TTL of a key", "app/color --ttl 30s",               \
          "--ttl replaces the key's TTL. The key keeps its revision, and watchers\n"     \
          "are not notified, unless that is its first TTL or a shorter one.\n"))         \
    X(ADD, add, 5, LEVEL_BASE, OP_IS_WRITE, NEEDS_WRITE,                                 \
      TAKES_KEY | TAKES_GUARD | TAKES_VALUE | TAKES_TTL | TAKES_OWNER,                   \
      RETURNS_KEY, STATE(EFFECT_CREATES, OWNER_REPLACED, check_nothing, size_given),     \
      HTTP("POST", ON_PREFIX, nullptr), LIBRARY(KEY_VALUE),                              \
      CLI("add", "PREFIX VALUE", "create a sequential key under a prefix",               \
          "jobs/ resize",                                                                \
          "Prints the new key: PREFIX, such as jobs/, and a rising 20-digit number.\n")) \
    X(CLEAR, clear, 4, LEVEL_BASE, OP_IS_WRITE, NEEDS_WRITE,                             \
      TAKES_KEY | TAKES_PREFIX | TAKES_GUARD | TAKES_END | TAKES_PREVIOUS |              \
      TAKES_SCOPE | TAKES_UNDOABLE,                                                      \
      RETURNS_NUMBER, STATE(EFFECT_CLEARS, OWNER_REPLACED, check_nothing, size_given),   \
      HTTP("DELETE", ON_PREFIX, "recurse"), LIBRARY(KEY),                                \
      CLI("clear", "PREFIX", "delete all keys with a prefix", "jobs/",                   \
          "Atomically deletes the keys that begin with PREFIX, and prints their\n"       \
          "number. The limit is 100,000, including the keys that they own. PREFIX\n"     \
          "must have a name and end in / or :, unless --partial or --all is given.\n"))
#define CLI_OPS(X) /* all rows with a CLI column */                                      \
    X(GET, get, 8, LEVEL_BASE, OP_IS_READ, NEEDS_READ, READS_KEY,                        \
      RETURNS_DATA, NO_STATE, HTTP("GET", ON_KEY, nullptr), LIBRARY(KEY),                \
      CLI("get", "KEY", "print the value of a key", "app/color",                         \
          "Prints the exact bytes, without a newline. --wait blocks until the key\n"     \
          "exists.\n"))                                                                  \
    KEY_OPS(X)
#define LOCAL_OPS(X) /* a function of the row's name in the service's status.c */        \
    X(STATUS, status, 10, LEVEL_BASE, OP_IS_LOCAL, NEEDS_MONITOR, TAKES_NOTHING,         \
      RETURNS_DATA, NO_STATE, HTTP("GET", ON_PAGE, nullptr), LIBRARY(VOID), NO_CLI)      \
    X(READY, ready, 11, LEVEL_BASE, OP_IS_LOCAL, NEEDS_NOTHING, TAKES_NOTHING,           \
      RETURNS_STATUS, NO_STATE, HTTP("GET", ON_PAGE, nullptr), NO_LIBRARY, NO_CLI)       \
    X(METRICS, metrics, 12, LEVEL_BASE, OP_IS_LOCAL, NEEDS_MONITOR, TAKES_NOTHING,       \
      RETURNS_DATA, NO_STATE, HTTP("GET", ON_PAGE, nullptr), NO_LIBRARY, NO_CLI)         \
    X(MEMBERS, members, 13, LEVEL_BASE, OP_IS_LOCAL, NEEDS_MONITOR, TAKES_NOTHING,       \
      RETURNS_DATA, NO_STATE, HTTP("GET", ON_PAGE, nullptr), NO_LIBRARY, NO_CLI)
#define USER_OPS(X) /* the key is a user's name; engine/kv/auth/users.h */               \
    X(TOKEN_ADD, token_add, 20, LEVEL_BASE, OP_IS_WRITE, NEEDS_TOKENS,                   \
      TAKES_KEY | TAKES_VALUE | TAKES_SESSION | TAKES_SCOPE,                             \
      RETURNS_STATUS, NO_STATE, HTTP("PUT", ON_PAGE, nullptr), NO_LIBRARY, NO_CLI)       \
    X(TOKEN_RM, token_rm, 21, LEVEL_BASE, OP_IS_WRITE, NEEDS_TOKENS,                     \
      TAKES_KEY | TAKES_SESSION,                                                         \
      RETURNS_STATUS, NO_STATE, HTTP("DELETE", ON_PAGE, nullptr), LIBRARY(KEY), NO_CLI)  \
    X(TOKEN_CONFIRM, token_confirm, 47, LEVEL_SUSPENDED_TOKENS, OP_IS_WRITE,             \
      NEEDS_TOKENS, TAKES_KEY | TAKES_SESSION,                                           \
      RETURNS_STATUS, NO_STATE, HTTP("POST", ON_PAGE, nullptr), LIBRARY(KEY), NO_CLI)    \
    X(TOKEN_SET, token_set, 48, LEVEL_TOKEN_TERMS, OP_IS_WRITE, NEEDS_TOKENS,            \
      TAKES_KEY | TAKES_VALUE | TAKES_SESSION | TAKES_SCOPE,                             \
      RETURNS_STATUS, NO_STATE, HTTP("PATCH", ON_PAGE, nullptr), LIBRARY(KEY), NO_CLI)   \
    X(TOKEN_USE, token_use, 49, LEVEL_TOKEN_TERMS, OP_IS_WRITE, NEEDS_ADMIN,             \
      TAKES_VALUE, /* only a node writes it */                                           \
      RETURNS_STATUS, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)                             \
    X(TOKENS, tokens, 22, LEVEL_BASE, OP_IS_READ, NEEDS_TOKENS, TAKES_NOTHING,           \
      RETURNS_DATA, NO_STATE, HTTP("GET", ON_PAGE, nullptr), LIBRARY(VOID), NO_CLI)      \
    X(WHOAMI, whoami, 23, LEVEL_BASE, OP_IS_LOCAL, NEEDS_USER, TAKES_NOTHING,            \
      RETURNS_DATA, NO_STATE, HTTP("GET", ON_PAGE, nullptr), LIBRARY(VOID), NO_CLI)
#define ETCD_OPS(X) /* for etcd/api; README.md has their arguments and results */        \
    X(LEASE_GRANT, lease_grant, 24, LEVEL_BASE, OP_IS_WRITE, NEEDS_USER,                 \
      TAKES_AMOUNT | TAKES_LEASE,                                                        \
      RETURNS_STATUS, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)                             \
    X(LEASE_RENEW, lease_renew, 25, LEVEL_BASE, OP_IS_WRITE, NEEDS_USER, TAKES_LEASE,    \
      RETURNS_STATUS, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)                             \
    X(LEASE_REVOKE, lease_revoke, 26, LEVEL_BASE, OP_IS_WRITE, NEEDS_USER, TAKES_LEASE,  \
      RETURNS_STATUS, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)                             \
    X(LEASE, lease, 27, LEVEL_BASE, OP_IS_READ, NEEDS_USER, TAKES_LEASE | TAKES_PAGE,    \
      RETURNS_DATA, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)                               \
    X(LEASES, leases, 28, LEVEL_BASE, OP_IS_READ, NEEDS_USER, TAKES_LEASE,               \
      RETURNS_DATA, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)                               \
    X(COMPACT, compact, 29, LEVEL_BASE, OP_IS_WRITE, NEEDS_ADMIN, TAKES_AMOUNT,          \
      RETURNS_STATUS, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)                             \
    X(DEFRAGMENT, defragment, 56, LEVEL_WHOLE_ERASE, OP_IS_WRITE, NEEDS_ADMIN,           \
      TAKES_NOTHING, RETURNS_STATUS, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)              \
    X(ANNOUNCE, announce, 30, LEVEL_BASE, OP_IS_WRITE, NEEDS_ADMIN,                      \
      TAKES_KEY | TAKES_VALUE, RETURNS_STATUS, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)    \
    X(CLUSTER, cluster, 31, LEVEL_BASE, OP_IS_LOCAL, NEEDS_NOTHING, TAKES_NOTHING,       \
      RETURNS_DATA, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)                               \
    X(MEMBER_ENTRY, member_entry, 37, LEVEL_BASE, OP_IS_WRITE, NEEDS_ADMIN,              \
      TAKES_VALUE, RETURNS_STATUS, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)                \
    X(PROGRESS, progress, 32, LEVEL_BASE, OP_IS_WATCH, NEEDS_USER, TAKES_NOTHING,        \
      RETURNS_STATUS, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)
#define AUTH_OPS(X) /* etcd's users and roles (accounts.h); see README.md */             \
    X(AUTH_CHANGE, auth_change, 40, LEVEL_BASE, OP_IS_WRITE, NEEDS_ADMIN,                \
      TAKES_VALUE, RETURNS_STATUS, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)                \
    X(AUTH_READ, auth_read, 41, LEVEL_BASE, OP_IS_READ, NEEDS_ADMIN,                     \
      TAKES_KEY | TAKES_PREFIX | TAKES_AMOUNT,                                           \
      RETURNS_DATA, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)                               \
    X(LOGIN, login, 42, LEVEL_BASE, OP_IS_READ, NEEDS_NOTHING,                           \
      TAKES_KEY | TAKES_VALUE,                                                           \
      RETURNS_DATA, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)                               \
    X(PERMIT, permit, 43, LEVEL_BASE, OP_IS_LOCAL, NEEDS_USER, TAKES_AMOUNT,             \
      RETURNS_STATUS, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)
#define MEMBER_OPS(X) /* the key is a member's name; see member_changes.c */             \
    X(MEMBER_REMOVE, member_remove, 33, LEVEL_BASE, OP_IS_ORDER, NEEDS_ADMIN,            \
      TAKES_KEY,                                                                         \
      RETURNS_DATA, NO_STATE, HTTP("DELETE", ON_PAGE, nullptr), NO_LIBRARY, NO_CLI)      \
    X(MEMBER_PROMOTE, member_promote, 34, LEVEL_BASE, OP_IS_ORDER, NEEDS_ADMIN,          \
      TAKES_KEY,                                                                         \
      RETURNS_DATA, NO_STATE, HTTP("POST", ON_PAGE, nullptr), NO_LIBRARY, NO_CLI)        \
    X(MEMBER_DEMOTE, member_demote, 35, LEVEL_BASE, OP_IS_ORDER, NEEDS_ADMIN,            \
      TAKES_KEY,                                                                         \
      RETURNS_DATA, NO_STATE, HTTP("POST", ON_PAGE, nullptr), NO_LIBRARY, NO_CLI)
#define OPS(X) CLI_OPS(X) LOCAL_OPS(X)                                                   \
    X(HEAD, head, 9, LEVEL_BASE, OP_IS_READ, NEEDS_READ, READS_KEY,                      \
      RETURNS_STATUS, NO_STATE, NO_HTTP, LIBRARY(KEY), NO_CLI)                           \
    X(LIST, list, 17, LEVEL_BASE, OP_IS_READ, NEEDS_READ,                                \
      READS_KEY | TAKES_PREFIX | TAKES_PAGE | TAKES_KEYS | TAKES_END,                    \
      RETURNS_DATA, NO_STATE, HTTP("GET", ON_PREFIX, nullptr), LIBRARY(KEY), NO_CLI)     \
    X(SESSION, session, 3, LEVEL_BASE, OP_IS_WRITE, NEEDS_USER, TAKES_NOTHING,           \
      RETURNS_STATUS, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)                             \
    X(TXN, txn, 16, LEVEL_BASE, OP_IS_WRITE, NEEDS_BRANCHES,                             \
      TAKES_BRANCHES | TAKES_GUARD | TAKES_WAIT | TAKES_REVISION | TAKES_UNDOABLE,       \
      RETURNS_STATUS, NO_STATE, HTTP("POST", ON_PAGE, nullptr), LIBRARY(VOID), NO_CLI)   \
    X(LEADER, leader, 14, LEVEL_BASE, OP_IS_ORDER, NEEDS_ADMIN, TAKES_KEY,               \
      RETURNS_DATA, NO_STATE, HTTP("POST", ON_PAGE, nullptr), NO_LIBRARY, NO_CLI)        \
    X(SNAPSHOT, snapshot, 15, LEVEL_BASE, OP_IS_FILE, NEEDS_ADMIN,                       \
      TAKES_REVISION | TAKES_PART,                                                       \
      RETURNS_DATA, NO_STATE, HTTP("GET", ON_PAGE, nullptr), NO_LIBRARY, NO_CLI)         \
    X(WATCH, watch, 19, LEVEL_BASE, OP_IS_WATCH, NEEDS_READ,                             \
      TAKES_KEY | TAKES_PREFIX | TAKES_KEYS | TAKES_SINCE | TAKES_END | TAKES_PREVIOUS,  \
      RETURNS_STATUS, NO_STATE,                                                          \
      HTTP("GET", ON_KEY | ON_PREFIX, "watch"), LIBRARY(KEY), NO_CLI)                    \
    X(CANCEL, cancel, 18, LEVEL_BASE, OP_IS_END, NEEDS_NOTHING, TAKES_NOTHING,           \
      RETURNS_STATUS, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)                             \
    X(ENDPOINTS, endpoints, 36, LEVEL_BASE, OP_IS_LOCAL, NEEDS_USER, TAKES_NOTHING,      \
      RETURNS_DATA, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)                               \
    X(CALLERS, callers, 38, LEVEL_BASE, OP_IS_LOCAL, NEEDS_ADMIN, TAKES_NOTHING,         \
      RETURNS_DATA, NO_STATE, HTTP("GET", ON_PAGE, nullptr), NO_LIBRARY, NO_CLI)         \
    X(ACTIVITY, activity, 50, LEVEL_BASE, OP_IS_LOCAL, NEEDS_MONITOR, TAKES_NOTHING,     \
      RETURNS_DATA, NO_STATE, HTTP("GET", ON_PAGE, nullptr), NO_LIBRARY, NO_CLI)         \
    X(BRAKE, brake, 39, LEVEL_BASE, OP_IS_LOCAL, NEEDS_ADMIN, TAKES_VALUE,               \
      RETURNS_DATA, NO_STATE, HTTP("POST", ON_PAGE, nullptr), NO_LIBRARY, NO_CLI)        \
    X(WAITERS, waiters, 54, LEVEL_BASE, OP_IS_LOCAL, NEEDS_READ, TAKES_KEY,              \
      RETURNS_DATA, NO_STATE, HTTP("GET", ON_KEY, "waiters"), NO_LIBRARY, NO_CLI)        \
    X(BOOTSTRAP, bootstrap, 55, LEVEL_BASE, OP_IS_LOCAL, NEEDS_NOTHING, /* dispatch.c */ \
      TAKES_KEY | TAKES_VALUE,                                                           \
      RETURNS_DATA, NO_STATE, NO_HTTP, NO_LIBRARY, NO_CLI)                               \
    X(UNDO, undo, 45, LEVEL_BASE, OP_IS_READ, NEEDS_READ,                                \
      TAKES_KEY | TAKES_PREFIX | TAKES_END | TAKES_SCOPE | TAKES_AFTER |                 \
      TAKES_NAMED_REVISION | TAKES_UNDO,                                                 \
      RETURNS_DATA, NO_STATE, HTTP("POST", ON_PAGE, nullptr), NO_LIBRARY, NO_CLI)        \
    X(ERASE, erase, 46, LEVEL_ERASE, OP_IS_WRITE, NEEDS_ADMIN,                           \
      TAKES_KEY | TAKES_SESSION,                                                         \
      RETURNS_STATUS, NO_STATE, HTTP("POST", ON_KEY, "erase"), NO_LIBRARY, NO_CLI)       \
    USER_OPS(X) ETCD_OPS(X) AUTH_OPS(X) MEMBER_OPS(X)
// clang-format on

enum op : uint32_t {
#define X(NAME, name, number, ...) OP_##NAME = (number),
    OPS(X)
#undef X
        OP_NUMBERS = 57 // larger than any
};

enum { ADDED_NAME_BYTES = 20 }; // of the suffix that EFFECT_CREATES generates

struct op_row {
    const char *word;
    uint32_t level;
    enum op_kind kind;
    enum op_right right;
    uint32_t takes; // enum op_takes
    enum op_returns returns;
    bool has_value; // it returns data
    enum op_effect effect;
    enum op_ownership ownership;
};

extern const struct op_row OP_ROWS[OP_NUMBERS];

/* Returns the number of the operation with that word, or 0. */
uint32_t op_find(struct cs_view word);

/*
 * The rest accept any number. An unknown operation has a row of zeros: it takes nothing and has no
 * effect. It is no write either.
 */
static inline const struct op_row *op_row_of(uint32_t number)
{
    return &OP_ROWS[number < OP_NUMBERS ? number : 0];
}

static inline bool op_exists(uint32_t number)
{
    return op_row_of(number)->word != nullptr;
}

static inline bool op_is_write(uint32_t number)
{
    return op_exists(number) && op_row_of(number)->kind == OP_IS_WRITE;
}

/* True for the writes of USER_OPS. */
static inline bool op_changes_users(uint32_t number)
{
    return number == OP_TOKEN_ADD || number == OP_TOKEN_RM ||
           number == OP_TOKEN_CONFIRM || number == OP_TOKEN_SET || number == OP_TOKEN_USE;
}

/* True for MEMBER_OPS. */
static inline bool op_changes_members(uint32_t number)
{
    return number == OP_MEMBER_REMOVE || number == OP_MEMBER_PROMOTE ||
           number == OP_MEMBER_DEMOTE;
}

/* True for the writes of ETCD_OPS and AUTH_OPS. */
static inline bool op_changes_etcd(uint32_t number)
{
    return number == OP_LEASE_GRANT || number == OP_LEASE_RENEW ||
           number == OP_LEASE_REVOKE || number == OP_COMPACT || number == OP_ANNOUNCE ||
           number == OP_DEFRAGMENT || number == OP_MEMBER_ENTRY ||
           number == OP_AUTH_CHANGE;
}

static inline bool op_takes(uint32_t number, uint32_t takes)
{
    return takes == TAKES_NOTHING ? op_exists(number)
                                  : (op_row_of(number)->takes & takes) == takes;
}

static inline enum op_effect op_effect(uint32_t number)
{
    return op_row_of(number)->effect;
}

/* True for get, list and the operations that write keys: the steps of a transaction. */
static inline bool op_is_step(uint32_t number)
{
    return number == OP_GET || number == OP_LIST || op_effect(number) != EFFECT_NONE;
}

/* Whether it may create its key, which limits/key then bounds. */
static inline bool op_stores_key(uint32_t number)
{
    return op_is_write(number) &&
           (op_takes(number, TAKES_VALUE) || op_takes(number, TAKES_AMOUNT));
}

/* The bytes that the operation adds to the given key; they count toward LIMIT_KEY_BYTES. */
static inline size_t op_suffix_bytes(uint32_t number)
{
    return op_effect(number) == EFFECT_CREATES ? ADDED_NAME_BYTES : 0;
}

/* Whether the operation accepts a key of that length. */
bool op_accepts_key(uint32_t number, size_t key_bytes);

/* True if the operation changes the state, the members or the leader. */
static inline bool op_has_effect(uint32_t number)
{
    return op_is_write(number) || op_changes_members(number) || number == OP_LEADER;
}

#endif
