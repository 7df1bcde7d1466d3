/*
 * etcd_quota.h - compares the size of the state with that of etcd's file, for quota-backend-bytes.
 *
 * Thread: the state's owner.
 */
#ifndef CONSENS_KV_ETCD_QUOTA_H
#define CONSENS_KV_ETCD_QUOTA_H

#include "kv/kv.h"

/* An upper bound for the bytes by which kv_bytes() exceeds etcd's file with the same data. */
uint64_t kv_etcd_quota_bytes(const struct kv *kv);

#endif
