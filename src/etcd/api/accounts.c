/*
 * accounts.c - the calls of the Auth service that change or read users and roles. Each is one
 * native request, and the service hashes passwords.
 */
#include "etcd/api/handlers.h"
#include "protocol/api/login.h"
#include "protocol/wire/auth_change.h"

#include <openssl/evp.h>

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
    struct cs_buffer value = {};
    auth_change_pack(&value, &wanted);
    struct request request = {
        .command.op = {.number = OP_AUTH_CHANGE, .value = view_of_buffer(&value)}};
    (void)call_ask(call, &request, call_reply_header, nullptr);
    buffer_fini(&value);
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
    if (given->options != nullptr && given->options->no_password) {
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

static void receive_role_grant(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__GrantPermissionRequest *given = (const Pb__GrantPermissionRequest *)message;
    const Pb__Permission *perm = given->perm;
    if (perm == nullptr) {
        call_end(call, FAILURE_NO_PERMISSION);
        return;
    }
    change(call, (struct auth_change){AUTH_ROLE_GRANT, .role = name_of(given->name),
                                      .permission = {(uint32_t)perm->permtype,
                                                     message_view(perm->key),
                                                     message_view(perm->range_end)}});
}

/* The other changes only copy their fields. AuthEnable and AuthDisable have none. */
static void receive_change(struct etcd_call *call, const ProtobufCMessage *message)
{
    struct auth_change wanted = {.action = call->method->action};
    if (wanted.action == AUTH_USER_DELETE) {
        wanted.user = name_of(((const Pb__NameRequest *)message)->name);
    } else if (wanted.action == AUTH_USER_GRANT) {
        wanted.user = name_of(((const Pb__GrantRoleRequest *)message)->user);
        wanted.role = name_of(((const Pb__GrantRoleRequest *)message)->role);
    } else if (wanted.action == AUTH_USER_REVOKE) {
        wanted.user = name_of(((const Pb__RevokeRoleRequest *)message)->name);
        wanted.role = name_of(((const Pb__RevokeRoleRequest *)message)->role);
    } else if (wanted.action == AUTH_ROLE_ADD) {
        wanted.role = name_of(((const Pb__NameRequest *)message)->name);
    } else if (wanted.action == AUTH_ROLE_DELETE) {
        wanted.role = name_of(((const Pb__RoleRequest *)message)->role);
    } else if (wanted.action == AUTH_ROLE_REVOKE) {
        const Pb__RevokePermissionRequest *given =
            (const Pb__RevokePermissionRequest *)message;
        wanted.role = name_of(given->role);
        wanted.permission.key = message_view(given->key);
        wanted.permission.end = message_view(given->range_end);
    }
    change(call, wanted);
}

const struct etcd_handler etcd_user_add_handler = {.receive = receive_user_add};
const struct etcd_handler etcd_user_password_handler = {.receive = receive_user_password};
const struct etcd_handler etcd_role_grant_handler = {.receive = receive_role_grant};
const struct etcd_handler etcd_auth_change_handler = {.receive = receive_change};

/* ---- reads ---- */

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

static void receive_read(struct etcd_call *call, const ProtobufCMessage *message)
{
    static call_callback *const TAKE[] = {[AUTH_GET_USER] = take_roles,
                                          [AUTH_GET_ROLE] = take_role,
                                          [AUTH_LIST_USERS] = take_users,
                                          [AUTH_LIST_ROLES] = take_roles};
    const uint32_t query = call->method->action;
    const char *name = query == AUTH_GET_USER   ? ((const Pb__NameRequest *)message)->name
                       : query == AUTH_GET_ROLE ? ((const Pb__RoleRequest *)message)->role
                                                : "";
    struct request request = {
        .command.op = {.number = OP_AUTH_READ, .key = name_of(name), .amount = query}};
    (void)call_ask(call, &request, TAKE[query], nullptr);
}

const struct etcd_handler etcd_auth_read_handler = {.receive = receive_read};
