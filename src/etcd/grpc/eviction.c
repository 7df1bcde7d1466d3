/*
 * eviction.c - limits/resources.h names the callers that must yield. It does not count requests
 * and unsent responses, so for those the thread that holds most closes its largest connection.
 */
#include "etcd/grpc/eviction.h"

#include "base/clock.h"
#include "base/limits/descriptors.h"
#include "base/log.h"
#include "etcd/grpc/node_quotas.h"
#include "etcd/grpc/response.h"
#include "etcd/grpc/session.h"

enum {
    REPLACEABLE_MS = 1000, // a connection that has been idle for less is not replaced
    NEIGHBOR_BYTES = 64,   // decides between strangers of about the same size
    STRANGERS_SHARE = 4,   // of the open files
    STRANGERS_MIN = 16,
};

static void log_closing(struct loop *loop, const char *address, const char *meaning)
{
    if (limit_may_log(&loop->all->logged_ms)) {
        log_line(LOG_LEVEL_WARN, "event=grpc_connection_closed address=%s meaning=\"%s\"",
                 address, meaning);
    }
}

static void dismiss(struct loop *loop, struct grpc_client *client, const char *reason)
{
    log_closing(loop, client->h2->address, reason);
    loop_dismiss(client, reason);
}

/* ---- new connections ---- */

// The resource for which a new connection must replace another; RESOURCES: none.
static enum resource find_shortage(const struct grpc *grpc,
                                   const struct h2_connection *h2)
{
    uint64_t strangers_bytes = grpc->quotas.sums[SUM_STRANGERS];
    const struct limit_claim file = {RESOURCE_CONNECTIONS, .held = &h2->share,
                                     .used = grpc->setup.progress->grpc_connections,
                                     .use = DESCRIPTORS_GRPC};
    if (!limit_allows(&file) ||
        strangers_bytes / SESSION_BYTES >=
            STRANGERS_MIN + descriptors_pool() / STRANGERS_SHARE) {
        return RESOURCE_CONNECTIONS;
    }
    size_t bytes = state_session_bytes(h2->tls != nullptr);
    if (memory_room(MEMORY_CONNECTIONS) < strangers_bytes + bytes ||
        !limit_allows(&(struct limit_claim){RESOURCE_CONNECTION_MEMORY, .held = file.held,
                                            .amount = bytes})) {
        return RESOURCE_CONNECTION_MEMORY;
    }
    return RESOURCES;
}

static bool is_idle(const struct grpc_client *client, uint64_t now_ms)
{
    return TAILQ_EMPTY(&client->session.streams) && client->unsent.bytes == 0 &&
           now_ms - client->session.active_ms >= REPLACEABLE_MS;
}

// Finds a connection whose end costs no known client a call: a stranger's, or else an idle one.
// Those of the largest address go first, and then the oldest. NULL: there is none.
static struct grpc_client *find_replaceable(const struct loop *loop)
{
    const uint64_t now_ms = clock_now_ms();
    struct grpc_client *victim = nullptr;
    struct grpc_client *client = nullptr;
    int highest = -1;
    TAILQ_FOREACH(client, &loop->clients, siblings)
    {
        const struct grpc_session *session = &client->session;
        if (session->is_trusted && !is_idle(client, now_ms)) {
            continue;
        }
        const int rank = 2 * !session->is_trusted + limit_is_largest(&client->h2->share);
        if (rank > highest || (rank == highest && session->is_trusted &&
                               session->active_ms < victim->session.active_ms)) {
            victim = client;
            highest = rank;
        }
    }
    return victim;
}

static bool
make_room(struct loop *loop, const struct h2_connection *h2, enum resource shortage)
{
    // Another thread's stranger goes before an idle connection of this one. A search visits all
    // connections, and refused clients come again and again.
    const struct node_quotas *quotas = &loop->all->quotas;
    if (loop->thread_state.strangers_bytes == 0 &&
        ((quotas->sums[SUM_STRANGERS] > 0 && h2->pass_count + 1 < quotas->thread_count) ||
         clock_now_ms() < loop->search_ms)) {
        return false;
    }
    struct grpc_client *victim = find_replaceable(loop);
    // An address does not displace one that holds far less.
    if (victim != nullptr &&
        (!victim->session.is_trusted ||
         2 * share_weight(&victim->h2->share) >= share_weight(&h2->share))) {
        dismiss(loop, victim, limit_count_refusal(shortage));
        return true;
    }
    loop->search_ms = clock_now_ms() + SESSION_TICK_MS;
    return false;
}

void eviction_admit_taken(struct loop *loop)
{
    while (!STAILQ_EMPTY(&loop->taken)) {
        struct h2_connection *h2 = STAILQ_FIRST(&loop->taken);
        STAILQ_REMOVE_HEAD(&loop->taken, links);
        node_quotas_publish(&loop->thread_state);
        const enum resource shortage = find_shortage(loop->all, h2);
        if (loop->phase != SERVING) {
            loop_drop(loop, h2);
        } else if (shortage == RESOURCES || make_room(loop, h2, shortage)) {
            loop_adopt(loop, h2);
        } else if (!loop_pass_on(loop, h2)) {
            log_closing(loop, h2->address, limit_count_refusal(shortage));
            loop_drop(loop, h2);
        }
    }
}

/* ---- memory ---- */

// If a few streams carry many watches, the engine ends some of those, and the connection stays.
static bool must_shed(const struct grpc_client *client)
{
    enum { OWN_PART = 8 };
    const struct stream *stream = TAILQ_FIRST(&client->session.streams);
    while (stream != nullptr && !limit_must_shed(&stream->share)) {
        stream = TAILQ_NEXT(stream, siblings);
    }
    return (stream != nullptr && OWN_PART * client->session.open_ended_bytes >=
                                     share_holdings(&stream->share).connection) ||
           limit_must_shed(&client->h2->share);
}

// The newest connections go first.
static void maybe_shed(struct loop *loop)
{
    if (!memory_must_shed() || loop->thread_state.now_ms < loop->shed_ms) {
        return;
    }
    struct grpc_client *client = nullptr;
    struct grpc_client *next = nullptr;
    TAILQ_FOREACH_REVERSE_SAFE(client, &loop->clients, client_list, siblings, next)
    {
        if (must_shed(client)) {
            (void)limit_count_refusal(RESOURCE_CONNECTION_MEMORY);
            dismiss(
                loop, client,
                "the data needs the memory of connections, and this client holds most");
        }
    }
    loop->shed_ms = clock_now_ms() + LIMIT_SHED_MS;
}

static bool holds_most(const struct loop *loop, enum sum sum)
{
    const uint64_t own_bytes = loop->thread_state.published[sum];
    bool is_most = own_bytes > 0;
    for (uint32_t i = 0; i < loop->all->quotas.thread_count; i++) {
        is_most = is_most && loop->all->loops[i].thread_state.published[sum] <= own_bytes;
    }
    return is_most;
}

static uint64_t weigh(const struct grpc_client *client, enum sum sum)
{
    const struct grpc_session *session = &client->session;
    return sum == SUM_MEMORY ? session->memory_bytes
           : session->is_trusted
               ? 0
               : session->memory_bytes +
                     NEIGHBOR_BYTES * share_holdings(&client->h2->share).address;
}

// Of equal connections it takes the oldest.
static struct grpc_client *find_largest(const struct loop *loop, enum sum sum)
{
    struct grpc_client *largest = TAILQ_FIRST(&loop->clients);
    struct grpc_client *client = nullptr;
    TAILQ_FOREACH(client, &loop->clients, siblings)
    {
        largest = weigh(client, sum) > weigh(largest, sum) ? client : largest;
    }
    return largest;
}

// The sum that is above its limit; SUMS: none. For the budget, gRPC must also be above its share,
// and watches and connections are shed first.
static enum sum find_excess(const struct node_quotas *quotas)
{
    if (quotas->sums[SUM_STRANGERS] > memory_scale(LIMIT_GRPC_STRANGERS_BYTES)) {
        return SUM_STRANGERS;
    }
    return quotas->sums[SUM_MEMORY] > state_share_bytes() && memory_excess() > 0 &&
                   !memory_must_shed()
               ? SUM_MEMORY
               : SUMS;
}

bool eviction_limit_memory(struct loop *loop)
{
    maybe_shed(loop);
    enum sum sum = SUMS;
    while ((sum = find_excess(&loop->all->quotas)) != SUMS && holds_most(loop, sum)) {
        struct grpc_client *largest = find_largest(loop, sum);
        if (sum == SUM_MEMORY &&
            response_shed_reads(&largest->session, memory_excess() + 1)) {
            node_quotas_publish(&loop->thread_state);
            continue;
        }
        log_closing(loop, largest->h2->address,
                    sum == SUM_MEMORY
                        ? "gRPC clients use too much memory, and this one uses the most"
                        : "connections without a credential use too much memory");
        (void)limit_count_refusal(RESOURCE_TRANSFERS);
        loop_close(largest);
    }
    return sum == SUMS;
}
