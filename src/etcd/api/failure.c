/* failure.c - maps native statuses to etcd's errors, whose code and text clients compare. */
#include "etcd/api/failure.h"

/* Only these errors leave it open whether a write was applied. */
bool failure_is_timeout(struct failure failure)
{
    return failure.code == ETCD_DEADLINE_EXCEEDED ||
           failure_is(failure, FAILURE_TIMED_OUT);
}

struct failure failure_to_report(const struct etcd_sink *sink, struct failure failure)
{
    return sink->may_have_written && failure.code != ETCD_OK &&
                   !failure_is_timeout(failure)
               ? FAILURE_TIMED_OUT
               : failure;
}

const char *failure_cancel_reason(struct failure failure)
{
    if (failure_is(failure, FAILURE_NO_USER)) {
        return "rpc error: code = InvalidArgument desc = etcdserver: user name is empty";
    }
    if (failure_is(failure, FAILURE_BAD_TOKEN)) {
        return "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token";
    }
    if (failure_is(failure, FAILURE_DENIED)) {
        return "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
    }
    return nullptr;
}

struct failure failure_of_verdict(enum auth_verdict verdict)
{
#define X(NAME, text) [AUTH_##NAME] = "etcdserver: " text,
    static const char *const TEXTS[AUTH_VERDICT_COUNT] = {AUTH_VERDICTS(X)};
#undef X
    if (verdict == AUTH_PASSWORD_UNUSED) { // etcd gives this one no code
        return (struct failure){
            ETCD_UNKNOWN,
            "auth: authentication failed, password was given for no password user"};
    }
    if (verdict == AUTH_OK || verdict > AUTH_ETCD_LAST) {
        return FAILURE_NONE;
    }
    return (struct failure){verdict >= AUTH_USER_EMPTY ? ETCD_INVALID_ARGUMENT
                                                       : ETCD_FAILED_PRECONDITION,
                            TEXTS[verdict]};
}

static struct failure find_known(enum cs_status status, enum credential_kind credential)
{
    switch ((int)status) {
    case CS_NO_QUORUM:
    case CS_NO_LEADER:
        return FAILURE_NO_LEADER;
    case CS_STOPPING:
        return FAILURE_STOPPED;
    case CS_STARTING: // the cluster may well have a leader
    case CS_TIMED_OUT:
    case CS_UNKNOWN:
        return FAILURE_TIMED_OUT;
    case CS_OVERLOADED:
        return FAILURE_OVERLOADED;
    case CS_DISK_FULL:
    case CS_MEMORY_FULL:
    case CS_QUOTA_EXCEEDED:
        return FAILURE_NO_SPACE;
    case CS_TOO_LARGE:
        return FAILURE_TOO_LARGE;
    case CS_WRITTEN_TWICE:
        return FAILURE_DUPLICATE_KEY;
    case CS_CHANGES_LOST:
        return FAILURE_COMPACTED;
    case CS_FUTURE_REVISION:
        return FAILURE_FUTURE;
    case CS_NO_KEY:
        return FAILURE_NO_KEY;
    case CS_NO_LEASE:
        return FAILURE_NO_LEASE;
    case CS_FORBIDDEN:
        return FAILURE_DENIED;
    case CS_UNAUTHORIZED: // clients authenticate again after the first two
        return credential == CREDENTIAL_NONE   ? FAILURE_NO_USER
               : credential != CREDENTIAL_NAME ? FAILURE_BAD_TOKEN
                                               : FAILURE_DENIED;
    default:
        return FAILURE_NONE;
    }
}

/*
 * The gRPC code for a status that etcd lacks. A write that may be applied must not invite a retry.
 */
static enum etcd_code code_of(enum cs_status status)
{
    if (status_applied(status) != CS_APPLIED_NO) {
        return ETCD_UNKNOWN;
    }
    if (status_is_retryable(status)) {
        return ETCD_UNAVAILABLE;
    }
    bool is_invalid = status == CS_MALFORMED || status == CS_KEY_TOO_LONG;
    return is_invalid ? ETCD_INVALID_ARGUMENT : ETCD_FAILED_PRECONDITION;
}

struct failure failure_of(const struct response *response,
                          enum credential_kind credential,
                          struct error *storage)
{
    enum cs_status status = response->result.status;
    const char *lapse = user_find_lapse(response->detail);
    if (lapse != nullptr) { // no new login would help
        (void)error_set(storage, "consens: %s", lapse);
        return (struct failure){ETCD_UNAUTHENTICATED, storage->text};
    }
    struct failure known = status == CS_CHANGE_REFUSED
                               ? failure_of_verdict(auth_verdict_of(response->detail))
                               : find_known(status, credential);
    if (known.code != ETCD_OK) {
        return known;
    }
    if (response->detail.bytes > 0) {
        (void)error_set(storage, "consens: %.*s", (int)response->detail.bytes,
                        (const char *)response->detail.data);
    } else {
        (void)error_set(storage, "consens: %s", status_text(status));
    }
    return (struct failure){code_of(status), storage->text};
}
