/*
 * takeover_advice.h - says why no cluster forms from etcd's directories (C12), and what to do.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_MEMBERS_TAKEOVER_ADVICE_H
#define CONSENS_SERVICE_MEMBERS_TAKEOVER_ADVICE_H

#include "base/error.h"
#include "replica/inspect.h"

/* Appends the advice. False: neither this node nor a peer waits with etcd's data. */
bool takeover_advice_add(const struct replica *replica, struct error *out);

#endif
