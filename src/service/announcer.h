/*
 * announcer.h - keeps this node's URL in the cluster's state, and postpones the requests of etcd's
 * API until it is there (N3) and the state is as new as in all earlier runs (N4). So a client finds
 * the node in the member list, and never sees revision 0 or a revision that falls.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_ANNOUNCER_H
#define CONSENS_SERVICE_ANNOUNCER_H

#include "service/keys/write_path.h"
#include "service/members/registrar.h"
#include "service/pending/postponed.h"

enum {
    ANNOUNCER_RETRY_MS = 1000,
    // After a start, a leader counts as missing only after this time: peers must connect first.
    ANNOUNCER_LEADERLESS_MS = 3000,
};

struct announcer {
    const struct replica *replica;
    const struct service_settings *settings;
    struct responder *responder;
    struct barrier *barrier;
    struct postponed *postponed;
    struct write_path *writes;
    const struct registrar *registrar;
    uint64_t barrier_id; // the first read barrier of this run; 0: not requested yet
    uint64_t led_ms;     // when a leader was last known, or the first turn
    uint64_t retry_ms;   // no announcement is submitted before
};

/* True for a request of etcd's API, unless its client demands a leader (N5). */
static inline bool announcer_awaits_leader(const struct request *request)
{
    return request->is_etcd && !request->wants_leader;
}

/* True once the state has all that earlier runs of this node can have shown. */
bool announcer_is_current(const struct announcer *announcer);
/* True if a local read of etcd's API is not postponed. */
bool announcer_serves(const struct announcer *announcer);
/* See service_is_catching_up(). */
bool announcer_is_catching_up(const struct announcer *announcer);

/* True if a request of etcd's API may go on. Otherwise it is postponed or refused. */
bool announcer_check(struct announcer *announcer,
                     uint64_t client,
                     const struct request *request);
/* False while a postponed request must wait. Otherwise CS_OK lets it go on. */
bool announcer_judge(const struct announcer *announcer,
                     const struct postponed_request *copy,
                     enum cs_status *out_status);
void announcer_refuse(struct announcer *announcer,
                      uint64_t client,
                      const struct request *request,
                      enum cs_status status);

/* End of a turn: submits an announcement if one is due. */
void announcer_flush(struct announcer *announcer);
/* The time of the next scheduled work; UINT64_MAX: none. */
uint64_t announcer_next_ms(const struct announcer *announcer);

#endif
