/*
 * cluster.h - the local cluster of --local: consens nodes on free loopback ports. Their data is
 * in a temporary directory, which cluster_stop() deletes.
 *
 * Thread: main.
 */
#ifndef CONSENS_LOADTEST_CLUSTER_CLUSTER_H
#define CONSENS_LOADTEST_CLUSTER_CLUSTER_H

#include "loadtest/cluster/relay.h"
#include "loadtest/plan.h"

#include <sys/types.h>

enum { CLUSTER_ERROR_BYTES = 240, CLUSTER_PATH_BYTES = 200 };

struct cluster_node {
    pid_t pid; // 0: not running
    uint16_t http;
    uint16_t peer;
    uint16_t client;
    char failure[CLUSTER_ERROR_BYTES]; // why it exited, hung or did not start; or ""
};

struct cluster {
    char directory[CLUSTER_PATH_BYTES];
    const char *program;
    struct cluster_node nodes[PLAN_NODES_MAX];
    uint32_t count;
    int reserved[3 * PLAN_NODES_MAX]; // sockets that hold the nodes' ports
    uint32_t reserved_count;
    SSL_CTX *tls;        // the plan's; NULL: the nodes have no secret
    struct relay *relay; // NULL: no partitions are planned
    char error[CLUSTER_ERROR_BYTES];
};

/*
 * Starts the local nodes, waits until they are ready, and makes them the plan's endpoints. On
 * failure it returns false and sets `error`. Call cluster_stop() in both cases.
 */
bool cluster_start(struct cluster *cluster, struct plan *plan);
void cluster_stop(struct cluster *cluster);

/* Sets the `failure` of nodes that have exited by themselves. Returns false if it finds one. */
bool cluster_check_nodes(struct cluster *cluster);
/*
 * Waits for the nodes after the last fault, and sets the `failure` of any that is not ready. A
 * hung node would otherwise go unnoticed, because failed requests are expected under faults.
 */
void cluster_await_recovery(struct cluster *cluster);

void cluster_kill(struct cluster *cluster, uint32_t node);
bool cluster_restart(struct cluster *cluster, uint32_t node);
void cluster_pause(const struct cluster *cluster, uint32_t node, bool is_paused);
void cluster_isolate(struct cluster *cluster, uint32_t node, bool is_partitioned);

#endif
