/*
 * etcd_admission.h - postpones the requests of etcd's API until the state has this node's URL (N3),
 * and is as new as in all earlier runs (N4). So a client finds the node in the member list, and
 * never sees revision 0 or a revision that falls.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ETCD_ADMISSION_H
#define CONSENS_ENGINE_SERVICE_ETCD_ADMISSION_H

#include "engine/service/announcer.h"
#include "engine/service/members/registrar.h"
#include "engine/service/pending/postponed.h"

// After a start, a leader counts as missing only after this time: peers must connect first.
enum { ETCD_ADMISSION_LEADERLESS_MS = 3000 };

struct etcd_admission {
    const struct replica *replica;
    const struct service_settings *settings;
    struct responder *responder;
    struct barrier *barrier;
    struct postponed *postponed;
    const struct announcer *announcer;
    const struct registrar *registrar;
    uint64_t barrier_id; // the first read barrier of this run; 0: not requested yet
    uint64_t led_ms;     // when a leader was last known, or the first turn
};

/* True for a request of etcd's API, unless its client demands a leader (N5). */
static inline bool etcd_admission_awaits_leader(const struct request *request)
{
    return request->is_etcd && !request->wants_leader;
}

/* True once the state has all that earlier runs of this node can have shown. */
bool etcd_admission_is_current(const struct etcd_admission *admission);
/* True if a local read of etcd's API is not postponed. */
bool etcd_admission_serves(const struct etcd_admission *admission);
/* See service_is_catching_up(). */
bool etcd_admission_is_catching_up(const struct etcd_admission *admission);

/* True if a request of etcd's API may go on. Otherwise it is postponed or refused. */
bool etcd_admission_check(struct etcd_admission *admission,
                          uint64_t client,
                          const struct request *request);
/* False while a postponed request must wait. Otherwise CS_OK lets it go on. */
bool etcd_admission_judge(const struct etcd_admission *admission,
                          const struct postponed_request *copy,
                          enum cs_status *out_status);
void etcd_admission_refuse(struct etcd_admission *admission,
                           uint64_t client,
                           const struct request *request,
                           enum cs_status status);

/* End of a turn: asks for the first barrier, and notes whether there is a leader. */
void etcd_admission_flush(struct etcd_admission *admission);

#endif
