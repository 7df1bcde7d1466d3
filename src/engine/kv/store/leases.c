/*
 * The digest of a lease is the XXH3-128 of these numbers, 8 bytes each, little endian:
 *   id, user, ttl, deadline, and if it has an author, the digest of that name
 */
#include "engine/kv/store/leases.h"

#include "base/check.h"
#include "base/extremes.h"
#include "base/tree.h"
#include "engine/kv/store/items.h"

static int compare_ids(const struct lease *left, const struct lease *right)
{
    return compare_numbers(left->terms.id, right->terms.id);
}

static int compare_users(const struct lease *left, const struct lease *right)
{
    int order = compare_numbers(left->terms.user, right->terms.user);
    return order != 0 ? order : compare_ids(left, right);
}

static int compare_deadlines(const struct lease *left, const struct lease *right)
{
    int order = compare_numbers(left->terms.deadline_ms, right->terms.deadline_ms);
    return order != 0 ? order : compare_ids(left, right);
}

static struct cs_view key_of(const struct expiry *expiry)
{
    return item_key((const struct item *)(expiry + 1));
}

TREE_DEFINE(lease_ids, lease, by_id, compare_ids);
TREE_DEFINE(lease_users, lease, by_user, compare_users);
TREE_DEFINE(lease_deadlines, lease, by_deadline, compare_deadlines);
KEY_TREE_DEFINE(lease_keys, expiry, key_of);

void leases_fini(struct leases *leases)
{
    struct lease *lease = nullptr;
    while ((lease = RB_ROOT(&leases->ids)) != nullptr) {
        (void)RB_REMOVE(lease_ids, &leases->ids, lease);
        author_release(lease->terms.author);
        cells_give(leases->cells, lease, sizeof *lease);
    }
    *leases = (struct leases){.cells = leases->cells};
}

/* ---- lookups ---- */

struct lease *leases_find(const struct leases *leases, uint64_t id)
{
    struct lease *lease = RB_ROOT(&leases->ids);
    while (lease != nullptr && lease->terms.id != id) {
        lease = id < lease->terms.id ? RB_LEFT(lease, by_id) : RB_RIGHT(lease, by_id);
    }
    return lease;
}

struct lease *leases_find_after(const struct leases *leases, uint64_t id)
{
    struct lease_ids ids = leases->ids;
    struct lease wanted = {.terms.id = id + 1};
    return id == UINT64_MAX ? nullptr : RB_NFIND(lease_ids, &ids, &wanted);
}

struct lease *
leases_find_own_after(const struct leases *leases, uint64_t user, uint64_t id)
{
    struct lease_users users = leases->users;
    struct lease wanted = {.terms = {.id = id + 1, .user = user}};
    struct lease *lease =
        id == UINT64_MAX ? nullptr : RB_NFIND(lease_users, &users, &wanted);
    return lease != nullptr && lease->terms.user == user ? lease : nullptr;
}

struct lease *leases_first_due(const struct leases *leases)
{
    struct lease_deadlines deadlines = leases->deadlines;
    return RB_MIN(lease_deadlines, &deadlines);
}

/* ---- changes ---- */

struct cs_digest lease_digest(const struct kv_lease *terms)
{
    const uint64_t words[] = {terms->id,
                              terms->user,
                              terms->ttl_ms,
                              terms->deadline_ms,
                              terms->author != nullptr ? terms->author->digest : 0,
                              terms->first_revision};
    const size_t unused = terms->first_revision != 0 ? 0
                          : terms->author != nullptr ? 1
                                                     : 2;
    return digest_words(words, sizeof words / sizeof words[0] - unused);
}

static struct lease *find_or_expect(struct leases *leases, uint64_t id)
{
    struct lease *lease = leases_find(leases, id);
    if (lease == nullptr) {
        lease = cells_take(leases->cells, CELL_LEASE, sizeof *lease);
        *lease = (struct lease){.terms.id = id};
        (void)RB_INSERT(lease_ids, &leases->ids, lease);
        leases->expected_count++;
    }
    return lease;
}

void leases_expect(struct leases *leases, uint64_t id)
{
    (void)find_or_expect(leases, id);
}

struct lease *leases_add(struct leases *leases, const struct kv_lease *terms)
{
    struct lease *lease = find_or_expect(leases, terms->id);
    CHECK(lease->terms.ttl_ms == 0);
    lease->terms = *terms;
    (void)RB_INSERT(lease_users, &leases->users, lease);
    (void)RB_INSERT(lease_deadlines, &leases->deadlines, lease);
    digest_add(&leases->sum, lease_digest(terms));
    leases->expected_count--;
    leases->count++;
    if (author_hold(terms->author) != nullptr) {
        author_count_in(terms->author, 0, LEASE_BYTES);
    }
    return lease;
}

void leases_renew(struct leases *leases, struct lease *lease, uint64_t deadline_ms)
{
    digest_subtract(&leases->sum, lease_digest(&lease->terms));
    (void)RB_REMOVE(lease_deadlines, &leases->deadlines, lease);
    lease->terms.deadline_ms = deadline_ms;
    (void)RB_INSERT(lease_deadlines, &leases->deadlines, lease);
    digest_add(&leases->sum, lease_digest(&lease->terms));
}

void leases_remove(struct leases *leases, struct lease *lease)
{
    digest_subtract(&leases->sum, lease_digest(&lease->terms));
    (void)RB_REMOVE(lease_ids, &leases->ids, lease);
    (void)RB_REMOVE(lease_users, &leases->users, lease);
    (void)RB_REMOVE(lease_deadlines, &leases->deadlines, lease);
    leases->count--;
    if (lease->terms.author != nullptr) {
        author_count_out(lease->terms.author, 0, LEASE_BYTES);
        author_release(lease->terms.author);
    }
    cells_give(leases->cells, lease, sizeof *lease);
}

void leases_relink(struct leases *leases, const struct lease *old, struct lease *moved)
{
    TREE_RELINK(&leases->ids, old, moved, by_id);
    TREE_RELINK(&leases->users, old, moved, by_user);
    TREE_RELINK(&leases->deadlines, old, moved, by_deadline);
}

/* ---- keys ---- */

void leases_attach(struct leases *leases, struct item *item)
{
    struct lease *lease = leases_find(leases, item_lease(item));
    CHECK(lease != nullptr);
    (void)RB_INSERT(lease_keys, &lease->keys, item_expiry(item));
    lease->key_count++;
}

/* A marked key outlives its lease. No lease is granted until it is swept, so the id is unused. */
void leases_detach(struct leases *leases, struct item *item)
{
    struct lease *lease = leases_find(leases, item_lease(item));
    struct expiry *expiry = item_expiry(item);
    CHECK(expiry != nullptr);
    if (lease != nullptr) {
        (void)RB_REMOVE(lease_keys, &lease->keys, expiry);
        lease->key_count--;
    }
}

void leases_relink_key(struct leases *leases, struct item *old, struct item *moved)
{
    struct lease *lease = leases_find(leases, item_lease(moved));
    struct expiry *expiry = item_expiry(moved);
    CHECK(lease != nullptr && expiry != nullptr);
    TREE_RELINK(&lease->keys, item_expiry(old), expiry, links);
}

struct item *lease_next_key(struct item *item)
{
    struct expiry *next = RB_NEXT(lease_keys, unused, (struct expiry *)item - 1);
    return next != nullptr ? item_of_expiry(next) : nullptr;
}

struct item *lease_find_key_from(const struct lease *lease, struct cs_view key)
{
    struct expiry *first = lease_keys_find_from(&lease->keys, key);
    return first != nullptr ? item_of_expiry(first) : nullptr;
}

struct item *lease_find_key_after(const struct lease *lease, struct cs_view key)
{
    struct item *item = lease_find_key_from(lease, key);
    return item != nullptr && view_compare(item_key(item), key) == 0
               ? lease_next_key(item)
               : item;
}

bool lease_find_prefix(const struct lease *lease, struct cs_view *out_prefix)
{
    struct lease_keys keys = lease->keys;
    struct expiry *first = RB_MIN(lease_keys, &keys);
    struct expiry *last = RB_MAX(lease_keys, &keys);
    if (first == nullptr || last == nullptr) {
        return false;
    }
    const struct cs_view low = item_key(item_of_expiry(first));
    const struct cs_view high = item_key(item_of_expiry(last));
    size_t bytes = 0;
    while (bytes < low.bytes && bytes < high.bytes &&
           low.data[bytes] == high.data[bytes]) {
        bytes++;
    }
    *out_prefix = view_of(low.data, bytes);
    return true;
}
