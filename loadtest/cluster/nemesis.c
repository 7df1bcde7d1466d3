#include "loadtest/cluster/nemesis.h"

#include "loadtest/now.h"
#include "loadtest/workload/runner.h"

enum { KIND_COUNT = 3 };

struct nemesis_timing nemesis_timing_of(const struct plan *plan)
{
    const struct nemesis_timing requested = {plan->fault_every_ms, plan->fault_hold_ms};
    uint64_t kinds = (uint64_t)__builtin_popcount(plan->faults);
    uint64_t cycle_ms = requested.every_ms + requested.hold_ms;
    // The start and the end of each fault may come one tick late.
    uint64_t late_ms = 2 * kinds * RUNNER_TICK_MS;
    uint64_t available_ms = plan->duration_ms > late_ms ? plan->duration_ms - late_ms : 0;
    if (kinds == 0 || requested.every_ms / 2 + (kinds - 1) * cycle_ms < available_ms) {
        return requested;
    }
    return (struct nemesis_timing){requested.every_ms * available_ms / (kinds * cycle_ms),
                                   requested.hold_ms * available_ms / (kinds * cycle_ms)};
}

void nemesis_init(struct nemesis *nemesis,
                  struct cluster *cluster,
                  const struct plan *plan)
{
    *nemesis = (struct nemesis){.cluster = cluster,
                                .plan = plan,
                                .chance = chance_from(plan->seed ^ 0xfa17),
                                .timing = nemesis_timing_of(plan)};
    nemesis->kind_counter = (uint32_t)chance_below(&nemesis->chance, KIND_COUNT);
}

static enum plan_fault next_kind(struct nemesis *nemesis)
{
    enum plan_fault kind = PLAN_KILL;
    do {
        kind = 1U << (nemesis->kind_counter++ % KIND_COUNT);
    } while ((nemesis->plan->faults & kind) == 0);
    return kind;
}

static void inject(struct nemesis *nemesis, uint64_t now_ns)
{
    struct nemesis_fault *fault = &nemesis->faults[nemesis->count++];
    fault->kind = next_kind(nemesis);
    fault->node = (uint32_t)chance_below(&nemesis->chance, nemesis->cluster->count);
    fault->from_ns = now_ns;
    fault->to_ns = UINT64_MAX;
    switch (fault->kind) {
    case PLAN_KILL:
        cluster_kill(nemesis->cluster, fault->node);
        break;
    case PLAN_PAUSE:
        cluster_pause(nemesis->cluster, fault->node, true);
        break;
    case PLAN_PARTITION:
        cluster_isolate(nemesis->cluster, fault->node, true);
        break;
    }
    nemesis->is_active = true;
    nemesis->next_ns = now_ns + nemesis->timing.hold_ms * NS_PER_MS;
}

static void heal(struct nemesis *nemesis, uint64_t now_ns)
{
    struct nemesis_fault *fault = &nemesis->faults[nemesis->count - 1];
    switch (fault->kind) {
    case PLAN_KILL:
        (void)cluster_restart(nemesis->cluster, fault->node);
        break;
    case PLAN_PAUSE:
        cluster_pause(nemesis->cluster, fault->node, false);
        break;
    case PLAN_PARTITION:
        cluster_isolate(nemesis->cluster, fault->node, false);
        break;
    }
    fault->to_ns = now_ns;
    nemesis->is_active = false;
    nemesis->next_ns = now_ns + nemesis->timing.every_ms * NS_PER_MS;
}

void nemesis_tick(struct nemesis *nemesis, uint64_t now_ns)
{
    if (nemesis->plan->faults == 0) {
        return;
    }
    if (nemesis->next_ns == 0) {
        nemesis->next_ns = now_ns + nemesis->timing.every_ms * NS_PER_MS / 2;
    }
    if (now_ns < nemesis->next_ns) {
        return;
    }
    if (nemesis->is_active) {
        heal(nemesis, now_ns);
    }
    if (now_ns >= nemesis->next_ns && nemesis->count < NEMESIS_FAULTS_MAX) {
        inject(nemesis, now_ns);
    }
}

void nemesis_stop(struct nemesis *nemesis, uint64_t now_ns)
{
    if (nemesis->is_active) {
        heal(nemesis, now_ns);
    }
}

const char *nemesis_fault_name(enum plan_fault kind)
{
    return kind == PLAN_KILL ? "kill" : kind == PLAN_PAUSE ? "pause" : "partition";
}
