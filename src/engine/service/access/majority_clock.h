/*
 * majority_clock.h - the Unix time by which tokens and logins expire: the median of the voters'
 * wall clocks (U21).
 *
 * A peer's clock comes from its last report (H5), and advances with this node's monotonic clock. So
 * it still counts while that peer is down, and a step of this node's wall clock does not move it.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ACCESS_MAJORITY_CLOCK_H
#define CONSENS_ENGINE_SERVICE_ACCESS_MAJORITY_CLOCK_H

#include "engine/service/service.h"

enum { MAJORITY_CLOCK_SLACK_MS = 1000 }; // clocks that differ by no more agree

struct peer_clock {      // all zero: the peer has not reported
    uint64_t wall_ms;    // in its last report
    uint64_t arrival_ms; // of that report
    uint64_t own_ms;     // this node's wall clock at that moment
    uint64_t delay_ms;   // by which that report may have been late
    uint64_t doubt_ms;   // the arrival of the first report that may have been late
};

struct majority_clock { // the owner sets the first two fields, and zeroes the rest
    const struct replica *replica;
    const struct service_callbacks *callbacks;
    struct peer_clock peers[PAXOS_MEMBERS_MAX];
};

struct majority_time { // if most voters' clocks are right, the time lies in this range
    uint64_t earliest_ms;
    uint64_t latest_ms;
    // False: no majority has reported since this node's start, or since its clock has stepped. The
    // range is then only a guess.
    bool is_known;
};

/* Takes the wall clock in a peer's report. */
void majority_clock_note(struct majority_clock *clock, uint32_t member, uint64_t wall_ms);
struct majority_time majority_clock_read(const struct majority_clock *clock);

/* True if the time is exact enough to enter the log. */
static inline bool majority_time_is_agreed(struct majority_time time)
{
    return time.is_known && time.latest_ms - time.earliest_ms <= MAJORITY_CLOCK_SLACK_MS;
}

#endif
