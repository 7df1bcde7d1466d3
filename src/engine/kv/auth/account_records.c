#include "engine/kv/auth/account_records.h"

#include "base/alloc.h"
#include "engine/kv/state.h"

#include <stdlib.h>

/* ---- loading ---- */

static bool take_text(struct cs_view *rest, struct cs_view *out_text)
{
    if (rest->bytes <= RECORD_LENGTH_BYTES ||
        load_u32(rest->data) >= rest->bytes - RECORD_LENGTH_BYTES) {
        return false;
    }
    *out_text = view_of(rest->data + RECORD_LENGTH_BYTES, load_u32(rest->data));
    *rest = view_of(rest->data + record_text_bytes(*out_text),
                    rest->bytes - record_text_bytes(*out_text));
    return true;
}

static bool load_auth(struct accounts *accounts, struct cs_view fields)
{
    uint64_t words[AUTH_WORDS];
    struct cs_view key = {};
    if (accounts_exist(accounts) ||
        !kv_record_take_mixed(fields, words, AUTH_WORDS, &key) ||
        words[AUTH_MODE] >= AUTH_MODES ||
        (key.bytes != 0 && key.bytes != LOGIN_KEY_BYTES)) {
        return false;
    }
    accounts->is_enabled = words[AUTH_MODE] == AUTH_MODE_ON;
    accounts->revisions = words[AUTH_REVISIONS];
    accounts->has_key = key.bytes > 0;
    if (accounts->has_key) { // a backup has only the mode
        accounts->has_early_key = words[AUTH_MODE] == AUTH_MODE_EARLY_KEY;
        memcpy(accounts->key, key.data, LOGIN_KEY_BYTES);
    }
    return true;
}

bool role_record_take(struct cs_view fields,
                      struct permission permissions[LIMIT_ROLE_PERMISSIONS],
                      struct role *out_role)
{
    uint64_t words[ROLE_WORDS];
    struct cs_view rest = {};
    *out_role = (struct role){.permissions = permissions};
    if (!kv_record_take_mixed(fields, words, ROLE_WORDS, &rest) ||
        words[ROLE_COUNT] > LIMIT_ROLE_PERMISSIONS ||
        !take_text(&rest, &out_role->name)) {
        return false;
    }
    while (out_role->permission_count < words[ROLE_COUNT] && rest.bytes > 0) {
        struct permission *next = &permissions[out_role->permission_count++];
        next->type = rest.data[0];
        rest = view_of(rest.data + 1, rest.bytes - 1);
        if (!take_text(&rest, &next->key) || !take_text(&rest, &next->end)) {
            return false;
        }
    }
    return out_role->permission_count == words[ROLE_COUNT] && rest.bytes == 0;
}

uint64_t account_record_take(struct cs_view fields,
                             struct cs_view roles[LIMIT_ACCOUNT_ROLES],
                             struct account *out_account)
{
    uint64_t words[ACCOUNT_WORDS];
    struct cs_view rest = {};
    if (!kv_record_take_mixed(fields, words, ACCOUNT_WORDS, &rest) ||
        words[ACCOUNT_COUNT] > LIMIT_ACCOUNT_ROLES ||
        words[ACCOUNT_FLAGS] > (ACCOUNT_HAS_NO_PASSWORD | ACCOUNT_IS_SUSPENDED) ||
        words[ACCOUNT_GENERATION] == 0 || words[ACCOUNT_GENERATION] >= GENERATION_ANY) {
        return 0;
    }
    *out_account = (struct account){
        .has_no_password = (words[ACCOUNT_FLAGS] & ACCOUNT_HAS_NO_PASSWORD) != 0,
        .is_suspended = (words[ACCOUNT_FLAGS] & ACCOUNT_IS_SUSPENDED) != 0,
        .role_count = (uint32_t)words[ACCOUNT_COUNT],
        .roles = roles,
        .generation = (uint32_t)words[ACCOUNT_GENERATION]};
    bool is_valid =
        take_text(&rest, &out_account->name) && take_text(&rest, &out_account->hash);
    for (uint32_t i = 0; is_valid && i < out_account->role_count; i++) {
        is_valid = take_text(&rest, &roles[i]) &&
                   (i == 0 || view_compare(roles[i - 1], roles[i]) < 0);
    }
    return is_valid && rest.bytes == 0 ? words[ACCOUNT_ID] : 0;
}

bool auth_record_take(struct cs_view fields, bool *out_is_enabled, uint64_t *out_revision)
{
    struct accounts accounts = {};
    bool is_valid = load_auth(&accounts, fields);
    *out_is_enabled = accounts.is_enabled;
    *out_revision = accounts.revisions + 1;
    return is_valid;
}

static bool load_role(struct kv *kv, struct cs_view fields)
{
    struct permission *permissions =
        alloc_bytes(LIMIT_ROLE_PERMISSIONS * sizeof *permissions);
    struct role role;
    bool is_valid = role_record_take(fields, permissions, &role) &&
                    kv_role_by_name(kv, role.name) == nullptr &&
                    accounts_put_role(&kv->accounts, &role) == AUTH_OK;
    free(permissions);
    return is_valid;
}

static bool is_grantable(const struct kv *kv, struct cs_view role)
{
    return view_is_text(role, ROLE_ROOT_NAME) || kv_role_by_name(kv, role) != nullptr;
}

static bool load_account(struct kv *kv, struct cs_view fields)
{
    struct cs_view roles[LIMIT_ACCOUNT_ROLES];
    struct account account;
    uint64_t id = account_record_take(fields, roles, &account);
    bool is_valid = id != 0 && id <= kv->users.last_id &&
                    (!account.is_suspended || kv->level >= LEVEL_SUSPENDED_ACCOUNTS) &&
                    kv_account_by_id(kv, id) == nullptr &&
                    users_find_id(&kv->users, id) == nullptr &&
                    kv_account_by_name(kv, account.name) == nullptr;
    for (uint32_t i = 0; is_valid && i < account.role_count; i++) {
        is_valid = is_grantable(kv, roles[i]);
    }
    return is_valid && accounts_put(&kv->accounts, &account, id) == AUTH_OK;
}

bool accounts_load(struct kv *kv, struct cs_view fields)
{
    uint64_t kind = kv_record_kind(fields);
    return kind == KV_LATER_AUTH   ? load_auth(&kv->accounts, fields)
           : kind == KV_LATER_ROLE ? load_role(kv, fields)
                                   : load_account(kv, fields);
}

/* ---- importing ---- */

enum auth_verdict kv_import_role(struct kv *kv, const struct role *role)
{
    if (kv_role_by_name(kv, role->name) != nullptr) {
        return AUTH_ROLE_EXISTS;
    }
    if (role->permission_count > LIMIT_ROLE_PERMISSIONS) {
        return AUTH_TOO_MANY_PERMISSIONS;
    }
    struct permission *sorted = alloc_zeroed(role->permission_count + 1, sizeof *sorted);
    struct role copy = {.name = role->name, .permissions = sorted};
    for (uint32_t i = 0; i < role->permission_count; i++) {
        // In etcd, any other grants nothing: there an empty key follows all keys.
        const struct permission *permission = &role->permissions[i];
        if (permission->type < PERMISSION_TYPES && permission->key.bytes > 0) {
            permissions_insert(sorted, copy.permission_count++, permission);
        }
    }
    enum auth_verdict verdict = accounts_put_role(&kv->accounts, &copy);
    free(sorted);
    kv_raise_level(kv, LEVEL_ACCOUNTS);
    return verdict;
}

enum auth_verdict kv_import_account(struct kv *kv, const struct account *account)
{
    struct cs_view roles[LIMIT_ACCOUNT_ROLES + 1];
    struct account copy = *account;
    copy.roles = roles;
    copy.role_count = 0;
    for (uint32_t i = 0;
         i < account->role_count && copy.role_count <= LIMIT_ACCOUNT_ROLES; i++) {
        if (is_grantable(kv, account->roles[i]) &&
            !account_has_role(&copy, account->roles[i])) {
            role_names_insert(roles, copy.role_count++, account->roles[i]);
        }
    }
    kv_raise_level(kv, LEVEL_ACCOUNTS);
    return accounts_add(kv, &copy);
}

void kv_import_auth(struct kv *kv, bool is_enabled, uint64_t revision)
{
    kv->accounts.is_enabled = is_enabled;
    kv->accounts.revisions = revision > 0 ? revision - 1 : 0;
    kv_raise_level(kv, LEVEL_ACCOUNTS);
}
