/*
 * cluster_query.h - repeats a read on each node of a cluster, for facts that only some nodes have.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_REMOTE_CLUSTER_QUERY_H
#define CONSENS_CLI_REMOTE_CLUSTER_QUERY_H

#include "cli/remote/remote.h"

struct cluster_query {
    struct target target;     // gets the members' endpoints when they are first needed
    consens_client_t *client; // for any node
    bool has_listed;
    uint64_t cluster;
    uint32_t tried_mask;                              // of the endpoints
    consens_client_t *clients[CONSENS_ENDPOINTS_MAX]; // NULL: not tried, or of no use
};

/* A number that identifies the client's cluster; 0: no node has told it. */
uint64_t cluster_query_identify(consens_client_t *client);
/* The same with a connection of its own. */
uint64_t cluster_query_identify_anew(const struct remote *remote);
/* True if another cluster than this one responds now. */
bool cluster_query_is_replaced(const struct remote *remote, uint64_t cluster);

/* Returns an exit code. Call cluster_query_close() in any case. */
int cluster_query_open(const struct remote *remote, struct cluster_query *out);
void cluster_query_close(struct cluster_query *query);

/* True if the node has the state that was asked for, even if the key is missing in it. */
bool cluster_query_is_readable(const struct consens_answer *answer);

/*
 * Replaces *future by the first response that suffices, and sets `out_node` to the endpoint of its
 * node. Returns a client for that node, valid until the next call. NULL: no node that responds has
 * one, and both are unchanged.
 */
consens_client_t *cluster_query_ask(struct cluster_query *query,
                                    const consens_request_t *request,
                                    bool (*suffices)(const struct consens_answer *answer),
                                    consens_future_t **future,
                                    struct endpoint *out_node);

#endif
