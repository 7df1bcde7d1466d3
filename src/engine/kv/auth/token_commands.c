#include "engine/kv/auth/token_commands.h"

#include "base/digest.h"
#include "base/extremes.h"
#include "engine/kv/state.h"
#include "protocol/wire/user.h"

// Only for old logs: below LEVEL_LASTING_TERMS, an expired child stays this long.
static const uint64_t KEPT_MS = (uint64_t)7 * 24 * 3600 * 1000;

/* ---- removal ---- */

/* The user's stored responses are unreachable from now on, and expire by themselves. */
static void remove_one(struct kv *kv, const struct user *user)
{
    uint64_t id = users_remove(&kv->users, user->name);
    sessions_end_user(&kv->sessions, id);
}

static void remove_child(struct kv *kv, const struct user *child)
{
    remove_one(kv, child);
    kv->users.removed_children++;
}

static void remove_children(struct kv *kv, const struct user *parent)
{
    const struct user *child = nullptr;
    while ((child = users_next_child(&kv->users, parent, nullptr)) != nullptr) {
        remove_child(kv, child);
    }
}

static enum cs_status remove_user(struct kv *kv, struct cs_view name)
{
    const struct user *user = users_find(&kv->users, USERS_BY_NAME, name);
    if (user == nullptr) {
        return CS_NOT_FOUND;
    }
    remove_children(kv, user);
    remove_one(kv, user);
    return CS_DELETED;
}

/* Removes the children that had expired by that time: those of `parent`, or with NULL of all. */
static void evict(struct kv *kv, const struct user *parent, uint64_t unix_ms)
{
    const struct user *next = users_next_child(&kv->users, parent, nullptr);
    while (next != nullptr) {
        const struct user *child = next;
        next = users_next_child(&kv->users, parent, child);
        if (user_has_expired(child, unix_ms)) {
            remove_child(kv, child);
        }
    }
}

/* ---- token_add and token_set ---- */

static bool exceeds(const struct user *child, const struct user *parent)
{
    return child->is_admin || child->may_delegate || child->quota_bytes != 0 ||
           !user_includes(parent, child);
}

static uint64_t expiry_of(const struct user *request)
{
    return request->ttl_ms != 0 ? request->created_ms + request->ttl_ms : 0;
}

/* An expired child's name is free for another secret. Its own secret stays expired (U23). */
static bool
frees_name(const struct kv *kv, const struct user *namesake, const struct user *user)
{
    return namesake != nullptr && namesake->parent != nullptr &&
           user_has_expired(namesake, user->created_ms) &&
           (kv->level < LEVEL_LASTING_TERMS || !user_has_same_token(namesake, user));
}

void token_commands_complete(const struct kv *kv, struct user *user)
{
    const struct user *namesake = users_find(&kv->users, USERS_BY_NAME, user->name);
    const bool names_ttl = (user->given & USER_TTL) != 0;
    user->expires_ms = expiry_of(user);
    if (kv->level < LEVEL_LASTING_TERMS) {
        return;
    }
    if (namesake == nullptr || frees_name(kv, namesake, user)) {
        if (!names_ttl && user_parent_name(user->name).bytes > 0) {
            user->ttl_ms = TOKEN_CHILD_TTL_MS;
            user->expires_ms = expiry_of(user);
        }
        return;
    }
    if (!names_ttl ||
        (user->ttl_ms == namesake->ttl_ms && user_has_same_token(namesake, user))) {
        user->ttl_ms = namesake->ttl_ms;
        user->expires_ms = namesake->expires_ms;
    }
    if ((user->given & USER_QUOTA) == 0) {
        user->quota_bytes = namesake->quota_bytes;
    }
}

/* A replacement is a revocation, so it ends the children too (U22). */
static enum cs_status store(struct kv *kv, const struct user *user)
{
    const struct user *namesake = users_find(&kv->users, USERS_BY_NAME, user->name);
    if (namesake == nullptr) {
        return users_add(&kv->users, user, kv->revision);
    }
    const uint64_t former_id = namesake->id;
    const bool has_new_secret = !user_has_same_token(namesake, user);
    const bool has_lasting_terms = kv->level >= LEVEL_LASTING_TERMS;
    // Only a new secret with a TTL of its own can take the place of an expired one (U23).
    if (has_lasting_terms && user_has_expired(namesake, user->created_ms) &&
        (!has_new_secret || (user->given & USER_TTL) == 0)) {
        return reason_status(REASON_NAME_IN_USE);
    }
    const enum cs_status status = users_add(&kv->users, user, kv->revision);
    const struct user *stored = users_find(&kv->users, USERS_BY_NAME, user->name);
    if (status == CS_UPDATED) {
        sessions_end_user(&kv->sessions, former_id);
    }
    if (stored->id != former_id && (has_lasting_terms || has_new_secret)) {
        remove_children(kv, stored);
    }
    return status;
}

/* Only for old logs: below LEVEL_LASTING_TERMS, other parents' expired children keep their room. */
static enum cs_status
store_old_child(struct kv *kv, const struct user *parent, const struct user *child)
{
    const uint64_t long_ago_ms = minus(child->created_ms, KEPT_MS);
    evict(kv, parent, long_ago_ms);
    const enum cs_status status = store(kv, child);
    if (status != reason_status(REASON_TOO_MANY_USERS)) {
        return status;
    }
    evict(kv, parent, child->created_ms);
    evict(kv, nullptr, long_ago_ms);
    return store(kv, child);
}

static enum cs_status add_child(struct kv *kv, struct user *child)
{
    const struct user *parent =
        users_find(&kv->users, USERS_BY_NAME, user_parent_name(child->name));
    if (parent == nullptr || !parent->may_delegate) {
        return reason_status(REASON_NO_PARENT);
    }
    if (exceeds(child, parent)) {
        return reason_status(REASON_EXCEEDS_PARENT);
    }
    child->is_https_only = child->is_https_only || parent->is_https_only;
    const struct user *namesake = users_find(&kv->users, USERS_BY_NAME, child->name);
    if (frees_name(kv, namesake, child)) {
        remove_child(kv, namesake);
    }
    return kv->level >= LEVEL_LASTING_TERMS ? store(kv, child)
                                            : store_old_child(kv, parent, child);
}

/* In a full table, removes the expired children of all parents (U24). True: there were some. */
static bool makes_room(struct kv *kv, enum cs_status status, const struct user *request)
{
    const uint64_t count = kv->users.count;
    if (kv->level >= LEVEL_LASTING_TERMS &&
        status == reason_status(REASON_TOO_MANY_USERS)) {
        evict(kv, nullptr, request->created_ms);
    }
    return kv->users.count < count;
}

static enum cs_status add_user(struct kv *kv, const struct operation *operation)
{
    struct user user;
    struct error ignored; // protocol/wire/client_request.c has told the client
    if (!user_unpack(operation->key, operation->value, &user, &ignored)) {
        return CS_MALFORMED;
    }
    kv_raise_level(kv, token_commands_level(operation));
    if (kv_account_by_name(kv, user.name) !=
        nullptr) { // a certificate's CN would name both
        return reason_status(REASON_NAME_IN_USE);
    }
    token_commands_complete(kv, &user);
    const enum cs_status status =
        user_parent_name(user.name).bytes > 0 ? add_child(kv, &user) : store(kv, &user);
    return makes_room(kv, status, &user) ? store(kv, &user) : status;
}

static void take_terms(struct user *user, const struct user *change)
{
    if ((change->given & USER_RIGHTS) != 0) {
        user->was_narrowed = user->was_narrowed || !user_includes(change, user);
        user->is_admin = change->is_admin;
        user->is_monitor = change->is_monitor;
        user->grant_count = change->grant_count;
        memcpy(user->grants, change->grants, sizeof user->grants);
    }
    if ((change->given & USER_DELEGATE) != 0) {
        user->was_narrowed =
            user->was_narrowed || (user->may_delegate && !change->may_delegate);
        user->may_delegate = change->may_delegate;
    }
    if ((change->given & USER_TTL) != 0) {
        user->ttl_ms = change->ttl_ms;
        user->expires_ms = expiry_of(change);
    }
    if ((change->given & USER_QUOTA) != 0) {
        user->quota_bytes = change->quota_bytes;
    }
}

uint64_t token_commands_fingerprint(const struct user *user)
{
    uint64_t grants = 0; // a sum, so that their order does not matter
    for (uint32_t i = 0; i < user->grant_count; i++) {
        const struct grant *grant = &user->grants[i];
        grants += digest_64(grant->prefix.data, grant->prefix.bytes, grant->may_write);
    }
    const uint64_t words[] = {
        user->id,           grants,           user->is_admin,   user->is_monitor,
        user->may_delegate, user->expires_ms, user->quota_bytes};
    // JavaScript's numbers have 53 bits.
    return (digest_words(words, sizeof words / sizeof *words).low >> 11) | 1;
}

static enum cs_status set_user(struct kv *kv, const struct operation *operation)
{
    struct user change;
    struct error ignored;
    if (!user_unpack_change(operation->key, operation->value, &change, &ignored)) {
        return CS_MALFORMED;
    }
    const struct user *stored = users_find(&kv->users, USERS_BY_NAME, change.name);
    if (stored == nullptr) {
        return CS_NOT_FOUND;
    }
    if (change.if_fingerprint != 0 &&
        change.if_fingerprint != token_commands_fingerprint(stored)) {
        return reason_status(REASON_USER_HAS_CHANGED);
    }
    if (stored->parent != nullptr && exceeds(&change, stored->parent)) {
        return reason_status(REASON_EXCEEDS_PARENT);
    }
    struct user user = *stored;
    take_terms(&user, &change);
    // The change must not remove the child that it extends, nor the children of such a parent.
    const bool stays = !user_has_expired(stored, change.created_ms);
    const enum cs_status status = users_change(&kv->users, &user);
    return stays && makes_room(kv, status, &change) ? users_change(&kv->users, &user)
                                                    : status;
}

/* ---- the rest ---- */

static enum cs_status note_uses(struct kv *kv, struct cs_view value)
{
    struct user_uses uses;
    if (!user_unpack_uses(value, &uses)) {
        return CS_MALFORMED;
    }
    for (uint32_t i = 0; i < uses.count; i++) {
        users_note_use(&kv->users, uses.ids[i], uses.unix_ms);
    }
    return CS_OK;
}

uint32_t token_commands_level(const struct operation *operation)
{
    if (operation->number != OP_TOKEN_ADD) {
        return op_row_of(operation->number)->level;
    }
    return user_parent_name(operation->key).bytes > 0 ? LEVEL_TOKEN_TERMS
                                                      : user_level(operation->value);
}

/* A token and one of etcd's users never have the same name. */
static enum cs_status confirm(struct kv *kv, struct cs_view name)
{
    const enum cs_status of_tokens = users_confirm(&kv->users, name);
    if (kv->level < LEVEL_SUSPENDED_ACCOUNTS) {
        return of_tokens;
    }
    const enum cs_status of_accounts = accounts_confirm(&kv->accounts, name);
    return of_tokens == CS_NOT_FOUND || of_accounts == CS_UPDATED ? of_accounts
                                                                  : of_tokens;
}

static enum cs_status apply(struct kv *kv, const struct operation *operation)
{
    if (operation->number == OP_TOKEN_ADD) {
        return add_user(kv, operation);
    }
    if (operation->number == OP_TOKEN_RM) {
        return remove_user(kv, operation->key);
    }
    kv_raise_level(kv, token_commands_level(operation));
    if (operation->number == OP_TOKEN_CONFIRM) {
        return confirm(kv, operation->key);
    }
    return operation->number == OP_TOKEN_SET ? set_user(kv, operation)
                                             : note_uses(kv, operation->value);
}

void token_commands_apply(struct kv *kv,
                          const struct operation *operation,
                          struct response *out_response)
{
    kv->users.removed_children = 0;
    enum cs_status status = apply(kv, operation);
    out_response->result.status = status;
    out_response->trace.cause =
        (uint8_t)token_commands_cause_of(operation->number, status);
}

uint64_t token_commands_removed_children(const struct kv *kv)
{
    return kv->users.removed_children;
}

enum kv_reason token_commands_cause_of(uint32_t operation, enum cs_status status)
{
    static const struct {
        uint32_t operation;
        enum kv_reason cause;
    } CAUSES_OF[] = {
        {OP_TOKEN_ADD, REASON_NAME_IN_USE},    {OP_TOKEN_ADD, REASON_SECRET_IN_USE},
        {OP_TOKEN_ADD, REASON_TOO_MANY_USERS}, {OP_TOKEN_ADD, REASON_NO_PARENT},
        {OP_TOKEN_ADD, REASON_EXCEEDS_PARENT}, {OP_TOKEN_SET, REASON_TOO_MANY_USERS},
        {OP_TOKEN_SET, REASON_EXCEEDS_PARENT}, {OP_TOKEN_SET, REASON_USER_HAS_CHANGED},
    };
    for (size_t i = 0; i < sizeof CAUSES_OF / sizeof *CAUSES_OF; i++) {
        if (CAUSES_OF[i].operation == operation &&
            reason_status(CAUSES_OF[i].cause) == status) {
            return CAUSES_OF[i].cause;
        }
    }
    return REASON_NONE;
}
