/*
 * eviction.c - chooses the connection to close in a shortage of memory or open files. The client
 * that holds most should lose, even if it spreads its load over many connections.
 */
#include "etcd/grpc/eviction.h"

#include "base/check.h"

enum {
    REPLACEABLE_MS = 1000, // a connection that has been idle for less is not replaced
    NEIGHBOR_BYTES = 64,   // decides between strangers of about the same size
};

/* The number of connections from this client's address. */
static uint64_t count_neighbors(const struct grpc_client *client)
{
    return share_weight(&client->h2->share) / SHARE_LEVELS;
}

/* The weight when requests and unsent responses exceed the budget. */
uint64_t eviction_weigh_transfers(const struct grpc_client *client)
{
    return client->session.memory_bytes;
}

/* The weight when connections without an accepted credential exceed their own limit. */
uint64_t eviction_weigh_stranger(const struct grpc_client *client)
{
    return client->session.is_trusted
               ? 0
               : client->session.memory_bytes + NEIGHBOR_BYTES * count_neighbors(client);
}

/* The weight when the data needs the memory of connections and their open streams. */
uint64_t eviction_weigh_standing(const struct grpc_client *client)
{
    return client->session.standing_bytes + SESSION_BYTES * count_neighbors(client);
}

/* Of equal connections it takes the oldest, but by standing memory the newest. */
struct grpc_client *eviction_find_largest(const struct client_list *clients,
                                          victim_weight *weigh)
{
    struct grpc_client *largest = TAILQ_FIRST(clients);
    struct grpc_client *client = nullptr;
    uint64_t lead = weigh == eviction_weigh_standing ? 1 : 0;
    CHECK(largest != nullptr);
    TAILQ_FOREACH(client, clients, links)
    {
        largest = weigh(client) + lead > weigh(largest) ? client : largest;
    }
    return largest;
}

/*
 * Finds a connection that can yield to a new one and costs no known client a call: a stranger's, or
 * else an idle one. It prefers the address with the most connections, then the oldest. NULL: none.
 */
struct grpc_client *eviction_find_replaceable(const struct client_list *clients,
                                              uint64_t now_ms)
{
    struct grpc_client *victim = nullptr;
    struct grpc_client *client = nullptr;
    uint64_t most = 0;
    TAILQ_FOREACH(client, clients, links)
    {
        const struct grpc_session *session = &client->session;
        if (session->is_trusted &&
            (!TAILQ_EMPTY(&session->streams) || client->unsent.bytes > 0 ||
             now_ms - session->active_ms < REPLACEABLE_MS)) {
            continue;
        }
        uint64_t weight =
            count_neighbors(client) + (session->is_trusted ? 0 : UINT32_MAX);
        if (victim == nullptr || weight > most ||
            (weight == most && session->is_trusted &&
             session->active_ms < victim->session.active_ms)) {
            victim = client;
            most = weight;
        }
    }
    return victim;
}
