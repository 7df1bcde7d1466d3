/*
 * auth.c - Authenticate and AuthStatus. The password is a token of the named user, and the response
 * returns it. So a node stores nothing, and the result is valid on all nodes until it is revoked.
 */
#include "api/token.h"
#include "front/etcd/handlers.h"

struct login {
    const char *name;
    char token[TOKEN_TEXT_BYTES];
};

/* The response of `whoami` begins with the name, which never needs an escape. */
static bool names_user(struct cs_view json, const char *name)
{
    struct error start = {0};
    (void)error_set(&start, "{\"name\":\"%s\"", name);
    return strchr(name, '"') == NULL && view_begins_with(json, view_of_text(start.text));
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
    if (status == CS_UNAUTHORIZED ||
        (status == CS_OK && !names_user(response->result.value, login->name))) {
        call_end(call, FAILURE_BAD_PASSWORD);
    } else if (call_check(call, response)) {
        call_reply(call, &reply.base);
    }
}

/* After FAILURE_NO_AUTH a client goes on without a token, which a mixed node allows. */
static struct failure read_password(struct etcd_call *call, struct cs_view password)
{
    struct login *login = call->state;
    enum settings_security security = call->etcd->security;
    struct token token;
    struct error ignored = {0};
    if (security == SETTINGS_OPEN ||
        (security == SETTINGS_MIXED && !token_has_prefix(password))) {
        return FAILURE_NO_AUTH;
    }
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

static void receive_login(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__AuthenticateRequest *given = (const Pb__AuthenticateRequest *)message;
    struct login *login = call->state;
    struct request request = {.command.op.number = OP_WHOAMI};
    login->name = given->name;
    if (call_pass(call, read_password(call, view_of_text(given->password)))) {
        (void)call_ask(call, &request, finish_login, login);
    }
}

const struct etcd_handler etcd_authenticate_handler = {.state_bytes =
                                                           sizeof(struct login),
                                                       .receive = receive_login};

static void
finish_status(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    Pb__AuthStatusResponse reply = PB__AUTH_STATUS_RESPONSE__INIT;
    reply.header = &call->header;
    reply.enabled = call->etcd->security != SETTINGS_OPEN;
    reply.authrevision = 1;
    if (call_check(call, response)) {
        call_reply(call, &reply.base);
    }
}

static void receive_status(struct etcd_call *call, const ProtobufCMessage *message)
{
    (void)message;
    struct request request = {.command.op.number = OP_CLUSTER}; // for the header
    (void)call_ask(call, &request, finish_status, NULL);
}

const struct etcd_handler etcd_auth_status_handler = {.receive = receive_status};
