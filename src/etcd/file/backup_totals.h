/*
 * backup_totals.h - the facts about a whole backup that its single rows depend on: the file's
 * revision, the users and roles, and the leases that stand for native TTLs and owners.
 *
 * Each key with a TTL gets a lease, whose id is the key's place within a range of ids that no real
 * lease uses. An owned key gets its owner's lease instead, unless its own TTL ends earlier.
 *
 * Thread: one owner.
 */
#ifndef CONSENS_ETCD_FILE_BACKUP_TOTALS_H
#define CONSENS_ETCD_FILE_BACKUP_TOTALS_H

#include "engine/kv/kv.h"
#include "etcd/file/auth_rows.h"

// The first range of ids that is tried.
#define BACKUP_TOTALS_FIRST_LEASE ((uint64_t)0x636e73 << BACKUP_READER_PLACE_BITS)

struct backup_totals {
    struct backup_reader *backup;
    uint64_t revision;      // of etcd's file
    uint64_t row_count_max; // in all buckets
    bool has_tokens;
    struct auth_rows auth;
    uint64_t first_lease;
    bool has_collision;   // a real lease is in the range of first_lease
    struct owner *owners; // a hash table
    size_t owner_count;
    size_t owner_capacity;
};

/* Reads the whole backup and checks its records. Call backup_totals_fini() even after a failure. */
bool backup_totals_take(struct backup_totals *totals, struct backup_reader *backup);
void backup_totals_fini(struct backup_totals *totals);

/* True for the records that kv_record_take_item() reads. */
bool backup_totals_is_item(const struct state_record *record);
bool backup_totals_is_lease(const struct state_record *record);
/* True for a tombstone, which is then in *out_deletion without its reason. */
bool backup_totals_take_deletion(const struct state_record *record,
                                 struct kv_deletion *out_deletion);

/* The lease that the item has in etcd. 0: none. */
uint64_t backup_totals_lease_of(const struct backup_totals *totals,
                                const struct kv_item *item,
                                uint64_t place);

#endif
