/*
 * connections.h - the machines' frames travel as a server's do (src/net/peers/README.md). Each pair
 * has two TCP connections in each direction. A connection keeps its order, and retransmits across a
 * short outage. After 1.5 s without an acknowledgement it closes, and loses its frames. Further
 * frames are dropped until it has reconnected.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_CONNECTIONS_H
#define CONSENS_TESTS_SIM_CONNECTIONS_H

#include "sim/machines.h"

enum { RECONNECTED_MS = 2700 }; // from the end of an outage until all connections work

enum ways { WAY_OUT = 1, WAY_IN = 2, WAYS_BOTH = WAY_OUT | WAY_IN };

struct outage { // from `begin_us` to `end_us`, for the first `down_us` of each period
    uint64_t begin_us;
    uint64_t end_us;
    uint64_t period_us;
    uint64_t down_us;
    bool is_of_port; // a firewall's: the connections in the other direction still work
    bool spares_heartbeats; // their connection takes another path
};

struct sim_connection {
    bool is_open;
    bool is_blocked;   // no further frame arrives before it closes
    uint64_t until_us; // it closes then, or tries to open; NEVER: it stays open
    uint64_t busy_until_us;
    uint64_t lives[2]; // of the processes at its ends
};

struct direction {
    struct outage outage;
    uint64_t bytes_per_s;                 // of all frames but heartbeats; 0: no limit
    struct sim_connection connections[2]; // by is_urgent
};

struct sim_connections {
    struct machines *machines;
    struct random random;
    struct direction directions[NODES_MAX][NODES_MAX]; // from, to
};

void connections_init(struct sim_connections *connections, struct machines *machines);
/* For machine_hooks.transmit. */
uint64_t connections_transmit(struct sim_connections *connections,
                              uint32_t from,
                              uint32_t to,
                              bool is_urgent,
                              size_t bytes);
/* Before each turn of the machines: closes and opens connections, and tells the replicas. */
void connections_turn(struct sim_connections *connections);

/* Strikes the links between a machine and those in the mask. */
void connections_cut(struct sim_connections *connections,
                     uint32_t index,
                     uint32_t others,
                     enum ways ways,
                     const struct outage *outage);
/* Ends all outages and limits. */
void connections_heal(struct sim_connections *connections);

#endif
