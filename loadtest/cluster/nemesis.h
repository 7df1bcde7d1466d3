/*
 * nemesis.h - injects faults into a local cluster under load. It kills, pauses or partitions one
 * node at a time, and then heals the fault. The kinds of fault rotate.
 *
 * Thread: main.
 */
#ifndef CONSENS_LOADTEST_CLUSTER_NEMESIS_H
#define CONSENS_LOADTEST_CLUSTER_NEMESIS_H

#include "loadtest/chance.h"
#include "loadtest/cluster/cluster.h"

enum { NEMESIS_FAULTS_MAX = 1000 };

struct nemesis_fault {
    enum plan_fault kind;
    uint32_t node;
    uint64_t from_ns;
    uint64_t to_ns; // UINT64_MAX: not healed yet
};

struct nemesis_timing {
    uint64_t every_ms;
    uint64_t hold_ms;
};

struct nemesis {
    struct cluster *cluster;
    const struct plan *plan;
    struct chance chance;
    struct nemesis_timing timing;
    uint32_t kind_counter; // chooses the next kind
    uint64_t next_ns;      // the next injection or healing; 0 before the first tick
    bool is_active;        // the last fault is not healed yet
    struct nemesis_fault faults[NEMESIS_FAULTS_MAX];
    uint32_t count;
};

/* Returns the plan's times, shortened if the run would otherwise miss a kind of fault. */
struct nemesis_timing nemesis_timing_of(const struct plan *plan);

void nemesis_init(struct nemesis *nemesis,
                  struct cluster *cluster,
                  const struct plan *plan);
/* Injects or heals a fault if that is due. */
void nemesis_tick(struct nemesis *nemesis, uint64_t now_ns);
/* Heals the active fault, if there is one. */
void nemesis_stop(struct nemesis *nemesis, uint64_t now_ns);

const char *nemesis_fault_name(enum plan_fault kind);

#endif
