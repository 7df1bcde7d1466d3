/*
 * discovery.h - learns the client ports of the cluster's present members, so that a client outlives
 * the endpoints that it was given.
 *
 * The client polls its preferred node with `endpoints`. A learned address is only a hint: from the
 * client's machine it may lead nowhere, or to another cluster. So its link carries no call until
 * the node there has reported the same cluster, on the same connection.
 *
 * The same holds for the client port that a URL has led to, even while discovery is off.
 *
 * Thread: the client's I/O thread.
 */
#ifndef CONSENS_CLIENT_DISCOVERY_H
#define CONSENS_CLIENT_DISCOVERY_H

#include "client/links.h"
#include "protocol/api/response.h"
#include "protocol/wire/endpoints.h"

enum { DISCOVERY_ID = 2 }; // of its requests; smaller than the id of any call

static inline bool discovery_has_sent(uint64_t id)
{
    return id == DISCOVERY_ID || id == IDENTITY_ID;
}

struct discovery { // begins as all zeros, which is off
    bool is_on;
    bool is_busy;        // a call was sent since the last poll
    uint64_t polled_ms;  // the last poll, or the start
    uint64_t revisit_ms; // when the given endpoints are tried again
    uint64_t cluster;    // of the learned addresses; 0: none
    uint64_t generation;
};

/* Turning it off forgets the learned addresses. A call in flight there still completes. */
void discovery_switch(struct discovery *discovery,
                      struct links *links,
                      bool is_on,
                      uint64_t now_ms);
/* Sends the requests that are due. Call it in every turn, after the calls were scanned. */
void discovery_run(struct discovery *discovery, struct links *links, uint64_t now_ms);
/* When discovery_run() is due if no message or connection event arrives. */
uint64_t discovery_next_ms(const struct discovery *discovery);
/* Handles a response with DISCOVERY_ID or IDENTITY_ID. True: waiting calls may have a new link. */
bool discovery_receive(struct discovery *discovery,
                       struct links *links,
                       uint32_t index,
                       const struct response *response);

/* False if CONSENS_DISCOVERY turns it off. Any thread may call this and the next function. */
bool discovery_is_allowed(void);
/* Fills an empty list with the members' endpoints. `is_local`: the report came over loopback. */
void discovery_list(const struct endpoints_report *report,
                    const struct client_credential *credential,
                    bool is_local,
                    struct endpoints *out);

#endif
