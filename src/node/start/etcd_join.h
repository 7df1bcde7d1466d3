/*
 * etcd_join.h - membership as a node that was started as etcd sees it (Z15): its refusals, with
 * etcdctl's commands as the remedy, and the addresses that MemberUpdate has given.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_START_ETCD_JOIN_H
#define CONSENS_NODE_START_ETCD_JOIN_H

#include "base/error.h"
#include "node/run/engine.h"

struct etcd_join {
    uint64_t look_ms; // the member table is read again at this time
};

/* Once before the first frame, and in each turn. It may set the engine's exit code. */
void etcd_join_watch(struct engine *engine, uint64_t now_ms);

#endif
