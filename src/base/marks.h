/*
 * marks.h - coverage marks: they show whether a simulator run reached the rare branch of a rule.
 * MARK(P2) marks that branch of rule P2 (src/rules.md); `make sim` fails if a long run misses
 * a mark.
 *
 * In the simulator's build (PROBES is defined) a mark increments mark_hits. In all other builds it
 * is empty.
 *
 * Thread: any one at a time, where PROBES is defined; else any.
 */
#ifndef CONSENS_BASE_MARKS_H
#define CONSENS_BASE_MARKS_H

#include <stdint.h>

/* X(rule, what happens there). */
#define MARKS(X)                                                                         \
    X(E1, "the followed ballot is gone: back to the promised one")                       \
    X(E8, "a handover times out")                                                        \
    X(P2, "a decided prefix is not in the best log")                                     \
    X(P3, "a proposer far behind installs decided entries first")                        \
    X(P4, "decided slots that the disk had lost are rewritten")                          \
    X(P5, "a run of unknown slots is filled")                                            \
    X(A3, "an Accept of entries already held")                                           \
    X(R4, "a read waits for its minimum revision")                                       \
    X(C8, "a node confirms its Config again")                                            \
    X(Z5, "the holder of a later Config falls silent")                                   \
    X(Z6, "a change is dropped for lack of promises")                                    \
    X(W3, "a read of the open log finds lost slots")

#define MARKS_ENUM(rule, what) MARK_##rule,
enum mark_name { MARKS(MARKS_ENUM) MARK_COUNT };
#undef MARKS_ENUM

#ifdef PROBES
extern uint64_t mark_hits[MARK_COUNT]; // defined by the program that links such objects
#define MARK(rule) ((void)mark_hits[MARK_##rule]++)
#else
#define MARK(rule) ((void)0)
#endif

#endif
