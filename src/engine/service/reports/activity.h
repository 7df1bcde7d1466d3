/*
 * activity.h - /-/activity: a recent sample of each member's counters, sizes and warnings.
 *
 * A request never waits for a peer. It gets the samples that this node has, and begins a round in
 * which every member sends a new one to all others. So a caller that polls gets the samples of its
 * previous poll, even through a proxy that picks another node each time. Without callers, nothing
 * is sent.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_REPORTS_ACTIVITY_H
#define CONSENS_ENGINE_SERVICE_REPORTS_ACTIVITY_H

#include "engine/service/reports/overview.h"

// Like a report, a sample travels as an answer that nobody awaits.
constexpr uint64_t ACTIVITY_NOTE_FIRST = UINT64_MAX; // the receiver shares its sample too
constexpr uint64_t ACTIVITY_NOTE_FURTHER = UINT64_MAX - 1;

enum {
    ACTIVITY_EVERY_MS =
        250, // the least time between two samples, for any number of callers
    ACTIVITY_STALE_MS = 3000,
    ACTIVITY_BYTES_MAX = 64 * 1024, // of a sample, which has about 700 without warnings
};

struct kept_sample {
    struct cs_buffer json; // empty: none
    uint64_t arrival_ms;
};

struct activity { // the owner sets the first two fields, and zeroes the rest
    struct replica *replica;
    const struct service_settings *settings;
    uint64_t due_ms;
    struct kept_sample kept[PAXOS_MEMBERS_MAX]; // this node's too
};

void activity_fini(struct activity *activity);

bool activity_is_due(const struct activity *activity);
/*
 * Takes this node's sample, and sends it to the peers. `warnings` is the list of
 * warnings_collect(). It and `overview` must be fit for a caller without a credential.
 */
void activity_share(struct activity *activity,
                    const struct overview *overview,
                    struct cs_view warnings,
                    uint64_t note_id);
void activity_receive(struct activity *activity, const struct peer_note *note);
/* `overview` is the caller's: a member whose report it may not see has no sample. */
void activity_write(const struct activity *activity,
                    const struct overview *overview,
                    struct cs_buffer *out);

#endif
