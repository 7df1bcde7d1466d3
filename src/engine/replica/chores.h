/*
 * chores.h - lets the voters take turns at disk work that the log's growth causes (S13). Equal logs
 * would otherwise slow all disks at once, and no quorum could hide that.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_REPLICA_CHORES_H
#define CONSENS_ENGINE_REPLICA_CHORES_H

#include <stdint.h>

enum { CHORES_REPORT_MS = 100 }; // between a voter's reports that it writes a snapshot

struct chores_facts {
    uint32_t member_index;
    uint32_t voters;         // mask
    uint64_t log_time_ms;    // the clock that all nodes share
    uint64_t peer_saving_ms; // since another voter last reported a snapshot
};

struct chores {
    bool prepares_early;  // the log may prepare a segment before it needs one
    bool delays_snapshot; // a snapshot should not begin now
};

struct chores chores_plan(const struct chores_facts *facts);

#endif
