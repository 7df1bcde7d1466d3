/*
 * operator_log.h - logs the state changes that matter to operators: quorum lost or regained,
 * entries replaced, snapshots, a full or lost history. warning_log.h logs the status's warnings.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_RUN_OPERATOR_LOG_H
#define CONSENS_NODE_RUN_OPERATOR_LOG_H

#include "config/settings.h"
#include "engine/replica/replica.h"

struct operator_log {            // the state that was last logged
    uint64_t no_quorum_since_ms; // 0 while there is a quorum
    uint64_t survivor_since_ms;  // that time, once `survivor` has been logged for it
    uint64_t entries_replaced;
    uint64_t snapshots;
    uint64_t snapshots_next_ms; // rate limit: a busy node takes several a second
    uint64_t cut_revision;      // of the history's last cut
    uint64_t next_cut_ms;       // no cut is logged before
    uint64_t next_unsaved_ms;   // likewise, for a history that its disk has no room for
};

/* Logs what a start has found of the history. Call it before the replay. */
void operator_log_history(const struct replica *replica, uint64_t load_ms);

/* Logs the changes since the previous call. Call it after each turn. */
void operator_log_update(struct operator_log *logged,
                         const struct replica *replica,
                         const struct settings *settings,
                         uint64_t now_ms);

/* Only damage is logged above debug level, because snapshots can be frequent. */
void operator_log_snapshot(const struct snapshot_notice *notice);

#endif
