/*
 * options.h - the table of request options: their names in each front, their ranges, and their
 * places in struct request. A front parses a value, and option_set() checks and stores it.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_API_OPTIONS_H
#define CONSENS_PROTOCOL_API_OPTIONS_H

#include "protocol/api/request.h"

#define LIMIT_TIME_S UINT64_C(253402300799) // the end of the year 9999

enum option_form { // in msgpack; in HTTP and on the command line
    FORM_FLAG,     // true; the name alone
    FORM_NUMBER,
    FORM_DURATION, // milliseconds; a number with a unit, above 0
    FORM_TEXT,     // the range limits its length
    FORM_FENCE,    // [key, created_revision]; KEY=TOKEN
    FORM_SESSION,  // [session, sequence, acknowledged]; not offered
};

/*
 * X(NAME, word, takes, form, min, max, storage, http, cli)
 *
 *   word     the name in the client protocol. An option that is stored in struct operation is
 *            also accepted, under this name, by a step of a transaction.
 *   takes    an operation accepts the option if it takes all of this (ops.h)
 *   storage  see options.c
 *   http     HTTP(query parameter, header field, takes)
 *   cli      CLI(flag, argument, takes, help): without an argument the flag's name is its value
 *
 * The `takes` of a front restricts the option further. Options are packed in this order.
 */
// clang-format off
#define REQUEST_OPTIONS(X)                                                               \
    X(TIMEOUT, "timeout_ms", TAKES_NOTHING, FORM_DURATION, 1, CLIENT_TIMEOUT_MAX_MS,     \
      NUMBER(timeout_ms), HTTP("timeout", NO_HEADER, 0),                                 \
      CLI("timeout", "TIME", 0, "time limit, including all retries. Default: 5s"))       \
    /* HTTP expresses these three and unless_revision with entity tags. */               \
    X(IF_ABSENT, "if_absent", TAKES_CONDITION, FORM_FLAG, 0, 0,                          \
      CONDITION(COMMAND_IF_ABSENT), NO_HTTP,                                             \
      CLI("if-absent", nullptr, TAKES_VALUE, "only if the key does not exist"))          \
    X(IF_EXISTS, "if_exists", TAKES_CONDITION, FORM_FLAG, 0, 0,                          \
      CONDITION(COMMAND_IF_EXISTS), NO_HTTP,                                             \
      CLI("if-exists", nullptr, 0, "only if the key exists"))                            \
    X(IF_REVISION, "if_revision", TAKES_CONDITION, FORM_NUMBER, 0, UINT64_MAX,           \
      CONDITION(COMMAND_IF_REVISION), NO_HTTP,                                           \
      CLI("if-revision", "N", 0, "compare-and-swap: only if the key's revision is N"))   \
    X(SESSION, "session", TAKES_SESSION, FORM_SESSION, 1, UINT64_MAX,                    \
      SPECIAL(SESSION), NO_HTTP, NO_CLI)                                                 \
    X(TTL, "ttl_ms", TAKES_TTL, FORM_DURATION, 1, LIMIT_TTL_MS,                          \
      NUMBER(command.op.ttl_ms), HTTP("ttl", NO_HEADER, 0),                              \
      CLI("ttl", "TIME", 0, "the key expires unless it is renewed within TIME"))         \
    X(OWNER, "owner", TAKES_OWNER, FORM_TEXT, 1, LIMIT_KEY_BYTES,                        \
      TEXT(command.op.owner), HTTP("owner", NO_HEADER, 0),                               \
      CLI("owner", "KEY", 0, "the key is deleted with KEY, such as a lease"))            \
    X(ONCE, "once", TAKES_GUARD, FORM_TEXT, 1, LIMIT_ONCE_KEY_BYTES,                     \
      TEXT(command.once), HTTP("idempotency-key", HEAD_IDEMPOTENCY_KEY, 0),              \
      CLI("once", "WORD", TAKES_WAIT,                                                    \
          "idempotency key: a repetition within 5 minutes gets\nthe first response"))    \
    X(KEEP, "keep", TAKES_VALUE | TAKES_FLAGS, FORM_FLAG, 0, 0,                          \
      BIT(OPERATION_KEEPS), HTTP("keep", NO_HEADER, 0),                                  \
      CLI("keep", nullptr, 0, "keep the key's TTL and owner"))                           \
    X(PREV, "prev", TAKES_FLAGS, FORM_FLAG, 0, 0,                                        \
      BIT(OPERATION_PREV), HTTP("prev", NO_HEADER, 0),                                   \
      CLI("prev", nullptr, 0, "print the previous value"))                               \
    X(FENCE, "fence", TAKES_GUARD, FORM_FENCE, 1, LIMIT_KEY_BYTES,                       \
      SPECIAL(FENCE), HTTP("fence", HEAD_CONSENS_FENCE, 0),                              \
      CLI("fence", "KEY=TOKEN", 0,                                                       \
          "fencing token: the revision that created KEY\n"                               \
          "(or CONSENS_FENCE, which \"consens lock\" sets)"))                            \
    X(CONSISTENCY, "consistency", TAKES_REVISION, FORM_TEXT, 0, UINT64_MAX,              \
      SPECIAL(CONSISTENCY), HTTP("consistency", HEAD_CONSENS_CONSISTENCY, 0),            \
      CLI("local", nullptr, TAKES_READING,                                               \
        "read without a quorum; the data may be stale"))                                 \
    X(MIN_REVISION, "min_revision", TAKES_REVISION, FORM_NUMBER, 0, UINT64_MAX,          \
      NUMBER(min_revision),                                                              \
      HTTP("min-revision", HEAD_CONSENS_MIN_REVISION, TAKES_READING),                    \
      CLI("min-revision", "N", TAKES_READING, "wait until the node has revision N"))     \
    X(UNLESS_REVISION, "unless_revision", TAKES_READING, FORM_NUMBER, 0, UINT64_MAX,     \
      OPTIONAL(unless_revision, has_unless_revision), NO_HTTP, NO_CLI)                   \
    X(AFTER, "after", TAKES_AFTER, FORM_TEXT, 0, LIMIT_KEY_BYTES,                        \
      TEXT(command.op.listing.after), HTTP("after", NO_HEADER, 0),                       \
      CLI("after", "KEY", 0, "start after KEY"))                                         \
    X(DELIMITER, "delimiter", TAKES_PAGE | TAKES_PREFIX, FORM_TEXT, 1, 1,                \
      SPECIAL(DELIMITER), HTTP("delimiter", NO_HEADER, 0),                               \
      CLI("delimiter", "C", 0, "group keys up to the next C after PREFIX, such as /"))   \
    X(LIMIT, "limit", TAKES_PAGE, FORM_NUMBER, 1, LIMIT_LIST_KEYS,                       \
      NUMBER(command.op.listing.limit), HTTP("limit", NO_HEADER, 0),                     \
      CLI("limit", "N", 0, "at most N keys"))                                            \
    /* An HTTP list chooses this by its Accept header. */                                \
    X(KEYS, "keys", TAKES_KEYS, FORM_FLAG, 0, 0,                                         \
      BOOL(command.op.listing.keys_only), HTTP("keys", NO_HEADER, TAKES_SINCE),          \
      CLI("keys", nullptr, 0, "omit the values"))                                        \
    X(SINCE, "since", TAKES_SINCE, FORM_NUMBER, 0, UINT64_MAX,                           \
      OPTIONAL(watching.since, watching.has_since), HTTP("since", NO_HEADER, 0),         \
      CLI("since", "N", 0, "resume after revision N; 0 starts with all keys.\n"          \
          "Default: the current revision"))                                              \
    X(EXACT, "exact", TAKES_SINCE, FORM_FLAG, 0, 0,                                      \
      BOOL(watching.is_exact), NO_HTTP,                                                  \
      CLI("exact", nullptr, 0, "watch only the key PREFIX"))                             \
    X(EVERY, "every", TAKES_SINCE, FORM_FLAG, 0, 0,                                      \
      BOOL(watching.is_every), HTTP("every", NO_HEADER, 0),                              \
      CLI("every", nullptr, 0, "exit with 4 if a change is no longer retained"))         \
    X(LATEST, "latest", TAKES_SINCE, FORM_FLAG, 0, 0,                                    \
      BOOL(watching.is_latest), HTTP("latest", NO_HEADER, 0),                            \
      CLI("latest", nullptr, 0, "when behind, skip to each key's latest value"))         \
    X(SLOT, "slot", TAKES_PART, FORM_NUMBER, 0, UINT64_MAX,                              \
      NUMBER(snapshot_slot), NO_HTTP, NO_CLI)                                            \
    X(OFFSET, "offset", TAKES_PART, FORM_NUMBER, 0, UINT64_MAX,                          \
      SPECIAL(OFFSET), NO_HTTP, NO_CLI)                                                  \
    X(WAIT, "wait_ms", TAKES_WAIT, FORM_DURATION, 0, CLIENT_TIMEOUT_MAX_MS,              \
      NUMBER(wait_ms), HTTP("wait", NO_HEADER, 0),                                       \
      CLI("wait", "TIME", 0, "block until the request can succeed, up to 60s"))          \
    X(LEADER, "leader", TAKES_NOTHING, FORM_FLAG, 0, 0,                                  \
      BOOL(wants_leader), NO_HTTP, NO_CLI)                                               \
    X(END, "end", TAKES_END, FORM_TEXT, 1, LIMIT_KEY_BYTES,                              \
      TEXT(command.op.end), HTTP("end", NO_HEADER, 0),                                   \
      CLI("end", "KEY", 0, "a range: from PREFIX up to, but excluding, KEY"))            \
    X(COUNT_KEYS, "count", TAKES_PAGE | TAKES_PREFIX, FORM_FLAG, 0, 0,                   \
      BOOL(command.op.listing.counts), HTTP("count", NO_HEADER, 0),                      \
      CLI("count", nullptr, 0, "print only the number of keys"))                         \
    X(OWNED_BY, "owned_by", TAKES_PAGE | TAKES_PREFIX, FORM_TEXT, 1, LIMIT_KEY_BYTES,    \
      TEXT(command.op.listing.owner), HTTP("owned-by", NO_HEADER, 0),                    \
      CLI("owned-by", "KEY", 0, "only the keys that KEY owns"))                          \
    X(REVISION, "revision", TAKES_NAMED_REVISION, FORM_NUMBER, 1, UINT64_MAX,            \
      NUMBER(past.revision), HTTP("revision", NO_HEADER, 0),                             \
      CLI("revision", "N", 0, "read the store as it was at revision N"))                 \
    /* In Unix seconds; HTTP and the command line parse their own forms. */              \
    X(AT, "at", TAKES_PAST, FORM_NUMBER, 1, LIMIT_TIME_S,                                \
      NUMBER(past.at_s), HTTP("at", NO_HEADER, 0),                                       \
      CLI("at", "TIME", 0, "read the store as it was at TIME: 14:00,\n"                  \
          "\"2026-01-05 14:00\", RFC 3339, or an age: 10m"))                             \
    X(PREFER_REVISION, "prefer_revision", TAKES_PAST, FORM_NUMBER, 1, UINT64_MAX,        \
      NUMBER(past.preferred), HTTP("prefer-revision", NO_HEADER, 0),                     \
      NO_CLI)                                                                            \
    X(PREV_ITEM, "prev_item", TAKES_PREVIOUS, FORM_FLAG, 0, 0,                           \
      BIT(OPERATION_PREV_ITEM), HTTP("prev-item", NO_HEADER, 0),                         \
      CLI("prev-item", nullptr, 0, "print the replaced or deleted items as JSON"))       \
    X(KEEP_VALUE, "keep_value", TAKES_VALUE | TAKES_FLAGS, FORM_FLAG, 0, 0,              \
      BIT(OPERATION_KEEPS_VALUE), HTTP("keep-value", NO_HEADER, 0),                      \
      CLI("keep-value", nullptr, 0, "an existing key keeps its value"))                  \
    X(MUST_EXIST, "must_exist", TAKES_VALUE | TAKES_FLAGS, FORM_FLAG, 0, 0,              \
      BIT(OPERATION_MUST_EXIST), HTTP("must-exist", NO_HEADER, 0),                       \
      CLI("must-exist", nullptr, 0, "fail with no_key if the key does not exist"))       \
    X(LEASE, "lease", TAKES_LEASE, FORM_NUMBER, 1, UINT64_MAX,                           \
      NUMBER(command.op.lease), NO_HTTP, NO_CLI)                                         \
    X(LONG_KEYS, "long_keys", TAKES_NOTHING, FORM_FLAG, 0, 0,                            \
      BOOL(wants_long_keys), NO_HTTP, NO_CLI)                                            \
    X(QUIET, "quiet", TAKES_SINCE, FORM_FLAG, 0, 0,                                      \
      BOOL(watching.is_quiet), NO_HTTP, NO_CLI)                                          \
    X(HEARTBEAT, "heartbeat_ms", TAKES_SINCE, FORM_DURATION, CLIENT_HEARTBEAT_MIN_MS,    \
      CLIENT_HEARTBEAT_MAX_MS, NUMBER(watching.heartbeat_ms),                            \
      HTTP("heartbeat", NO_HEADER, 0), NO_CLI)                                           \
    X(LEASES, "leases", TAKES_PAGE | TAKES_PREFIX, FORM_FLAG, 0, 0,                      \
      BOOL(wants_leases), NO_HTTP, NO_CLI)                                               \
    X(USERS, "users", TAKES_KEYS, FORM_FLAG, 0, 0, BOOL(wants_users), NO_HTTP,           \
      CLI("users", nullptr, 0, "also print the user who made each change"))              \
    X(PARTIAL, "partial", TAKES_SCOPE, FORM_FLAG, 0, 0,                                  \
      BOOL(command.op.scope.is_partial), HTTP("partial", NO_HEADER, 0),                  \
      CLI("partial", nullptr, 0, "allow a prefix that does not end in / or :"))          \
    X(ALL, "all", TAKES_SCOPE, FORM_FLAG, 0, 0,                                          \
      BOOL(command.op.scope.is_all), HTTP("all", NO_HEADER, 0),                          \
      CLI("all", nullptr, 0, "allow the prefix \"\", which matches all keys, or /"))     \
    /* The commands set this unless --force is given. */                                 \
    X(UNDOABLE, "undoable", TAKES_UNDOABLE, FORM_FLAG, 0, 0,                             \
      BOOL(must_be_undoable), HTTP("undoable", NO_HEADER, 0), NO_CLI)                    \
    X(TTL_LEFT, "ttl_left_ms", TAKES_TTL | TAKES_LEASE, FORM_DURATION, 1, LIMIT_TTL_MS,  \
      NUMBER(command.op.ttl_left_ms), NO_HTTP, NO_CLI)                                   \
    X(PLANNED_AT, "planned_at", TAKES_FLAGS, FORM_NUMBER, 1, UINT64_MAX,                 \
      NUMBER(command.op.planned_at), NO_HTTP, NO_CLI)                                    \
    /* Only delete takes both groups. */                                                 \
    X(NO_CASCADE, "no_cascade", TAKES_FLAGS | TAKES_UNDOABLE, FORM_FLAG, 0, 0,           \
      BIT(OPERATION_NO_CASCADE), NO_HTTP, NO_CLI)                                        \
    X(BREAK_LOCK, "break_lock", TAKES_FLAGS | TAKES_UNDOABLE, FORM_FLAG, 0, 0,           \
      BIT(OPERATION_BREAKS_LOCK), HTTP("break-lock", NO_HEADER, 0),                      \
      CLI("break-lock", nullptr, 0, "delete even a held lock; needs admin. Its holder\n" \
          "may go on working beside the next one"))                                      \
    /* Only put takes both groups. */                                                    \
    X(LOCK, "lock", TAKES_TTL | TAKES_LEASE, FORM_FLAG, 0, 0,                            \
      BOOL(takes_lock), NO_HTTP, NO_CLI)                                                 \
    X(BACK_TO, "back_to", TAKES_UNDO, FORM_NUMBER, 0, UINT64_MAX,                        \
      OPTIONAL(undoing.back_to, undoing.has_back_to), HTTP("back-to", NO_HEADER, 0),     \
      NO_CLI)                                                                            \
    X(AS_OF, "as_of", TAKES_UNDO, FORM_NUMBER, 0, UINT64_MAX,                            \
      OPTIONAL(undoing.as_of, undoing.has_as_of), HTTP("as-of", NO_HEADER, 0),           \
      CLI("as-of", "N", 0, "skip the keys that have changed after revision N,\n"         \
          "which is that of the preview"))                                               \
    X(YES, "yes", TAKES_UNDO, FORM_FLAG, 0, 0,                                           \
      BOOL(undoing.is_confirmed), HTTP("yes", NO_HEADER, 0), NO_CLI)                     \
    X(ONLY_FREES, "only_frees", TAKES_UNDO, FORM_FLAG, 0, 0,                             \
      BOOL(undoing.only_frees), NO_HTTP, NO_CLI)                                         \
    X(STATE, "state", TAKES_UNDO, FORM_TEXT, 1, LIMIT_CLIENT_MESSAGE_BYTES,              \
      TEXT(undoing.state), NO_HTTP, NO_CLI)                                              \
    X(ETCD, "etcd", TAKES_NOTHING, FORM_FLAG, 0, 0, BOOL(is_etcd), NO_HTTP, NO_CLI)
// clang-format on

enum option_id {
#define X(NAME, ...) OPTION_##NAME,
    REQUEST_OPTIONS(X)
#undef X
        OPTION_COUNT
};

struct option_row {
    const char *word;
    uint32_t takes; // enum op_takes
    enum option_form form;
    uint64_t min;
    uint64_t max;
};

struct option_value { // a flag has none; unused fields are 0
    struct cs_view text;
    uint64_t number;
    uint64_t sequence; // this and the next: of FORM_SESSION
    uint64_t acknowledged;
};

const struct option_row *option_row_of(enum option_id id);
/* Returns the option with that word, or OPTION_COUNT. */
enum option_id option_find(struct cs_view word);
/* Whether a request with that operation (enum op) accepts it. False for OPTION_COUNT. */
bool option_applies(enum option_id id, uint32_t operation);
/* Likewise for a step of a transaction. */
bool option_applies_to_step(enum option_id id, uint32_t operation);

/*
 * Stores the value; a text is not copied. Returns false if it is out of range, or if it would be
 * the request's second condition.
 */
bool option_set(enum option_id id, struct option_value value, struct request *request);
/*
 * True for a 0 or an empty string that JSON and transactions take as "not given". That holds only
 * where no restriction is lost. An empty owner would make a key permanent, and is refused.
 */
bool option_is_blank(enum option_id id, struct option_value value);
/* Stores the value without a check. */
void option_store(enum option_id id, struct option_value value, struct request *request);
/* Returns false if the request does not have the option. */
bool option_get(enum option_id id,
                const struct request *request,
                struct option_value *out_value);
/* The options that the request has, as bits: 1 << id. */
uint64_t option_mask(const struct request *request);

struct option_hint {
    char text[112];
};

/* Completes the error message "NAME must be ...". `is_text`: for HTTP, instead of msgpack. */
struct option_hint option_hint(enum option_id id, bool is_text);

#endif
