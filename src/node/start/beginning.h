/*
 * beginning.h - the one path by which a cluster begins, whatever its data: nothing, a backup, a
 * survivor's log, or etcd's files.
 *
 *   precaution                           rule   where
 *   it takes an order                    C11    the table, or a command on a stopped node
 *   it repeats no revision               C10    beginning_choose_jump()
 *   it suspends doubtful credentials     U16    beginning_prepare()
 *   it stops the clusters it replaces    Z16    beginning_draw_id()
 *
 * An adoption of copies keeps its cluster's id and log, so it takes the second and the third in a
 * log entry, by the same two functions of engine/replica/origin.h (M8).
 *
 * Thread: any. No I/O; time and randomness are passed in.
 */
#ifndef CONSENS_NODE_START_BEGINNING_H
#define CONSENS_NODE_START_BEGINNING_H

#include "config/settings.h"
#include "engine/replica/origin.h"
#include "engine/snapshot/head.h"
#include "protocol/wire/bootstrap.h"

struct beginning_order { // only directories with the same word and jump form a cluster
    const char *word;
    bool has_jump; // otherwise server/bump-revision or the clock decides it
    uint64_t jump;
    bool is_by_clock; // server/bump-revision does not count: it may have been left in
    uint64_t wall_us; // Unix time
};

/* The options of `consens bootstrap`. An order of kind 0 has none. */
struct beginning_order beginning_order_of(const struct bootstrap_order *order,
                                          uint64_t wall_us);

/*
 * Step 1: how far a state with this revision must rise. That is the order's jump, or
 * server/bump-revision, or ORIGIN_JUMP_BY_CLOCK. False: it is too large, or the clock is not set.
 */
[[nodiscard]] bool beginning_choose_jump(const struct settings *settings,
                                         const struct beginning_order *order,
                                         uint64_t revision,
                                         uint64_t *out_jump,
                                         struct error *out_error);

/*
 * Step 2, unless it begins empty: converts the old cluster's state and header to the new one's. The
 * header then has the origin in place of a cluster id.
 */
void beginning_prepare(struct kv *kv,
                       struct snapshot_head *head,
                       const char *word,
                       struct origin_loss loss);

struct beginning_source {
    struct paxos_id origin;      // of the prepared state; none: the cluster begins empty
    struct paxos_id predecessor; // the cluster that had this state, if it was one of ours
    // Of step 1, where the origin does not tell it: for no data, and for etcd's. Otherwise 0.
    uint64_t jump;
};

/*
 * Step 3: the id for member 0 to give the cluster. `random` must be random. The revision rises only
 * once the cluster has formed: in origin_enter_cluster(), or for an empty one by its first entry.
 */
struct paxos_id beginning_draw_id(const struct beginning_source *source,
                                  uint64_t wall_us,
                                  struct paxos_id random);

#endif
