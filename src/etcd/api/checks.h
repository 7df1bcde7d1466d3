/*
 * checks.h - the checks of a KV request that need no state, in etcd's order and with its errors.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_API_CHECKS_H
#define CONSENS_ETCD_API_CHECKS_H

#include "etcd/api/failure.h"

struct failure checks_range(const Pb__RangeRequest *range);
struct failure checks_put(const Pb__PutRequest *put);
struct failure checks_delete(const Pb__DeleteRequest *deletion);

struct txn_survey { // of all branches on all levels
    uint32_t compare_count;
    uint32_t write_count;
    uint32_t range_count;
    uint32_t serializable_count; // of those ranges
    bool names_revision;         // in one of them
};

/* A txn that passes is nested at most LIMIT_ETCD_TXN_DEPTH levels deep. */
struct failure
checks_txn(const Pb__TxnRequest *txn, struct arena *arena, struct txn_survey *out_survey);

#endif
