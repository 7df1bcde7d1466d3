/*
 * timekeeper.h - feeds the timeline, and resolves the time that a read names.
 *
 * The heartbeats' rounds prove that the node is caught up. Only where they are too rare does it ask
 * for read barriers, because those end the long rounds of an idle cluster.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_TIMEKEEPER_H
#define CONSENS_SERVICE_TIMEKEEPER_H

#include "service/pending/barrier.h"
#include "service/times/timeline.h"

struct timekeeper {
    struct barrier *barrier;
    uint64_t (*wall_us)(void); // NULL: it records nothing
    bool is_out_of_sync;       // with the peers' clocks (H5); the owner sets it
    struct timeline timeline;
    uint64_t barrier_id; // that it waits for; 0: none
    uint64_t asked_ms;   // when it asked for the last barrier
    uint64_t fresh_ms; // the state has all writes that were acknowledged before this time
    uint64_t started_ms; // of the first sample
    uint64_t trusted_ms; // after a step of the wall clock, nothing is recorded until then
};

/* Takes a sample, and asks for a barrier if one is due. Call it in each turn. */
void timekeeper_sample(struct timekeeper *keeper);
uint64_t timekeeper_next_ms(const struct timekeeper *keeper);
/* Replaces past->at_s by a revision. Otherwise returns the refusal, and explains it. */
enum cs_status
timekeeper_resolve(struct timekeeper *keeper, struct past *past, struct error *out_why);

#endif
