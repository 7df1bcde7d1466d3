/* The checks come in etcd's order, because clients see only the first that fails. */
#include "engine/kv/auth/auth_commands.h"

#include "base/alloc.h"
#include "base/work.h"
#include "engine/kv/auth/account_rights.h"
#include "engine/kv/auth/token_rights.h"
#include "engine/kv/state.h"
#include "protocol/wire/auth_change.h"

#include <stdlib.h>

enum { RECORD_BYTES_MAX = 64 }; // of a new record, beyond the fields of its change

/* Raises the auth revision after a success. */
static enum auth_verdict revise(struct kv *kv, enum auth_verdict verdict)
{
    kv->accounts.revisions += verdict == AUTH_OK;
    return verdict;
}

/* ---- on and off ---- */

static enum auth_verdict set_key(struct accounts *accounts, struct cs_view key)
{
    if (key.bytes != LOGIN_KEY_BYTES) {
        return AUTH_INVALID;
    }
    memcpy(accounts->key, key.data, LOGIN_KEY_BYTES);
    accounts->has_key = true;
    return AUTH_OK;
}

static enum auth_verdict enable(struct kv *kv, struct cs_view key)
{
    const struct account *root = kv_account_by_name(kv, view_of_text(USER_ROOT_NAME));
    if (kv->accounts.is_enabled) {
        return AUTH_OK;
    }
    if (root == nullptr || !root->user->is_admin) {
        return root == nullptr ? AUTH_NO_ROOT_USER : AUTH_NO_ROOT_ROLE;
    }
    enum auth_verdict verdict =
        kv->accounts.has_early_key ? AUTH_OK : set_key(&kv->accounts, key);
    kv->accounts.is_enabled = verdict == AUTH_OK;
    kv->accounts.has_early_key = false;
    return verdict;
}

/* Of the keys that several nodes propose, the first one counts. */
static enum auth_verdict offer_key(struct kv *kv, struct cs_view key)
{
    struct accounts *accounts = &kv->accounts;
    if (accounts->is_enabled) {
        return accounts->has_key ? AUTH_OK : set_key(accounts, key);
    }
    if (kv->level < LEVEL_EARLY_LOGINS || accounts->has_early_key ||
        !accounts_exist(accounts)) { // no snapshot would have the key
        return AUTH_OK;
    }
    enum auth_verdict verdict = set_key(accounts, key);
    accounts->has_early_key = verdict == AUTH_OK;
    return verdict;
}

/* The key stays, so that a node can tell old login tokens from those of a later `auth enable`. */
static enum auth_verdict disable(struct accounts *accounts)
{
    accounts->revisions += accounts->is_enabled;
    accounts->is_enabled = false;
    return AUTH_OK;
}

/* ---- accounts ---- */

static enum auth_verdict add_account(struct kv *kv, const struct auth_change *change)
{
    bool has_none = change->secret_kind == SECRET_NONE;
    const struct account account = {.name = change->user,
                                    .hash =
                                        has_none ? view_of(nullptr, 0) : change->secret,
                                    .has_no_password = has_none};
    return revise(kv, accounts_add(kv, &account));
}

static enum auth_verdict replace(struct kv *kv, const struct account *account)
{
    kv->work += (1 + (uint64_t)account->role_count) * WORK_OF_STEP;
    return accounts_put(&kv->accounts, account, account->user->id);
}

static enum auth_verdict
set_password(struct kv *kv, const struct account *account, struct cs_view hash)
{
    struct account changed = *account;
    changed.hash = account->has_no_password ? view_of(nullptr, 0) : hash;
    changed.generation = account->generation % (GENERATION_ANY - 1) + 1;
    return revise(kv, replace(kv, &changed));
}

static enum auth_verdict
grant_role(struct kv *kv, const struct account *account, struct cs_view role)
{
    struct cs_view roles[LIMIT_ACCOUNT_ROLES + 1];
    if (!view_is_text(role, ROLE_ROOT_NAME) && kv_role_by_name(kv, role) == nullptr) {
        return AUTH_NO_ROLE;
    }
    if (account_has_role(account, role)) {
        return AUTH_OK;
    }
    struct account changed = *account;
    memcpy(roles, account->roles, account->role_count * sizeof *roles);
    role_names_insert(roles, changed.role_count++, role);
    changed.roles = roles;
    return revise(kv, replace(kv, &changed));
}

static enum auth_verdict
revoke_role(struct kv *kv, const struct account *account, struct cs_view role)
{
    struct cs_view roles[LIMIT_ACCOUNT_ROLES];
    struct account changed = *account;
    changed.roles = roles;
    changed.role_count = 0;
    for (uint32_t i = 0; i < account->role_count; i++) {
        if (view_compare(account->roles[i], role) != 0) {
            roles[changed.role_count++] = account->roles[i];
        }
    }
    return changed.role_count == account->role_count ? AUTH_ROLE_NOT_GRANTED
                                                     : replace(kv, &changed);
}

static enum auth_verdict change_account(struct kv *kv, const struct auth_change *change)
{
    const struct account *account = kv_account_by_name(kv, change->user);
    bool demotes = change->action == AUTH_USER_DELETE ||
                   (change->action == AUTH_USER_REVOKE &&
                    view_is_text(change->role, ROLE_ROOT_NAME));
    if (demotes && kv->accounts.is_enabled &&
        view_is_text(change->user, USER_ROOT_NAME)) {
        return AUTH_INVALID;
    }
    if (account == nullptr) {
        return AUTH_NO_USER;
    }
    switch ((int)change->action) {
    case AUTH_USER_PASSWORD:
        return set_password(kv, account, change->secret);
    case AUTH_USER_GRANT:
        return grant_role(kv, account, change->role);
    case AUTH_USER_REVOKE:
        return revise(kv, revoke_role(kv, account, change->role));
    default:
        sessions_end_user(&kv->sessions, account->user->id);
        accounts_remove(&kv->accounts, change->user);
        return revise(kv, AUTH_OK);
    }
}

/* ---- roles ---- */

static enum auth_verdict add_role(struct kv *kv, struct cs_view name)
{
    const struct role role = {.name = name};
    return kv_role_by_name(kv, name) != nullptr
               ? AUTH_ROLE_EXISTS
               : revise(kv, accounts_put_role(&kv->accounts, &role));
}

static enum auth_verdict delete_role(struct kv *kv, struct cs_view name)
{
    if (kv->accounts.is_enabled && view_is_text(name, ROLE_ROOT_NAME)) {
        return AUTH_INVALID;
    }
    if (kv_role_by_name(kv, name) == nullptr) {
        return AUTH_NO_ROLE;
    }
    const struct account *next = kv_account_after(kv, view_of(nullptr, 0));
    while (next != nullptr) {
        const struct account *account = next;
        next = kv_account_after(kv, account->name);
        kv->work += WORK_OF_STEP;
        (void)revoke_role(kv, account, name);
    }
    accounts_remove_role(&kv->accounts, name);
    return revise(kv, AUTH_OK);
}

static bool is_valid_permission(const struct permission *permission)
{
    const struct cs_view end = permission->end;
    return permission->type < PERMISSION_TYPES && permission->key.bytes > 0 &&
           (end.bytes == 0 || (end.bytes == 1 && end.data[0] == 0) ||
            view_compare(permission->key, end) < 0);
}

/* A grant replaces every permission for its range. etcd may keep a wider one beside it. */
static enum auth_verdict change_permissions(struct kv *kv,
                                            const struct auth_change *change)
{
    const struct permission *given = &change->permission;
    const struct role *role = kv_role_by_name(kv, change->role);
    bool is_grant = change->action == AUTH_ROLE_GRANT;
    if (is_grant && !is_valid_permission(given)) {
        return AUTH_INVALID;
    }
    if (role == nullptr) {
        return AUTH_NO_ROLE;
    }
    struct permission *list = alloc_zeroed(role->permission_count + 1, sizeof *list);
    struct role changed = {.name = role->name, .permissions = list};
    bool is_found = false;
    for (uint32_t i = 0; i < role->permission_count; i++) {
        const struct permission *old = &role->permissions[i];
        bool is_same = view_compare(old->key, given->key) == 0 &&
                       view_compare(old->end, given->end) == 0;
        if (!is_same || (is_grant && !is_found)) {
            list[changed.permission_count++] = is_same ? *given : *old;
        }
        is_found = is_found || is_same;
        kv->work += WORK_OF_VISIT + (old->key.bytes + old->end.bytes) / WORK_COPIED_BYTES;
    }
    if (is_grant && !is_found) {
        permissions_insert(list, changed.permission_count++, given);
    }
    enum auth_verdict verdict = is_grant || is_found
                                    ? accounts_put_role(&kv->accounts, &changed)
                                    : AUTH_PERMISSION_NOT_GRANTED;
    free(list);
    return revise(kv, verdict);
}

/* ---- the command ---- */

static enum auth_verdict apply(struct kv *kv, const struct auth_change *change)
{
    switch ((int)change->action) {
    case AUTH_ENABLE:
        return enable(kv, change->secret);
    case AUTH_DISABLE:
        return disable(&kv->accounts);
    case AUTH_SET_KEY:
        return offer_key(kv, change->secret);
    case AUTH_USER_ADD:
        return add_account(kv, change);
    case AUTH_ROLE_ADD:
        return add_role(kv, change->role);
    case AUTH_ROLE_DELETE:
        return delete_role(kv, change->role);
    case AUTH_ROLE_GRANT:
    case AUTH_ROLE_REVOKE:
        return change_permissions(kv, change);
    default:
        return change_account(kv, change);
    }
}

void auth_commands_apply(struct kv *kv,
                         const struct operation *operation,
                         struct response *out_response)
{
    struct auth_change change;
    if (!auth_change_unpack(operation->value, &change) ||
        change.secret_kind == SECRET_PASSWORD) {
        out_response->result.status = CS_MALFORMED;
        return;
    }
    enum auth_verdict verdict = apply(kv, &change);
    kv->accounts.changes += verdict == AUTH_OK;
    out_response->result.status = verdict == AUTH_OK ? CS_OK : CS_CHANGE_REFUSED;
    out_response->detail = view_of_text(auth_verdict_text(verdict));
}

uint64_t auth_commands_growth(const struct operation *operation)
{
    struct auth_change change;
    (void)auth_change_unpack(operation->value, &change);
    return auth_action_stores(change.action)
               ? ACCOUNT_HEAD_BYTES + RECORD_BYTES_MAX + operation->value.bytes
               : 0;
}

/* ---- all writes ---- */

/* As for keys, the branch that does not run counts too. */
static bool may_name_leases(const struct kv *kv,
                            const struct account *account,
                            const struct branches *branches)
{
    uint64_t last = 0;
    for (uint32_t i = 0; i < branches->total.operation_count; i++) {
        uint64_t id = branches->operations[i].lease;
        const struct lease *lease =
            id != last ? leases_find(&kv->items.leases, id) : nullptr;
        if (lease != nullptr && !account_covers_lease(account, lease, PERMISSION_WRITE)) {
            return false;
        }
        last = id != 0 ? id : last;
    }
    return true;
}

static enum cs_status check_token(const struct kv *kv, const struct command *command)
{
    const struct user *user = users_find_id(&kv->users, command->user);
    struct branches branches;
    struct missing_right missing = {};
    // A write may have waited for the leader whose first entry has suspended its token (M8).
    if (user == nullptr ||
        (user_is_suspended(user) && kv->level >= LEVEL_SUSPENDED_ACCOUNTS)) {
        return CS_UNAUTHORIZED;
    }
    bool is_refused = user_may_have_lost_rights(user) &&
                      state_decode(kv, command, &branches) &&
                      !token_may_run(user, command, &branches, &missing);
    return is_refused ? CS_FORBIDDEN : CS_OK;
}

enum cs_status kv_check_caller(const struct kv *kv, const struct command *command)
{
    if (command->generation == 0 && command->user != 0) {
        return check_token(kv, command);
    }
    if (command->generation == 0) { // root, or a caller without a credential
        return command->is_root || !kv->accounts.is_enabled ? CS_OK : CS_UNAUTHORIZED;
    }
    if (command->user == 0 || !kv->accounts.is_enabled) {
        return CS_OK;
    }
    const struct account *account = kv_account_by_id(kv, command->user);
    if (account == nullptr || account->is_suspended ||
        (command->generation != GENERATION_ANY &&
         command->generation != account->generation)) {
        return CS_UNAUTHORIZED;
    }
    struct branches branches;
    struct missing_right missing = {};
    if (account->user->is_admin || !state_decode(kv, command, &branches)) {
        return CS_OK; // a malformed transaction has its own refusal
    }
    if (command->op.number == OP_TXN && !may_name_leases(kv, account, &branches)) {
        return CS_FORBIDDEN;
    }
    return account_may_run(account, command, &branches, &missing) ? CS_OK : CS_FORBIDDEN;
}
