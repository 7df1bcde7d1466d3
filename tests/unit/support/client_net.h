/*
 * client_net.h - a simulated cluster as one client sees it: real replicas (nodes.h), a connection
 * to each that carries the bytes of the client protocol, and faults. All follows from a seed.
 *
 * Thread: the test's.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_CLIENT_NET_H
#define CONSENS_TESTS_UNIT_SUPPORT_CLIENT_NET_H

#include "unit/support/nodes.h"

#include <bsd/sys/queue.h>

enum { NET_STEP_MS = 10, NET_TRIES_MAX = 8192 };

enum net_fault {
    NET_HEALTHY,
    NET_HUNG,        // its process is stopped, and its connections stay open
    NET_CUT_OFF,     // from the other nodes
    NET_UNREACHABLE, // from the client, whose packets wait
    NET_DOWN,        // it does nothing, and connections are closed and refused
    NET_FAULTS,
};

enum net_state { NET_CLOSED, NET_CONNECTING, NET_OPEN, NET_BROKEN };

struct net_message {
    STAILQ_ENTRY(net_message) links;
    struct cs_buffer bytes;
};

STAILQ_HEAD(net_queue, net_message);

struct net_node {
    enum net_fault fault;
    uint64_t fault_ms;       // when it began
    struct replica *replica; // also while it is stopped
    enum net_state state;    // of the client's connection
    uint32_t connection;     // counts them
    struct net_queue requests;
    struct net_queue answers;
};

struct net_try { // a request that a replica has got; its index is the ticket
    uint32_t seat;
    uint32_t connection; // 0: it is not the client's
    uint64_t id;
    uint32_t operation;
    bool is_held;            // a watch or a wait that has not been answered
    uint32_t batch_first;    // the tries of its batch
    uint32_t batch_count;    // 0: it came alone
    struct cs_buffer answer; // kept until its batch is complete
};

struct client_net {
    uint64_t seed;
    struct nodes *nodes;
    struct net_node node[NODES_MAX];
    struct net_try tries[NET_TRIES_MAX];
    uint32_t try_count;
    uint32_t merged_count; // tries that came in a batch
};

/* `count` nodes that have a leader. */
struct client_net *net_new(uint32_t count, uint64_t seed);
void net_destroy(struct client_net **net);
/* Lets NET_STEP_MS pass. */
void net_step(struct client_net *net);
void net_set_fault(struct client_net *net, uint32_t seat, enum net_fault fault);
/* Another client creates the key unless it exists. Its answer is dropped. */
void net_create(struct client_net *net,
                uint32_t seat,
                const char *key,
                const char *value);
/* The state of the node that has applied most. */
const struct kv *net_state(const struct client_net *net);

/* The client's end of a connection. */
void net_connect(struct client_net *net, uint32_t seat);
void net_close(struct client_net *net, uint32_t seat);
void net_send(struct client_net *net, uint32_t seat, struct cs_view bytes);
bool net_has_answer(const struct client_net *net, uint32_t seat);
/* The caller frees the bytes. */
struct cs_buffer net_take_answer(struct client_net *net, uint32_t seat);

#endif
