/*
 * heartbeats.h - runs one of the other worlds with another setting of server/heartbeat (E13).
 *
 * Thread: the simulator's one.
 */
#ifndef CONSENS_TESTS_SIM_HEARTBEATS_H
#define CONSENS_TESTS_SIM_HEARTBEATS_H

#include "sim/world.h"

/* False: the world's violation says which rule was broken. */
bool heartbeats_run(struct world *world, uint64_t seed, bool is_tracing);

#endif
