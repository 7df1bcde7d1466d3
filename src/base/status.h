/*
 * status.h - every outcome of a request: its name, error code, HTTP status, whether the request was
 * applied, whether a retry makes sense, and a default message.
 *
 * 503 and 429 guarantee that the request was not applied; 504 means that the outcome is unknown.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_STATUS_H
#define CONSENS_BASE_STATUS_H

enum cs_applied { CS_APPLIED_NO, CS_APPLIED_YES, CS_APPLIED_UNKNOWN };

// clang-format off
// X(name, word, HTTP status, applied, is retryable, message)
// Append new rows at the end: the numbers are sent between nodes.
#define CS_STATUS_LIST(X)                                                           \
    X(CS_OK, "ok", 200, YES, false, "ok")                                           \
    X(CS_CREATED, "created", 201, YES, false, "created")                            \
    X(CS_UPDATED, "updated", 200, YES, false, "updated")                            \
    X(CS_DELETED, "deleted", 200, YES, false, "deleted")                            \
    X(CS_NOT_MODIFIED, "not_modified", 304, NO, false, "not modified")              \
    X(CS_NOT_FOUND, "not_found", 404, NO, false, "not found")                       \
    X(CS_PRECONDITION, "precondition_failed", 412, NO, false,                       \
      "the condition does not hold")                                                \
    X(CS_MALFORMED, "malformed", 400, NO, false, "the request is malformed")        \
    X(CS_METHOD, "method_not_allowed", 405, NO, false,                              \
      "this method is not allowed here")                                            \
    X(CS_TOO_LARGE, "too_large", 413, NO, false, "the value is too large")          \
    X(CS_KEY_TOO_LONG, "key_too_long", 414, NO, false, "the key is too long")       \
    X(CS_HEAD_TOO_LARGE, "head_too_large", 431, NO, false,                          \
      "the request head is too large")                                              \
    X(CS_OVERLOADED, "overloaded", 429, NO, true, "too many requests are waiting")  \
    X(CS_NO_QUORUM, "no_quorum", 503, NO, true,                                     \
      "a majority of nodes cannot be reached")                                      \
    X(CS_NO_LEADER, "no_leader", 503, NO, true, "no leader is known")               \
    X(CS_STARTING, "starting", 503, NO, true, "this node is still starting")        \
    X(CS_STOPPING, "stopping", 503, NO, true, "this node is shutting down")         \
    X(CS_UNKNOWN, "outcome_unknown", 504, UNKNOWN, true,                            \
      "no answer in time: the outcome is unknown")                                  \
    X(CS_TIMED_OUT, "timed_out", 503, NO, true, "not proposed in time")             \
    X(CS_SESSION_EXPIRED, "session_expired", 504, UNKNOWN, false,                   \
      "the session is unknown or has expired: this attempt was not applied, but "   \
      "an earlier attempt of the same write may have been")                         \
    X(CS_SESSION_STALE, "session_stale", 504, UNKNOWN, false,                       \
      "this write of the session is too old for its response to be known")          \
    X(CS_DISK_FULL, "disk_full", 507, NO, true, "the disk is full")                 \
    X(CS_FORBIDDEN, "forbidden", 403, NO, false, "the request is not allowed")      \
    X(CS_MEMORY_FULL, "memory_full", 507, NO, true,                                 \
      "the state has reached its size limit")                                       \
    X(CS_NO_OWNER, "no_owner", 409, NO, false,                                      \
      "the owner key does not exist, or it has an owner itself")                    \
    X(CS_NO_NUMBER, "no_number", 409, NO, false,                                    \
      "the value is not a decimal number, or the sum is too large")                 \
    X(CS_TOO_MANY, "too_many", 409, NO, false, "too many keys at once")             \
    X(CS_WRITTEN_TWICE, "written_twice", 400, NO, false,                            \
      "the request would write a key twice")                                        \
    X(CS_ONCE_DIFFERS, "other_request", 422, NO, false,                             \
      "another request was sent under this idempotency key")                        \
    X(CS_OLD_RELEASE, "old_release", 503, NO, true,                                 \
      "the first request of this kind needs all nodes to be up and upgraded")       \
    X(CS_CHANGES_LOST, "changes_lost", 410, NO, false,                              \
      "changes since that revision are no longer retained individually")            \
    X(CS_UNAUTHORIZED, "unauthorized", 401, NO, false,                              \
      "the token is missing, unknown or revoked")                                   \
    X(CS_FUTURE_REVISION, "future_revision", 400, NO, false,                        \
      "the store has not reached that revision")                                    \
    X(CS_NO_KEY, "no_key", 409, NO, false, "a key that must exist is missing")      \
    X(CS_NO_LEASE, "no_lease", 409, NO, false,                                      \
      "the lease does not exist, or has expired")                                   \
    X(CS_CHANGE_REFUSED, "change_refused", 409, NO, false,                          \
      "this change of members could stop the cluster")                              \
    X(CS_NOT_UNDOABLE, "not_undoable", 409, NO, false,                              \
      "the history cannot hold the keys that this would delete")                    \
    X(CS_QUOTA_EXCEEDED, "quota_exceeded", 507, NO, true,                           \
      "this write would exceed the quota of this user, which it shares with its "   \
      "parent or children, and was not applied. Delete keys, or ask an "            \
      "administrator for a larger quota")                                           \
    X(CS_LOCKED, "locked", 409, NO, false,                                          \
      "the write would change or end a held lock, and lacks its fencing token")     \
    X(CS_RESULT_LOST, "result_lost", 410, YES, false,                               \
      "the write was applied, but the values that it read are lost")
// clang-format on

enum [[nodiscard]] cs_status {
#define X(name, word, http, applied, retryable, text) name,
    CS_STATUS_LIST(X)
#undef X
        CS_STATUS_COUNT
};

struct status_row {
    const char *word;
    const char *text;
    unsigned word_bytes;
    int http;
    enum cs_applied applied;
    bool is_retryable;
};

extern const struct status_row STATUS_ROWS[CS_STATUS_COUNT + 1];

/* These accept any value. One that is not listed is "unknown_status" with HTTP 500. */
static inline const struct status_row *status_row_of(enum cs_status status)
{
    return &STATUS_ROWS[(unsigned)status < CS_STATUS_COUNT ? status : CS_STATUS_COUNT];
}

static inline const char *status_word(enum cs_status status)
{
    return status_row_of(status)->word;
}

static inline const char *status_text(enum cs_status status)
{
    return status_row_of(status)->text;
}

static inline int status_http(enum cs_status status)
{
    return status_row_of(status)->http;
}

static inline enum cs_applied status_applied(enum cs_status status)
{
    return status_row_of(status)->applied;
}

static inline const char *status_applied_word(enum cs_status status)
{
    const enum cs_applied applied = status_applied(status);
    return applied == CS_APPLIED_NO    ? "no"
           : applied == CS_APPLIED_YES ? "yes"
                                       : "unknown";
}

static inline bool status_is_retryable(enum cs_status status)
{
    return status_row_of(status)->is_retryable;
}

#endif
