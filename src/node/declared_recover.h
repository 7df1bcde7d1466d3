/*
 * declared_recover.h - server/recover: one survivor begins a new cluster, and the others join it
 * (Z13).
 *
 * Two names in the data directory belong to it:
 *   recover-outlived   A note: the cluster has had a quorum while the setting had this value.
 *   recovered-twice    A note: a larger cluster has the same predecessor. The node does not start.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_DECLARED_RECOVER_H
#define CONSENS_NODE_DECLARED_RECOVER_H

#include "config/recovery.h"
#include "node/declared_tools.h"

struct declared_recover {
    struct recovery_value value; // node[0] is 0 without the setting
    bool had_quorum;
    bool is_outlived;
    bool has_heard_successor;
    uint32_t newer;           // mask: the survivors with a newer log
    uint64_t served_since_ms; // 0: the cluster has no leader
    struct error failure;     // why the directory cannot be recovered, or ""
    struct declared_timer timer;
    struct declared_notice notice;
};

/* True if the setting names a node that is no founder. The founders alone would be empty. */
bool declared_recover_is_outside(const struct engine *engine);

/* See declared.h. */
enum engine_exit declared_recover_prepare(struct engine *engine,
                                          enum declared_step step,
                                          struct error *out_error);
enum declared_step declared_recover_watch(struct engine *engine, uint64_t now_ms);

#endif
