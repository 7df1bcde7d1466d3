/*
 * surplus.h - compares the size of the state with that of etcd's file, for quota-backend-bytes.
 *
 * Thread: the state's owner.
 */
#ifndef CONSENS_KV_SURPLUS_H
#define CONSENS_KV_SURPLUS_H

#include "kv/kv.h"

/* An upper bound for the bytes by which kv_bytes() exceeds etcd's file with the same data. */
uint64_t kv_surplus_bytes(const struct kv *kv);

#endif
