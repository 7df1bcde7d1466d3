/*
 * duplicates.h - etcd's check for a key that a txn may write twice.
 *
 * etcd takes the steps of a list in this order: deletions, nested txns, puts. A put must not name
 * a key of an earlier write, unless one is in the success list of a txn and the other in its
 * failure list. The state machine refuses the overlaps that this overlooks (J1).
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_API_DUPLICATES_H
#define CONSENS_ETCD_API_DUPLICATES_H

#include "etcd/proto/message.h"

/* The txn's depth is bounded, and it has `write_count` puts and deletions on all levels. */
bool duplicates_exist(const Pb__TxnRequest *txn, size_t write_count, struct arena *arena);

#endif
