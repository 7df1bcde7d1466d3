/*
 * txn_rig.h - applies transactions that a test writes in JSON to a state machine.
 *
 * Thread: the test's.
 */
#ifndef CONSENS_TESTS_UNIT_TXN_RIG_H
#define CONSENS_TESTS_UNIT_TXN_RIG_H

#include "engine/kv/kv.h"

struct kv *txn_rig_new(uint32_t level);
/* `json` has ' for ". `once` is the idempotency key; "": none. */
struct response txn_rig_apply(struct kv *kv, const char *json, const char *once);

#endif
