/*
 * sleeps.h - a seed in which nodes sleep for minutes, while clients retry their writes (X10).
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_SLEEPS_H
#define CONSENS_TESTS_SIM_SLEEPS_H

#include <stdint.h>

struct world;

/* Runs one seed; false: a violation was found (world->violation). */
bool sleeps_run(struct world *world, uint64_t seed, bool is_tracing);

#endif
