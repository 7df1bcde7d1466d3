/*
 * start_warnings.h - warns if the node's directory also has etcd's data, and if the node serves
 * alone although it is given peers.
 *
 * Thread: as noted. The threads share only the atomic field.
 */
#ifndef CONSENS_NODE_START_START_WARNINGS_H
#define CONSENS_NODE_START_START_WARNINGS_H

#include "engine/service/reports/node_stats.h"
#include "node/run/engine.h"

#include <stdatomic.h>

struct start_warnings {
    atomic_bool is_in_etcd; // the data directory is also etcd's
};

/* Engine thread, once the node has its member index. */
void start_warnings_prepare(struct engine *engine);

/* Engine thread: fills in the warnings for /-/status. */
void start_warnings_describe(const struct engine *engine, struct security_stats *out);

/* Engine thread: true for a cluster of one that is not the rest of a larger one. */
bool start_warnings_was_always_alone(const struct engine *engine);

/* Main thread, once the engine has loaded: looks whether etcd's data is still there. */
void start_warnings_refresh(struct engine *engine);

#endif
