/*
 * peer_discovery.h - gives the transport what it needs to find a peer (G9): who is missed, who has
 * called or replied, and what the URL of --join lists. A background task asks the URL.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_RUN_PEER_DISCOVERY_H
#define CONSENS_NODE_RUN_PEER_DISCOVERY_H

#include "base/bytes.h"
#include "base/shared.h"
#include "base/task.h"

struct engine;

struct peer_discovery { // all zero at first
    struct task *task;
    bool is_asking;
    uint32_t missed;    // mask of peers
    uint64_t missed_ms; // when the last one was added
    uint64_t ask_at_ms;
    bool is_foreign_logged;
};

void peer_discovery_fini(struct peer_discovery *discovery);

/* Pass the frame of peers_receive() or peers_receive_reply() to the replica, if the realm fits. */
void peer_discovery_take_call(struct engine *engine,
                              struct cs_view frame,
                              struct shared *attachment,
                              uint64_t now_ms);
void peer_discovery_take_reply(struct engine *engine,
                               struct cs_view frame,
                               uint64_t now_ms);

/* Call it after each peers_reconnect(). */
void peer_discovery_tick(struct engine *engine, uint64_t now_ms);

#endif
