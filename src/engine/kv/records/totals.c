/*
 * totals.c - the digest of the state, and the totals that a saved state begins with.
 *
 * The digest of the state is the XXH3-128 of these numbers, 8 bytes each, little endian:
 *   sum of the items' digests, revision, number of items, digest of the sessions
 *   and, if there are any: sum of the digests of stored responses
 * If there ever was a user, the digest of the users is added to it.
 * If there ever was an account or a role, their digest is added.
 * If there is a lease, a compaction mark or a URL, the XXH3-128 of these numbers is added, too:
 *   sum of the leases' digests, number of leases, the mark plus 1 (or 0), digest of the URLs
 * If there is a member table, the XXH3-128 of KV_LATER_MEMBER and its digest is added.
 * The level is not part of it, so an upgrade changes no digest.
 */
#include "engine/kv/state.h"

bool state_has_etcd(const struct kv *kv)
{
    return kv->items.leases.count > 0 || kv->compacted_revisions > 0 ||
           kv->urls.count > 0;
}

static struct cs_digest digest_etcd(const struct kv *kv)
{
    const struct leases *leases = &kv->items.leases;
    const uint64_t words[] = {leases->sum.high, leases->sum.low, leases->count,
                              kv->compacted_revisions, urls_digest(&kv->urls)};
    return digest_words(words, sizeof words / sizeof words[0]);
}

struct cs_digest kv_digest(const struct kv *kv)
{
    struct cs_digest sessions = sessions_digest(&kv->sessions);
    const uint64_t words[] = {
        kv->items.sum.high,       kv->items.sum.low,      kv->revision,
        kv->items.count,          sessions.high,          sessions.low,
        kv->idempotency.sum.high, kv->idempotency.sum.low};
    size_t count = sizeof(words) / sizeof(words[0]);
    struct cs_digest digest =
        digest_words(words, kv->idempotency.count == 0 ? count - 2 : count);
    if (kv->users.last_id != 0) {
        digest_add(&digest, users_digest(&kv->users));
    }
    if (accounts_exist(&kv->accounts)) {
        digest_add(&digest, accounts_digest(&kv->accounts));
    }
    if (state_has_etcd(kv)) {
        digest_add(&digest, digest_etcd(kv));
    }
    if (!member_table_is_empty(&kv->members)) {
        const uint64_t table[] = {KV_LATER_MEMBER, member_table_digest(&kv->members)};
        digest_add(&digest, digest_words(table, 2));
    }
    return digest;
}

void state_count(const struct kv *kv, uint64_t out_totals[KV_TOTALS])
{
    struct cs_digest state = kv_digest(kv);
    out_totals[KV_TOTAL_REVISION] = kv->revision;
    out_totals[KV_TOTAL_ITEMS] = kv->items.count;
    out_totals[KV_TOTAL_SESSIONS] = kv->sessions.count;
    out_totals[KV_TOTAL_LAST_SESSION] = kv->sessions.last_id;
    out_totals[KV_TOTAL_SESSIONS_MAX] = kv->sessions.count_max;
    out_totals[KV_TOTAL_SESSION_IDLE_MS] = kv->sessions.idle_ms;
    out_totals[KV_TOTAL_STATE_HIGH] = state.high;
    out_totals[KV_TOTAL_STATE_LOW] = state.low;
    struct cs_digest check = digest_words(out_totals, KV_TOTAL_CHECK_HIGH);
    out_totals[KV_TOTAL_CHECK_HIGH] = check.high;
    out_totals[KV_TOTAL_CHECK_LOW] = check.low;
}
