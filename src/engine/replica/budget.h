/*
 * budget.h - divides a volume among two snapshots, the log and the history, so that a node can
 * always write its next snapshot and compact its log (S10). This is only the arithmetic; space.c
 * measures and acts.
 *
 * Thread: any.
 */
#ifndef CONSENS_ENGINE_REPLICA_BUDGET_H
#define CONSENS_ENGINE_REPLICA_BUDGET_H

#include <stdint.h>

struct budget_facts {
    uint64_t capacity_bytes; // free space, and the node's own files
    uint64_t segment_bytes;  // of a new one
    uint64_t log_bytes;      // of the segments in use
    uint32_t log_count;
    uint64_t ready_bytes; // of the segments that are prepared ahead
    uint64_t base_bytes;  // of the last snapshot
    uint64_t
        base_file_bytes; // the same with the space that its file owns, if that is more
    uint64_t snapshot_file_bytes; // the space of all snapshots and spares
    uint64_t other_bytes;         // of other files on the volume
    uint64_t state_bytes;         // kv_bytes()
    uint64_t memory_bytes;        // the state's limit in memory; 0: none
    uint64_t session_count;
    uint64_t deletion_bytes; // kv_deletion_bytes()
    bool is_starting;        // segments were prepared before the budget was known
};

struct replica_budget {
    uint64_t state_bytes_max; // the node's limit (S9); UINT64_MAX if is_short
    uint64_t log_bytes_max;   // for the segments in use, without the reserve of one more
    uint64_t owned_log_bytes; // for all segments; 0: as log_bytes_max
    uint64_t ready_count;     // of segments to keep ready (W9) ...
    uint64_t ready_max;       // ... and to give up beyond this
    uint64_t reserve_bytes;   // to own for each of two snapshots (W9) ...
    uint64_t reserve_bytes_max; // ... and to give up beyond this
    uint64_t history_bytes_max; // for the history's files (S16)
    uint64_t snapshot_bytes;    // upper bound for a snapshot of the current state
    uint64_t needed_bytes;      // the smallest capacity for the current state
    bool wants_snapshot;        // a snapshot would free space that is needed soon
    bool is_crowded;            // the next snapshot does not fit beside the current files
    bool is_confined;           // other files have filled the volume (S9)
    // Client requests never cause these two conditions. Other files on the volume can.
    bool is_short; // the invariant is broken: the node refuses new values
    bool is_stuck; // compaction also needs a smaller state or more space
};

/* The field of that name; it depends only on the facts about the state. */
uint64_t budget_snapshot_bytes(const struct budget_facts *facts);
struct replica_budget budget_of(const struct budget_facts *facts);

/* Below this capacity sessions and remembered deletions alone can break the invariant. */
uint64_t budget_capacity_min(uint64_t segment_bytes);

#endif
