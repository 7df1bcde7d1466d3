/*
 * health.c - gRPC's health service, grpc.health.v1. The service "" and each service that the node
 * offers have the health of the whole node.
 */
#include "base/clock.h"
#include "etcd/api/handlers.h"

enum {
    POLL_MS = 250, // all Watch streams together ask the engine so often
    // Clients fail their calls while no node serves. An election should only delay them.
    PATIENCE_MS = 1000,
};

static Pb__HealthResponse reply_of(bool is_ready)
{
    Pb__HealthResponse reply = PB__HEALTH_RESPONSE__INIT;
    reply.status = is_ready ? PB__HEALTH_RESPONSE__STATUS__SERVING
                            : PB__HEALTH_RESPONSE__STATUS__NOT_SERVING;
    return reply;
}

static void ask_ready(struct etcd_call *call, call_callback *callback)
{
    struct request request = {.command.op.number = OP_READY};
    (void)call_ask(call, &request, callback, nullptr);
}

static bool names_unknown_service(const ProtobufCMessage *message)
{
    const struct cs_view name =
        message_view(((const Pb__HealthRequest *)message)->service);
    for (size_t i = 0; i < ETCD_METHOD_COUNT; i++) {
        const char *service = ETCD_METHODS[i].grpc_path + 1;
        if (view_compare(name, view_of(service, strcspn(service, "/"))) == 0) {
            return false;
        }
    }
    return name.bytes > 0;
}

/* ---- Check and List ---- */

static void
finish_check(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    Pb__HealthResponse reply = reply_of(response->result.status == CS_OK);
    call_reply(call, &reply.base);
}

static void receive_check(struct etcd_call *call, const ProtobufCMessage *message)
{
    if (names_unknown_service(message)) {
        call_end(call, (struct failure){ETCD_NOT_FOUND, "unknown service"});
    } else {
        ask_ready(call, finish_check);
    }
}

const struct etcd_handler etcd_health_handler = {.receive = receive_check};

static void
finish_list(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    Pb__HealthResponse status = reply_of(response->result.status == CS_OK);
    Pb__HealthEntry entry;
    pb__health_entry__init(&entry);
    Pb__HealthEntry *entries[] = {&entry};
    Pb__HealthListResponse reply = PB__HEALTH_LIST_RESPONSE__INIT;
    entry.value = &status;
    reply.statuses = entries;
    reply.n_statuses = 1;
    call_reply(call, &reply.base);
}

static void receive_list(struct etcd_call *call, const ProtobufCMessage *message)
{
    (void)message;
    ask_ready(call, finish_list);
}

const struct etcd_handler etcd_health_list_handler = {.receive = receive_list};

/* ---- Watch ---- */

struct health_watch {
    bool has_sent;
    bool is_serving;     // as last sent
    uint64_t unready_ms; // since when the node is not ready; 0: it is
};

static void poll_health(struct etcd_call *call, void *context);

/*
 * Sends the status if it has changed, and schedules the next poll. An outage shorter than
 * PATIENCE_MS is not reported.
 */
static void follow(struct etcd_call *call, bool is_ready)
{
    struct health_watch *watch = call->state;
    uint64_t now_ms = clock_now_ms();
    if (is_ready || watch->unready_ms == 0) {
        watch->unready_ms = is_ready ? 0 : now_ms;
    }
    bool is_serving =
        is_ready || (watch->is_serving && now_ms - watch->unready_ms < PATIENCE_MS);
    if (!watch->has_sent || is_serving != watch->is_serving) {
        Pb__HealthResponse reply = reply_of(is_serving);
        watch->has_sent = true;
        watch->is_serving = is_serving;
        call_send(call, &reply.base);
    }
    call_pause(call, poll_health, nullptr);
}

static void
take_readiness(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    atomic_store(&call->etcd->was_ready, response->result.status == CS_OK);
    follow(call, response->result.status == CS_OK);
}

/* One stream asks the engine, and the others reuse its result, so more streams add no load. */
static void poll_health(struct etcd_call *call, void *context)
{
    (void)context;
    uint64_t now_ms = clock_now_ms();
    if (now_ms >= atomic_load(&call->etcd->next_health_poll_ms)) {
        atomic_store(&call->etcd->next_health_poll_ms, now_ms + POLL_MS);
        ask_ready(call, take_readiness);
    } else {
        follow(call, atomic_load(&call->etcd->was_ready));
    }
}

static void receive_watch(struct etcd_call *call, const ProtobufCMessage *message)
{
    if (names_unknown_service(message)) {
        Pb__HealthResponse reply = PB__HEALTH_RESPONSE__INIT;
        reply.status = PB__HEALTH_RESPONSE__STATUS__SERVICE_UNKNOWN;
        call_send(call, &reply.base); // the protocol leaves the stream open
    } else {
        ask_ready(call, take_readiness);
    }
}

const struct etcd_handler etcd_health_watch_handler = {.state_bytes =
                                                           sizeof(struct health_watch),
                                                       .receive = receive_watch};
