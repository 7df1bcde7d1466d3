/* call_credential.c - finds the credential of a call in its token and its certificate. */
#include "base/clock.h"
#include "base/text.h"
#include "etcd/api/call.h"
#include "protocol/api/login.h"
#include "protocol/api/token.h"

static struct cs_view without_scheme(struct cs_view field)
{
    struct cs_view scheme = {};
    struct cs_view rest = field;
    (void)text_take_part(&rest, ' ', &scheme);
    return text_equals_any_case(scheme, "Bearer") ? text_trim(rest) : field;
}

static bool is_renewal(const struct etcd_call *call)
{
    return call->method->takes_stream && call->method->request == &pb__lease__descriptor;
}

/*
 * An expired login still renews leases (U10). Neither jetcd nor Patroni logs in again for a
 * renewal, so they would lose their leases whenever they change nodes.
 */
static void read_login(struct etcd_call *call, struct cs_view token)
{
    credential_set_login(token, &call->credential);
    if (is_renewal(call) && call->credential.bytes > 0) {
        call->credential.kind = CREDENTIAL_KEPT_LOGIN;
    }
}

/* A native token is refused without TLS, because others may have read it on the way. */
static struct failure
read_token(struct etcd_call *call, struct cs_view token, bool is_tls)
{
    struct error ignored = {};
    call->has_native_token = token_has_prefix(token);
    if (!is_tls) {
        return FAILURE_PLAIN_TOKEN;
    }
    return credential_set_token(token, &call->credential, &ignored) ? FAILURE_NONE
                                                                    : FAILURE_BAD_TOKEN;
}

/*
 * Only the service knows whether auth is enabled, so it also gets a token that is none of ours. A
 * mixed node ignores such a token in favor of a certificate.
 */
struct failure call_read_credential(struct etcd_call *call,
                                    const struct etcd_caller *caller)
{
    const enum settings_security security = call->etcd->security;
    const struct cs_view token = without_scheme(caller->token);
    bool has_name = caller->client_name.data != nullptr;
    bool is_login = view_begins_with(token, view_of_text(LOGIN_PREFIX));
    struct error ignored = {};
    if (security == SETTINGS_SECURE
            ? token.bytes > 0 && !is_login
            : security == SETTINGS_MIXED && token_has_prefix(token)) {
        return read_token(call, token, caller->is_tls);
    }
    if (is_login || (token.bytes > 0 && !(security == SETTINGS_MIXED && has_name))) {
        read_login(call, token);
        return FAILURE_NONE;
    }
    if (has_name &&
        credential_set_name(caller->client_name, &call->credential, &ignored)) {
        return FAILURE_NONE;
    }
    return security == SETTINGS_SECURE || (security == SETTINGS_MIXED && has_name)
               ? FAILURE_NO_USER
               : FAILURE_NONE;
}

/* No new login replaces a native token, and scripts rely on its status 401. */
const char *call_cancel_reason(const struct etcd_call *call, struct failure failure)
{
    bool is_final = call->has_native_token && failure_is(failure, FAILURE_BAD_TOKEN);
    return is_final ? nullptr : failure_cancel_reason(failure);
}

/*
 * etcd refuses each watch, and leaves its stream open. jetcd logs in again only after that form of
 * the refusal, and closes its watchers after an error of the stream.
 */
void call_refuse_credential(struct etcd_call *call, struct failure failure)
{
    if (call->method->request == &pb__watch_request__descriptor) {
        call->sink->refusal = call_cancel_reason(call, failure);
    }
    if (call->sink->refusal == nullptr) {
        call_end(call, failure);
    }
}

void call_take_verdict(struct etcd_call *call,
                       void *context,
                       const struct response *response)
{
    (void)context;
    // Once a request is under way, only its own response may say that it was not applied.
    if (call->has_request) {
        return;
    }
    if (call->method->is_lasting && response->result.status == CS_UNAUTHORIZED) {
        struct error storage = {};
        call_refuse_credential(call, call_failure_of(call, response, &storage));
    } else {
        (void)call_check(call, response);
    }
}

/*
 * After a takeover, clients still have etcd's login tokens. etcd ignores the token of a renewal, so
 * Patroni does not log in for one, but demotes its primary. It does repeat a renewal after
 * UNAVAILABLE, while its other thread logs in, and sends no token meanwhile.
 */
bool call_awaits_new_login(struct etcd_call *call)
{
    enum { PATIENCE_MS = 10 * 1000 };
    struct etcd *etcd = call->etcd;
    if (etcd->foreign_token_ms == 0 && etcd->settings->as_etcd.is_on &&
        call->credential.kind == CREDENTIAL_LOGIN && call->credential.bytes == 0) {
        etcd->foreign_token_ms = clock_now_ms();
    }
    return is_renewal(call) && call->sink->format == CHUNKED_PACK_JSON &&
           etcd->foreign_token_ms != 0 &&
           clock_now_ms() < etcd->foreign_token_ms + PATIENCE_MS;
}
