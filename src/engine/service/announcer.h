/*
 * announcer.h - keeps this node's URL in the cluster's state, for etcd's member list (N3).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ANNOUNCER_H
#define CONSENS_ENGINE_SERVICE_ANNOUNCER_H

#include "engine/service/keys/write_path.h"

enum { ANNOUNCER_RETRY_MS = 1000 }; // the write's timeout, so that only one is in flight

struct announcer {
    const struct replica *replica;
    const struct service_settings *settings;
    struct write_path *writes;
    uint64_t retry_ms; // no announcement is submitted before
};

/* True if the state has this node's present URL, with or without its inner addresses. */
bool announcer_has_url(const struct announcer *announcer);
/* End of a turn: submits an announcement if one is due. */
void announcer_flush(struct announcer *announcer);
/* The time of the next scheduled work; UINT64_MAX: none. */
uint64_t announcer_next_ms(const struct announcer *announcer);

#endif
