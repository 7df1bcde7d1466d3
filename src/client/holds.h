/*
 * holds.h - tries that a node holds open: blocking requests (wait_ms) and watches.
 *
 * Silence is normal for such a try, so the client probes the node periodically with `ready`. If the
 * node does not confirm within the request's timeout, the request moves to another node. This
 * detects nodes that hang or have lost their quorum.
 *
 * Thread: the client's I/O thread.
 */
#ifndef CONSENS_CLIENT_HOLDS_H
#define CONSENS_CLIENT_HOLDS_H

#include "client/future.h"
#include "client/link.h"

/* Records until when a node may hold the new call, and where a watch starts. */
void holds_begin(struct consens_future *future);
/* True if a node holds the call and has not been ready for too long. */
bool holds_is_overdue(const struct link *link,
                      const struct consens_future *future,
                      uint64_t now_ms);
/* If a node holds the call, probes that node when due. Returns when to call this again. */
uint64_t
holds_probe(struct link *link, const struct consens_future *future, uint64_t now_ms);
/* Updates the node's health from any response. */
void holds_note_response(struct link *link,
                         const struct response *response,
                         uint64_t now_ms);
/* Cancels the last try if a node holds it, so that it is not executed and acquires no lock. */
void holds_end(struct link *link, struct client_call *call);
/* True if the result of an earlier try must be ignored: a node responds to a cancelled watch with
 * `ok`, and to a cancelled long poll with the unchanged state. */
bool holds_must_ignore(const struct consens_future *future, uint64_t now_ms);
/* True if the call needs one more try that no node may hold. The failure of a held try is not
 * stored under its idempotency key, so an earlier try whose response was lost could still be
 * applied elsewhere. The response to the extra try is stored, and all other tries then get it. */
bool holds_must_settle(const struct consens_future *future,
                       const struct response *response);
/* Advances the watch's position and delivers the event to its callback. */
void holds_take_event(struct consens_future *future, const struct response *response);
/* Counts a `changes_lost`. True if another node may still have those changes. */
bool holds_may_move(struct client_call *call,
                    const struct response *response,
                    uint32_t node_count);

#endif
