/*
 * accounts.c - the calls of the Auth service that change or read users and roles. Each is one
 * native request, and the service hashes passwords.
 */
#include "api/login.h"
#include "etcd/api/handlers.h"
#include "wire/auth_change.h"

#include <openssl/evp.h>

#define HANDLER(name)                                                                    \
    const struct etcd_handler etcd_##name##_handler = {.receive = receive_##name}

/* Cuts an overlong name one byte past the limit: it stays invalid, and the request stays small. */
static struct cs_view name_of(const char *text)
{
    return view_of(text, strnlen(text, LIMIT_ACCOUNT_NAME_BYTES + 1));
}

/* ---- changes ---- */

static void change(struct etcd_call *call, struct auth_change wanted)
{
    const struct permission *permission = &wanted.permission;
    if (permission->key.bytes > LIMIT_KEY_BYTES ||
        permission->end.bytes > LIMIT_KEY_BYTES) {
        call_end(call,
                 OWN_FAILURE(INVALID_ARGUMENT,
                             "the bounds of a permission have at most 8192 bytes, as "
                             "keys have: use shorter ones"));
        return;
    }
    struct cs_buffer value = {0};
    auth_change_pack(&value, &wanted);
    struct request request = {
        .command.op = {.number = OP_AUTH_CHANGE, .value = view_of_buffer(&value)}};
    (void)call_ask(call, &request, call_reply_header, NULL);
    buffer_fini(&value);
}

static void receive_enable(struct etcd_call *call, const ProtobufCMessage *message)
{
    (void)message;
    change(call, (struct auth_change){.action = AUTH_ENABLE});
}

static void receive_disable(struct etcd_call *call, const ProtobufCMessage *message)
{
    (void)message;
    change(call, (struct auth_change){.action = AUTH_DISABLE});
}

static void change_with_password(struct etcd_call *call,
                                 struct auth_change wanted,
                                 const char *password)
{
    wanted.secret_kind = SECRET_PASSWORD;
    wanted.secret = view_of_text(password);
    if (call_pass(call, wanted.secret.bytes > PASSWORD_BYTES_MAX ? FAILURE_LONG_PASSWORD
                                                                 : FAILURE_NONE)) {
        change(call, wanted);
    }
}

/*
 * For a client that has hashed the password itself. EVP_DecodeBlock() counts the padding of base64
 * as data, so that is subtracted.
 */
static void
change_with_hash(struct etcd_call *call, struct auth_change wanted, const char *base64)
{
    uint8_t hash[ACCOUNT_HASH_BYTES_MAX];
    size_t length = strlen(base64);
    int bytes = length % 4 == 0 && length / 4 * 3 <= sizeof hash
                    ? EVP_DecodeBlock(hash, (const uint8_t *)base64, (int)length)
                    : -1;
    for (size_t i = 1; i <= 2 && bytes > 0 && base64[length - i] == '='; i++) {
        bytes--;
    }
    if (call_pass(call,
                  bytes < 0 ? failure_of_verdict(AUTH_PASSWORD_UNUSED) : FAILURE_NONE)) {
        wanted.secret = view_of(hash, (size_t)bytes);
        change(call, wanted);
    }
}

/* Honors hashedPassword. etcd ignores it here, and so gives the user the empty password. */
static void receive_user_add(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__UserAddRequest *given = (const Pb__UserAddRequest *)message;
    struct auth_change wanted = {AUTH_USER_ADD, .user = name_of(given->name)};
    if (given->options != NULL && given->options->no_password) {
        wanted.secret_kind = SECRET_NONE;
        change(call, wanted);
    } else if (given->password[0] == '\0' && given->hashedpassword[0] != '\0') {
        change_with_hash(call, wanted, given->hashedpassword);
    } else {
        change_with_password(call, wanted, given->password);
    }
}

/* As in etcd, a request with neither a password nor a hash leaves no password that matches. */
static void receive_user_password(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__PasswordRequest *given = (const Pb__PasswordRequest *)message;
    const struct auth_change wanted = {AUTH_USER_PASSWORD, .user = name_of(given->name)};
    if (given->password[0] == '\0') {
        change_with_hash(call, wanted, given->hashedpassword);
    } else {
        change_with_password(call, wanted, given->password);
    }
}

static void receive_user_delete(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__NameRequest *given = (const Pb__NameRequest *)message;
    change(call, (struct auth_change){AUTH_USER_DELETE, .user = name_of(given->name)});
}

static void receive_user_grant(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__GrantRoleRequest *given = (const Pb__GrantRoleRequest *)message;
    change(call, (struct auth_change){AUTH_USER_GRANT, .user = name_of(given->user),
                                      .role = name_of(given->role)});
}

static void receive_user_revoke(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__RevokeRoleRequest *given = (const Pb__RevokeRoleRequest *)message;
    change(call, (struct auth_change){AUTH_USER_REVOKE, .user = name_of(given->name),
                                      .role = name_of(given->role)});
}

static void receive_role_add(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__NameRequest *given = (const Pb__NameRequest *)message;
    change(call, (struct auth_change){AUTH_ROLE_ADD, .role = name_of(given->name)});
}

static void receive_role_delete(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__RoleRequest *given = (const Pb__RoleRequest *)message;
    change(call, (struct auth_change){AUTH_ROLE_DELETE, .role = name_of(given->role)});
}

static void receive_role_grant(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__GrantPermissionRequest *given = (const Pb__GrantPermissionRequest *)message;
    const Pb__Permission *perm = given->perm;
    if (perm == NULL) {
        call_end(call, FAILURE_NO_PERMISSION);
        return;
    }
    change(call, (struct auth_change){AUTH_ROLE_GRANT, .role = name_of(given->name),
                                      .permission = {(uint32_t)perm->permtype,
                                                     message_view(perm->key),
                                                     message_view(perm->range_end)}});
}

static void receive_role_revoke(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__RevokePermissionRequest *given =
        (const Pb__RevokePermissionRequest *)message;
    change(call,
           (struct auth_change){AUTH_ROLE_REVOKE, .role = name_of(given->role),
                                .permission = {.key = message_view(given->key),
                                               .end = message_view(given->range_end)}});
}

HANDLER(enable);
HANDLER(disable);
HANDLER(user_add);
HANDLER(user_password);
HANDLER(user_delete);
HANDLER(user_grant);
HANDLER(user_revoke);
HANDLER(role_add);
HANDLER(role_delete);
HANDLER(role_grant);
HANDLER(role_revoke);

/* ---- reads ---- */

static void ask(struct etcd_call *call,
                enum auth_query query,
                const char *name,
                call_callback *callback)
{
    struct request request = {
        .command.op = {.number = OP_AUTH_READ, .key = name_of(name), .amount = query}};
    (void)call_ask(call, &request, callback, NULL);
}

/* Turns the engine's list of zero-terminated names into a repeated field. Returns their number. */
static size_t split_names(struct etcd_call *call, struct cs_view value, char ***out_names)
{
    char *text = (char *)arena_copy(&call->arena, value);
    size_t count = 0;
    for (size_t i = 0; i < value.bytes; i++) {
        count += text[i] == '\0';
    }
    *out_names = (char **)arena_reserve(&call->arena, (count + 1) * sizeof(char *));
    for (size_t i = 0; i < count; i++, text += strlen(text) + 1) {
        (*out_names)[i] = text;
    }
    return count;
}

static void
take_users(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    Pb__UsersResponse reply = PB__USERS_RESPONSE__INIT;
    if (call_check(call, response)) {
        reply.header = &call->header;
        reply.n_users = split_names(call, response->result.value, &reply.users);
        call_reply(call, &reply.base);
    }
}

static void
take_roles(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    Pb__RolesResponse reply = PB__ROLES_RESPONSE__INIT;
    if (call_check(call, response)) {
        reply.header = &call->header;
        reply.n_roles = split_names(call, response->result.value, &reply.roles);
        call_reply(call, &reply.base);
    }
}

static void
take_role(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    Pb__RoleResponse reply = PB__ROLE_RESPONSE__INIT;
    if (!call_check(call, response)) {
        return;
    }
    reply.header = &call->header;
    reply.perm = (Pb__Permission **)arena_reserve(
        &call->arena, LIMIT_ROLE_PERMISSIONS * sizeof(Pb__Permission *));
    struct reader reader = reader_over(response->result.value, true);
    while (reader_bytes_left(&reader) > 0 && reply.n_perm < LIMIT_ROLE_PERMISSIONS) {
        const struct permission permission = permission_take(&reader);
        Pb__Permission *perm = message_new(&pb__permission__descriptor, &call->arena);
        perm->permtype = (Pb__Permission__Type)permission.type;
        perm->key = message_bytes(permission.key);
        perm->range_end = message_bytes(permission.end);
        reply.perm[reply.n_perm++] = perm;
    }
    call_reply(call, &reply.base);
}

static void receive_user_get(struct etcd_call *call, const ProtobufCMessage *message)
{
    ask(call, AUTH_GET_USER, ((const Pb__NameRequest *)message)->name, take_roles);
}

static void receive_role_get(struct etcd_call *call, const ProtobufCMessage *message)
{
    ask(call, AUTH_GET_ROLE, ((const Pb__RoleRequest *)message)->role, take_role);
}

static void receive_user_list(struct etcd_call *call, const ProtobufCMessage *message)
{
    (void)message;
    ask(call, AUTH_LIST_USERS, "", take_users);
}

static void receive_role_list(struct etcd_call *call, const ProtobufCMessage *message)
{
    (void)message;
    ask(call, AUTH_LIST_ROLES, "", take_roles);
}

HANDLER(user_get);
HANDLER(role_get);
HANDLER(user_list);
HANDLER(role_list);
