/*
 * readiness.c - a node that says "ready" for a second while its requests fail is a fault (H1).
 *
 * A single request may fail on a sound cluster: its frame was lost, or its time was short. So the
 * judge looks at runs of failures without a success between them. It is lenient while the network
 * loses or reorders frames at random, or a clock is wrong: no node can know of that.
 */
#include "sim/world.h"

enum {
    FAILURES_MIN = 3,      // of a run
    TIMEOUT_MIN_MS = 1000, // of a request that counts
    STUCK_MS = 3000,       // of a sync (E10)
};

/* Frames that a partition dropped count once it has healed: from then on no node can notice it. */
static uint64_t count_losses(const struct world *world)
{
    const struct stats *stats = world->stats;
    return stats->frames_lost + stats->frames_corrupted + stats->frames_over_mark +
           world->network.heal_count;
}

static bool are_clocks_right(const struct world *world)
{
    bool are_right = true;
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        const struct sim_clock *clock = &world->nodes[i].clock;
        are_right = are_right && clock->rate_ppm == clock->usual_ppm;
    }
    return are_right;
}

/* Every quorum has a disk that is full, or slow but not stuck. Nodes then stay ready (H1, E10). */
static bool waits_for_disks(const struct world *world)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        const struct log_thread *log = &world->nodes[i].log;
        bool is_slow =
            log->is_busy &&
            log->commit_ends_us > log->commit_begun_us + TIMEOUT_MIN_MS * MS / 2 &&
            world->now_us < log->commit_begun_us + STUCK_MS * MS;
        count += is_slow || log->is_out_of_room;
    }
    return 2 * count >= world->swarm.node_count;
}

static void begin_anew(struct world *world, struct node *node)
{
    node->readiness = (struct readiness){.life = node->life,
                                         .since_us = world->now_us,
                                         .losses = count_losses(world)};
}

void readiness_note_turn(struct world *world, struct node *node)
{
    const struct readiness *readiness = &node->readiness;
    if (readiness->life != node->life || readiness->losses != count_losses(world) ||
        !world->swarm.is_timed || !(world->swarm.is_ordered || world->network.is_calm) ||
        !are_clocks_right(world) || waits_for_disks(world) ||
        !health_is_ready(node->replica)) {
        begin_anew(world, node);
    }
}

static bool is_failure(enum cs_status status)
{
    return status == CS_NO_QUORUM || status == CS_NO_LEADER || status == CS_STARTING ||
           status == CS_TIMED_OUT || status == CS_UNKNOWN;
}

void readiness_judge_answer(struct world *world,
                            struct node *node,
                            const struct sim_operation *operation)
{
    struct readiness *readiness = &node->readiness;
    if (operation->consistency == REQUEST_LOCAL || operation->min_revision != 0 ||
        operation->status == CS_OVERLOADED || operation->status == CS_DISK_FULL) {
        return;
    }
    if (!is_failure(operation->status)) {
        readiness->failures = 0;
        return;
    }
    if (readiness->life != node->life || operation->invoked_us < readiness->since_us ||
        operation->timeout_ms < TIMEOUT_MIN_MS) {
        return;
    }
    if (readiness->failures++ == 0) {
        readiness->failing_us = world->now_us;
    }
    if (readiness->failures >= FAILURES_MIN &&
        world->now_us >= readiness->failing_us + SECOND) {
        report_fail(world, "H1", node, 0, NO_BALLOT,
                    "is ready since %llu ms, but its last %u requests have failed",
                    (unsigned long long)((world->now_us - readiness->since_us) / MS),
                    readiness->failures);
    }
}
