/*
 * restores.h - a seed in which an operator recovers and restores clusters (C9, C10, M7).
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_RESTORES_H
#define CONSENS_TESTS_SIM_RESTORES_H

#include <stdint.h>

struct world;

/* As world_run(). Of the world it uses only time, transcript, hash, counters and violation. */
bool restores_run(struct world *world, uint64_t seed, bool is_tracing);

#endif
