/*
 * founding.h - warns if the node has founded a cluster beside unused data, and if it would found
 * one after the loss of its disk.
 *
 * Thread: as noted. After founding_prepare(), the threads share only the atomic fields.
 */
#ifndef CONSENS_NODE_FOUNDING_H
#define CONSENS_NODE_FOUNDING_H

#include "node/engine.h"
#include "node/neighbors.h"
#include "service/reports/figures.h"

#include <stdatomic.h>

enum founding_stage {
    FOUNDING_OPEN = 0, // the node has no cluster yet
    FOUNDING_FOUNDED,
    FOUNDING_JOINED,
};

struct founding {
    struct neighbors neighbors;
    char shown[NEIGHBORS_MAX][SETTINGS_PATH_BYTES]; // their absolute paths
    bool is_stored;                                 // the file lists them
    _Atomic uint32_t unused_mask;                   // of the neighbors
    _Atomic uint32_t stage;                         // enum founding_stage
    atomic_bool is_in_etcd;                         // the data directory is also etcd's
    bool has_logged_neighbors;
    bool has_logged_alone;
};

/* Engine thread, once the node has its seat. */
void founding_prepare(struct engine *engine);

/* Engine thread, after each turn: logs each warning once. */
void founding_watch(struct engine *engine);

/* Engine thread: fills in the warnings for /-/status. */
void founding_describe(const struct engine *engine, struct security_figures *out);

/* Main thread, once the engine has loaded: looks whether the causes on the disk still last. */
void founding_refresh(struct engine *engine);

#endif
