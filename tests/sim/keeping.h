/*
 * keeping.h - a node's keeper of snapshots over its simulated disk.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_KEEPING_H
#define CONSENS_TESTS_SIM_KEEPING_H

#include "base/bytes.h"
#include "engine/kv/kv.h"
#include "engine/snapshot/worker.h"
#include "sim/pasts.h"

struct node;
struct world;

enum { KEEPER_ORDERS_MAX = 64 }; // of one node, whose notices it has not taken yet

struct keeping_item {
    struct snapshot_order order;
    struct cs_buffer data; // of the order, then of the notice
    bool has_notice;
    struct snapshot_notice notice;
};

struct keeping { // of snapshots
    struct snapshot_worker *keeper;
    struct files files;                           // as the keeper has them
    struct keeping_item items[KEEPER_ORDERS_MAX]; // a ring
    uint32_t first;
    uint32_t done; // so many orders; their notices wait to be taken
    uint32_t count;
    uint64_t number; // of the last order begun, in all lives
    struct pasts pasts;
};

/* A start: the state of the log's base, or NULL if it is lost. False: the start ends here. */
bool keeping_load(struct world *world,
                  struct node *node,
                  const struct wal_recovery *recovery,
                  struct kv **out_kv);
/* Gives the replica that state, if there is one, and its saved history. */
void keeping_begin(struct world *world, struct node *node, struct kv **kv);
void keeping_order(struct world *world,
                   struct node *node,
                   const struct snapshot_order *order);
void keeping_end_order(struct world *world, struct node *node, uint64_t number);
/* The disk is as fast as ever again, for the order under way, too. */
void keeping_make_normal(struct world *world, struct node *node);
/* True while the write or the check of a peer's snapshot waits for the disk. */
bool keeping_is_installing(const struct keeping *keeping);
void keeping_deliver(struct node *node, uint64_t now_ms);
/* Before a file call of a snapshot: a crash that is planned may strike from now on. */
void keeping_may_crash(struct world *world, struct node *node);
/* After it: did it strike? */
bool keeping_has_crashed(struct world *world, struct node *node, const char *where);
void keeping_finish(struct node *node);
void keeping_close(struct node *node);
void keeping_fini(struct keeping *keeping);
/* The node has ended, and its next start goes on from a peer's snapshot (S6). */
void keeping_adopt(struct world *world, struct node *node, const struct wal_base *base);

#endif
