/*
 * cluster_query.c - asks one node after another until a response suffices. `history` and --at need
 * this, because each node keeps its own history, and libconsens does not fail over after a valid
 * response.
 */
#include "cli/remote/cluster_query.h"

#include "client/client.h"
#include "client/discovery.h"
#include "protocol/wire/endpoints.h"

enum { PROBE_MS = 2000 }; // the delay for each node that is down

/* Connects to any node. The others are contacted only if cluster_query_ask() needs them. */
int cluster_query_open(const struct remote *remote, struct cluster_query *out)
{
    *out = (struct cluster_query){};
    int code = target_find(remote->command, &remote->target, &out->target);
    out->client =
        code == CLI_OK ? target_connect(&out->target, TARGET_ANY_NODE) : nullptr;
    return code == CLI_OK && out->client == nullptr ? CLI_USAGE : code;
}

void cluster_query_close(struct cluster_query *query)
{
    consens_client_destroy(&query->client);
    for (uint32_t i = 0; i < CONSENS_ENDPOINTS_MAX; i++) {
        consens_client_destroy(&query->clients[i]);
    }
}

static void add_endpoint(struct endpoints *endpoints, const struct endpoint *endpoint)
{
    if (!endpoints_has(endpoints, endpoint->name) &&
        endpoints->count < CONSENS_ENDPOINTS_MAX) {
        endpoints->items[endpoints->count++] = *endpoint;
    }
}

/*
 * Returns the ID of the node's cluster, or 0. Adds the members' endpoints to `target`, unless it is
 * NULL, so that nodes which the user has not named can be asked too.
 */
static uint64_t probe(consens_client_t *client, struct target *target)
{
    consens_future_t *future =
        remote_send_timed(client, remote_request(OP_ENDPOINTS, nullptr), PROBE_MS);
    const struct consens_answer *answer = consens_future_get(future);
    struct endpoints_report report = {};
    struct endpoints members = {};
    bool is_valid =
        answer->code == CONSENS_OK &&
        endpoints_report_unpack(view_of(answer->value, answer->value_bytes), &report);
    char address
        [HOST_ADDRESS_BYTES]; // where a tunnel is needed, no client port is in reach
    if (is_valid && target != nullptr &&
        !client_copy_transport_address(client, address)) {
        const struct endpoint *given = &target->endpoints.items[0];
        bool is_local = address_is_loopback(&given->address) ||
                        strstr(given->name, "//localhost:") != nullptr;
        discovery_list(&report, &target->credential, is_local, &members);
        for (uint32_t i = 0; i < members.count; i++) {
            add_endpoint(&target->endpoints, &members.items[i]);
        }
    }
    consens_future_destroy(&future);
    return is_valid ? report.cluster : 0;
}

/* Revisions mean nothing in another cluster, so this file and `rollback` compare this number. */
uint64_t cluster_query_identify(consens_client_t *client)
{
    return probe(client, nullptr);
}

uint64_t cluster_query_identify_anew(const struct remote *remote)
{
    consens_client_t *client = nullptr;
    const uint64_t cluster =
        remote_connect(remote, &client) == CLI_OK ? probe(client, nullptr) : 0;
    consens_client_destroy(&client);
    return cluster;
}

/* Asks with a new client, because an earlier one refuses another cluster. */
bool cluster_query_is_replaced(const struct remote *remote, uint64_t cluster)
{
    const uint64_t present = cluster_query_identify_anew(remote);
    return present != 0 && cluster != 0 && present != cluster;
}

/*
 * Returns a client for this endpoint alone, or NULL. Each endpoint is tried once. An advertised
 * address may lead to another cluster, whose revisions mean nothing here.
 */
static consens_client_t *reach(struct cluster_query *query, uint32_t index)
{
    consens_client_t **client = &query->clients[index];
    if ((query->tried_mask >> index & 1u) == 0) {
        query->tried_mask |= 1u << index;
        *client = target_connect(&query->target, 1u << index);
        if (*client != nullptr && cluster_query_identify(*client) != query->cluster) {
            consens_client_destroy(client);
        }
    }
    return *client;
}

bool cluster_query_is_readable(const struct consens_answer *answer)
{
    return answer->code == CONSENS_OK || answer->code == CONSENS_NOT_FOUND;
}

/* Asks the cluster's nodes in turn. The first response that suffices replaces *future. */
consens_client_t *cluster_query_ask(struct cluster_query *query,
                                    const consens_request_t *request,
                                    bool (*suffices)(const struct consens_answer *answer),
                                    consens_future_t **future,
                                    struct endpoint *out_node)
{
    if (!query->has_listed) {
        query->has_listed = true;
        query->cluster =
            probe(query->client, discovery_is_allowed() ? &query->target : nullptr);
    }
    for (uint32_t i = 0; query->cluster != 0 && i < query->target.endpoints.count; i++) {
        if (reach(query, i) == nullptr) {
            continue;
        }
        consens_future_t *other = consens_send(query->clients[i], request);
        const struct consens_answer *answer = consens_future_get(other);
        if (suffices(answer)) {
            consens_future_destroy(future);
            *future = other;
            *out_node = query->target.endpoints.items[i];
            return query->clients[i];
        }
        if (answer->is_retryable) { // it would delay each further question
            consens_client_destroy(&query->clients[i]);
        }
        consens_future_destroy(&other);
    }
    return nullptr;
}
