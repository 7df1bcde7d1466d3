/*
 * import.h - builds a state from the contents of another store. The caller checks all limits.
 *
 * Call these in order on a new state: the leases; the newest change of each key, by revision; and
 * kv_import_finish(). Until then, the state can only be destroyed.
 *
 * Thread: one at a time; afterwards the state belongs to the engine.
 */
#ifndef CONSENS_ENGINE_KV_RECORDS_IMPORT_H
#define CONSENS_ENGINE_KV_RECORDS_IMPORT_H

#include "engine/kv/etcd.h"

/* The id must be new. */
void kv_import_lease(struct kv *kv, const struct kv_lease *lease);
bool kv_import_has_lease(const struct kv *kv, uint64_t id);

/* Its lease, if any, must exist. False: the key exists. */
bool kv_import_item(struct kv *kv, const struct kv_item *item);
/* The share of kv_bytes() of such an item. */
uint64_t kv_import_item_bytes(const struct kv_item *item);
/* Adds a tombstone, for a key of any length. If it does not fit, the oldest ones are discarded. */
void kv_import_deletion(struct kv *kv, struct cs_view key, uint64_t revision);

/*
 * `mark` is the compaction mark, or 0. Deletions up to `forgotten` may be unknown. Returns a digest
 * of the state with its tombstones.
 */
struct cs_digest
kv_import_finish(struct kv *kv, uint64_t revision, uint64_t mark, uint64_t forgotten);

/* That digest again. */
struct cs_digest kv_import_digest(const struct kv *kv);

/* ---- afterwards, to get equal states from the members of one cluster (C12) ---- */

/* Gives each lease its whole TTL, and discards the tombstones at the compaction mark. */
void kv_import_align(struct kv *kv, uint64_t time_ms);
/* A digest of the state without its compaction mark and its tombstones. It changes nothing. */
struct cs_digest kv_import_digest_data(struct kv *kv);
/* The sum of accounts_digest_record() over its accounts and roles. */
struct cs_digest kv_import_digest_accounts(const struct kv *kv);

#endif
