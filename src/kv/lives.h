/*
 * lives.h - life times and owners of items. Only an item that has one of them takes memory for
 * it: a struct life lies before it, in the same allocation (items.c).
 *
 * Life times are counted in log time, so all nodes agree on the moment at which a key goes.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_KV_LIVES_H
#define CONSENS_KV_LIVES_H

#include "base/bytes.h"

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>

struct item;

struct owner { // a key that others belong to; during a request it need not exist
    RB_ENTRY(owner) links;
    LIST_HEAD(owned_list, life) owned;
    uint64_t owned_count;
    STAILQ_ENTRY(owner) gone_next;
    bool is_gone; // its key was removed by this request
    size_t key_bytes;
    uint8_t key[];
};

struct life {
    uint64_t ttl_ms;      // 0: none
    uint64_t deadline_ms; // in log time; 0: none
    uint64_t saved;       // the save that has the item as it was before a touch; 0: none
    struct owner *owner;  // NULL: none
    RB_ENTRY(life) by_deadline;
    LIST_ENTRY(life) owned;
};

RB_HEAD(life_tree, life);
RB_HEAD(owner_tree, owner);
STAILQ_HEAD(owner_queue, owner);

struct lives {
    struct life_tree deadlines;
    struct owner_tree owners;
    struct owner_queue gone; // owners whose keys were removed by this request
    uint64_t bytes;          // memory of all owners
};

void lives_init(struct lives *lives);
/* Every life was unlinked before. */
void lives_fini(struct lives *lives);

/* Enters a life whose times are set. `owner`: its owner's key; empty: none. */
void lives_link(struct lives *lives, struct life *life, struct cs_view owner);
void lives_unlink(struct lives *lives, struct life *life);
/* Gives an entered life new times, which are not 0. */
void lives_renew(struct lives *lives,
                 struct life *life,
                 uint64_t ttl_ms,
                 uint64_t deadline_ms);

/* The life that ends first; NULL: none ends. */
struct life *lives_first(const struct lives *lives);
struct life *lives_next(struct life *life);

/* NULL: nothing belongs to that key. */
struct owner *lives_find_owner(const struct lives *lives, struct cs_view key);
struct cs_view owner_key(const struct owner *owner);

/* The key was removed: what it owns goes at the end of the request. */
void lives_note_gone(struct lives *lives, struct cs_view key);
/*
 * The next owner of that list, which must then be either freed by lives_unlink() of all that it
 * owns, or is there again. NULL: none is left.
 */
struct owner *lives_take_gone(struct lives *lives);

#endif
