/*
 * unavailability.h - can this node serve, and why not. Each caller names the obstacles that concern
 * it, and a table gives the status and the text of the most important one that is present.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_MEMBERS_UNAVAILABILITY_H
#define CONSENS_ENGINE_SERVICE_MEMBERS_UNAVAILABILITY_H

#include "engine/service/service.h"

enum { OBSTACLE_STALE_MS = 5000 };

enum obstacle {
    OBSTACLE_STOPPING = 1 << 0,
    OBSTACLE_NO_QUORUM = 1 << 1, // for longer than a peer may pause
    OBSTACLE_LEARNER = 1 << 2,
    OBSTACLE_FORMING = 1 << 3,
    OBSTACLE_QUORUM_SILENT = 1 << 4, // however briefly
    OBSTACLE_NO_STATE = 1 << 5,      // its snapshot is lost (S7)
    OBSTACLE_RECEIVING = 1 << 6,     // a peer's snapshot
    OBSTACLE_REPLAYING = 1 << 7,
    OBSTACLE_LOST_SLOTS = 1 << 8,
    OBSTACLE_RECOVERING = 1 << 9,
    OBSTACLE_RESTORED = 1 << 10, // the state lacks its new revision (C10)
    OBSTACLE_ISOLATED = 1 << 11, // it hears neither a leader nor a quorum
    OBSTACLE_NO_LEADER = 1 << 12,
    OBSTACLE_UNHAPPY = 1 << 13, // with its leader
    OBSTACLE_STALE = 1 << 14,   // it lags by more than OBSTACLE_STALE_MS
    OBSTACLE_STALLED = 1 << 15,
    OBSTACLE_NO_VOTE = 1 << 16, // the leader is to promote it
    OBSTACLE_CATCHING_UP = 1 << 17,
    OBSTACLE_CUT_OFF = 1 << 18, // from a leader that serves the other nodes (H4, H8)
    OBSTACLE_FULL_DISK = 1 << 19,
    OBSTACLE_STUCK_DISK = 1 << 20,

    // Its own disk keeps it from following the leader (H8).
    UNAVAILABILITY_DISK = OBSTACLE_FULL_DISK | OBSTACLE_STUCK_DISK,
    // These are found only on a node with a leader and no other obstacle.
    UNAVAILABILITY_DELAYS = OBSTACLE_STALLED | OBSTACLE_NO_VOTE | OBSTACLE_CATCHING_UP,
    // Waiting for the other nodes makes no sense.
    UNAVAILABILITY_HOPELESS = OBSTACLE_STOPPING | OBSTACLE_NO_QUORUM | OBSTACLE_CUT_OFF,
    UNAVAILABILITY_STARTING = OBSTACLE_FORMING | OBSTACLE_RECOVERING,
    // These explain why a request has reached its deadline.
    UNAVAILABILITY_LATE = UNAVAILABILITY_STARTING | OBSTACLE_RECEIVING |
                          OBSTACLE_ISOLATED | OBSTACLE_NO_LEADER,
    UNAVAILABILITY_OLD_STATE =
        OBSTACLE_NO_STATE | OBSTACLE_RECEIVING | OBSTACLE_REPLAYING,
    // A write or a linearizable read would not be served now (H1).
    UNAVAILABILITY_UNREADY = UNAVAILABILITY_HOPELESS | UNAVAILABILITY_STARTING |
                             UNAVAILABILITY_DELAYS | UNAVAILABILITY_DISK |
                             OBSTACLE_LEARNER | OBSTACLE_RECEIVING | OBSTACLE_REPLAYING |
                             OBSTACLE_LOST_SLOTS | OBSTACLE_NO_LEADER | OBSTACLE_UNHAPPY,
};

/* The obstacles of `among` that are present. */
uint32_t unavailability_find(const struct replica *replica, uint32_t among);
/* Those for which the request is refused at once. */
uint32_t unavailability_of_request(const struct replica *replica,
                                   const struct request *request);

/* CS_OK if there are none. errors_set_status() has the message for a client. */
enum cs_status unavailability_status(uint32_t obstacles);
/* Why this node is not ready, as a text for operators that follows its name; "" if it is. */
const char *unavailability_describe(const struct replica *replica);

#endif
