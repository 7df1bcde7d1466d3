#include "engine/service/access/callers.h"

#include "base/check.h"
#include "base/extremes.h"
#include "base/level.h"
#include "engine/kv/auth/account_rights.h"
#include "engine/kv/auth/token_rights.h"
#include "protocol/wire/branches.h"

enum { CLOCK_BEHIND_MS = 24 * 3600 * 1000 };

static const struct user ROOT = {
    .name = {(const uint8_t *)USER_ROOT_NAME, sizeof USER_ROOT_NAME - 1},
    .is_admin = true,
};

/* ---- time ---- */

uint64_t callers_wall_ms(const struct callers *callers)
{
    return majority_clock_read(&callers->clock).latest_ms;
}

/* A clock that is far behind the token's creation, as after a boot, would accept it for years. */
static bool has_expired(const struct callers *callers, const struct user *user)
{
    if (user_expires_ms(user) == 0) {
        return false;
    }
    const uint64_t now_ms = callers_wall_ms(callers);
    return user_has_expired(user, now_ms) || now_ms + CLOCK_BEHIND_MS < user->created_ms;
}

/* A node that waits for its cluster serves only its status, which says why it waits. */
static bool awaits_time(const struct callers *callers, const struct user *user)
{
    return user_expires_ms(user) != 0 && !majority_clock_read(&callers->clock).is_known &&
           !replica_awaits_cluster(callers->replica);
}

void callers_note_use(struct callers *callers, const struct user *user)
{
    struct user_uses *uses = &callers->uses;
    if (user == nullptr || user->id == 0 || user->account != nullptr ||
        uses->count == USER_USES_MAX) {
        return;
    }
    const struct majority_time now = majority_clock_read(&callers->clock);
    const uint64_t now_ms = now.earliest_ms;
    // A time in the future stems from a wrong clock, and is corrected likewise.
    if (larger(now_ms, user->last_used_ms) - smaller(now_ms, user->last_used_ms) <
            CALLERS_USE_MS ||
        !majority_time_is_agreed(now)) {
        return;
    }
    uint32_t index = 0;
    while (index < uses->count && uses->ids[index] != user->id) {
        index++;
    }
    uses->ids[index] = user->id;
    uses->count += index == uses->count;
    uses->unix_ms = now_ms;
}

/* ---- credentials ---- */

static bool has_token(const struct caller *caller)
{
    return (caller->kind == CREDENTIAL_HASH || caller->kind == CREDENTIAL_KEY) &&
           caller->credential.bytes == CREDENTIAL_BYTES;
}

/* The serial number of root's token with this credential, or 0. */
static uint32_t
find_root(const struct callers *callers, uint32_t kind, const uint8_t *credential)
{
    for (uint32_t i = 0; i < callers->root_count; i++) {
        const struct token_digests *digests = &callers->roots[i].digests;
        const uint8_t *own = kind == CREDENTIAL_HASH ? digests->hash : digests->key;
        if (memcmp(own, credential, CREDENTIAL_BYTES) == 0) {
            return callers->roots[i].serial;
        }
    }
    return 0;
}

void callers_set_roots(struct callers *callers,
                       const struct token_digests *roots,
                       uint32_t count)
{
    struct root_token next[SERVICE_ROOTS_MAX] = {};
    CHECK(count <= SERVICE_ROOTS_MAX);
    callers->last_serial++; // for callers_generation(), if tokens are only dropped
    for (uint32_t i = 0; i < count; i++) {
        uint32_t serial = find_root(callers, CREDENTIAL_HASH, roots[i].hash);
        next[i].digests = roots[i];
        next[i].serial = serial != 0 ? serial : ++callers->last_serial;
    }
    memcpy(callers->roots, next, sizeof next);
    callers->root_count = count;
}

static void set_account(const struct callers *callers,
                        const struct account *account,
                        uint32_t generation,
                        struct identity *identity)
{
    identity->user = account->user->id;
    identity->generation = generation;
    identity->checked = (uint32_t)callers_generation(callers);
}

const struct user *callers_find_account(struct callers *callers,
                                        const struct caller *caller,
                                        struct identity *out_identity)
{
    const struct kv *kv = replica_state(callers->replica);
    const struct account *account = nullptr;
    uint32_t generation = GENERATION_ANY;
    const uint32_t signer =
        caller_has_login(caller)
            ? login_tokens_find_signer(&callers->logins, caller->credential)
            : 0;
    if (caller->kind == CREDENTIAL_NAME) {
        account = kv_account_by_name(kv, caller->credential);
    } else if (signer != 0) {
        const struct login_claim claim = login_claim_of(caller->credential);
        account = kv_account_by_id(kv, claim.account);
        generation = claim.generation;
        if (account == nullptr || account->generation != generation ||
            !login_tokens_use(&callers->logins, caller)) {
            return nullptr;
        }
    }
    if (account == nullptr || account->is_suspended) {
        return nullptr;
    }
    set_account(callers, account, generation, out_identity);
    out_identity->signer = signer;
    return account->user;
}

/* The stored user that this token or certificate names, even if it has lapsed. */
static const struct user *find_token_user(const struct callers *callers,
                                          const struct caller *caller)
{
    const struct kv *kv = replica_state(callers->replica);
    // No token's user is named root. A parent must not name a child after somebody's certificate.
    if (caller->kind == CREDENTIAL_NAME) {
        return callers->settings->security == SERVICE_OPEN ||
                       user_parent_name(caller->credential).bytes > 0
                   ? nullptr
                   : kv_user_by_name(kv, caller->credential);
    }
    if (!has_token(caller)) {
        return nullptr;
    }
    return caller->kind == CREDENTIAL_HASH ? kv_user_by_hash(kv, caller->credential.data)
                                           : kv_user_by_key(kv, caller->credential.data);
}

static const char *find_lapse(const struct callers *callers, const struct user *user)
{
    if (user_is_suspended(user)) {
        return USER_SUSPENDED;
    }
    return has_expired(callers, user) || awaits_time(callers, user) ? USER_EXPIRED
                                                                    : nullptr;
}

/* The account that a certificate or a login token names, whatever its state. */
static const struct account *find_named_account(struct callers *callers,
                                                const struct caller *caller)
{
    const struct kv *kv = replica_state(callers->replica);
    if (caller->kind == CREDENTIAL_NAME) {
        return kv_account_by_name(kv, caller->credential);
    }
    return caller_has_login(caller) &&
                   login_tokens_find_signer(&callers->logins, caller->credential) != 0
               ? kv_account_by_id(kv, login_claim_of(caller->credential).account)
               : nullptr;
}

const char *callers_find_lapse(struct callers *callers, const struct caller *caller)
{
    const struct user *user = find_token_user(callers, caller);
    if (user != nullptr) {
        return callers->settings->security != SERVICE_OPEN ? find_lapse(callers, user)
                                                           : nullptr;
    }
    const struct account *account = find_named_account(callers, caller);
    return account != nullptr && account->is_suspended ? USER_SUSPENDED : nullptr;
}

bool callers_is_undated(const struct callers *callers, const struct caller *caller)
{
    const struct user *user = find_token_user(callers, caller);
    if (user == nullptr || user_is_suspended(user) ||
        find_lapse(callers, user) == nullptr) {
        return false;
    }
    const struct majority_time now = majority_clock_read(&callers->clock);
    return !now.is_known ||
           (!majority_time_is_agreed(now) && !user_has_expired(user, now.earliest_ms));
}

const struct user *callers_find(struct callers *callers,
                                const struct caller *caller,
                                struct identity *out_identity)
{
    *out_identity = (struct identity){};
    if (has_token(caller)) {
        out_identity->root = find_root(callers, caller->kind, caller->credential.data);
    }
    const struct user *user =
        out_identity->root != 0 ? &ROOT : find_token_user(callers, caller);
    if (user != nullptr && find_lapse(callers, user) != nullptr) {
        return nullptr;
    }
    if (user == nullptr && kv_auth_is_enabled(replica_state(callers->replica))) {
        user = callers_find_account(callers, caller, out_identity);
    }
    if (user != nullptr) {
        out_identity->user = user->id;
        out_identity->checked = (uint32_t)callers_generation(callers);
        out_identity->visibility = user_may_monitor(user) ? SEES_ALL : SEES_REVISION;
    }
    return user;
}

const struct user *callers_user_of(const struct callers *callers,
                                   const struct identity *identity)
{
    if (identity->generation != 0) {
        const struct account *account =
            kv_account_by_id(replica_state(callers->replica), identity->user);
        return account != nullptr ? account->user : nullptr;
    }
    if (identity->user != 0) {
        return kv_user_by_id(replica_state(callers->replica), identity->user);
    }
    for (uint32_t i = 0; i < callers->root_count; i++) {
        if (callers->roots[i].serial == identity->root) {
            return &ROOT;
        }
    }
    return nullptr;
}

/*
 * Names a caller in the same way for limits, `consens top` and the audit log. Only a verified name
 * counts: the user's, or else that of a client certificate.
 */
struct caller_key callers_identify(const struct user *user, const struct caller *caller)
{
    const struct cs_view name = user != nullptr                   ? user->name
                                : caller->kind == CREDENTIAL_NAME ? caller->credential
                                                                  : view_of_text("");
    return (struct caller_key){caller->address, caller_user_of(name), caller->source,
                               name};
}

static bool is_account_revoked(const struct callers *callers,
                               const struct identity *identity)
{
    const struct kv *kv = replica_state(callers->replica);
    if (!kv_auth_is_enabled(kv)) {
        return callers->settings->security == SERVICE_SECURE;
    }
    const struct account *account = kv_account_by_id(kv, identity->user);
    if (account == nullptr || account->is_suspended) {
        return true;
    }
    return identity->generation != GENERATION_ANY &&
           (identity->generation != account->generation ||
            !login_tokens_has_signer(&callers->logins, identity->signer));
}

bool callers_is_revoked(const struct callers *callers, const struct identity *identity)
{
    if (identity_is_anonymous(identity)) {
        return kv_auth_is_enabled(replica_state(callers->replica));
    }
    if (identity->generation != 0) {
        return callers_must_check_again(callers, identity) &&
               is_account_revoked(callers, identity);
    }
    const struct user *user = callers_user_of(callers, identity);
    return (identity->user != 0 || identity->root != 0) &&
           (user == nullptr || user_is_suspended(user) || has_expired(callers, user));
}

/* The rights of an account count only while auth is enabled. */
static bool is_in_force(const struct callers *callers, const struct user *user)
{
    return user->account == nullptr ||
           kv_auth_is_enabled(replica_state(callers->replica));
}

bool callers_has_lost_admin(const struct callers *callers,
                            const struct identity *identity)
{
    const struct user *user = callers_user_of(callers, identity);
    return callers_is_revoked(callers, identity) ||
           (user != nullptr && !user->is_admin && is_in_force(callers, user));
}

bool callers_must_check_again(const struct callers *callers,
                              const struct identity *identity)
{
    return identity->user != 0 &&
           identity->checked != (uint32_t)callers_generation(callers);
}

static bool may_run(const struct callers *callers,
                    const struct user *user,
                    const struct command *command)
{
    struct branches branches = {};
    struct missing_right missing = {};
    const char *reason = nullptr;
    if (command->op.number == OP_TXN &&
        !branches_unpack(command->branches, callers->storage, &branches, &reason)) {
        return false;
    }
    return user->account != nullptr
               ? account_may_run(user->account, command, &branches, &missing)
               : token_may_run(user, command, &branches, &missing);
}

bool callers_may_still_run(const struct callers *callers,
                           struct identity *identity,
                           const struct command *command)
{
    const struct user *user = callers_user_of(callers, identity);
    if (user != nullptr && is_in_force(callers, user) &&
        (user->account != nullptr || user_may_have_lost_rights(user))) {
        if (identity->visibility == SEES_ALL && !user_may_monitor(user)) {
            identity->visibility = SEES_REVISION;
        }
        if (!may_run(callers, user, command)) {
            return false;
        }
    }
    identity->checked = (uint32_t)callers_generation(callers);
    return true;
}

uint64_t callers_generation(const struct callers *callers)
{
    const struct kv *kv = replica_state(callers->replica);
    return kv_user_removals(kv) + kv_auth_changes(kv) + callers->last_serial;
}

/* ---- responses ---- */

#define SEE_STATUS "; /-/status, with the right monitor, has the reason"

static const char NO_QUORUM[] =
    "a majority of nodes cannot be reached. Nothing was applied, and local reads "
    "(consistency=local) still work. Retry, or use another node" SEE_STATUS;
static const char STARTING[] = "this node is starting or catching up. Nothing was "
                               "applied. Retry, or use another node" SEE_STATUS;
static const char NO_SPACE[] =
    "the cluster has no space for this write, which was not applied. Reads and deletes "
    "still work. Delete keys, or tell the operator" SEE_STATUS;

/* The usual messages of these statuses have sizes, paths, or the state of other nodes. */
static const char *const PLAIN_MESSAGES[CS_STATUS_COUNT] = {
    [CS_NO_QUORUM] = NO_QUORUM,
    [CS_NO_LEADER] = "no leader is known. Nothing was applied; retry shortly",
    [CS_STARTING] = STARTING,
    [CS_DISK_FULL] = NO_SPACE,
    [CS_MEMORY_FULL] = NO_SPACE,
};

void identity_redact(const struct identity *identity, struct response *response)
{
    enum cs_status status = response->result.status;
    if (status == CS_UNAUTHORIZED || identity->visibility == SEES_NOTHING) {
        *response = (struct response){
            .id = response->id,
            .result.status = status,
            .is_retryable = response->is_retryable,
            .detail = status == CS_UNAUTHORIZED ? response->detail : view_of(nullptr, 0),
        };
    } else if (identity->visibility != SEES_ALL && PLAIN_MESSAGES[status] != nullptr) {
        response->detail = view_of_text(PLAIN_MESSAGES[status]);
    }
}
