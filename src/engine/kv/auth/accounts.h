/*
 * accounts.h - etcd's users and roles, and whether they are in force (`auth enable`).
 *
 * Unlike the user of a token, an account changes. Its id stays, and is never assigned again (U6).
 * Accounts and roles are not keys: they have no revision, and watchers do not see them.
 *
 * Thread: engine only; one at a time for a state that is being imported.
 */
#ifndef CONSENS_ENGINE_KV_AUTH_ACCOUNTS_H
#define CONSENS_ENGINE_KV_AUTH_ACCOUNTS_H

#include "engine/kv/kv.h"
#include "protocol/api/accounts.h"

struct role {
    struct cs_view name;
    uint32_t permission_count;
    const struct permission *permissions; // ordered by key; for an import in any order
};

struct account {
    struct cs_view name;
    struct cs_view
        hash; // of its password, as etcd stores it; empty: no password is right
    bool has_no_password; // etcd's option no_password
    uint32_t role_count;
    const struct cs_view *roles; // their names, in order; likewise
    // An import ignores the rest.
    uint32_t generation;     // of its password: from 1, and below GENERATION_ANY
    bool is_suspended;       // until an administrator confirms it (U16)
    const struct user *user; // its id; `is_admin` stands for the role root
};

/* ---- reading; results are valid until the next apply, and NULL if there is none ---- */

bool kv_auth_is_enabled(const struct kv *kv);
/* As in etcd: 1 at first, and one more for each change but `auth enable`. */
uint64_t kv_auth_revision(const struct kv *kv);
/* Rises with each change, `auth enable` included. It is no part of the replicated state. */
uint64_t kv_auth_changes(const struct kv *kv);
/* LOGIN_KEY_BYTES for signing login tokens. A restored or imported state has none yet. */
const uint8_t *kv_login_key(const struct kv *kv);
/* True if auth is off, and that key was drawn since. `auth enable` then keeps it (U10). */
bool kv_has_early_login_key(const struct kv *kv);

const struct account *kv_account_by_name(const struct kv *kv, struct cs_view name);
const struct account *kv_account_by_id(const struct kv *kv, uint64_t id);
const struct role *kv_role_by_name(const struct kv *kv, struct cs_view name);
/* The next one in the order of names. The empty name yields the first. */
const struct account *kv_account_after(const struct kv *kv, struct cs_view name);
const struct role *kv_role_after(const struct kv *kv, struct cs_view name);
uint64_t kv_account_count(const struct kv *kv);
bool account_has_role(const struct account *account, struct cs_view role);

/* ---- importing: the roles, then the accounts, then the status; after any tokens ---- */

/* These copy their argument, and check the limits. auth_verdict_text() explains a refusal. */
enum auth_verdict kv_import_role(struct kv *kv, const struct role *role);
/* Drops repeated roles and missing ones other than root, which grant nothing. */
enum auth_verdict kv_import_account(struct kv *kv, const struct account *account);
/* `revision` may be 0 if it is unknown. */
void kv_import_auth(struct kv *kv, bool is_enabled, uint64_t revision);

#endif
