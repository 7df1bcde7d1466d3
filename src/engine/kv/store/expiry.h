/*
 * expiry.h - the TTLs and owners of items, indexed by deadline and by owner. An owner with a TTL is
 * a lease. Only an item with a TTL, an owner or a lease of etcd's API (leases.h) needs a struct
 * expiry, which precedes it in the same allocation (items.c).
 *
 * Deadlines are in log time, so a key expires at the same slot on all nodes.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_STORE_EXPIRY_H
#define CONSENS_ENGINE_KV_STORE_EXPIRY_H

#include "base/bytes.h"

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>

struct cells;
struct item;

struct owner { // a key that owns others; it may be absent during a request
    RB_ENTRY(owner) links;
    LIST_HEAD(owned_list, expiry) owned;
    uint64_t owned_count;
    uint64_t owned_bytes; // of their keys and values
    STAILQ_ENTRY(owner) deleted_next;
    bool is_deleted; // the current request has deleted its key
    uint32_t key_bytes;
    uint8_t key[];
};

struct expiry {
    uint64_t ttl_ms;        // 0: none
    uint64_t deadline_ms;   // in log time; 0: none
    uint64_t saved;         // the last save that has the item already (save.c); 0: none
    struct owner *owner;    // NULL: none
    RB_ENTRY(expiry) links; // among the deadlines, or among the keys of its lease
    union {
        LIST_ENTRY(expiry) owned; // with an owner
        uint64_t lease;           // without: the id of a lease of etcd's API; 0: none
    };
};

RB_HEAD(expiry_tree, expiry);
RB_HEAD(owner_tree, owner);
STAILQ_HEAD(owner_queue, owner);

struct expiries {
    struct expiry_tree deadlines;
    struct owner_tree owners;
    struct owner_queue deleted; // owners that the current request has deleted
    uint64_t bytes;             // memory of all owners
    struct cells *cells;
};

void expiries_init(struct expiries *expiries, struct cells *cells);
/* Frees the owners. The items are freed separately. */
void expiries_fini(struct expiries *expiries);

/* Indexes an expiry whose TTL and deadline are set. `owner` is a key, or empty. */
void expiries_link(struct expiries *expiries,
                   struct expiry *expiry,
                   struct cs_view owner);
void expiries_unlink(struct expiries *expiries, struct expiry *expiry);
/* Sets the TTL and the deadline of a linked expiry. Neither is 0. */
void expiries_renew(struct expiries *expiries,
                    struct expiry *expiry,
                    uint64_t ttl_ms,
                    uint64_t deadline_ms);

/* These two redirect all pointers to a copy (compact.h). No request is being applied. */
void expiries_relink(struct expiries *expiries,
                     const struct expiry *old,
                     struct expiry *moved);
void expiries_relink_owner(struct expiries *expiries,
                           const struct owner *old,
                           struct owner *moved);

/* The expiry with the earliest deadline; NULL: no key has a TTL. */
struct expiry *expiries_first(const struct expiries *expiries);
struct expiry *expiries_next(struct expiry *expiry);

/* NULL: the key owns no others. */
struct owner *expiries_find_owner(const struct expiries *expiries, struct cs_view key);

static inline struct cs_view owner_key(const struct owner *owner)
{
    return view_of(owner->key, owner->key_bytes);
}

/*
 * Notes that the key was deleted, so the keys that it owns are deleted at the end of the request.
 */
void expiries_note_deleted(struct expiries *expiries, struct cs_view key);
/*
 * Takes the next such owner; NULL: none is left. Unless its key was created again, the caller must
 * unlink all its keys, which frees it.
 */
struct owner *expiries_take_deleted(struct expiries *expiries);

#endif
