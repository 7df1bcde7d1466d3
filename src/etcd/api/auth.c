/*
 * auth.c - Authenticate and AuthStatus. The service checks an account's password, and signs a login
 * token. On a cluster with a secret, the password may also be a token of the named user, which the
 * response then returns.
 */
#include "base/check.h"
#include "etcd/api/handlers.h"
#include "protocol/api/login.h"
#include "protocol/api/token.h"

struct login {
    const char *name;
    char token[TOKEN_TEXT_BYTES];
};

/*
 * True if the token belongs to the user that the client has named. The response of `whoami` begins
 * with the name, which never needs an escape.
 */
static bool names_user(struct cs_view json, const char *name)
{
    struct error start = {};
    (void)error_set(&start, "{\"name\":\"%s\"", name);
    return strchr(name, '"') == nullptr &&
           view_begins_with(json, view_of_text(start.text));
}

static void
finish_login(struct etcd_call *call, void *context, const struct response *response)
{
    struct login *login = context;
    enum cs_status status = response->result.status;
    Pb__AuthenticateResponse reply;
    pb__authenticate_response__init(&reply);
    reply.header = &call->header;
    reply.token = login->token;
    if ((status == CS_UNAUTHORIZED && user_find_lapse(response->detail) == nullptr) ||
        (status == CS_OK && !names_user(response->result.value, login->name))) {
        call_end(call, FAILURE_BAD_PASSWORD);
    } else if (call_check(call, response)) {
        call_reply(call, &reply.base);
    }
}

/* Makes a native token that came as the password the call's credential, for `whoami` to verify. */
static struct failure read_password(struct etcd_call *call, struct cs_view password)
{
    struct login *login = call->state;
    struct token token;
    struct error ignored = {};
    if (!call->is_tls) {
        return FAILURE_PLAIN_TOKEN;
    }
    if (!token_parse(password, &token, &ignored) ||
        !credential_set_token(password, &call->credential, &ignored)) {
        return FAILURE_BAD_PASSWORD;
    }
    token_format(&token, login->token); // without white space, as it must fit a header
    return FAILURE_NONE;
}

static void
take_token(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    Pb__AuthenticateResponse reply;
    pb__authenticate_response__init(&reply);
    if (call_check(call, response)) {
        reply.header = &call->header;
        reply.token = (char *)arena_copy(&call->arena, response->result.value);
        call_reply(call, &reply.base);
    }
}

/* Asks the service to check an account's password, and to sign a login token. */
static void log_in(struct etcd_call *call, const Pb__AuthenticateRequest *given)
{
    size_t name_bytes = strnlen(given->name, LIMIT_ACCOUNT_NAME_BYTES + 1);
    struct request request = {
        .command.op = {.number = OP_LOGIN,
                       // A key cannot be empty. No account has a zero byte in its name.
                       .key = view_of(given->name, name_bytes > 0 ? name_bytes : 1),
                       .value = view_of(given->password,
                                        strnlen(given->password, PASSWORD_BYTES_MAX))}};
    call->credential.kind = CREDENTIAL_NONE; // clients also send their outdated token
    call->credential.bytes = 0;
    (void)call_ask(call, &request, take_token, nullptr);
}

static void receive_login(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__AuthenticateRequest *given = (const Pb__AuthenticateRequest *)message;
    const struct cs_view password = view_of_text(given->password);
    struct login *login = call->state;
    struct request request = {.command.op.number = OP_WHOAMI};
    login->name = given->name;
    if (call->etcd->security == SETTINGS_OPEN || !token_has_prefix(password)) {
        log_in(call, given);
    } else if (call_pass(call, read_password(call, password))) {
        (void)call_ask(call, &request, finish_login, login);
    }
}

const struct etcd_handler etcd_authenticate_handler = {.state_bytes =
                                                           sizeof(struct login),

                                                       .receive = receive_login};

/* ---- AuthStatus ---- */

static void reply_status(struct etcd_call *call, bool is_enabled, uint64_t revision)
{
    Pb__AuthStatusResponse reply = PB__AUTH_STATUS_RESPONSE__INIT;
    reply.header = &call->header;
    reply.enabled = is_enabled || call->etcd->security != SETTINGS_OPEN;
    reply.authrevision = revision;
    call_reply(call, &reply.base);
}

/* Replies to a caller that may not see the auth revision. The request only filled the header. */
static void
take_header(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    if (call_check(call, response)) {
        reply_status(call, true, 1);
    }
}

/* A cluster with a secret tells everybody that it authenticates, but only admins the revision. */
static void
take_status(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    enum cs_status status = response->result.status;
    const struct cs_view value = response->result.value;
    struct request request = {.command.op.number = OP_CLUSTER};
    if (call->etcd->security != SETTINGS_OPEN &&
        (status == CS_UNAUTHORIZED || status == CS_FORBIDDEN)) {
        (void)call_ask(call, &request, take_header, nullptr);
    } else if (call_check(call, response)) {
        CHECK(value.bytes == 1 + sizeof(uint64_t));
        reply_status(call, value.data[0] != 0, load_u64(value.data + 1));
    }
}

static void receive_status(struct etcd_call *call, const ProtobufCMessage *message)
{
    (void)message;
    struct request request = {
        .command.op = {.number = OP_AUTH_READ, .amount = AUTH_GET_STATUS}};
    (void)call_ask(call, &request, take_status, nullptr);
}

const struct etcd_handler etcd_auth_status_handler = {.receive = receive_status};
