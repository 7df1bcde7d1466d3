#include "engine/service/access/new_users.h"

#include "base/check.h"
#include "base/curve.h"
#include "base/extremes.h"
#include "base/level.h"
#include "base/text.h"
#include "engine/kv/auth/accounts.h"
#include "engine/kv/auth/token_commands.h"
#include "engine/kv/auth/users.h"
#include "engine/kv/txn/refusal_reason.h"
#include "protocol/api/token.h"
#include "protocol/wire/user.h"

#include <openssl/sha.h>

static const char IS_ROOT[] =
    "this is the root token, which cannot have a second name; \"consens token new\" "
    "prints another";

/* The token itself must not reach the log. */
static void derive_digests(struct user *user)
{
    struct token token;
    struct error ignored;
    if (token_parse(user->token_text, &token, &ignored)) {
        CHECK(SHA256(token.secret, sizeof token.secret, user->digests.hash) != nullptr);
        memcpy(user->digests.key, curve_pair_of(token.secret).public_key,
               CREDENTIAL_BYTES);
    }
}

static bool is_child(const struct user *user)
{
    return user_parent_name(user->name).bytes > 0;
}

static bool names_ttl(const struct user *user)
{
    return (user->given & USER_TTL) != 0;
}

bool new_users_needs_time(const struct operation *operation)
{
    struct user user;
    struct error ignored; // the state refuses it
    return user_unpack_request(operation, &user, &ignored) &&
           (operation->number == OP_TOKEN_ADD ? is_child(&user) || names_ttl(&user)
                                              : user.ttl_ms != 0);
}

void new_users_stamp(struct majority_time now,
                     const struct callers *callers,
                     const struct user *caller,
                     struct request *request,
                     uint8_t storage[USER_VALUE_BYTES_MAX])
{
    struct operation *operation = &request->command.op;
    struct cs_buffer origin = {};
    struct cs_buffer value = {};
    struct user user;
    struct error ignored; // the state refuses it
    if (operation->value.bytes == 0 || !user_unpack_request(operation, &user, &ignored)) {
        return;
    }
    buffer_append(&origin, caller->name.data, caller->name.bytes);
    text_append(&origin, request->caller.address.bytes > 0 ? "@" : "");
    buffer_append(&origin, request->caller.address.data, request->caller.address.bytes);
    const uint32_t level = kv_level(replica_state(callers->replica));
    user.created_ms = majority_time_is_agreed(now) ? now.earliest_ms : 0;
    user.created_by = view_of(origin.data, smaller(origin.bytes, USER_ORIGIN_BYTES));
    if (operation->number == OP_TOKEN_ADD) {
        if (level < LEVEL_LASTING_TERMS) { // the state cannot complete the terms yet
            user.ttl_ms =
                is_child(&user) && !names_ttl(&user) ? TOKEN_CHILD_TTL_MS : user.ttl_ms;
            user.given = 0;
        }
        if (user.token_text.bytes > 0) {
            derive_digests(&user);
        }
        user_pack(&value, &user);
    } else {
        user_pack_change(&value, &user);
    }
    CHECK(value.bytes <= USER_VALUE_BYTES_MAX);
    memcpy(storage, value.data, value.bytes);
    operation->value = view_of(storage, value.bytes);
    buffer_fini(&value);
    buffer_fini(&origin);
}

static struct cs_view hash_of(const struct user *user)
{
    return view_of(user->digests.hash, CREDENTIAL_BYTES);
}

enum cs_status new_users_check(struct callers *callers,
                               const struct command *command,
                               const char **out_text)
{
    struct user user;
    struct error ignored;
    struct identity identity;
    if (!user_unpack(command->op.key, command->op.value, &user, &ignored)) {
        return CS_OK; // the state refuses it
    }
    const struct caller holder = {.kind = CREDENTIAL_HASH, .credential = hash_of(&user)};
    if (callers_find(callers, &holder, &identity) != nullptr && identity.root != 0) {
        *out_text = IS_ROOT;
        return CS_MALFORMED;
    }
    return CS_OK;
}

static void add_rights(struct error *message, const struct user *user)
{
    struct cs_buffer text = {};
    struct json json = json_over(&text);
    user_put_json(&json, user);
    error_add(message, ". It has %.*s", (int)text.bytes, (const char *)text.data);
    buffer_fini(&text);
}

static bool
fits_instead(const struct kv *kv, const struct user *user, const struct user *namesake)
{
    uint64_t bytes = users_count_text_bytes(user);
    for (const struct user *other = kv_user_after(kv, view_of(nullptr, 0));
         other != nullptr; other = kv_user_after(kv, other->name)) {
        bytes += other != namesake ? users_count_text_bytes(other) : 0;
    }
    return bytes <= LIMIT_USERS_TEXT_BYTES;
}

static void name_differences(struct error *message,
                             const struct user *namesake,
                             const struct user *user)
{
    struct user with_old_terms = *user;
    with_old_terms.ttl_ms = namesake->ttl_ms;
    with_old_terms.quota_bytes = namesake->quota_bytes;
    const bool has_other_rights = !user_has_same_rights(namesake, &with_old_terms);
    const char *parts[4] = {};
    size_t count = 0;
    if (!user_has_same_token(namesake, user)) {
        parts[count++] = "the token itself";
    }
    if (has_other_rights) {
        parts[count++] = "its rights";
    }
    if (user->ttl_ms != namesake->ttl_ms) {
        parts[count++] = "its TTL";
    }
    if (user->quota_bytes != namesake->quota_bytes) {
        parts[count++] = "its quota";
    }
    (void)error_set(message, "a token with this name exists");
    for (size_t i = 0; i < count; i++) {
        error_add(message, "%s%s",
                  i == 0          ? ", and "
                  : i + 1 < count ? ", "
                                  : " and ",
                  parts[i]);
    }
    error_add(message, " differ%s: ", count > 1 || has_other_rights ? "" : "s");
}

void new_users_explain(const struct kv *kv,
                       const struct operation *operation,
                       struct response *response,
                       struct error *message)
{
    struct user user;
    struct error ignored;
    if ((response->trace.cause != REASON_NAME_IN_USE &&
         response->trace.cause != REASON_SECRET_IN_USE) ||
        !user_unpack(operation->key, operation->value, &user, &ignored)) {
        return;
    }
    const struct user *namesake = kv_user_by_name(kv, user.name);
    const struct user *holder = kv_user_by_hash(kv, user.digests.hash);
    if (holder != nullptr && holder != namesake) {
        (void)error_set(message,
                        "this token belongs to the user %.*s already, and cannot have a "
                        "second name; \"consens token new\" prints another",
                        (int)holder->name.bytes, (const char *)holder->name.data);
        return;
    }
    if (kv_account_by_name(kv, user.name) != nullptr) {
        (void)error_set(message, "a user of etcd's API has this name: choose another, or "
                                 "remove that user with etcdctl user delete");
        return;
    }
    if (namesake == nullptr || response->trace.cause != REASON_NAME_IN_USE) {
        return;
    }
    if (user_has_expired(namesake, user.created_ms)) {
        (void)error_set(message,
                        "a token with this name exists, and has expired: extend it "
                        "with consens token set --ttl, or remove it first");
        return;
    }
    token_commands_complete(kv, &user);
    bool is_same_token = user_has_same_token(namesake, &user);
    bool has_same_rights = user_has_same_rights(namesake, &user);
    if (is_same_token && has_same_rights) {
        response->result.status = CS_OK;
        response->trace.cause = REASON_NONE;
        message->text[0] = '\0';
        return;
    }
    name_differences(message, namesake, &user);
    if (!fits_instead(kv, &user, namesake)) {
        error_add(message, "the new rights exceed the limit for all tokens together, so "
                           "shorten them or remove other tokens");
        return;
    }
    error_add(message, "%s, or " USER_REPLACEABLE ", which ends its children",
              is_same_token ? "change it with consens token set"
                            : "choose another name, remove it first");
    if (!has_same_rights) {
        add_rights(message, namesake);
    }
}
