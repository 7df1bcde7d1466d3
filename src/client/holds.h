/*
 * holds.h - tries that a node holds until they can be done (wait_ms), and watches.
 *
 * A silent node may just have nothing to say. So it is asked now and then whether it is ready. If
 * it does not say so within the time-out of the request, another node gets that. This finds nodes
 * that hang, and those that have lost their quorum.
 *
 * Thread: the client's I/O thread.
 */
#ifndef CONSENS_CLIENT_HOLDS_H
#define CONSENS_CLIENT_HOLDS_H

#include "client/agent.h"

/* Until when a node may hold the new call. 0: not at all. */
uint64_t holds_end_of(const struct consens_future *future);
/* True if a node holds the call and has not been ready for too long. */
bool holds_is_overdue(const struct agent *agent,
                      const struct consens_future *future,
                      uint64_t now_ms);
/* If a node holds the call: probes that node when it is time, and plans the next scan. */
void holds_probe(struct agent *agent,
                 const struct consens_future *future,
                 uint64_t now_ms);
/* Notes what any answer says about the health of its node. */
void holds_note_answer(struct agent *agent,
                       uint32_t link,
                       const struct client_reply *reply,
                       uint64_t now_ms);
/* The last try is no longer needed: if a node holds it, it must not be done, nor take a lock. */
void holds_end(struct agent *agent, struct call *call);
/* True if the result of an earlier try does not count: a node answers a cancelled watch with `ok`,
 * and a cancelled read with the state that it was waiting to see changed. */
bool holds_is_void(const struct consens_future *future, uint64_t now_ms);

#endif
