#include "engine/kv/auth/accounts.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/extremes.h"
#include "base/tree.h"
#include "engine/kv/auth/account_records.h"
#include "engine/kv/state.h"

#include <stdlib.h>

enum { WORD_BYTES = sizeof(uint64_t) };

static_assert(sizeof(struct stored_account) + 128 <= ACCOUNT_HEAD_BYTES &&
                  sizeof(struct permission) + 2 * sizeof(struct key_span) <=
                      ACCOUNT_PART_BYTES,
              "the memory is accounted");
static_assert(LIMIT_ROLE_BYTES + STATE_RECORD_HEAD_BYTES <= (int)STATE_RECORD_BYTES_MAX,
              "a role is one record");

static struct cs_view name_of_role(const struct stored_role *stored)
{
    return stored->role.name;
}

static struct cs_view name_of_account(const struct stored_account *stored)
{
    return stored->account.name;
}

static int compare_ids(const struct stored_account *left,
                       const struct stored_account *right)
{
    return compare_numbers(left->user.id, right->user.id);
}

KEY_TREE_DEFINE(role_names, stored_role, name_of_role);
KEY_TREE_DEFINE(account_names, stored_account, name_of_account);
TREE_DEFINE(account_ids, stored_account, by_id, compare_ids);

/* ---- lookups ---- */

bool kv_auth_is_enabled(const struct kv *kv)
{
    return kv->accounts.is_enabled;
}

uint64_t kv_auth_revision(const struct kv *kv)
{
    return kv->accounts.revisions + 1;
}

uint64_t kv_auth_changes(const struct kv *kv)
{
    return kv->accounts.changes;
}

const uint8_t *kv_login_key(const struct kv *kv)
{
    return kv->accounts.has_key ? kv->accounts.key : nullptr;
}

bool kv_has_early_login_key(const struct kv *kv)
{
    return kv->accounts.has_early_key;
}

const struct account *kv_account_by_name(const struct kv *kv, struct cs_view name)
{
    return (const struct account *)account_names_find(&kv->accounts.names, name);
}

const struct account *kv_account_by_id(const struct kv *kv, uint64_t id)
{
    const struct stored_account *at = RB_ROOT(&kv->accounts.ids);
    while (at != nullptr && at->user.id != id) {
        at = id < at->user.id ? RB_LEFT(at, by_id) : RB_RIGHT(at, by_id);
    }
    return (const struct account *)at;
}

const struct role *kv_role_by_name(const struct kv *kv, struct cs_view name)
{
    return (const struct role *)role_names_find(&kv->accounts.roles, name);
}

const struct account *kv_account_after(const struct kv *kv, struct cs_view name)
{
    struct stored_account *at = account_names_find_from(&kv->accounts.names, name);
    bool is_same = at != nullptr && view_compare(at->account.name, name) == 0;
    return (const struct account *)(is_same ? RB_NEXT(account_names, nullptr, at) : at);
}

const struct role *kv_role_after(const struct kv *kv, struct cs_view name)
{
    struct stored_role *at = role_names_find_from(&kv->accounts.roles, name);
    bool is_same = at != nullptr && view_compare(at->role.name, name) == 0;
    return (const struct role *)(is_same ? RB_NEXT(role_names, nullptr, at) : at);
}

uint64_t kv_account_count(const struct kv *kv)
{
    return kv->accounts.count;
}

/* ---- the parts of records ---- */

/* The buffer has its final capacity, so the copy that this returns stays in place. */
static struct cs_view put_text(struct cs_buffer *fields, struct cs_view text)
{
    store_u32(buffer_extend(fields, RECORD_LENGTH_BYTES), (uint32_t)text.bytes);
    const uint8_t *copy = fields->data + fields->bytes;
    buffer_append(fields, text.data, text.bytes);
    buffer_append(fields, "", 1);
    return view_of(copy, text.bytes);
}

static struct cs_buffer begin_fields(const uint64_t *words, size_t count, size_t bytes)
{
    struct cs_buffer fields = {.data = alloc_bytes(bytes), .capacity_bytes = bytes};
    for (size_t i = 0; i < count; i++) {
        store_u64(buffer_extend(&fields, WORD_BYTES), words[i]);
    }
    return fields;
}

/* It omits the hash: each member of etcd 3.4 has hashed a password with its own salt (C12). */
static struct cs_digest digest_account(struct cs_view fields)
{
    struct cs_view roles[LIMIT_ACCOUNT_ROLES];
    struct account account;
    if (account_record_take(fields, roles, &account) == 0) {
        return (struct cs_digest){};
    }
    size_t before = (size_t)(account.hash.data - fields.data);
    size_t after = before + account.hash.bytes;
    return digest_128(fields.data + after, fields.bytes - after,
                      digest_64(fields.data, before, 0));
}

struct cs_digest accounts_digest_record(struct cs_view fields)
{
    uint64_t kind = kv_record_kind(fields);
    return kind == KV_LATER_ACCOUNT ? digest_account(fields)
           : kind == KV_LATER_ROLE  ? digest_128(fields.data, fields.bytes, 0)
                                    : (struct cs_digest){};
}

static void count_in(struct accounts *accounts, struct cs_view fields, uint64_t parts)
{
    accounts->record_bytes += fields.bytes;
    accounts->bytes += ACCOUNT_HEAD_BYTES + parts * ACCOUNT_PART_BYTES + fields.bytes;
    digest_add(&accounts->sum, accounts_digest_record(fields));
}

static void count_out(struct accounts *accounts, struct cs_view fields, uint64_t parts)
{
    accounts->record_bytes -= fields.bytes;
    accounts->bytes -= ACCOUNT_HEAD_BYTES + parts * ACCOUNT_PART_BYTES + fields.bytes;
    digest_subtract(&accounts->sum, accounts_digest_record(fields));
}

static bool is_name(struct cs_view name)
{
    return name.bytes > 0 && name.bytes <= LIMIT_ACCOUNT_NAME_BYTES &&
           memchr(name.data, 0, name.bytes) == nullptr;
}

static bool has_room(const struct accounts *accounts, size_t old_bytes, size_t bytes)
{
    return accounts->record_bytes - old_bytes + bytes <= LIMIT_ACCOUNTS_BYTES;
}

/* ---- roles ---- */

/* In a record a zero byte follows each key, which makes the key's successor. */
static struct key_span span_of(const struct permission *permission)
{
    struct cs_view key = permission->key;
    struct cs_view end = permission->end;
    if (end.bytes == 0) {
        return (struct key_span){key, view_of(key.data, key.bytes + 1)};
    }
    return (struct key_span){key, end.bytes == 1 && end.data[0] == 0 ? view_of(nullptr, 0)
                                                                     : end};
}

static struct spans merge(const struct role *role, enum permission_type type)
{
    struct spans spans = {
        0, alloc_zeroed(role->permission_count + 1, sizeof(struct key_span))};
    for (uint32_t i = 0; i < role->permission_count; i++) {
        const struct permission *permission = &role->permissions[i];
        const struct key_span span = span_of(permission);
        if ((permission->type != type && permission->type != PERMISSION_READWRITE) ||
            (span.end.bytes > 0 && view_compare(span.key, span.end) >= 0)) {
            continue;
        }
        struct key_span *last = spans.count > 0 ? &spans.list[spans.count - 1] : nullptr;
        if (last != nullptr && last->end.bytes == 0) {
            break;
        }
        if (last == nullptr || view_compare(last->end, span.key) < 0) {
            spans.list[spans.count++] = span;
        } else if (span.end.bytes == 0 || view_compare(last->end, span.end) < 0) {
            last->end = span.end;
        }
    }
    return spans;
}

/* 0: the role exceeds a limit, or its permissions are out of order. */
static size_t measure_role(const struct role *role)
{
    size_t bytes = (size_t)ROLE_WORDS * WORD_BYTES + record_text_bytes(role->name);
    for (uint32_t i = 0; i < role->permission_count; i++) {
        const struct permission *at = &role->permissions[i];
        if (at->key.bytes > LIMIT_KEY_BYTES || at->end.bytes > LIMIT_KEY_BYTES ||
            at->type >= PERMISSION_TYPES ||
            (i > 0 && view_compare(at[-1].key, at->key) > 0)) {
            return 0;
        }
        bytes += 1 + record_text_bytes(at->key) + record_text_bytes(at->end);
    }
    bool fits =
        role->permission_count <= LIMIT_ROLE_PERMISSIONS && bytes <= LIMIT_ROLE_BYTES;
    return fits ? bytes : 0;
}

static struct stored_role copy_role(const struct role *role, size_t bytes)
{
    const uint64_t words[ROLE_WORDS] = {KV_LATER_ROLE, role->permission_count};
    struct stored_role copy = {.fields = begin_fields(words, ROLE_WORDS, bytes),
                               .permissions = alloc_zeroed(role->permission_count + 1,
                                                           sizeof(struct permission))};
    copy.role = (struct role){put_text(&copy.fields, role->name), role->permission_count,
                              copy.permissions};
    for (uint32_t i = 0; i < role->permission_count; i++) {
        copy.permissions[i].type = role->permissions[i].type;
        *buffer_extend(&copy.fields, 1) = (uint8_t)role->permissions[i].type;
        copy.permissions[i].key = put_text(&copy.fields, role->permissions[i].key);
        copy.permissions[i].end = put_text(&copy.fields, role->permissions[i].end);
    }
    CHECK(copy.fields.capacity_bytes == bytes);
    copy.readable = merge(&copy.role, PERMISSION_READ);
    copy.writable = merge(&copy.role, PERMISSION_WRITE);
    return copy;
}

static void empty_role(struct accounts *accounts, struct stored_role *stored)
{
    (void)RB_REMOVE(role_names, &accounts->roles, stored);
    accounts->role_count--;
    count_out(accounts, view_of_buffer(&stored->fields), stored->role.permission_count);
    free(stored->readable.list);
    free(stored->writable.list);
    free(stored->permissions);
    buffer_fini(&stored->fields);
}

enum auth_verdict accounts_put_role(struct accounts *accounts, const struct role *role)
{
    struct stored_role *stored = role_names_find(&accounts->roles, role->name);
    size_t bytes = measure_role(role);
    if (!is_name(role->name)) {
        return role->name.bytes == 0 ? AUTH_ROLE_EMPTY : AUTH_BAD_NAME;
    }
    if (bytes == 0) {
        return AUTH_TOO_MANY_PERMISSIONS;
    }
    if (!has_room(accounts, stored != nullptr ? stored->fields.bytes : 0, bytes) ||
        (stored == nullptr && accounts->role_count >= LIMIT_ROLES)) {
        return AUTH_TOO_MANY;
    }
    const struct stored_role copy = copy_role(role, bytes);
    if (stored != nullptr) {
        empty_role(accounts, stored);
    } else {
        stored = alloc_bytes(sizeof *stored);
    }
    *stored = copy;
    (void)RB_INSERT(role_names, &accounts->roles, stored);
    accounts->role_count++;
    count_in(accounts, view_of_buffer(&stored->fields), stored->role.permission_count);
    return AUTH_OK;
}

void accounts_remove_role(struct accounts *accounts, struct cs_view name)
{
    struct stored_role *stored = role_names_find(&accounts->roles, name);
    CHECK(stored != nullptr);
    empty_role(accounts, stored);
    free(stored);
}

/* ---- accounts ---- */

static size_t measure_account(const struct account *account)
{
    size_t bytes = (size_t)ACCOUNT_WORDS * WORD_BYTES + record_text_bytes(account->name) +
                   record_text_bytes(account->hash);
    for (uint32_t i = 0; i < account->role_count; i++) {
        bytes += record_text_bytes(account->roles[i]);
    }
    return bytes;
}

static void copy_roles(const struct accounts *accounts,
                       const struct account *account,
                       struct stored_account *copy)
{
    copy->roles = alloc_zeroed(account->role_count + 1, sizeof(struct stored_role *));
    copy->role_names = alloc_zeroed(account->role_count + 1, sizeof *copy->role_names);
    copy->account.roles = copy->role_names;
    for (uint32_t i = 0; i < account->role_count; i++) {
        copy->role_names[i] = put_text(&copy->fields, account->roles[i]);
        if (view_is_text(account->roles[i], ROLE_ROOT_NAME)) {
            copy->user.is_admin = true;
            continue;
        }
        copy->roles[i] = role_names_find(&accounts->roles, account->roles[i]);
        CHECK(copy->roles[i] != nullptr);
    }
}

static struct stored_account *
copy_account(const struct accounts *accounts, const struct account *account, uint64_t id)
{
    const uint64_t flags = (account->has_no_password ? ACCOUNT_HAS_NO_PASSWORD : 0u) |
                           (account->is_suspended ? ACCOUNT_IS_SUSPENDED : 0u);
    const uint64_t words[ACCOUNT_WORDS] = {KV_LATER_ACCOUNT, id, account->generation,
                                           flags, account->role_count};
    struct stored_account *copy = alloc_zeroed(1, sizeof *copy);
    copy->fields = begin_fields(words, ACCOUNT_WORDS, measure_account(account));
    copy->account = *account;
    copy->account.name = put_text(&copy->fields, account->name);
    copy->account.hash = put_text(&copy->fields, account->hash);
    copy->account.user = &copy->user;
    copy->user.id = id;
    copy->user.name = copy->account.name;
    copy->user.account = &copy->account;
    copy->user.is_suspended = account->is_suspended;
    copy_roles(accounts, account, copy);
    CHECK(copy->fields.capacity_bytes == copy->fields.bytes);
    return copy;
}

void accounts_remove(struct accounts *accounts, struct cs_view name)
{
    struct stored_account *stored = account_names_find(&accounts->names, name);
    CHECK(stored != nullptr);
    (void)RB_REMOVE(account_names, &accounts->names, stored);
    (void)RB_REMOVE(account_ids, &accounts->ids, stored);
    accounts->count--;
    accounts->suspended_count -= stored->account.is_suspended;
    count_out(accounts, view_of_buffer(&stored->fields), stored->account.role_count);
    free((void *)stored->roles);
    free(stored->role_names);
    buffer_fini(&stored->fields);
    free(stored);
}

enum auth_verdict
accounts_put(struct accounts *accounts, const struct account *account, uint64_t id)
{
    const struct stored_account *old =
        account_names_find(&accounts->names, account->name);
    if (!is_name(account->name)) {
        return account->name.bytes == 0 ? AUTH_USER_EMPTY : AUTH_BAD_NAME;
    }
    if (account->hash.bytes > ACCOUNT_HASH_BYTES_MAX) {
        return AUTH_INVALID;
    }
    if (account->role_count > LIMIT_ACCOUNT_ROLES) {
        return AUTH_TOO_MANY_ROLES;
    }
    if (!has_room(accounts, old != nullptr ? old->fields.bytes : 0,
                  measure_account(account)) ||
        (old == nullptr && accounts->count >= LIMIT_ACCOUNTS) ||
        id >> USERS_ID_BITS != 0) {
        return AUTH_TOO_MANY;
    }
    struct stored_account *stored = copy_account(accounts, account, id);
    if (old != nullptr) {
        accounts_remove(accounts, stored->account.name);
    }
    (void)RB_INSERT(account_names, &accounts->names, stored);
    (void)RB_INSERT(account_ids, &accounts->ids, stored);
    accounts->count++;
    accounts->suspended_count += stored->account.is_suspended;
    count_in(accounts, view_of_buffer(&stored->fields), stored->account.role_count);
    return AUTH_OK;
}

enum auth_verdict accounts_add(struct kv *kv, const struct account *account)
{
    if (kv_account_by_name(kv, account->name) != nullptr) {
        return AUTH_USER_EXISTS;
    }
    if (users_find(&kv->users, USERS_BY_NAME, account->name) != nullptr) {
        return AUTH_NAME_OF_TOKEN; // a certificate's CN would name both
    }
    struct account first = *account;
    first.generation = 1;
    first.is_suspended = false;
    uint64_t id = users_next_id(&kv->users, kv->revision);
    enum auth_verdict verdict = accounts_put(&kv->accounts, &first, id);
    kv->users.last_id = verdict == AUTH_OK ? id : kv->users.last_id;
    return verdict;
}

/* The record keeps its size, so it always fits. False: the account was like that already. */
static bool
set_suspended(struct accounts *accounts, struct stored_account *stored, bool is_suspended)
{
    struct account changed = stored->account;
    if (changed.is_suspended == is_suspended) {
        return false;
    }
    changed.is_suspended = is_suspended;
    CHECK(accounts_put(accounts, &changed, stored->user.id) == AUTH_OK);
    accounts->changes++;
    return true;
}

static bool set_all_suspended(struct accounts *accounts, bool is_suspended)
{
    bool has_changed = false;
    struct stored_account *next =
        account_names_find_from(&accounts->names, view_of(nullptr, 0));
    while (next != nullptr) {
        struct stored_account *stored = next;
        next = RB_NEXT(account_names, nullptr, stored);
        has_changed |= set_suspended(accounts, stored, is_suspended);
    }
    return has_changed;
}

void accounts_suspend(struct accounts *accounts)
{
    (void)set_all_suspended(accounts, true);
}

enum cs_status accounts_confirm(struct accounts *accounts, struct cs_view name)
{
    if (view_is_text(name, USER_ALL_NAMES)) {
        return set_all_suspended(accounts, false) ? CS_UPDATED : CS_OK;
    }
    struct stored_account *stored = account_names_find(&accounts->names, name);
    return stored == nullptr                        ? CS_NOT_FOUND
           : set_suspended(accounts, stored, false) ? CS_UPDATED
                                                    : CS_OK;
}

void accounts_fini(struct accounts *accounts)
{
    while (accounts->count > 0) {
        accounts_remove(accounts, RB_ROOT(&accounts->names)->account.name);
    }
    while (accounts->role_count > 0) {
        accounts_remove_role(accounts, RB_ROOT(&accounts->roles)->role.name);
    }
}

/* ---- the whole ---- */

bool accounts_exist(const struct accounts *accounts)
{
    return accounts->revisions > 0 || accounts->is_enabled || accounts->record_bytes > 0;
}

/* It omits the login key, which a file in etcd's format lacks (U7). */
struct cs_digest accounts_digest(const struct accounts *accounts)
{
    const uint64_t words[] = {accounts->sum.high, accounts->sum.low, accounts->revisions,
                              accounts->is_enabled};
    return digest_words(words, sizeof words / sizeof *words);
}

void accounts_forget_key(struct accounts *accounts)
{
    accounts->has_key = false;
    accounts->has_early_key = false;
}

/* ---- as records ---- */

void accounts_save(const struct accounts *accounts, struct cs_buffer *out)
{
    const uint64_t words[AUTH_WORDS] = {KV_LATER_AUTH,
                                        accounts->is_enabled      ? AUTH_MODE_ON
                                        : accounts->has_early_key ? AUTH_MODE_EARLY_KEY
                                                                  : AUTH_MODE_OFF,
                                        accounts->revisions};
    if (!accounts_exist(accounts)) {
        return;
    }
    kv_record_put_mixed(out, KV_RECORD_LATER, words, AUTH_WORDS,
                        view_of(accounts->key, accounts->has_key ? LOGIN_KEY_BYTES : 0));
    for (struct stored_role *at =
             role_names_find_from(&accounts->roles, view_of(nullptr, 0));
         at != nullptr; at = RB_NEXT(role_names, nullptr, at)) {
        kv_record_put_mixed(out, KV_RECORD_LATER, nullptr, 0,
                            view_of_buffer(&at->fields));
    }
    for (struct stored_account *at =
             account_names_find_from(&accounts->names, view_of(nullptr, 0));
         at != nullptr; at = RB_NEXT(account_names, nullptr, at)) {
        kv_record_put_mixed(out, KV_RECORD_LATER, nullptr, 0,
                            view_of_buffer(&at->fields));
    }
}

/* ---- lists in order ---- */

bool account_has_role(const struct account *account, struct cs_view role)
{
    for (uint32_t i = 0; i < account->role_count; i++) {
        if (view_compare(account->roles[i], role) == 0) {
            return true;
        }
    }
    return false;
}

void role_names_insert(struct cs_view *names, uint32_t count, struct cs_view name)
{
    for (; count > 0 && view_compare(names[count - 1], name) > 0; count--) {
        names[count] = names[count - 1];
    }
    names[count] = name;
}

void permissions_insert(struct permission *permissions,
                        uint32_t count,
                        const struct permission *permission)
{
    for (; count > 0 && view_compare(permissions[count - 1].key, permission->key) > 0;
         count--) {
        permissions[count] = permissions[count - 1];
    }
    permissions[count] = *permission;
}
