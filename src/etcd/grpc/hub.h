/*
 * hub.h - the shared state of sessions: the link to the engine, and the queues of streams.
 *
 * A turn is: receive input, hub_advance(), send the dirty sessions' output, hub_has_work().
 *
 * Thread: gRPC.
 */
#ifndef CONSENS_ETCD_GRPC_HUB_H
#define CONSENS_ETCD_GRPC_HUB_H

#include "etcd/grpc/grpc.h"
#include "etcd/grpc/state.h"

/* Opens the epoll descriptor and the shared link. False: one is not available; call hub_fini(). */
bool hub_init(struct hub *hub, const struct grpc_setup *setup, struct totals *totals);
/* All sessions must have ended. */
void hub_fini(struct hub *hub);

/* Notes the event of the shared link, the trunk or the gateway, and ignores others. */
void hub_notice(struct hub *hub, const struct polled *polled);
/* Passes the engine's responses to their calls, and advances each queued stream at most once. */
void hub_advance(struct hub *hub);
/* Ends a turn. True: the next one must not wait for an event. */
bool hub_has_work(struct hub *hub);

#endif
