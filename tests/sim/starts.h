/*
 * starts.h - a seed in which nodes start through src/node/start/decision and src/node/datadir (C11,
 * Z10 to Z17).
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_STARTS_H
#define CONSENS_TESTS_SIM_STARTS_H

#include <stdint.h>

struct world;

/* As world_run(). Of the world it uses only time, transcript, hash, counters and violation. */
bool starts_run(struct world *world, uint64_t seed, bool is_tracing);
/* How often the seeds so far have reached each action and reason of the table. */
void starts_print_counts(void);

#endif
