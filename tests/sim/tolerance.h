/*
 * tolerance.h - a seed that takes the nodes' status at its word (H5, H6).
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_TOLERANCE_H
#define CONSENS_TESTS_SIM_TOLERANCE_H

#include <stdint.h>

#define TOLERANCE_SIGHTS(X)                                                              \
    X(HEALTHY, "healthy", "a node said so, and each one served")                         \
    X(SURVIVED, "survived", "beside faults, as many voters stopped as a node allowed")   \
    X(ALL_UP, "all-up", "all nodes ran, but none promised the usual tolerance")          \
    X(LINK_NAMED, "link-named", "a third node named the ends of a cut link")

enum tolerance_sight {
#define X(NAME, name, words) TOLERANCE_SAW_##NAME,
    TOLERANCE_SIGHTS(X)
#undef X
        TOLERANCE_SIGHT_COUNT
};

struct world;

/* Runs one seed; false: a violation was found (world->violation). */
bool tolerance_run(struct world *world, uint64_t seed, bool is_tracing);

#endif
