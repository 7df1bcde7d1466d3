/*
 * survey.h - compares the clusters of the given endpoints, so that two clients with the same list
 * never take the same lock in different clusters (X8).
 *
 * A survey runs before the first call, and again when a given link names another cluster. It skips
 * the endpoints that a node lists as members of its own cluster, so a list of advertised addresses
 * needs no further connection. A node that is down, or has no cluster yet, does not count, unless
 * the client has worked with its cluster.
 *
 * Only responses during the survey count, because a cluster may have replaced the other. A member
 * that is left over from before a restore yields to the restored cluster, unless it has a quorum.
 *
 * Thread: the client's I/O thread.
 */
#ifndef CONSENS_CLIENT_SURVEY_H
#define CONSENS_CLIENT_SURVEY_H

#include "client/links.h"

struct link_survey {          // begins as all zeros
    uint64_t cluster;         // calls may use it without a survey; 0: none
    uint64_t used_cluster;    // of the last survey without a conflict; 0: none
    uint32_t used_index;      // the link that stood for it
    uint64_t started_ms;      // of the running survey; 0: none runs
    uint64_t failures_before; // the links' failure_count at that time
    uint64_t conflict_until_ms;
    struct error conflict; // names both clusters
};

enum survey_verdict {
    SURVEY_SEND,
    SURVEY_WAIT,     // until *again_ms, or a response or a connection event
    SURVEY_CONFLICT, // `conflict` is set
};

/* Decides whether a call may use the link that links_choose() has found. May lower *again_ms. */
enum survey_verdict survey_check(struct link_survey *survey,
                                 struct links *links,
                                 uint32_t index,
                                 uint64_t failover_ms,
                                 uint64_t now_ms,
                                 uint64_t *again_ms);
/* Call it when a link's node has responded to `endpoints`, after discovery_receive(). */
void survey_note_response(struct link_survey *survey,
                          struct links *links,
                          uint32_t index,
                          uint64_t now_ms);
/* Asks the nodes that have connected too late for their survey. Call it in every turn. */
void survey_ask_late(struct links *links, uint64_t now_ms);

#endif
