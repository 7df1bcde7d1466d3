/*
 * outages.h - a seed in which a link or a node fails while etcd's clients hold leases and watch.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_OUTAGES_H
#define CONSENS_TESTS_SIM_OUTAGES_H

#include <stdint.h>

struct world;

/* Runs one seed; false: a violation was found (world->violation). */
bool outages_run(struct world *world, uint64_t seed, bool is_tracing);
/* Of a kind of fault; NULL: there are no more. */
const char *outages_name(uint32_t fault);

#endif
