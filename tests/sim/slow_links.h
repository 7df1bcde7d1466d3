/*
 * slow_links.h - a seed in which large values need seconds to cross some links (E6, A11).
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_SLOW_LINKS_H
#define CONSENS_TESTS_SIM_SLOW_LINKS_H

#include <stdint.h>

struct world;

/* Runs one seed; false: a violation was found (world->violation). */
bool slow_links_run(struct world *world, uint64_t seed, bool is_tracing);

#endif
