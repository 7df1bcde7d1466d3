/*
 * lease.c - the Lease service. etcd counts TTLs in seconds, the native operations in milliseconds.
 */
#include "base/alloc.h"
#include "base/entropy.h"
#include "etcd/api/handlers.h"
#include "protocol/wire/client_response.h"

#include <bsd/sys/queue.h>
#include <stdlib.h>

enum {
    TTL_MIN_S = 2, // etcd's default; a shorter TTL is raised
    // Renewals in flight: each stream's own, and further ones that all streams share. One takes
    // about 1.5 KiB here and in the engine, whose table must keep room for other requests.
    RENEWALS_OWN = 64,
    RENEWALS_SHARED = LIMIT_REQUESTS_WAITING / 2,
    ESTIMATE_MS = 250, // a follower may overestimate the time that a lease has left
};

/*
 * A native request cannot name the id 0, which no lease has. A listing that finds nothing takes its
 * place, because the reply still needs a header.
 */
static struct request request_of(uint32_t operation, int64_t id)
{
    return id != 0 ? (struct request){.command.op = {.number = operation,
                                                     .lease = (uint64_t)id}}
                   : (struct request){
                         .command.op = {.number = OP_LEASES, .lease = UINT64_MAX}};
}

/* ---- Grant and Revoke ---- */

static void
finish_grant(struct etcd_call *call, void *context, const struct response *response)
{
    const Pb__LeaseResponse *reply = context;
    if (response->result.status == CS_PRECONDITION) {
        call_end(call, FAILURE_LEASE_EXISTS);
    } else if (call_check(call, response)) {
        call_reply(call, &reply->base);
    }
}

static void receive_grant(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__GrantRequest *grant = (const Pb__GrantRequest *)message;
    if (grant->ttl > (int64_t)(LIMIT_LEASE_MS / 1000)) {
        call_end(call, FAILURE_TTL_TOO_LARGE);
        return;
    }
    Pb__LeaseResponse *reply = message_new(&pb__lease_response__descriptor, &call->arena);
    reply->header = &call->header;
    reply->id = grant->id != 0 ? grant->id : (int64_t)(entropy_draw_u64() >> 1 | 1);
    reply->ttl = grant->ttl > TTL_MIN_S ? grant->ttl : TTL_MIN_S;
    struct request request = request_of(OP_LEASE_GRANT, reply->id);
    request.command.op.amount = reply->ttl * 1000;
    (void)call_ask(call, &request, finish_grant, reply);
}

const struct etcd_handler etcd_grant_handler = {.receive = receive_grant};

static void receive_revoke(struct etcd_call *call, const ProtobufCMessage *message)
{
    int64_t id = ((const Pb__Lease *)message)->id;
    struct request request = request_of(OP_LEASE_REVOKE, id);
    if (call_pass(call, id == 0 ? FAILURE_NO_LEASE : FAILURE_NONE)) {
        (void)call_ask(call, &request, call_reply_header, nullptr);
    }
}

const struct etcd_handler etcd_revoke_handler = {.receive = receive_revoke};

/* ---- KeepAlive: renewals overlap, and their responses keep the order of the requests ---- */

struct renewal {
    STAILQ_ENTRY(renewal) links;
    int64_t id;
    int64_t ttl_s; // 0: the lease does not exist
    bool is_done;
};

struct renewals {
    STAILQ_HEAD(renewal_queue, renewal) pending; // valid while count > 0
    uint32_t count;
    bool has_all_requests;
};

/* Queues a renewal, and updates the node's counts from which is_full() computes fair shares. */
static struct renewal *add_renewal(struct etcd_call *call, int64_t id)
{
    struct renewals *renewals = call->state;
    struct renewal *renewal = alloc_bytes(sizeof *renewal);
    *renewal = (struct renewal){.id = id};
    if (renewals->count == 0) {
        STAILQ_INIT(&renewals->pending);
    }
    STAILQ_INSERT_TAIL(&renewals->pending, renewal, links);
    renewals->count++;
    if (renewals->count > RENEWALS_OWN) {
        call->etcd->renewal_count++;
    } else if (renewals->count == RENEWALS_OWN) {
        call->etcd->renewing_count++;
    }
    return renewal;
}

static void remove_renewal(struct etcd_call *call)
{
    struct renewals *renewals = call->state;
    struct renewal *renewal = STAILQ_FIRST(&renewals->pending);
    STAILQ_REMOVE_HEAD(&renewals->pending, links);
    free(renewal);
    if (renewals->count > RENEWALS_OWN) {
        call->etcd->renewal_count--;
    } else if (renewals->count == RENEWALS_OWN) {
        call->etcd->renewing_count--;
    }
    renewals->count--;
}

/* Streams that need more than their own renewals get equal parts of the shared ones. */
static bool is_full(const struct etcd_call *call)
{
    uint64_t count = ((const struct renewals *)call->state)->count;
    return count >= RENEWALS_OWN &&
           (call->etcd->renewal_count >= RENEWALS_SHARED ||
            (count - RENEWALS_OWN) * call->etcd->renewing_count >= RENEWALS_SHARED);
}

/* Replies to the finished renewals at the head of the queue, which keeps the requests' order. */
static void send_renewals(struct etcd_call *call)
{
    struct renewals *renewals = call->state;
    while (renewals->count > 0 && STAILQ_FIRST(&renewals->pending)->is_done) {
        Pb__LeaseResponse reply = PB__LEASE_RESPONSE__INIT;
        reply.header = &call->header;
        reply.id = STAILQ_FIRST(&renewals->pending)->id;
        reply.ttl = STAILQ_FIRST(&renewals->pending)->ttl_s;
        call_send(call, &reply.base);
        remove_renewal(call);
    }
    call->is_busy = call->is_busy && is_full(call);
    if (renewals->count == 0 && renewals->has_all_requests) {
        call_end(call, FAILURE_NONE);
    }
}

static void
complete_renewal(struct etcd_call *call, struct renewal *renewal, uint64_t ttl_ms)
{
    renewal->ttl_s = (int64_t)(ttl_ms / 1000);
    renewal->is_done = true;
    send_renewals(call);
}

/*
 * Answers a renewal that a full node has refused with the lease's remaining time. Below a second
 * the call fails instead, because a TTL of 0 would mean that the lease is gone.
 */
static void
take_time_left(struct etcd_call *call, void *context, const struct response *response)
{
    uint64_t left_ms = response->result.ttl_left_ms;
    if (response->result.status == CS_NO_LEASE) {
        complete_renewal(call, context, 0);
    } else if (call_check(call, response) &&
               call_pass(call, left_ms < 1000 + ESTIMATE_MS ? FAILURE_NO_SPACE
                                                            : FAILURE_NONE)) {
        complete_renewal(call, context, left_ms - ESTIMATE_MS);
    }
}

/*
 * While a full disk takes no renewals, log time stands (T5). A stream then gets the time that is
 * left: its client would give up the lease after one TTL without a response. A client that has
 * closed its side takes any response for a whole TTL, so it gets the error.
 */
static void
finish_renewal(struct etcd_call *call, void *context, const struct response *response)
{
    const struct renewals *renewals = call->state;
    struct renewal *renewal = context;
    enum cs_status status = response->result.status;
    if (status == CS_NO_LEASE) {
        complete_renewal(call, renewal, 0);
    } else if ((status == CS_DISK_FULL || status == CS_MEMORY_FULL) &&
               !renewals->has_all_requests) {
        struct request request = request_of(OP_LEASE, renewal->id);
        request.caller.is_sequel = true;
        request.command.op.listing.limit = 1;
        (void)call_ask(call, &request, take_time_left, renewal);
    } else if (call_check(call, response)) {
        complete_renewal(call, renewal, response->result.ttl_ms);
    }
}

static void receive_renewal(struct etcd_call *call, const ProtobufCMessage *message)
{
    if (!call_pass(call, call->is_busy ? FAILURE_OVERLOADED : FAILURE_NONE)) {
        return;
    }
    struct renewal *renewal = add_renewal(call, ((const Pb__Lease *)message)->id);
    call->is_busy = is_full(call);
    struct request request = request_of(OP_LEASE_RENEW, renewal->id);
    (void)call_ask(call, &request, finish_renewal, renewal);
}

static void end_renewals(struct etcd_call *call)
{
    struct renewals *renewals = call->state;
    renewals->has_all_requests = true;
    send_renewals(call);
}

static void close_renewals(struct etcd_call *call)
{
    const struct renewals *renewals = call->state;
    while (renewals->count > 0) {
        remove_renewal(call);
    }
}

const struct etcd_handler etcd_keep_alive_handler = {.state_bytes =
                                                         sizeof(struct renewals),
                                                     .receive = receive_renewal,
                                                     .end_input = end_renewals,
                                                     .close = close_renewals};

/* ---- TimeToLive and Leases: both collect pages ---- */

struct pages {
    const Pb__TimeToLiveRequest *request; // of TimeToLive
    struct cs_buffer elements;            // the array of the response's repeated field
};

static void close_pages(struct etcd_call *call)
{
    struct pages *pages = call->state;
    buffer_fini(&pages->elements);
}

/* Charges the collected pages to the memory budget. False: no room, and the call has ended. */
static bool hold_pages(struct etcd_call *call)
{
    const struct pages *pages = call->state;
    return call_hold(call, call->arena.bytes + pages->elements.bytes);
}

static void ask_lease(struct etcd_call *call, struct cs_view after);

static void
take_lease(struct etcd_call *call, void *context, const struct response *response)
{
    struct pages *pages = context;
    Pb__TimeToLiveResponse reply = PB__TIME_TO_LIVE_RESPONSE__INIT;
    reply.header = &call->header;
    reply.id = pages->request->id;
    if (response->result.status != CS_NO_LEASE && !call_check(call, response)) {
        return;
    }
    if (response->result.status == CS_NO_LEASE || reply.id == 0) {
        reply.ttl = -1;
        call_reply(call, &reply.base);
        return;
    }
    struct response_item item;
    ProtobufCBinaryData key = {};
    struct cs_view rest = response->result.value;
    while (pages->request->keys && response_item_take(&rest, &item)) {
        key = (ProtobufCBinaryData){item.key.bytes, arena_copy(&call->arena, item.key)};
        buffer_append(&pages->elements, &key, sizeof key);
    }
    if (pages->request->keys && response->has_more) {
        if (hold_pages(call)) {
            ask_lease(call, message_view(key));
        }
        return;
    }
    // etcd rounds down, and some time has always passed since the grant.
    uint64_t left_ms = response->result.ttl_left_ms;
    reply.ttl = (int64_t)(left_ms > 0 ? (left_ms - 1) / 1000 : 0);
    reply.grantedttl = (int64_t)(response->result.ttl_ms / 1000);
    reply.keys = (void *)pages->elements.data;
    reply.n_keys = pages->elements.bytes / sizeof key;
    call_reply(call, &reply.base);
}

static void ask_lease(struct etcd_call *call, struct cs_view after)
{
    struct pages *pages = call->state;
    struct request request = request_of(OP_LEASE, pages->request->id);
    if (request.command.op.number == OP_LEASE) {
        request.command.op.listing =
            (struct listing){.after = after,
                             .limit = pages->request->keys ? LIMIT_LIST_KEYS : 1};
    }
    (void)call_ask(call, &request, take_lease, pages);
}

static void receive_time_to_live(struct etcd_call *call, const ProtobufCMessage *message)
{
    struct pages *pages = call->state;
    pages->request = (const Pb__TimeToLiveRequest *)message;
    ask_lease(call, view_of(nullptr, 0));
}

const struct etcd_handler etcd_time_to_live_handler = {.state_bytes =
                                                           sizeof(struct pages),
                                                       .receive = receive_time_to_live,
                                                       .close = close_pages};

static void
take_leases(struct etcd_call *call, void *context, const struct response *response)
{
    struct pages *pages = context;
    struct cs_view ids = response->result.value;
    struct request next = {.command.op.number = OP_LEASES};
    if (!call_check(call, response)) {
        return;
    }
    for (size_t at = 0; at + sizeof(uint64_t) <= ids.bytes; at += sizeof(uint64_t)) {
        Pb__Lease *lease = message_new(&pb__lease__descriptor, &call->arena);
        next.command.op.lease = load_u64(ids.data + at);
        lease->id = (int64_t)next.command.op.lease;
        buffer_append(&pages->elements, (const void *)&lease, sizeof(Pb__Lease *));
    }
    if (!response->has_more) {
        Pb__LeasesResponse reply = PB__LEASES_RESPONSE__INIT;
        reply.header = &call->header;
        reply.leases = (Pb__Lease **)(void *)pages->elements.data;
        reply.n_leases = pages->elements.bytes / sizeof(Pb__Lease *);
        call_reply(call, &reply.base);
    } else if (hold_pages(call)) {
        (void)call_ask(call, &next, take_leases, pages);
    }
}

static void receive_leases(struct etcd_call *call, const ProtobufCMessage *message)
{
    (void)message;
    struct request request = {.command.op.number = OP_LEASES};
    (void)call_ask(call, &request, take_leases, call->state);
}

const struct etcd_handler etcd_leases_handler = {.state_bytes = sizeof(struct pages),
                                                 .receive = receive_leases,
                                                 .close = close_pages};
