#include "front/rest/auth.h"

#include "base/clock.h"
#include "base/digest.h"
#include "base/log.h"
#include "protocol/wire/password.h"

#define HOW_TO_SEND ". Send a token over HTTPS as \"Authorization: Bearer TOKEN\""
#define HOW_TO_LOG_IN                                                                    \
    ". Send the name and the password as with curl -u NAME, or a login token as "        \
    "\"Authorization: Bearer TOKEN\""

enum { LOG_PAUSE_MS = 10 * 1000 }; // between two lines about refused credentials

static enum settings_security security_of(const struct exchange *exchange)
{
    return settings_security(exchange->shared->settings);
}

// The service has the last word, so a request that meets an outdated answer is only checked later.
static bool has_accounts(const struct exchange *exchange)
{
    return atomic_load_explicit(&exchange->shared->progress->has_accounts,
                                memory_order_relaxed);
}

static bool needs_credential(const struct exchange *exchange)
{
    return security_of(exchange) == SETTINGS_SECURE || has_accounts(exchange);
}

// It covers the password, so another password of an accepted user is checked again.
static uint64_t digest_credential(const struct exchange *exchange)
{
    return digest_64(exchange->credential.data, exchange->credential.bytes, 0);
}

// Counts a check of a credential, which waits without admission. Passwords are slow to check, and
// have their own limit. False: too many wait already.
static bool may_wait(struct exchange *exchange)
{
    struct rest *rest = exchange->shared;
    const struct caller caller = credential_caller(&exchange->credential);
    struct cs_view password = {};
    exchange->is_login = caller.kind == CREDENTIAL_PASSWORD;
    return exchange->is_login
               ? http_begin_login(exchange->request,
                                  password_unpack(caller.credential, &password))
               : atomic_fetch_add(&rest->whoami_count, 1) < rest->settings->http_threads;
}

// The service may hold an unknown credential until it is sure that no such user was just added.
// These calls have no admission, so they stop waiting for that once there are many.
static enum http_step call_whoami(struct exchange *exchange,
                                  struct response *out_response)
{
    struct request request = {.command = {.op.number = OP_WHOAMI}};
    uint64_t *timeout_ms = &exchange->options.request.timeout_ms;
    uint64_t own_timeout_ms = *timeout_ms;
    if (!exchange->is_in_whoami && !may_wait(exchange)) {
        *timeout_ms = PASSWORD_NO_WAIT_MS;
    } else if (own_timeout_ms == 0 || own_timeout_ms > CLIENT_TIMEOUT_DEFAULT_MS) {
        *timeout_ms = CLIENT_TIMEOUT_DEFAULT_MS;
    }
    exchange->is_in_whoami = true;
    const enum http_step step = serve_call(exchange, &request, out_response);
    if (step != HTTP_STEP_LATER) {
        auth_finish(exchange);
    }
    *timeout_ms = own_timeout_ms;
    return step;
}

void auth_finish(struct exchange *exchange)
{
    if (exchange->is_in_whoami && exchange->is_login) {
        http_end_login(exchange->request);
    } else if (exchange->is_in_whoami) {
        (void)atomic_fetch_sub(&exchange->shared->whoami_count, 1);
    }
    exchange->is_in_whoami = false;
}

// If the caller is known, the exchange keeps its refusal.
static enum http_step verify(struct exchange *exchange)
{
    const struct refusal earlier = exchange->refusal;
    bool had_response = exchange->has_response;
    struct response response;
    exchange->refusal = (struct refusal){.must_close = earlier.must_close};
    enum http_step step = call_whoami(exchange, &response);
    if (step == HTTP_STEP_LATER) {
        exchange->refusal = earlier;
        return step;
    }
    // After `auth disable`, a cluster without a secret forbids whoami, and nothing else.
    if (step == HTTP_STEP_DONE && response.result.status != CS_OK &&
        response.result.status != CS_FORBIDDEN) {
        step = serve_refuse(exchange, &response);
    }
    if (step == HTTP_STEP_FAILED) {
        exchange->trust = TRUST_STRANGER;
        return HTTP_STEP_FAILED;
    }
    exchange->trust = TRUST_KNOWN;
    exchange->refusal = earlier;
    exchange->user = caller_user_of(response.result.value);
    exchange->has_response = had_response;
    if (exchange->request->client->memo != nullptr) {
        *exchange->request->client->memo = digest_credential(exchange);
    }
    return HTTP_STEP_DONE;
}

// True if the request goes straight to the engine, and follows one of a known caller.
static bool is_ordinary(const struct exchange *exchange)
{
    const struct http_request *request = exchange->request;
    const uint64_t *accepted = request->client->memo;
    if (exchange->credential.kind == CREDENTIAL_PASSWORD &&
        (accepted == nullptr || *accepted != digest_credential(exchange))) {
        return false;
    }
    return !request->is_stranger && !request->is_crowded && request->has_whole_body &&
           !exchange->is_refused && route_is_data(&exchange->route) &&
           exchange->route.operation != OP_WATCH &&
           exchange->options.request.wait_ms == 0;
}

static bool is_static(const struct exchange *exchange)
{
    return !exchange->is_refused && route_is_static(&exchange->route);
}

static bool is_health_check(const struct exchange *exchange)
{
    enum route_kind kind = exchange->route.kind;
    return !exchange->is_refused && (kind == ROUTE_LIVE || kind == ROUTE_READY);
}

static bool find_credential(struct exchange *exchange, struct refusal *refusal)
{
    const struct http_request *request = exchange->request;
    struct credential *credential = &exchange->credential;
    enum settings_security security = security_of(exchange);
    const struct as_etcd *as_etcd = &exchange->shared->settings->as_etcd;
    if (!(has_accounts(exchange) && credential_read_account(request, credential)) &&
        !credential_read(request, security, credential, refusal)) {
        return false;
    }
    if (credential->kind == CREDENTIAL_NAME && security == SETTINGS_OPEN &&
        !as_etcd->tls.names_accounts) { // as on etcd's port
        credential->kind = CREDENTIAL_NONE;
        credential->bytes = 0;
    }
    bool is_missing = credential->kind == CREDENTIAL_NONE && security == SETTINGS_SECURE;
    // A valid request may have a key that looks like a token.
    if ((is_missing || exchange->is_refused) &&
        !credential_check_query(request->query, refusal)) {
        return false;
    }
    if (is_missing) {
        return refuse(refusal, CS_UNAUTHORIZED, "this cluster requires a token%s",
                      has_accounts(exchange) ? ", or a user's name and password" : "");
    }
    return !credential->is_ambient || host_check_ambient(&exchange->head.host, refusal);
}

// The service logs the refusals of the requests that reach it.
static void maybe_log_refusal(const struct exchange *exchange)
{
    _Atomic uint64_t *next_ms = &exchange->shared->next_refusal_line_ms;
    uint64_t due_ms = atomic_load(next_ms);
    uint64_t now_ms = clock_now_ms();
    const struct credential *credential = &exchange->credential;
    if (now_ms >= due_ms &&
        atomic_compare_exchange_strong(next_ms, &due_ms, now_ms + LOG_PAUSE_MS)) {
        log_line(LOG_LEVEL_INFO,
                 "event=refused user=- address=%.*s result=%s reason=\"%s\"",
                 (int)credential->address_bytes, (const char *)credential->address,
                 status_word(exchange->refusal.status), exchange->refusal.detail);
    }
}

// The server refuses plain HTTP, but by then a token has crossed the network.
static void warn_of_plain_token(struct exchange *exchange)
{
    const struct refusal earlier = exchange->refusal;
    struct credential ignored;
    struct refusal warning = {};
    if (!credential_read(exchange->request, SETTINGS_MIXED, &ignored, &warning)) {
        (void)refuse(&exchange->refusal, earlier.status, "%s; %s",
                     refusal_detail(&earlier), warning.detail);
    }
}

enum http_step auth_check_head(struct exchange *exchange)
{
    const struct http_request *request = exchange->request;
    const struct caller anonymous = {.address = view_of_text(request->address),
                                     .source = (uint32_t)request->descriptor};
    enum settings_security security = security_of(exchange);
    exchange->credential = credential_of(&anonymous);
    exchange->trust = needs_credential(exchange) ? TRUST_STRANGER : TRUST_KNOWN;
    if (security == SETTINGS_SECURE && request->refusal != nullptr && !request->is_tls) {
        warn_of_plain_token(exchange);
    }
    // The server's refusal of a head is the same on every node.
    if (request->refusal != nullptr || is_health_check(exchange) || is_static(exchange)) {
        return HTTP_STEP_DONE;
    }
    if (security == SETTINGS_OPEN && !has_accounts(exchange) && !exchange->is_in_whoami) {
        // Another node may have acknowledged `auth enable` already.
        (void)credential_read_account(request, &exchange->credential);
        exchange->trust = TRUST_KNOWN;
        return HTTP_STEP_DONE;
    }
    struct refusal refusal = {.must_close = exchange->refusal.must_close};
    if (!find_credential(exchange, &refusal)) {
        exchange->refusal = refusal;
        exchange->trust = TRUST_STRANGER;
        maybe_log_refusal(exchange);
        return HTTP_STEP_FAILED;
    }
    if (exchange->credential.kind == CREDENTIAL_NONE && !has_accounts(exchange) &&
        !exchange->is_in_whoami) {
        exchange->trust = TRUST_KNOWN;
        return HTTP_STEP_DONE;
    }
    exchange->trust = TRUST_UNCHECKED;
    return is_ordinary(exchange) && !exchange->is_in_whoami ? HTTP_STEP_DONE
                                                            : verify(exchange);
}

bool auth_is_stranger(const struct exchange *exchange)
{
    return exchange->trust == TRUST_STRANGER && needs_credential(exchange);
}

enum http_step auth_review_refusal(struct exchange *exchange)
{
    struct refusal *refusal = &exchange->refusal;
    if (exchange->trust == TRUST_UNCHECKED && status_http(refusal->status) < 500 &&
        verify(exchange) == HTTP_STEP_LATER) {
        return HTTP_STEP_LATER;
    }
    if (refusal->status == CS_UNAUTHORIZED) {
        const struct refusal plain = *refusal;
        (void)refuse(refusal, CS_UNAUTHORIZED, "%s%s", refusal_detail(&plain),
                     security_of(exchange) == SETTINGS_OPEN ? HOW_TO_LOG_IN
                                                            : HOW_TO_SEND);
    }
    return HTTP_STEP_FAILED;
}

void auth_review_reply(struct exchange *exchange)
{
    struct labels *labels = &exchange->labels;
    if (exchange->trust != TRUST_KNOWN && !is_static(exchange)) {
        *labels = (struct labels){.node = labels->node, .allow = labels->allow};
    }
    exchange->reply.is_stranger = auth_is_stranger(exchange);
    // The web page has a form of its own, which the browser's password dialog would cover.
    bool is_page = exchange->head.host.is_page;
    labels->offers_basic =
        !is_page && (exchange->request->is_tls || security_of(exchange) == SETTINGS_OPEN);
    // The page never sends Authorization. After a 401, the browser would forget the password that
    // it has sent there for a proxy.
    if (is_page && exchange->reply.status == status_http(CS_UNAUTHORIZED) &&
        exchange->head.fields[HEAD_AUTHORIZATION].data != nullptr) {
        exchange->reply.status = status_http(CS_FORBIDDEN);
    }
}
