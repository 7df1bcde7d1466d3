/*
 * bootstrap_warnings.h - warns if the node has founded a cluster beside unused data, if it
 * would found one after the loss of its disk, and if it serves alone although it is given peers.
 *
 * Thread: as noted. After bootstrap_prepare(), the threads share only the atomic fields.
 */
#ifndef CONSENS_NODE_START_BOOTSTRAP_WARNINGS_H
#define CONSENS_NODE_START_BOOTSTRAP_WARNINGS_H

#include "engine/service/reports/node_stats.h"
#include "node/run/engine.h"
#include "node/start/nearby_data.h"

#include <stdatomic.h>

enum bootstrap_stage {
    BOOTSTRAP_OPEN = 0, // the node has no cluster yet
    BOOTSTRAP_FOUNDED,
    BOOTSTRAP_JOINED,
};

struct bootstrap_warnings {
    struct nearby_data nearby;
    char shown[NEARBY_DATA_MAX][SETTINGS_PATH_BYTES]; // their absolute paths
    bool is_stored;                                   // the file lists them
    _Atomic uint32_t unused_mask;                     // of the neighbors
    _Atomic uint32_t stage;                           // enum bootstrap_stage
    atomic_bool is_in_etcd;                           // the data directory is also etcd's
    bool has_logged_nearby;
    bool has_logged_alone;
};

/* Engine thread, once the node has its member index. */
void bootstrap_prepare(struct engine *engine);

/* Engine thread, after each turn: logs each warning once. */
void bootstrap_watch(struct engine *engine);

/* Engine thread: fills in the warnings for /-/status. */
void bootstrap_describe(const struct engine *engine, struct security_stats *out);

/* Engine thread: true for a cluster of one that is not the rest of a larger one. */
bool bootstrap_was_always_alone(const struct engine *engine);

/* Main thread, once the engine has loaded: looks whether the causes on the disk still last. */
void bootstrap_refresh(struct engine *engine);

#endif
