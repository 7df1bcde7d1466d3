/*
 * succession.h - keeps the sessions and revisions of one cluster away from a new cluster at the
 * same address, where the same numbers mean something else (X8).
 *
 * Each connection names its cluster (links.h). The client moves to a new cluster only when a call
 * is about to use it, so the first call after an idle time is examined too. A restored cluster
 * is not new: its nodes refuse old sessions and skip old revisions themselves (C10).
 *
 * Thread: the client's I/O thread.
 */
#ifndef CONSENS_CLIENT_SUCCESSION_H
#define CONSENS_CLIENT_SUCCESSION_H

#include "client/calls.h"

/* True if the call may send a try on this link. Otherwise the call, and possibly all others,
 * have been completed or wait for the next scan. */
bool succession_admits(struct calls *calls, struct consens_future *future, uint32_t link);
/* The same for taking a response: a proxy's connection can outlive a cluster. */
bool succession_accepts(struct calls *calls,
                        struct consens_future *future,
                        uint32_t index,
                        const struct response *response,
                        uint64_t now_ms);

#endif
