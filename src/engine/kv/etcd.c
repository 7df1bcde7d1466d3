#include "engine/kv/etcd.h"

#include "engine/kv/auth/account_rights.h"
#include "engine/kv/auth/token_rights.h"
#include "engine/kv/state.h"

static bool is_admin(const struct kv *kv, uint64_t id)
{
    const struct user *user = users_find_id(&kv->users, id);
    // While auth is off, the command of a deleted account is like that of anybody.
    return id == 0 || (user != nullptr ? user->is_admin : !kv->accounts.is_enabled);
}

/* Accounts share all leases but those of tokens. While auth is off, they are like anybody. */
static bool is_open_to_account(const struct kv *kv,
                               const struct account *account,
                               const struct lease *lease)
{
    return !kv->accounts.is_enabled || account->user->is_admin ||
           lease->terms.user == 0 || lease->terms.user == KV_LEASE_SHARED;
}

static enum kv_reason find_for_account(const struct kv *kv,
                                       const struct account *account,
                                       const struct lease *lease,
                                       enum permission_type type,
                                       struct kv_lease *out_lease)
{
    if (!is_open_to_account(kv, account, lease)) {
        return REASON_LEASE_FOREIGN;
    }
    if (kv->accounts.is_enabled && !account_covers_lease(account, lease, type)) {
        return REASON_LEASE_FOREIGN;
    }
    *out_lease = lease->terms;
    return REASON_NONE;
}

static bool may_share(const struct kv *kv, uint64_t id, const struct lease *lease)
{
    const struct user *user = users_find_id(&kv->users, id);
    struct cs_view prefix = {};
    return lease->terms.user == KV_LEASE_SHARED && user != nullptr &&
           (!lease_find_prefix(lease, &prefix) || user_is_granted(user, prefix, true));
}

/* A lease must not keep a lock alive that its user has lost the right to (U20). */
static bool is_beyond_rights(const struct kv *kv, uint64_t id, const struct lease *lease)
{
    const struct user *user = users_find_id(&kv->users, id);
    return user != nullptr && user_may_have_lost_rights(user) &&
           !token_covers_lease(user, lease);
}

enum kv_reason
kv_find_lease(const struct kv *kv, uint64_t user, uint64_t id, struct kv_lease *out_lease)
{
    const struct lease *lease = leases_find(&kv->items.leases, id);
    if (lease == nullptr) {
        return REASON_LEASE_MISSING;
    }
    const struct account *account = kv_account_by_id(kv, user);
    if (account != nullptr) {
        return find_for_account(kv, account, lease, PERMISSION_WRITE, out_lease);
    }
    if (lease->terms.user != user && !is_admin(kv, user) && !may_share(kv, user, lease)) {
        return REASON_LEASE_FOREIGN;
    }
    if (is_beyond_rights(kv, user, lease)) {
        return REASON_LEASE_BEYOND_RIGHTS;
    }
    *out_lease = lease->terms;
    return REASON_NONE;
}

enum kv_reason kv_look_at_lease(const struct kv *kv,
                                uint64_t user,
                                uint64_t id,
                                bool shows_keys,
                                struct kv_lease *out_lease)
{
    const struct lease *lease = leases_find(&kv->items.leases, id);
    const struct account *account = kv_account_by_id(kv, user);
    if (lease == nullptr || account == nullptr) {
        return kv_find_lease(kv, user, id, out_lease);
    }
    if (shows_keys) {
        return find_for_account(kv, account, lease, PERMISSION_READ, out_lease);
    }
    *out_lease = lease->terms;
    return is_open_to_account(kv, account, lease) ? REASON_NONE : REASON_LEASE_FOREIGN;
}

uint64_t kv_lease_after(const struct kv *kv, uint64_t user, uint64_t id)
{
    const struct leases *leases = &kv->items.leases;
    const struct lease *lease =
        is_admin(kv, user) || kv_account_by_id(kv, user) != nullptr
            ? leases_find_after(leases, id)
            : leases_find_own_after(leases, user, id);
    return lease != nullptr ? lease->terms.id : 0;
}

void kv_walk_lease(const struct kv *kv,
                   uint64_t id,
                   struct cs_view after,
                   kv_visit *visit,
                   void *context)
{
    const struct lease *lease = leases_find(&kv->items.leases, id);
    struct item *item = lease != nullptr ? lease_find_key_after(lease, after) : nullptr;
    for (; item != nullptr; item = lease_next_key(item)) {
        const struct kv_item view = item_view(item);
        if (!item_is_marked(item) && !visit(context, &view)) {
            return;
        }
    }
}

struct cs_view kv_url_of(const struct kv *kv, struct cs_view node)
{
    return urls_find(&kv->urls, node);
}

uint64_t kv_compaction_mark(const struct kv *kv)
{
    return kv->compacted_revisions > 0 ? kv->compacted_revisions - 1 : 0;
}

const struct kv_counts *kv_counts_of(const struct kv *kv)
{
    return &kv->counts;
}
