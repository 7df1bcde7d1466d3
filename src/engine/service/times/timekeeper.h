/*
 * timekeeper.h - feeds the timeline, and resolves the time that a read names.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_TIMES_TIMEKEEPER_H
#define CONSENS_ENGINE_SERVICE_TIMES_TIMEKEEPER_H

#include "engine/replica/inspect.h"
#include "engine/service/times/timeline.h"

struct timekeeper {
    const struct replica *replica;
    uint64_t (*wall_us)(void); // NULL: it records nothing
    bool is_out_of_sync;       // with the peers' clocks (H5); the owner sets it
    struct timeline timeline;
    uint64_t started_ms; // of the first sample
    uint64_t trusted_ms; // after a step of the wall clock, nothing is recorded until then
};

/* Takes a sample. Call it in each turn. */
void timekeeper_sample(struct timekeeper *keeper);
/* Replaces past->at_s by a revision. Otherwise returns the refusal, and explains it. */
enum cs_status
timekeeper_resolve(struct timekeeper *keeper, struct past *past, struct error *out_why);

#endif
