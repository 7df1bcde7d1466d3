/*
 * kv.h - the state machine: an ordered table of keys, one global revision, sessions and users.
 *
 * It is deterministic: nodes that apply the same commands in the same order have the same state.
 *
 * The revision increases by one with each write that changes a key. Each key has the revision that
 * created it, the revision that last modified it (its ETag), and a version that counts its writes
 * from 1.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_KV_H
#define CONSENS_ENGINE_KV_KV_H

#include "base/bytes.h"
#include "base/digest.h"
#include "base/level.h"
#include "base/status.h"
#include "engine/kv/txn/refusal_reason.h"
#include "protocol/api/access.h"
#include "protocol/api/response.h"
#include "protocol/api/txn.h"
#include "protocol/wire/command.h"

struct author;
struct history;
struct kv;

struct kv_item {
    struct cs_view key;
    struct cs_view value; // valid until the next apply or compaction (compact.h)
    uint64_t created_revision;
    uint64_t modified_revision;
    uint64_t version;
    uint64_t ttl_ms;      // 0: none
    uint64_t deadline_ms; // when it expires, in log time; 0: never
    struct cs_view owner; // it is deleted with this key; empty: none
    uint64_t lease;       // of etcd's API; 0: none. It excludes a TTL and an owner.
    struct author
        *author; // of its last write, or of its deletion (authors.h); NULL: none
    uint32_t author_number; // stands for the author in a record (record.h); 0: none
};

struct kv_change {
    uint64_t revision; // the changes of one revision are consecutive
    enum change_reason reason;
    struct kv_item item; // the new item; of a deleted one, only the key
    uint64_t position;   // of its record, which the history may have dropped already
};

struct kv *kv_new(void);
void kv_destroy(struct kv **kv);

/*
 * Replaces LIMIT_SESSIONS and LIMIT_SESSION_IDLE_MS by smaller limits, for tests. Call it
 * before the first kv_apply(). All nodes need the same limits, or their states diverge.
 */
void kv_limit_sessions(struct kv *kv, uint64_t count_max, uint64_t idle_ms);

struct history_limits {
    uint64_t bytes_max;
    uint64_t bytes_min; // above this size, revisions older than the retention are dropped
    uint64_t retention_ms;        // in log time; 0: only bytes_max drops revisions
    uint64_t retention_revisions; // this many of the newest never count as older
};

/* Starts a history (history.h) at the current revision. A new state has none. */
void kv_keep_history(struct kv *kv, struct history_limits limits);
/*
 * Keeps `revision` readable, as long as the history exceeds its cap by at most extra_bytes. It
 * replaces the previous hold. Revision 0: no hold.
 */
void kv_hold_history(struct kv *kv, uint64_t revision, uint64_t extra_bytes);
/* A second hold, for watchers that have the changes up to `revision`. No extra bytes: no hold. */
void kv_hold_changes(struct kv *kv, uint64_t revision, uint64_t extra_bytes);
/* See history_trim(). Like kv_apply(), it ends the validity of views into the history. */
void kv_trim_history(struct kv *kv, uint64_t time_ms, uint64_t work);
const struct history *kv_history(const struct kv *kv);

/*
 * Prepares the state to start a new cluster: ends all sessions, forgets the nodes' URLs, and skips
 * revisions and session ids. The old cluster may have used these numbers for other writes.
 */
void kv_leave_cluster(struct kv *kv, uint64_t revision_gap, uint64_t session_gap);

/* True if the state has any of these. */
bool kv_has_credentials(const struct kv *kv, enum kv_credentials credentials);
/*
 * Suspends these credentials, which lost writes may have revoked (U16). It raises the level only as
 * far as the state's credentials need.
 */
void kv_suspend(struct kv *kv, enum kv_credentials credentials);
/* The kinds of which any credential is suspended. */
enum kv_credentials kv_suspended(const struct kv *kv);
/* Ends the suspension of etcd's users, for a cluster in which nobody could confirm them. */
void kv_confirm_accounts(struct kv *kv);

/*
 * Raises the revision to this one, if it is higher: a lost part of the log may have used those in
 * between (M8). The history stays, and knows the gap.
 */
void kv_jump_to(struct kv *kv, uint64_t revision);

/*
 * Applies a command at the log time of its entry. The response's views are valid until the next
 * call. The condition is checked first: deleting a missing key is CS_NOT_FOUND only if the
 * condition holds. A retried write of a session changes nothing and gets its first result (X1).
 * CS_UNAUTHORIZED: the command's user was removed; an earlier attempt may have been applied (U4).
 * CS_OLD_RELEASE: this release does not know a part of the command, and the caller must halt (K3).
 */
void kv_apply(struct kv *kv,
              const struct command *command,
              uint64_t time_ms,
              struct response *out_response);

/*
 * Evaluates a transaction that only reads (txn_only_reads()), as kv_apply() would. It ignores the
 * command's user and idempotency key. The response's views are valid until the next call of either.
 */
void kv_read_txn(const struct kv *kv,
                 const struct command *command,
                 uint64_t time_ms,
                 struct response *out_response);

/*
 * Deletes the keys and leases that have expired at this log time, all in one revision. Call it for
 * each entry before its commands are applied (K1).
 */
void kv_expire(struct kv *kv, uint64_t time_ms);
/* The log time at which a key, a lease or many stored responses expire next; else UINT64_MAX. */
uint64_t kv_next_deadline(const struct kv *kv);

struct kv_deletion {    // the tombstone of a recently deleted key
    struct cs_view key; // valid until the next apply
    uint64_t revision;
    enum change_reason reason;
    const struct author *author; // NULL: none
};

/* Finds the first tombstone whose key is not less than `from`. False: there is none. */
bool kv_next_deletion(const struct kv *kv,
                      struct cs_view from,
                      struct kv_deletion *out_deletion);
/* Tombstones up to this revision may have been discarded. */
uint64_t kv_forgotten_revision(const struct kv *kv);

/* Registers a callback for every change. Views are valid only during the callback. */
void kv_observe(struct kv *kv,
                void (*changed)(void *context, const struct kv_change *change),
                void *context);

struct kv_obstacle { // the first condition that currently fails
    enum condition_what what;
    uint32_t relation;
    uint64_t number; // the operand
    struct cs_view text;
    struct cs_view key;
    uint64_t digest; // equal for equal conditions
    bool is_prefix;  // it depends on all keys with the prefix `key`
    bool is_range;   // it has an end; `key` is the common prefix of the range
    bool is_final;   // this condition, or a later one, will never hold
};

/*
 * False: all conditions hold, or they would visit too many keys; *out_obstacle is the first one.
 * Views point into the command.
 */
bool kv_find_obstacle(const struct kv *kv,
                      const struct command *command,
                      struct kv_obstacle *out_obstacle);

struct condition;
bool kv_holds(const struct kv *kv, const struct condition *condition);

/*
 * Appends a packed key_result for each condition of a transaction: CS_OK or CS_PRECONDITION, and
 * the current state of its key, or of the first key of its range that fails. CS_TOO_MANY: a range
 * was not evaluated, because the conditions have visited LIMIT_VISITED_KEYS.
 */
void kv_explain(const struct kv *kv,
                const struct command *command,
                struct cs_buffer *out);
/* True if the command's idempotency key prevents it from being applied as a new write (K5). */
bool kv_has_stored_response(const struct kv *kv, const struct command *command);
/* True if the stored response reports a put with a TTL or an owner, and that key has ended (K5). */
bool kv_has_ended_lock(const struct kv *kv,
                       const struct command *command,
                       const struct response *replay);

/* The cluster level (K3). It starts at LEVEL_PLAIN and never decreases. */
uint32_t kv_level(const struct kv *kv);
void kv_raise_level(struct kv *kv, uint32_t level);
/* The level that the log must have reached before it may hold this write; at least LEVEL_BASE. */
uint32_t kv_level_needed(const struct kv *kv, const struct command *command);

enum { KV_PREFETCH_KEYS = 32 };

/*
 * Loads the items of at most KV_PREFETCH_KEYS keys into the processor's cache, so that their cache
 * misses overlap. Call it just before reading or writing them. It has no other effect.
 */
void kv_prefetch(const struct kv *kv, const struct cs_view *keys, size_t count);
/* CS_OK or CS_NOT_FOUND. */
enum cs_status kv_get(const struct kv *kv, struct cs_view key, struct kv_item *out_item);
/*
 * The time until a current item expires, by its own TTL, its owner's or its lease's: at least 1.
 * 0: it never expires.
 */
uint64_t
kv_ttl_left_ms(const struct kv *kv, const struct kv_item *item, uint64_t time_ms);

/* Visits the items in key order, from the key on, until `visit` returns false. */
typedef bool kv_visit(void *context, const struct kv_item *item);
void kv_walk_from(const struct kv *kv,
                  struct cs_view key,
                  kv_visit *visit,
                  void *context);

/*
 * These return NULL if there is no such user. A user is valid until the next apply. Root is not
 * among them. `hash` and `key` have CREDENTIAL_BYTES.
 */
const struct user *kv_user_by_hash(const struct kv *kv, const uint8_t *hash);
const struct user *kv_user_by_key(const struct kv *kv, const uint8_t *key);
const struct user *kv_user_by_name(const struct kv *kv, struct cs_view name);
const struct user *kv_user_by_id(const struct kv *kv, uint64_t id);
/* The next user in the order of names. The empty name yields the first. */
const struct user *kv_user_after(const struct kv *kv, struct cs_view name);
uint64_t kv_user_count(const struct kv *kv);
uint64_t kv_suspended_user_count(const struct kv *kv); // with etcd's users
/* The first Unix time after this one at which a user expires; UINT64_MAX: there is none. */
uint64_t kv_next_user_expiry_ms(const struct kv *kv, uint64_t unix_ms);
/* The number of times that a user was removed, or changed by token_set. */
uint64_t kv_user_removals(const struct kv *kv);

/* etcd's API refuses revisions before this one. 0: it refuses none. */
uint64_t kv_compaction_mark(const struct kv *kv);

uint64_t kv_revision(const struct kv *kv);
uint64_t kv_item_count(const struct kv *kv);
/* Since it was created or loaded. This is no part of the replicated state. */
bool kv_has_had_long_key(const struct kv *kv);
uint64_t kv_session_count(const struct kv *kv);
uint64_t kv_bytes(const struct kv *kv); // of items, leases and users, with bookkeeping
uint64_t kv_idempotency_bytes(const struct kv *kv); // included in kv_bytes()
uint64_t kv_deletion_bytes(const struct kv *kv);    // tombstones; not in kv_bytes()
/* The real memory of the state without the history: with free cells, indexes and sessions. */
uint64_t kv_footprint_bytes(const struct kv *kv);
/* True if the write only deletes or reads, and names a range, a user, or a live key or lease. */
bool kv_deletes(const struct kv *kv, const struct command *command);
/* True if the write may store a new value, lease or user, and so needs free space. */
bool kv_stores(const struct kv *kv, const struct command *command);
/* The number of bytes that the write would add to kv_bytes(). */
uint64_t kv_growth(const struct kv *kv, const struct command *command);
/* An upper bound of the growth by `count` writes whose keys and values have `bytes` in total. */
uint64_t kv_growth_max(uint64_t count, uint64_t bytes);
struct cs_digest kv_digest(const struct kv *kv); // equal states have equal digests

#endif
