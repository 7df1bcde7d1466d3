/*
 * etcd.h - the state that only etcd's API needs: leases, the compaction mark, the nodes' URLs and
 * the quota. protocol/api/README.md specifies the commands that change it (ETCD_OPS in
 * protocol/api/ops.h).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_ETCD_H
#define CONSENS_ENGINE_KV_ETCD_H

#include "engine/kv/kv.h"

/* ---- reads ---- */

// The user of a lease of an account, or from etcd, where leases have none (N2).
#define KV_LEASE_SHARED UINT64_MAX

struct kv_lease {
    uint64_t id;   // not 0
    uint64_t user; // that was granted it; 0: root, or a caller without a credential
    uint64_t ttl_ms;
    uint64_t deadline_ms; // in log time
    // An earlier write with its id meant another lease. 0: unknown.
    uint64_t first_revision;
    struct author *author; // in whose share it counts (authors.h); NULL: none
};

/*
 * Finds a lease for this user (command.user). Returns REASON_NONE, REASON_LEASE_MISSING, or
 * REASON_LEASE_FOREIGN if the user may not name it (N2).
 */
enum kv_reason kv_find_lease(const struct kv *kv,
                             uint64_t user,
                             uint64_t id,
                             struct kv_lease *out_lease);
/* Likewise for a read. An account needs the right to read the keys, and only if they are shown. */
enum kv_reason kv_look_at_lease(const struct kv *kv,
                                uint64_t user,
                                uint64_t id,
                                bool shows_keys,
                                struct kv_lease *out_lease);
/* The next greater id among a token's own leases, or among all for any other caller. 0: none. */
uint64_t kv_lease_after(const struct kv *kv, uint64_t user, uint64_t id);
/* Visits the lease's items that follow the key, in key order, until `visit` returns false. */
void kv_walk_lease(const struct kv *kv,
                   uint64_t id,
                   struct cs_view after,
                   kv_visit *visit,
                   void *context);

/* The URL that the node has announced, valid until the next apply; empty: none. */
struct cs_view kv_url_of(const struct kv *kv, struct cs_view node);

struct kv_counts { // for metrics, since the state was created or loaded; no part of it
    uint64_t puts; // of keys
    uint64_t deletes;
    uint64_t leases_granted;
    uint64_t leases_ended; // revoked or expired
    uint64_t leases_expired;
};

const struct kv_counts *kv_counts_of(const struct kv *kv);

/* ---- the quota ---- */

/* An upper bound for the bytes by which kv_bytes() exceeds etcd's file with the same data. */
uint64_t kv_etcd_quota_bytes(const struct kv *kv);

/* ---- writes, for kv.c only ---- */

void kv_etcd_apply(struct kv *kv,
                   const struct command *command,
                   uint64_t time_ms,
                   struct response *out_response);

/*
 * Ends the leases that have expired. Their keys are deleted in `revision`. It begins no further
 * lease after `keys_max` keys; the others expire with the next entry.
 */
void kv_etcd_expire(struct kv *kv,
                    uint64_t time_ms,
                    uint64_t revision,
                    uint64_t keys_max);

#endif
