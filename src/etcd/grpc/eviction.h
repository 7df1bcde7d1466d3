/*
 * eviction.h - the connections of grpc.c, and which of them it closes in a shortage (B5).
 *
 * Thread: gRPC, while the others pause.
 */
#ifndef CONSENS_ETCD_GRPC_EVICTION_H
#define CONSENS_ETCD_GRPC_EVICTION_H

#include "etcd/grpc/state.h"
#include "net/http/h2_connection.h"

struct grpc_client {
    struct grpc_session session;       // must come first
    TAILQ_ENTRY(grpc_client) links;    // among all
    TAILQ_ENTRY(grpc_client) siblings; // on its thread
    struct h2_connection *h2;
    uint32_t events;         // that are polled
    struct cs_buffer unsent; // frames that the socket has not taken
    uint64_t closing_ms;     // since when its output has ended; 0: it has not
};

TAILQ_HEAD(client_list, grpc_client);

typedef uint64_t victim_weight(const struct grpc_client *client);
/* The last two also count the other connections of its address. */
victim_weight eviction_weigh_transfers, eviction_weigh_stranger, eviction_weigh_standing;

/* The list must not be empty. Of equal ones: the oldest, but by standing memory the newest. */
struct grpc_client *eviction_find_largest(const struct client_list *clients,
                                          victim_weight *weigh);
/* A stranger, or else an idle one: of the largest address, and then the oldest. NULL: none. */
struct grpc_client *eviction_find_replaceable(const struct client_list *clients,
                                              uint64_t now_ms);

#endif
