/*
 * mtu.h - a seed in which some links lose only large frames (E11).
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_MTU_H
#define CONSENS_TESTS_SIM_MTU_H

#include <stdbool.h>
#include <stdint.h>

struct world;

/* Runs one seed; false: a violation was found (world->violation). */
bool mtu_run(struct world *world, uint64_t seed, bool is_tracing);

#endif
