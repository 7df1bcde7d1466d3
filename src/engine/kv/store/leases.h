/*
 * leases.h - the table of the leases of etcd's API, and of the keys that are attached to them.
 *
 * Such a lease is no key and has no revision. A key with a lease has no deadline of its own, so the
 * links of its struct expiry are free to order it among the keys of that lease.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_STORE_LEASES_H
#define CONSENS_ENGINE_KV_STORE_LEASES_H

#include "base/digest.h"
#include "engine/kv/etcd.h"
#include "engine/kv/store/expiry.h"

RB_HEAD(lease_keys, expiry);

struct lease {
    struct kv_lease terms; // with a TTL of 0: a load has seen only keys of it so far
    uint32_t saved;        // the last save that needs it no more (save.c)
    uint32_t key_count;    // marked keys included
    struct lease_keys keys;
    RB_ENTRY(lease) by_id;
    RB_ENTRY(lease) by_user;
    RB_ENTRY(lease) by_deadline;
};

RB_HEAD(lease_ids, lease);
RB_HEAD(lease_users, lease);
RB_HEAD(lease_deadlines, lease);

struct leases { // all zero but `cells`: empty
    struct cells *cells;
    struct lease_ids ids;
    struct lease_users users;
    struct lease_deadlines deadlines;
    uint64_t count;
    uint64_t expected_count; // leases_expect()
    struct cs_digest sum;    // of their digests
};

enum { LEASE_BYTES = sizeof(struct lease) }; // as kv_bytes() counts it
static_assert(LEASE_BYTES == 160 || sizeof(void *) != 8, "as in every release");

void leases_fini(struct leases *leases);

/* These return NULL if there is none. */
struct lease *leases_find(const struct leases *leases, uint64_t id);
/* The first lease with a greater id: of any user, or of this one. */
struct lease *leases_find_after(const struct leases *leases, uint64_t id);
struct lease *
leases_find_own_after(const struct leases *leases, uint64_t user, uint64_t id);
struct lease *leases_first_due(const struct leases *leases);

/* The id is new or expected. */
struct lease *leases_add(struct leases *leases, const struct kv_lease *terms);
/* Lets a load attach keys to a lease whose record is still to come. */
void leases_expect(struct leases *leases, uint64_t id);
void leases_renew(struct leases *leases, struct lease *lease, uint64_t deadline_ms);
/* Its remaining keys must be marked (pace.h). */
void leases_remove(struct leases *leases, struct lease *lease);
/* Redirects all pointers to a copy (compact.h). */
void leases_relink(struct leases *leases, const struct lease *old, struct lease *moved);
struct cs_digest lease_digest(const struct kv_lease *terms);

/* ---- keys ---- */

/* Adds the item to the lease that its expiry names, which exists. */
void leases_attach(struct leases *leases, struct item *item);
void leases_detach(struct leases *leases, struct item *item);
void leases_relink_key(struct leases *leases, struct item *old, struct item *moved);
/* The lease's items in key order, marked ones included. NULL: there is no further one. */
struct item *lease_find_key_after(const struct lease *lease, struct cs_view key);
struct item *lease_find_key_from(const struct lease *lease, struct cs_view key);
struct item *lease_next_key(struct item *item);
/* The longest prefix of all its keys, marked ones included. False: it has none. */
bool lease_find_prefix(const struct lease *lease, struct cs_view *out_prefix);

#endif
