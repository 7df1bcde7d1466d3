/*
 * plan.h - a nested txn as the branches of a native one.
 *
 * etcd evaluates all compares before the first write, so a txn takes one path, with a decision for
 * every txn on it that has compares.
 * In the native form (protocol/api/txn.h), the compares of each txn are a branch whose outcome
 * guards its steps:
 *
 *   if A {if B X else Y} else Z      1. A;  2. if 1 held, B: X;  3. if 2 failed: Y;  if 1 failed: Z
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
};

struct plan_terms {
    enum deferred_scope scope;
    // The caller may be an account, which needs the rights for all steps (U8).
    bool has_account;
};

/*
 * Checks the txn, and puts its log form (protocol/wire/branches.h) into the empty buffer
 * `out_packed`.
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

/* Builds the response in the arena. `path` is the `branch` of the native response. */
struct plan_outline plan_outline(const Pb__TxnRequest *txn,
                                 const struct txn_plan *plan,
                                 struct cs_view path,
                                 struct arena *arena);

#endif
