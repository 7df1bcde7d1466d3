/*
 * announcer.h - keeps this node's URL in the cluster's state, and holds the requests of etcd's API
 * until it is there (N3) and the state is as new as in all earlier runs (N4). So a client finds the
 * node in the member list, and never sees revision 0 or a revision that falls.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_ANNOUNCER_H
#define CONSENS_SERVICE_ANNOUNCER_H

#include "service/undecided.h"
#include "service/write_path.h"

enum {
    ANNOUNCER_RETRY_MS = 1000,
    // After a start, a leader counts as missing only after this time: peers must connect first.
    ANNOUNCER_LEADERLESS_MS = 3000,
    ANNOUNCER_HELD_MAX = 4096, // each turn looks at all of them
    ANNOUNCER_HELD_BYTES_MAX = 16 * 1024 * 1024,
};

struct announcer {
    const struct replica *replica;
    const struct service_settings *settings;
    struct responder *responder;
    struct barrier *barrier;
    struct write_path *writes;
    uint64_t barrier_id; // the first read barrier of this run; 0: not requested yet
    uint64_t led_ms;     // when a leader was last known, or the first turn
    uint64_t retry_ms;   // no announcement is submitted before
    struct undecided_list held; // oldest first
    uint32_t held_count;
    size_t held_bytes;
};

void announcer_fini(struct announcer *announcer);

/* True for a request of etcd's API, unless its client demands a leader (N5). */
static inline bool announcer_awaits_leader(const struct request *request)
{
    return request->is_etcd && !request->wants_leader;
}

/* True once the state has all that earlier runs of this node can have shown. */
bool announcer_is_current(const struct announcer *announcer);
/* See service_is_catching_up(). */
bool announcer_is_catching_up(const struct announcer *announcer);

/* True if the request may go on. Otherwise it is held or refused. */
bool announcer_check(struct announcer *announcer,
                     uint64_t client,
                     const struct request *request);
/* Does nothing unless that request is held. */
void announcer_cancel(struct announcer *announcer, uint64_t client, uint64_t ticket);

/* End of a turn: submits an announcement if one is due, and refuses requests that wait in vain. */
void announcer_flush(struct announcer *announcer);
/* The oldest held request, if it may go on now; else NULL. The caller serves and frees it. */
struct undecided_request *announcer_take_ready(struct announcer *announcer);
/* The time of the next scheduled work; UINT64_MAX: none. */
uint64_t announcer_next_ms(const struct announcer *announcer);

#endif
