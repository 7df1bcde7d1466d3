/*
 * tokens.c - PUT, POST, PATCH and DELETE /-/tokens/NAME, and POST /-/tokens/NAME/confirm. The
 * worker generates the secret and sends only its digests to the engine, so the reply is the only
 * copy of a token, unless the caller brings its own.
 */
#include "base/json.h"
#include "base/text.h"
#include "front/rest/endpoints.h"
#include "net/crypto/keyring.h"
#include "protocol/wire/in_json.h"
#include "protocol/wire/user.h"

#include <openssl/crypto.h>

static bool refuse_malformed(struct exchange *exchange, const struct error *error)
{
    exchange->refusal.status = CS_MALFORMED;
    refusal_take_detail(&exchange->refusal, view_of_text(error->text));
    return false;
}

static bool check_name(struct exchange *exchange, struct cs_view name)
{
    struct error error;
    if (name.bytes > LIMIT_USER_NAME_BYTES &&
        view_begins_with(name, view_of_text(TOKEN_PREFIX))) {
        return refuse(&exchange->refusal, CS_MALFORMED,
                      "the path must end in the name of a token, not in the token: GET "
                      "/-/whoami with a token tells its name");
    }
    return user_check_key(exchange->route.operation, name, &error) ||
           refuse_malformed(exchange, &error);
}

// A node without a secret has no server key; its service refuses the request, and says why.
static struct token generate(struct keyring *keyring)
{
    struct secrets secrets = {};
    struct curve_pair port = {};
    uint64_t generation = 0;
    if (keyring != nullptr && keyring_refresh(keyring, &generation, &secrets)) {
        port = secret_port_pair(&secrets.lines[0]);
    }
    struct token token = token_generate(port.public_key);
    OPENSSL_cleanse(&secrets, sizeof secrets);
    OPENSSL_cleanse(&port, sizeof port);
    return token;
}

static enum http_step
submit(struct exchange *exchange, struct request *request, enum cs_status *out_status)
{
    struct response response;
    const enum http_step step = serve_call(exchange, request, &response);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    serve_label(exchange, &response);
    *out_status = response.result.status;
    return response.applied == CS_APPLIED_YES ? HTTP_STEP_DONE
                                              : serve_refuse(exchange, &response);
}

// The same request again would have another secret, and fail if the name is taken.
static enum http_step explain_unknown(struct exchange *exchange)
{
    return SERVE_FAIL(
        exchange, CS_UNKNOWN,
        "the token may or may not have been created, and its secret is lost: "
        "send the request again; if the name then exists (412), DELETE it and "
        "send the request once more");
}

static void
put_token(struct exchange *exchange, struct cs_view name, const struct token *token)
{
    struct cs_buffer *body = &exchange->body;
    bool is_json = accept_choose_list(&exchange->head.accept) != ACCEPT_TEXT;
    char text[TOKEN_TEXT_BYTES];
    token_format(token, text);
    body->bytes = 0;
    if (is_json) {
        struct json json = json_open_line(body);
        json_put_string(&json, "name", name);
        json_put_text(&json, "token", text);
        json_close_line(&json);
    } else {
        text_append(body, text);
        text_append(body, "\n");
    }
    serve_put_body(exchange, is_json ? CONTENT_JSON : CONTENT_TEXT, view_of_buffer(body));
    exchange->reply.status = status_http(CS_CREATED);
}

static void put_outcome(struct exchange *exchange, enum cs_status status)
{
    exchange->body.bytes = 0;
    text_append(&exchange->body, status_word(status));
    text_append(&exchange->body, "\n");
    serve_put_body(exchange, CONTENT_TEXT, view_of_buffer(&exchange->body));
    exchange->reply.status = status_http(status);
}

static bool check_request(struct exchange *exchange, struct cs_view name)
{
    return check_name(exchange, name) &&
           (exchange->request->body.bytes > 0 ||
            refuse(&exchange->refusal, CS_MALFORMED,
                   "the body is empty: send the rights as JSON, such as "
                   "{\"write\":[\"web/\"]}"));
}

// Leaves the token in the exchange, and its user in the notes.
static bool pack_user(struct exchange *exchange, struct cs_view name)
{
    struct user user;
    struct error error;
    if (!check_request(exchange, name)) {
        return false;
    }
    if (!user_read_json(name, exchange->request->body, &exchange->body, &user, &error)) {
        return refuse_malformed(exchange, &error);
    }
    exchange->is_declared = user.token_text.bytes > 0;
    if (!exchange->is_declared && user.replaces) {
        return refuse(&exchange->refusal, CS_MALFORMED,
                      "\"replace\" needs \"token\", which \"consens token new\" prints");
    }
    if (!exchange->is_declared) {
        exchange->token = generate(exchange->shared->settings->keyring);
    } else if (!token_parse_declared(user.token_text, &exchange->token, &error)) {
        return refuse_malformed(exchange, &error);
    }
    user.digests = token_digests_of(&exchange->token);
    exchange->notes.bytes = 0;
    user_pack(&exchange->notes, &user);
    return true;
}

enum http_step tokens_serve_add(struct exchange *exchange)
{
    struct request request = serve_request_of(exchange);
    struct cs_view name = request.command.op.key;
    if (!exchange->call.is_open && !pack_user(exchange, name)) {
        return HTTP_STEP_FAILED;
    }
    request.command.op.value = view_of_buffer(&exchange->notes);
    enum cs_status status = CS_OK;
    const enum http_step step = submit(exchange, &request, &status);
    if (step != HTTP_STEP_DONE) {
        return !exchange->is_declared && exchange->refusal.status == CS_UNKNOWN
                   ? explain_unknown(exchange)
                   : step;
    }
    if (exchange->is_declared) {
        put_outcome(exchange, status);
    } else {
        put_token(exchange, name, &exchange->token);
    }
    OPENSSL_cleanse(&exchange->token, sizeof exchange->token);
    return HTTP_STEP_DONE;
}

// Leaves the value of token_set in the notes.
static bool pack_change(struct exchange *exchange, struct operation operation)
{
    struct user change;
    struct error error;
    char reason[IN_JSON_REASON_BYTES];
    if (!check_request(exchange, operation.key)) {
        return false;
    }
    exchange->body.bytes = 0;
    if (!in_json_read(exchange->request->body, &exchange->body, reason)) {
        return refuse(&exchange->refusal, CS_MALFORMED, "%s", reason);
    }
    operation.value = view_of_buffer(&exchange->body);
    if (!user_unpack_request(&operation, &change, &error)) {
        return refuse_malformed(exchange, &error);
    }
    exchange->notes.bytes = 0;
    user_pack_change(&exchange->notes, &change);
    return true;
}

/* Changes, removes or confirms a token. */
enum http_step tokens_serve_change(struct exchange *exchange)
{
    struct request request = serve_request_of(exchange);
    if (request.command.op.number == OP_TOKEN_SET) {
        if (!exchange->call.is_open && !pack_change(exchange, request.command.op)) {
            return HTTP_STEP_FAILED;
        }
        request.command.op.value = view_of_buffer(&exchange->notes);
    } else if (!check_name(exchange, request.command.op.key)) {
        return HTTP_STEP_FAILED;
    }
    enum cs_status status = CS_OK;
    const enum http_step step = submit(exchange, &request, &status);
    if (step != HTTP_STEP_DONE) {
        return exchange->refusal.status == CS_NOT_FOUND
                   ? SERVE_FAIL(exchange, CS_NOT_FOUND,
                                "no token has this name: GET /-/tokens lists them")
                   : step;
    }
    put_outcome(exchange, status);
    return HTTP_STEP_DONE;
}
