/*
 * account_table.h - the storage of accounts and roles, for this folder.
 *
 * Each has its record (record.h), into which its views point. The record is saved and digested as
 * it is, and a change replaces it.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_AUTH_ACCOUNT_TABLE_H
#define CONSENS_ENGINE_KV_AUTH_ACCOUNT_TABLE_H

#include "engine/kv/auth/accounts.h"

#include <bsd/sys/tree.h>

struct key_span {       // of keys
    struct cs_view key; // the first
    struct cs_view end; // the first that follows; empty: none
};

struct spans { // in order; they neither overlap nor touch
    uint32_t count;
    struct key_span *list;
};

struct stored_role { // keeps its address until it is removed
    struct role role;
    RB_ENTRY(stored_role) links;
    struct spans readable;
    struct spans writable;
    struct permission *permissions;
    struct cs_buffer fields;
};

struct stored_account {
    struct account account;
    struct user user;
    RB_ENTRY(stored_account) links;
    RB_ENTRY(stored_account) by_id;
    const struct stored_role **roles; // one for each name; NULL for root
    struct cs_view *role_names;
    struct cs_buffer fields;
};

struct accounts { // all zero: empty
    RB_HEAD(role_names, stored_role) roles;
    RB_HEAD(account_names, stored_account) names;
    RB_HEAD(account_ids, stored_account) ids;
    bool is_enabled;
    bool has_key;
    bool has_early_key; // kv_has_early_login_key()
    uint8_t key[LOGIN_KEY_BYTES];
    uint64_t revisions; // the auth revision minus 1
    uint64_t changes;   // kv_auth_changes()
    uint64_t count;
    uint64_t suspended_count;
    uint64_t role_count;
    uint64_t record_bytes; // for LIMIT_ACCOUNTS_BYTES
    uint64_t bytes;        // of memory, as accounted
    struct cs_digest sum;  // of the digests of the records
};

enum { // accounted besides the records
    ACCOUNT_HEAD_BYTES = 1280,
    ACCOUNT_PART_BYTES = 128, // for a role of an account, and for a permission
};

void accounts_fini(struct accounts *accounts);

static inline const struct stored_account *
stored_account_of(const struct account *account)
{
    return (const struct stored_account *)account;
}

/*
 * These add one, or replace that of the same name, unless that exceeds a limit. The argument may
 * point into the old one. An account's roles must exist and be in order; `id` is not 0.
 */
enum auth_verdict accounts_put_role(struct accounts *accounts, const struct role *role);
enum auth_verdict
accounts_put(struct accounts *accounts, const struct account *account, uint64_t id);
/* Both exist, and no account has the role. */
void accounts_remove_role(struct accounts *accounts, struct cs_view name);
void accounts_remove(struct accounts *accounts, struct cs_view name);
/* Adds an account under the next id of the users (U6). */
enum auth_verdict accounts_add(struct kv *kv, const struct account *account);

/* Suspends all accounts. */
void accounts_suspend(struct accounts *accounts);
/* As users_confirm(). */
enum cs_status accounts_confirm(struct accounts *accounts, struct cs_view name);

/* False: there never was an account or a role, so the state has no record of them. */
bool accounts_exist(const struct accounts *accounts);
struct cs_digest accounts_digest(const struct accounts *accounts);
/* Login tokens of the old cluster must not be valid in a new one. */
void accounts_forget_key(struct accounts *accounts);

/* ---- as records (record.h) ---- */

void accounts_save(const struct accounts *accounts, struct cs_buffer *out);
/* The digest of the role or account in a record of type KV_RECORD_LATER; 0 if it has none. */
struct cs_digest accounts_digest_record(struct cs_view fields);

/* ---- lists in order, which have room for one more than `count` ---- */

void role_names_insert(struct cs_view *names, uint32_t count, struct cs_view name);
/* It follows those with the same key. */
void permissions_insert(struct permission *permissions,
                        uint32_t count,
                        const struct permission *permission);

#endif
