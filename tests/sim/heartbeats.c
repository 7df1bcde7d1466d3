#include "sim/heartbeats.h"

#include "sim/members.h"
#include "sim/outages.h"
#include "sim/tolerance.h"

#include <stdio.h>

enum { CHOICES = 4 };

static const struct trial {
    const char *name;
    bool (*run)(struct world *world, uint64_t seed, bool is_tracing);
    uint32_t heartbeats_ms[CHOICES];
} TRIALS[] = {
    {"all faults", world_run, {10, 100, 200, 500}},
    {"changing members", members_run, {10, 200, 500, 5000}},
    // These judge clients' leases and waits, which the manual promises up to 200 ms.
    {"outages", outages_run, {10, 100, 150, 200}},
    {"the status", tolerance_run, {20, 100, 150, 200}},
};

bool heartbeats_run(struct world *world, uint64_t seed, bool is_tracing)
{
    struct random random;
    random_init(&random, seed, 66);
    const struct trial *trial =
        &TRIALS[random_below(&random, sizeof TRIALS / sizeof *TRIALS)];
    const struct swarm_options given = world->options;
    if (given.heartbeat_ms == 0) {
        world->options.heartbeat_ms =
            trial->heartbeats_ms[random_below(&random, CHOICES)];
    }
    if (is_tracing) {
        (void)printf("the world of %s, with --heartbeat %u\n", trial->name,
                     world->options.heartbeat_ms);
    }
    // The statistics and the coverage of faults describe the default heartbeat.
    const struct stats stats = *world->stats;
    bool is_good = trial->run(world, seed, is_tracing);
    *world->stats = stats;
    world->options = given;
    return is_good;
}
