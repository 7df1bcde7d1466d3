/*
 * founders.h - repeats one order of `consens bootstrap` at each node, uploads its backup, and keeps
 * the nodes' latest reports. Each node has a request of its own, so a slow one delays no other.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ADMIN_FOUNDERS_H
#define CONSENS_CLI_ADMIN_FOUNDERS_H

#include "cli/remote/remote.h"
#include "config/settings.h"
#include "protocol/wire/bootstrap.h"

struct founder {
    consens_client_t *client;
    consens_future_t *future; // NULL: no request is under way
    uint64_t next_ms;
    struct bootstrap_report report; // without a name: the node has never responded
    struct error failure;           // of the last request; "": it brought the report
};

struct founders {
    struct target target;
    struct founder nodes[CONSENS_ENDPOINTS_MAX]; // one for each endpoint
    struct bootstrap_order order;
    bool is_taken;        // the first founder has taken it
    int backup;           // a descriptor; only for a restore
    uint64_t progress_ms; // when a node last reported that it had come further
};

#define FOUNDERS_FOREACH(node, founders)                                                 \
    for (struct founder * (node) = (founders)->nodes;                                    \
         (node) < (founders)->nodes + (founders)->target.endpoints.count; (node)++)

static inline bool founder_is_known(const struct founder *node)
{
    return node->report.name[0] != '\0';
}

static inline bool founder_responds(const struct founder *node)
{
    return founder_is_known(node) && node->failure.text[0] == '\0';
}

/*
 * Takes the responses that have arrived, and sends the requests that are due, without waiting. Once
 * all endpoints have responded, it adds the other nodes that they list. Returns CLI_OK, or the exit
 * code of a printed error.
 */
int founders_exchange(struct founders *founders, uint64_t now_ms);
/*
 * Ends the questions. An order to found or restore goes to the first founder, and to the others
 * once that one has taken it, so that two commands cannot block each other.
 */
void founders_give_order(struct founders *founders);
/* NULL: no node of that name has responded. */
struct founder *founders_find(struct founders *founders, const char *name);
void founders_close(struct founders *founders);

/*
 * For a stopped node with these settings: false if its cluster may have a quorum. Either a node
 * reports that, or a member dials this node, and none reports. It takes 300 ms, or up to 5 s if one
 * dials.
 */
bool founders_check_no_quorum(const struct target_options *options,
                              const struct settings *settings,
                              const char *cluster,
                              struct error *out_error);

#endif
