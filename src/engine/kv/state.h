/*
 * state.h - the contents of struct kv, and the only functions that change an item. They save the
 * old item, append to the history, notify the observer and count the work.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_STATE_H
#define CONSENS_ENGINE_KV_STATE_H

#include "engine/kv/auth/account_table.h"
#include "engine/kv/auth/users.h"
#include "engine/kv/etcd.h"
#include "engine/kv/history/deletions.h"
#include "engine/kv/history/history.h"
#include "engine/kv/records/record.h"
#include "engine/kv/store/idempotency.h"
#include "engine/kv/store/items.h"
#include "engine/kv/store/member_table.h"
#include "engine/kv/store/sessions.h"
#include "engine/kv/store/urls.h"
#include "engine/kv/txn/guards.h"
#include "protocol/wire/branches.h"

enum txn_stage { TXN_DONE = 0, TXN_TESTING, TXN_WRITING };

struct txn_run { // the transaction that is being applied; it may pause (Q4)
    enum txn_stage stage;
    uint64_t user;
    uint64_t time_ms;
    uint64_t revision;        // of its changes
    uint64_t compared_keys;   // before the last pause
    uint32_t next;            // operation
    uint64_t cleared_count;   // by that operation
    struct key_result result; // of the one before it
    struct reduction reduction;
    struct branches_storage storage;
};

struct scratch { // working memory; it may change while the state is const
    struct branches_storage storage;
    struct reduction reduction; // of a transaction that only reads
    struct txn_run run;
    struct cs_buffer names;                // of the keys that ADD operations create
    struct cs_buffer texts;                // values in results
    struct cs_buffer items;                // of one result
    struct cs_buffer results;              // packed
    struct cs_buffer owned_keys;           // of struct write_effect
    uint64_t work;                         // of conditions and checks
    LIST_HEAD(scan_list, page_scan) scans; // in progress (list_page.h)
};

struct kv {
    uint64_t revision; // of each item: created <= modified <= revision
    struct items items;
    struct sessions sessions;
    struct idempotency idempotency;
    struct users users;
    struct accounts accounts;
    struct deletions deletions;
    struct urls urls;
    struct member_table members;
    uint64_t compacted_revisions; // the compaction mark plus 1; 0: there is none
    uint64_t slot;                // that is being applied
    uint64_t erased_slot;         // of the last erasure (erasure.h)
    uint64_t erased_mark;         // the compaction mark at the last Defragment
    uint64_t old_erased_slot;     // of one below LEVEL_WHOLE_ERASE; no snapshot has it
    struct kv_counts counts;
    struct write_effect effect; // of the last command
    struct author *author;      // of the last command's changes; NULL: none
    struct history history;
    uint64_t time_ms; // of the last command or expiry, for the history
    struct scratch *scratch;
    uint32_t level;          // of the cluster (K3)
    struct save *save;       // NULL: the state is not being saved
    uint64_t save_count;     // number of the last save
    uint64_t work;           // of all changes
    uint64_t mark_at_work;   // past this, deleted items are only marked (pace.h)
    struct cs_buffer marked; // pointers to the marked items, in order of deletion
    size_t swept_bytes;      // of these pointers
    uint64_t ending;         // the lease whose keys are being deleted (Q4); 0: none
    void (*changed)(void *context, const struct kv_change *change); // may be NULL
    void *changed_context;
};

/*
 * A transaction's branches, valid until the next call. Any other write becomes one branch with its
 * operation and no conditions. False: the transaction is malformed.
 */
bool state_decode(const struct kv *kv,
                  const struct command *command,
                  struct branches *out_branches);

/* Sets the item to `to`, or creates it if `item` is NULL. Returns its new address. */
struct item *state_put(struct kv *kv, struct item *item, const struct kv_item *to);
/* Changes only the TTL and the deadline, not the revision. */
struct item *state_renew(struct kv *kv, struct item *item, const struct kv_item *to);
/* Deletes the item in kv->revision. After marking one item, it marks all until the sweep. */
void state_remove(struct kv *kv, struct item *item, enum change_reason reason);
/* Ends a request: deletes the keys of the owners that it deleted. Returns their number. */
uint64_t state_remove_owned(struct kv *kv);

/* The same for one of those owners. False: none is left. */
bool state_remove_next_owned(struct kv *kv, uint64_t *count);
/* Removes the lease, and deletes its keys in key order, as etcd does, in kv->revision. */
void state_end_lease(struct kv *kv, struct lease *lease);

/* True if the work budget (pace.h) is used up. */
static inline bool state_is_spent(const struct kv *kv)
{
    return kv->work >= kv->mark_at_work;
}

/* True if there is a lease, a compaction mark or a URL. */
bool state_has_etcd(const struct kv *kv);
/* Fills in the fields of a TOTALS record. */
void state_count(const struct kv *kv, uint64_t out_totals[KV_TOTALS]);

/* During a save, appends the item unless it is saved already. */
void save_before_change(const struct kv *kv, const struct item *item);
/* Likewise for a lease. */
void save_lease(const struct kv *kv, struct lease *lease);
/* The same in advance, for an item that may change. Skips small items. Returns the bytes saved. */
size_t save_ahead(const struct kv *kv, struct item *item);

#endif
