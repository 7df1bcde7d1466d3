/*
 * slow_disks.h - a seed in which all disks become slow (E6, E10, H1).
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_SLOW_DISKS_H
#define CONSENS_TESTS_SIM_SLOW_DISKS_H

#include <stdint.h>

struct world;

/* Runs one seed; false: a violation was found (world->violation). */
bool slow_disks_run(struct world *world, uint64_t seed, bool is_tracing);

#endif
