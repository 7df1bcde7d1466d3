/*
 * tokens.c - the requests that add and change access tokens. Each setter packs the value anew. The
 * library links only libzmq, which has no SHA-256, so it leaves a token's digests to the node.
 */
#include "base/entropy.h"
#include "client/client.h"
#include "client/request.h"
#include "protocol/wire/user.h"

static_assert((int)CONSENS_TOKEN_BYTES == (int)TOKEN_TEXT_BYTES, "client.h");

void consens_token_new(consens_client_t *client, char out_token[CONSENS_TOKEN_BYTES])
{
    struct token token = {};
    for (size_t i = 0; i < sizeof token.secret; i += sizeof(uint64_t)) {
        store_u64(token.secret + i, entropy_draw_u64());
    }
    if (client != nullptr) {
        client_copy_server_key(client, token.server_key);
    }
    token_format(&token, out_token);
}

/* The user's views may point into the request's old value. */
static void store(struct consens_request *request, const struct user *user)
{
    struct operation *operation = &request->base.command.op;
    struct cs_buffer bytes = {};
    buffer_append(&bytes, operation->key.data, operation->key.bytes);
    user_pack_change(&bytes, user);
    buffer_fini(&request->bytes);
    request->bytes = bytes;
    operation->key.data = bytes.data;
    operation->value =
        view_of(bytes.data + operation->key.bytes, bytes.bytes - operation->key.bytes);
}

/* False: the request is refused. */
static bool load(struct consens_request *request, struct user *out_user)
{
    const struct operation *operation = &request->base.command.op;
    struct error error = {"only token_add and token_set take the terms of a token"};
    *out_user = (struct user){};
    bool is_loaded =
        op_changes_users(operation->number) && op_takes(operation->number, TAKES_VALUE) &&
        (operation->value.bytes == 0 || user_unpack_request(operation, out_user, &error));
    if (!is_loaded) {
        request_refuse(request, CONSENS_MALFORMED, error.text);
    }
    return is_loaded;
}

consens_request_t *consens_request_token_add(const void *name,
                                             size_t name_bytes,
                                             const char *token,
                                             unsigned flags)
{
    struct consens_request *request =
        request_of(OP_TOKEN_ADD, name, name_bytes, nullptr, 0);
    struct token parsed;
    struct error error;
    if (!token_parse_declared(view_of_text(token != nullptr ? token : ""), &parsed,
                              &error)) {
        request_refuse(request, CONSENS_MALFORMED, error.text);
        return request;
    }
    store(request,
          &(struct user){.token_text = view_of_text(token),
                         .is_https_only = (flags & CONSENS_TOKEN_HTTPS_ONLY) != 0,
                         .replaces = (flags & CONSENS_TOKEN_REPLACE) != 0});
    return request;
}

void consens_request_grant(consens_request_t *request,
                           enum consens_right right,
                           const void *prefix,
                           size_t prefix_bytes)
{
    struct user user;
    if (!load(request, &user)) {
        return;
    }
    if (right == CONSENS_RIGHT_MONITOR) {
        user.is_monitor = true;
    } else if (right == CONSENS_RIGHT_ADMIN) {
        user.is_admin = true;
    } else if (user.grant_count < LIMIT_USER_GRANTS) {
        user.grants[user.grant_count++] =
            (struct grant){view_of(prefix, prefix_bytes), right == CONSENS_RIGHT_WRITE};
    } else {
        request_refuse(request, CONSENS_MALFORMED,
                       "a token has too many prefixes: grant a common prefix instead");
    }
    store(request, &user);
}

void consens_request_set_token_ttl(consens_request_t *request, uint64_t ttl_ms)
{
    struct user user;
    if (load(request, &user)) {
        user.ttl_ms = ttl_ms;
        user.given |= USER_TTL;
        store(request, &user);
    }
}

void consens_request_set_delegate(consens_request_t *request, bool may_delegate)
{
    struct user user;
    if (load(request, &user)) {
        user.may_delegate = may_delegate;
        user.given |= USER_DELEGATE;
        store(request, &user);
    }
}

void consens_request_set_quota(consens_request_t *request, uint64_t bytes)
{
    struct user user;
    if (load(request, &user)) {
        user.quota_bytes = bytes;
        user.given |= USER_QUOTA;
        store(request, &user);
    }
}
