/*
 * plan.h - a nested txn as the branches of a native one.
 *
 * etcd evaluates all compares before the first write, so a txn is a set of paths, each with one
 * decision for every txn on it that has compares. A path becomes a branch whose conditions are the
 * compares that succeed on it. Paths are ordered with success before failure, so that the first
 * branch whose conditions hold is the path that etcd takes:
 *
 *   if A {if B X else Y} else Z      A and B: X;  A: Y;  Z
 *
 * Thread: any.
 */
#ifndef CONSENS_FRONT_ETCD_PLAN_H
#define CONSENS_FRONT_ETCD_PLAN_H

#include "front/etcd/failure.h"

struct plan {
    bool has_writes; // otherwise the branches have only their conditions
    bool is_local;   // it has ranges and nothing else, and all are serializable
    uint32_t branch_count;
    uint32_t paths[LIMIT_CASES]; // bit N: the Nth decision is a failure
};

/* Checks the txn, and puts its native form (wire/txn.h) into the empty buffer `out_packed`. */
struct failure plan_make(const Pb__TxnRequest *txn,
                         struct arena *arena,
                         struct plan *out_plan,
                         struct cs_buffer *out_packed);

struct plan_leaf { // a range, a put or a delete
    const Pb__Step *step;
    Pb__StepResult *result; // still without a kind
};

struct plan_outline {
    Pb__TxnResponse *response; // all levels; every txn in it has an empty header
    struct plan_leaf *leaves;  // in the order of the branch's operations
    size_t leaf_count;
};

/* Builds the response for the path in the arena. */
struct plan_outline
plan_outline(const Pb__TxnRequest *txn, uint32_t path, struct arena *arena);

#endif
