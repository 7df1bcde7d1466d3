/*
 * members.h - the world of changing members (Z1-Z9), on the machines of machines.h.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_MEMBERS_H
#define CONSENS_TESTS_SIM_MEMBERS_H

#include <stdint.h>

struct world;

/* What a run must come through (tally.c). */
#define MEMBERS_SIGHTS(X)                                                                \
    X(ADMITTED, "admitted", "must", "a node with a new name")                            \
    X(REPLACED, "replaced", "must", "a directory, under its name")                       \
    X(PROMOTED, "promoted", "must", "a member")                                          \
    X(DEMOTED, "demoted", "must", "a member")                                            \
    X(REMOVED, "removed", "must", "a member")                                            \
    X(LEFT, "left", "must", "a removed node said so")                                    \
    X(OVERTAKEN, "overtaken", "must", "a change that a leader had begun with")           \
    X(RESEATED, "reseated", "must", "a joining node")                                    \
    X(REFUSED, "refused", "must", "a change that could stop the cluster")                \
    X(SPARED, "spared", "must", "a voter, as another one was lagging, full or stuck")    \
    X(SHRUNK, "shrunk", "must", "a cluster that could do without such a voter")          \
    X(MOVED, "moved", "must", "a member, to another address")                            \
    X(LISTED, "listed", "may", "an operator, the address of a moved member")             \
    X(CLONED, "cloned", "must", "a clone halted beside its original")                    \
    X(ALONE, "alone", "must", "a stale only voter went on")                              \
    X(CALLED, "called", "may", "a cluster of one halted")                                \
    X(SERVED, "served", "must", "a cluster came through all calm changes")               \
    X(BEYOND, "beyond", "may", "a disk was lost during a change, and with it the quorum")

enum members_sight {
#define X(NAME, name, need, words) MEMBERS_SAW_##NAME,
    MEMBERS_SIGHTS(X)
#undef X
        MEMBERS_SIGHT_COUNT
};

/* Runs one seed; false: a violation was found (world->violation). */
bool members_run(struct world *world, uint64_t seed, bool is_tracing);

#endif
