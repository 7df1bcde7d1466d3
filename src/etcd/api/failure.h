/*
 * failure.h - etcd's errors. Clients compare the code and the text, so both are exactly etcd's.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_API_FAILURE_H
#define CONSENS_ETCD_API_FAILURE_H

#include "etcd/api/etcd.h"
#include "protocol/api/access.h"
#include "protocol/api/accounts.h"
#include "protocol/api/response.h"

struct failure {
    enum etcd_code code; // ETCD_OK: none
    const char *text;
};

#define FAILURE(code, text) ((struct failure){ETCD_##code, "etcdserver: " text})
// For an error that etcd does not have.
#define OWN_FAILURE(code, text) ((struct failure){ETCD_##code, "consens: " text})

// clang-format off
#define FAILURE_NONE           ((struct failure){ETCD_OK, ""})
#define FAILURE_DEADLINE                                                                 \
    ((struct failure){ETCD_DEADLINE_EXCEEDED, "context deadline exceeded"})
#define FAILURE_EMPTY_KEY      FAILURE(INVALID_ARGUMENT, "key is not provided")
#define FAILURE_NO_KEY         FAILURE(INVALID_ARGUMENT, "key not found")
#define FAILURE_VALUE_PROVIDED FAILURE(INVALID_ARGUMENT, "value is provided")
#define FAILURE_LEASE_PROVIDED FAILURE(INVALID_ARGUMENT, "lease is provided")
#define FAILURE_TOO_MANY_OPS                                                             \
    FAILURE(INVALID_ARGUMENT, "too many operations in txn request")
#define FAILURE_DUPLICATE_KEY                                                            \
    FAILURE(INVALID_ARGUMENT, "duplicate key given in txn request")
#define FAILURE_SORT_OPTION    FAILURE(INVALID_ARGUMENT, "invalid sort option")
#define FAILURE_TOO_LARGE      FAILURE(INVALID_ARGUMENT, "request is too large")
#define FAILURE_NO_USER        FAILURE(INVALID_ARGUMENT, "user name is empty")
#define FAILURE_BAD_PASSWORD                                                             \
    FAILURE(INVALID_ARGUMENT, "authentication failed, invalid user ID or password")
#define FAILURE_NO_PERMISSION  FAILURE(INVALID_ARGUMENT, "permission not given")
#define FAILURE_LONG_PASSWORD                                                            \
    ((struct failure){ETCD_UNKNOWN, "bcrypt: password length exceeds 72 bytes"})
#define FAILURE_NO_LEASE       FAILURE(NOT_FOUND, "requested lease not found")
#define FAILURE_NO_MEMBER      FAILURE(NOT_FOUND, "member not found")
#define FAILURE_DENIED         FAILURE(PERMISSION_DENIED, "permission denied")
#define FAILURE_NO_SPACE                                                                 \
    FAILURE(RESOURCE_EXHAUSTED, "mvcc: database space exceeded")
#define FAILURE_OVERLOADED     FAILURE(RESOURCE_EXHAUSTED, "too many requests")
#define FAILURE_LEASE_EXISTS   FAILURE(FAILED_PRECONDITION, "lease already exists")
#define FAILURE_CUT_OFF                                                                  \
    OWN_FAILURE(UNAVAILABLE, "no leader can be reached from this node; use another one")
// Go's client repeats a write only after exactly this text, which means that nothing was applied.
#define FAILURE_NO_CONNECTION                                                            \
    ((struct failure){ETCD_UNAVAILABLE, "there is no connection available"})
#define FAILURE_BAD_TRANSFEREE FAILURE(FAILED_PRECONDITION, "bad leader transferee")
#define FAILURE_NO_LEARNER                                                               \
    FAILURE(FAILED_PRECONDITION, "can only promote a learner member")
#define FAILURE_BAD_URLS       FAILURE(INVALID_ARGUMENT, "given member URLs are invalid")
#define FAILURE_URL_EXISTS     FAILURE(FAILED_PRECONDITION, "Peer URLs already exists")
#define FAILURE_MANY_LEARNERS                                                            \
    FAILURE(FAILED_PRECONDITION, "too many learner members in cluster")
#define FAILURE_LEARNER_BEHIND                                                           \
    FAILURE(FAILED_PRECONDITION,                                                         \
            "can only promote a learner member which is in sync with leader")
#define FAILURE_COMPACTED                                                                \
    FAILURE(OUT_OF_RANGE, "mvcc: required revision has been compacted")
#define FAILURE_FUTURE                                                                   \
    FAILURE(OUT_OF_RANGE, "mvcc: required revision is a future revision")
#define FAILURE_TTL_TOO_LARGE  FAILURE(OUT_OF_RANGE, "too large lease TTL")
#define FAILURE_NO_LEADER      FAILURE(UNAVAILABLE, "no leader")
#define FAILURE_STOPPED        FAILURE(UNAVAILABLE, "server stopped")
// The outcome of a write is unknown.
#define FAILURE_TIMED_OUT      FAILURE(UNAVAILABLE, "request timed out")
#define FAILURE_BAD_TOKEN      FAILURE(UNAUTHENTICATED, "invalid auth token")
// clang-format on

#define FAILURE_RESULTS_DROPPED                                                          \
    OWN_FAILURE(UNKNOWN,                                                                 \
                "the write was applied, but the node had no memory left for the "        \
                "keys that it returns, or they exceed 2 GiB. "                           \
                "Send fewer or smaller such requests")
// Clients resume a watch after this code, and give it up after that of FAILURE_BAD_TOKEN.
#define FAILURE_LOG_IN_AGAIN                                                             \
    OWN_FAILURE(UNAVAILABLE, "users, passwords or keys have changed since this stream "  \
                             "began, and it is no longer authenticated: log in again")
#define FAILURE_LOGIN_LATER                                                              \
    OWN_FAILURE(UNAVAILABLE,                                                             \
                "this node cannot check the login at present, because it is "            \
                "busy or cannot reach the leader. Retry, or use another node")
#define FAILURE_PLAIN_TOKEN                                                              \
    OWN_FAILURE(UNAUTHENTICATED,                                                         \
                "the token was sent without TLS, where others may have "                 \
                "read it: replace it, and use an https:// endpoint")

/* FAILURE_NONE if etcd has no such error. */
struct failure failure_of_verdict(enum auth_verdict verdict);

static inline bool failure_is(struct failure failure, struct failure other)
{
    return strcmp(failure.text, other.text) == 0;
}

/* True for the errors after which a write may have been applied. */
bool failure_is_timeout(struct failure failure);
/* Other errors deny a write, so a call that may have written reports a timeout instead. */
struct failure failure_to_report(const struct etcd_sink *sink, struct failure failure);

/*
 * The error for a refused request, whose caller had that kind of credential. If etcd has no such
 * error, the text is the node's own, and points into `storage`.
 */
struct failure failure_of(const struct response *response,
                          enum credential_kind credential,
                          struct error *storage);
/* etcd's exact reason for a watch that it refuses to this caller. NULL: any other failure. */
const char *failure_cancel_reason(struct failure failure);

#endif
