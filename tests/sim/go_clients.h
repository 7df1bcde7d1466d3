/*
 * go_clients.h - lease holders, watchers and writers that act as etcd's Go client does, and the
 * judge from their seat. A holder or watcher knows all nodes. It stays on one stream until that
 * ends, and then takes the next node. The nodes' real service decides when; of the gRPC front only
 * the mapping between streams and requests is repeated here (src/etcd/api/lease.c and watch.c).
 *
 * The caller keeps a well-connected majority with sound disks. Then only a client that waits for a
 * frozen or switched-off machine may suffer: it has no way to notice that.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_GO_CLIENTS_H
#define CONSENS_TESTS_SIM_GO_CLIENTS_H

#include "sim/machines.h"

enum {
    GO_HOLDERS_MAX = 15,
    GO_WATCHERS_MAX = 2 * NODES_MAX,
    GO_PENDING_MAX = 32, // requests of one stream: two a second, each for at most 7 s
    GO_PUTS_MAX = 4096,
};

struct go_stream {
    uint32_t node;
    uint64_t life; // of the node's process; 0: the stream is closed
    bool has_ended;
    uint64_t opens_us;    // while it is closed
    uint64_t stranded_us; // when it last waited for a machine that did not run
    uint64_t
        tickets[GO_PENDING_MAX]; // in the order of the requests; 0: it has its response
    uint32_t ticket_count;
};

struct go_holder {
    struct go_stream stream;
    uint64_t lease;
    bool is_granted;
    uint64_t renewed_us; // the last response
    uint64_t sends_us;   // the next turn of the loop that sends renewals
};

struct go_watcher {
    struct go_stream stream;
    bool needs_leader;
    uint64_t revision; // it has all events up to this one
};

struct go_put {
    uint64_t revision; // as a watcher or the response has shown it; 0: none
    bool is_refused;
};

struct go_clients {
    struct machines *machines;
    const char *fault;    // for messages
    uint32_t silent;      // mask: machines that are frozen or switched off
    uint64_t settled_us;  // from then on no put may time out; NEVER: faults go on
    uint64_t event_us;    // for an event to reach a watcher that demands a leader
    bool has_sound_links; // then no put or get may time out
    uint64_t ticket_count;
    struct go_holder holders[GO_HOLDERS_MAX];
    uint32_t holder_count;
    struct go_watcher watchers[GO_WATCHERS_MAX];
    uint32_t watcher_count;
    struct go_put puts[GO_PUTS_MAX];
    uint32_t put_count;
    uint64_t revision;                    // the highest of any node
    uint64_t applied_us[GO_PUTS_MAX + 2]; // by revision: when the first node had it
};

/* Once all nodes serve etcd's API. The clients begin on the nodes in turn. */
void go_clients_init(struct go_clients *clients,
                     struct machines *machines,
                     uint32_t holder_count,
                     struct random *random);
/* After each turn of the machines. */
void go_clients_turn(struct go_clients *clients);
/* For machine_hooks.answer. */
void go_clients_take(struct go_clients *clients, const struct response *response);
/* Writes the watched key, if that node runs. Values have 8 to 4,000 bytes. */
void go_clients_put(struct go_clients *clients, uint32_t node, size_t value_bytes);
/* A linearizable read of that key. */
void go_clients_get(struct go_clients *clients, uint32_t node);
/* True if each lease was renewed since then, and each watcher has all events. */
bool go_clients_are_served(const struct go_clients *clients, uint64_t since_us);

#endif
