/*
 * inherited_leases.h - the renewals that a cluster accepts with etcd's login tokens, after it has
 * replaced etcd in place (U17).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ACCESS_INHERITED_LEASES_H
#define CONSENS_ENGINE_SERVICE_ACCESS_INHERITED_LEASES_H

#include "engine/replica/replica.h"

/* True if the request has a token of an unknown form, and renews a lease that etcd has granted. */
bool inherited_leases_allow(const struct replica *replica, const struct request *request);

#endif
