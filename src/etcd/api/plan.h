/*
 * plan.h - a nested txn as the branches of a native one.
 *
 * etcd evaluates all compares before the first write, so a txn takes one path, with a decision for
 * every txn on it that has compares. There are two native forms (api/txn.h).
 *
 * Every cluster level has the first, and it is used below LEVEL_GUARDS. Each path becomes a
 * branch whose conditions are the compares that succeed on it. Paths are ordered with success
 * before failure, so that the first branch whose conditions hold is the path that etcd takes:
 *
 *   if A {if B X else Y} else Z      A and B: X;  A: Y;  Z
 *
 * The number of paths can be exponential. With guards, each compare and operation appears once:
 *
 *                                    1. A;  2. if 1 held, B: X;  3. if 2 failed: Y;  if 1 failed: Z
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_API_PLAN_H
#define CONSENS_ETCD_API_PLAN_H

#include "etcd/api/deferred_reads.h"
#include "etcd/api/failure.h"

struct txn_plan {
    bool has_writes; // otherwise the branches have only their conditions
    bool is_local;   // it has ranges and nothing else, and all are serializable
    // Of a txn with writes; the native form leaves them out.
    struct deferred_reads deferred;
    uint32_t path_count;                     // 0: the native form has guards
    uint8_t paths[LIMIT_CASES][LIMIT_CASES]; // their decisions
};

struct plan_terms {
    uint32_t level; // of the cluster
    enum deferred_scope scope;
    // The caller may be an account, which needs the rights for all steps (U8).
    bool has_account;
    bool has_short_keys; // no long key can exist when the txn is applied
};

/*
 * Checks the txn, and puts its log form (wire/branches.h) into the empty buffer `out_packed`. The
 * cluster's level may be outdated, so a txn that needs guards gets them at any level.
 */
struct failure plan_make(const Pb__TxnRequest *txn,
                         struct plan_terms terms,
                         struct arena *arena,
                         struct txn_plan *out_plan,
                         struct cs_buffer *out_packed);

struct plan_leaf { // a range, a put or a delete
    const Pb__Step *step;
    Pb__StepResult *result;      // still without a kind
    enum deferred_source source; // a deferred range has no native result
};

struct plan_outline {
    Pb__TxnResponse *response; // all levels; every txn in it has an empty header
    struct plan_leaf *leaves;  // in the order of the branch's operations
    size_t leaf_count;
};

/* Builds the response in the arena. `branch` is that of the native response. */
struct plan_outline plan_outline(const Pb__TxnRequest *txn,
                                 const struct txn_plan *plan,
                                 struct cs_view branch,
                                 struct arena *arena);

#endif
