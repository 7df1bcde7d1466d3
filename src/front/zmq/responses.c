/*
 * responses.c - completes, packs and sends responses. `client` identifies a response's call, and
 * its id is the index of the part.
 */
#include "base/check.h"
#include "base/clock.h"
#include "base/limits/resources.h"
#include "front/zmq/envelope.h"
#include "front/zmq/internal.h"
#include "front/zmq/long_keys.h"
#include "front/zmq/senders.h"
#include "protocol/wire/bundle.h"
#include "protocol/wire/client_response.h"

enum { KEPT_BYTES_MAX = 64 * 1024, COUNTER_BYTES_MAX = 20, BUNDLE_BYTES = 32 * 1024 };

const char RESPONSES_UNREAD[] =
    "this client has too many unread responses: read them, or request fewer large "
    "values at once";

static const char NO_MEMORY[] =
    "this node has no memory for another large response: retry later, use another node, "
    "or raise its memory and server/limits/memory";

/* Sends the routing id and the envelope. False: the client has disconnected. */
static bool
send_head(struct router *router, const struct client *client, struct cs_view envelope)
{
    int more = ZMQ_SNDMORE | ZMQ_DONTWAIT;
    struct cs_view id = routing_id_of(router, client);
    if (router_is_curve(router) && !senders_owns_routing_id(router, client)) {
        return false;
    }
    if (client->is_mux_stream) {
        fanout_flush(&router->fanout, &router->socket);
    }
    return zmq_send(polled_use(&router->socket), id.data, id.bytes, more) >= 0 &&
           (!client->is_mux_stream ||
            zmq_send(polled_use(&router->socket), id.data + id.bytes,
                     MUX_STREAM_TAG_BYTES, more) >= 0) &&
           envelope_send(polled_use(&router->socket), envelope);
}

static void send_message(struct router *router,
                         const struct client *client,
                         struct cs_view envelope,
                         zmq_msg_t *message)
{
    if (router_is_curve(router)) {
        envelope_note_sent((int)client->descriptor, envelope);
        inbox_note_sent((int)client->descriptor, zmq_msg_size(message));
    }
    if (zmq_msg_send(message, polled_use(&router->socket), ZMQ_DONTWAIT) < 0) {
        (void)zmq_msg_close(message);
    }
}

/* Sends the collected small responses as one message, and releases the hold on their client. */
static void send_bundle(struct router *router)
{
    struct client *client = router->bundle_client;
    const struct cs_view envelope = {};
    zmq_msg_t message;
    if (client == nullptr) {
        return;
    }
    if (send_head(router, client, envelope)) {
        client_make_response(&router->clients, client,
                             (struct outgoing){&router->bundle, 0}, 0, &message);
        send_message(router, client, envelope, &message);
    }
    client->call_count--;
    router->bundle_client = nullptr;
    router->bundle.bytes = 0;
}

void responses_flush(struct router *router)
{
    send_bundle(router);
    fanout_flush(&router->fanout, &router->socket);
}

/* Only a front's thread with further requests gets bundles. False: send the response now. */
static bool
maybe_bundle(struct router *router, struct client *client, struct cs_view bytes)
{
    bool is_wanted = router->settings.is_inner && !client->is_mux_stream &&
                     client->call_count > 1 && bytes.bytes < BUNDLE_BYTES / 8;
    // An HTTP reply keeps its whole bundle, so that is no larger than an uncounted response.
    size_t bytes_max = client->unread != nullptr ? BUNDLE_BYTES : CLIENT_EXEMPT_BYTES;
    if (!is_wanted || client != router->bundle_client ||
        router->bundle.bytes + BUNDLE_SIZE_BYTES + bytes.bytes > bytes_max) {
        send_bundle(router);
    }
    if (!is_wanted) {
        return false;
    }
    client->call_count += router->bundle_client == nullptr ? 1 : 0; // keeps its record
    router->bundle_client = client;
    size_t start = bundle_begin_message(&router->bundle);
    buffer_append(&router->bundle, bytes.data, bytes.bytes);
    bundle_end_message(&router->bundle, start);
    return true;
}

/* Drops the response if the client has far too many unread bytes. */
static void send_response(struct router *router,
                          struct client *client,
                          struct cs_view envelope,
                          struct outgoing outgoing)
{
    const struct cs_view bytes = outgoing_view(outgoing);
    uint64_t envelope_bytes = envelope_cost(envelope);
    zmq_msg_t message;
    if (envelope.bytes == 0 && maybe_bundle(router, client, bytes)) {
        return;
    }
    if (clients_may_send(&router->clients, client, bytes.bytes + envelope_bytes) &&
        send_head(router, client, envelope)) {
        client_make_response(&router->clients, client, outgoing, envelope_bytes,
                             &message);
        send_message(router, client, envelope, &message);
    }
}

static void trim_scratch(struct router *router)
{
    if (router->scratch.capacity_bytes > KEPT_BYTES_MAX) {
        buffer_fini(&router->scratch);
    }
}

/* Packs the responses of a batch in the order of its requests. */
static struct cs_buffer *sort_batch(struct router *router, const struct call *call)
{
    struct cs_buffer *out = &router->scratch;
    out->bytes = 0;
    response_pack_batch(out, call->part_count);
    for (uint32_t i = 0; i < call->part_count; i++) {
        const struct part *part = &call->parts[i];
        buffer_append(out, call->bytes.data + part->at, part->bytes);
    }
    return out;
}

static void count_responses(struct traffic *traffic, const struct call *call)
{
    uint64_t took_us = clock_now_us() - call->began_us;
    uint32_t run_count = 0; // of adjacent served parts with the same operation
    for (uint32_t i = 0; i < call->part_count; i++) {
        const struct part *part = &call->parts[i];
        traffic->answers[part->operation][part->status]++;
        run_count += response_is_result(part->status);
        if (!call->is_long_poll &&
            (i + 1 == call->part_count || part[1].operation != part->operation)) {
            timings_add_many(&traffic->timings[part->operation], took_us, run_count);
            run_count = 0;
        }
    }
}

static void finish(struct router *router, struct call *call, struct outgoing outgoing)
{
    if (router->settings.traffic != nullptr) {
        count_responses(router->settings.traffic, call);
    }
    if (!call_is_orphan(call)) {
        send_response(router, call->client, view_of_buffer(&call->envelope), outgoing);
    }
    trim_scratch(router);
    calls_end(&router->calls, call);
}

/*
 * Adds the fields that depend on the request. Only an error names the leader without being asked
 * to.
 */
static void
address(const struct router *router, const struct part *part, struct response *response)
{
    response->id = part->id;
    if (response->result.status != CS_UNAUTHORIZED) {
        response->durability = view_of_text(router->settings.durability);
    }
    if (!part->wants_leader && !response_is_error(response->result.status)) {
        response->leader = view_of(nullptr, 0);
    }
}

static void pack(const struct router *router,
                 const struct part *part,
                 struct response *response,
                 struct cs_buffer *out)
{
    address(router, part, response);
    response_pack(out, response);
}

void responses_release_share(struct router *router, struct call *call, struct part *part)
{
    struct client_load *own = &call->client->load;
    struct client_load *all = &router->clients.load;
    if (!part->has_share) {
        return;
    }
    CHECK(own->requests > 0);
    CHECK(own->bytes >= part->held_bytes);
    part->has_share = false;
    own->requests--;
    all->requests--;
    own->bytes -= part->held_bytes;
    all->bytes -= part->held_bytes;
}

/* Keeps the response until the batch has all, and counts it against the client's share. */
static void add_to_batch(struct router *router,
                         struct call *call,
                         uint32_t index,
                         struct response *response)
{
    struct part *part = &call->parts[index];
    size_t bytes_before = call->bytes.bytes;
    if (bytes_before == 0) {
        response_pack_batch(&call->bytes, call->part_count);
    }
    call->is_in_order &= index == call->part_count - call->open_count;
    part->at = call->bytes.bytes;
    pack(router, part, response, &call->bytes);
    part->bytes = call->bytes.bytes - part->at;
    call->client->load.response_bytes += call->bytes.bytes - bytes_before;
    router->clients.load.response_bytes += call->bytes.bytes - bytes_before;
}

static void finish_batch(struct router *router, struct call *call)
{
    // From now on the bytes count as unread.
    call->client->load.response_bytes -= call->bytes.bytes;
    router->clients.load.response_bytes -= call->bytes.bytes;
    finish(router, call,
           (struct outgoing){call->is_in_order ? &call->bytes : sort_batch(router, call),
                             0});
}

/*
 * Packs the response around a listing's page, which saves a copy of it. The buffer for the next
 * page is reserved at once, because growing it would copy.
 */
static void
finish_page(struct router *router, struct call *call, struct response *response)
{
    struct cs_buffer *page = response->page;
    const size_t bytes = page->bytes;
    address(router, &call->parts[0], response);
    finish(router, call, (struct outgoing){page, response_pack_around(page, response)});
    page->bytes = 0;
    (void)buffer_reserve(page, bytes);
}

/* Packs the part's response. The last part ends the call. */
static void finish_part(struct router *router,
                        struct call *call,
                        uint32_t index,
                        struct response *response)
{
    struct part *part = &call->parts[index];
    CHECK(call->open_count > 0);
    part->status = (uint8_t)response->result.status;
    responses_release_share(router, call, part);
    if (!call->is_batch && response->page != nullptr && response->result.has_value &&
        response->result.value.bytes + RESPONSE_HEAD_BYTES == response->page->bytes) {
        finish_page(router, call, response);
        return;
    }
    if (!call->is_batch) {
        router->scratch.bytes = 0;
        pack(router, part, response, &router->scratch);
        finish(router, call, (struct outgoing){&router->scratch, 0});
        return;
    }
    add_to_batch(router, call, index, response);
    call->open_count--;
    if (call->open_count == 0) {
        finish_batch(router, call);
    }
}

/* True if the value does not fit into the client's share of unread responses. */
static bool exceeds_share(const struct router *router,
                          const struct call *call,
                          const struct response *response)
{
    return response->result.value.bytes > CLIENT_SMALL_RESPONSE_BYTES &&
           !clients_may_send_value(&router->clients, call->client,
                                   response->result.value.bytes);
}

/* A backup cannot be resumed, and there are only LIMIT_BACKUPS. */
static bool exceeds_memory(const struct router *router,
                           const struct call *call,
                           const struct response *response)
{
    return (response->result.has_value || response->is_read_only) &&
           call->parts[response->id].operation != OP_SNAPSHOT &&
           !clients_may_pass_read(&router->clients, call->client,
                                  response->result.value.bytes + response->results.bytes);
}

/* True if the value does not fit into the response to the batch. */
static bool exceeds_batch(const struct call *call, const struct response *response)
{
    return call->is_batch && response->result.value.bytes > CLIENT_SMALL_RESPONSE_BYTES &&
           call->bytes.bytes + response->result.value.bytes > LIMIT_CLIENT_ANSWER_BYTES;
}

static void
withhold(struct response *response, enum cs_status status, const char *message)
{
    response->result.status = status;
    response->result.has_value = false;
    response->detail = view_of_text(message);
    response->sends_lag = false;
}

static void drop_value(struct key_result *result)
{
    key_result_drop_reads(result);
    result->has_value = false;
    result->value = view_of(nullptr, 0);
    result->has_more_items = true;
}

/* Like a stored response, this keeps small values, and the key of an add (J3). */
static void maybe_drop_value(const struct router *router,
                             const struct call *call,
                             struct response *sent)
{
    if (sent->result.value.bytes > LIMIT_ONCE_VALUE_BYTES &&
        sent->result.status != CS_CREATED &&
        (exceeds_batch(call, sent) || exceeds_share(router, call, sent))) {
        drop_value(&sent->result);
    }
}

/* A transaction keeps its added keys and counters, and the other values that still fit. */
static void fit_value(struct key_result *result, size_t *room_bytes)
{
    if (result->status == CS_CREATED || result->value.bytes <= COUNTER_BYTES_MAX) {
        return;
    }
    if (result->value.bytes > *room_bytes) {
        drop_value(result);
    }
    *room_bytes -= result->value.bytes;
}

/*
 * A write that has read too much cannot be refused any more, so its response loses the reads (J3).
 * A client may not control its batches, so reads are dropped only from one that is full already.
 */
static void
maybe_drop_reads(struct router *router, const struct call *call, struct response *sent)
{
    size_t bytes = sent->results.bytes + sent->result.items.bytes;
    if (bytes <= CLIENT_SMALL_RESPONSE_BYTES ||
        (call->bytes.bytes <= LIMIT_CLIENT_ANSWER_BYTES &&
         clients_may_send_value(&router->clients, call->client, bytes) &&
         clients_may_pass_read(&router->clients, call->client, bytes))) {
        return;
    }
    struct key_result result;
    size_t room_bytes = LIMIT_ONCE_VALUE_BYTES;
    router->results.bytes = 0;
    while (key_result_take(&sent->results, &result)) {
        key_result_drop_reads(&result);
        fit_value(&result, &room_bytes);
        key_result_pack(&router->results, &result);
    }
    sent->results = view_of_buffer(&router->results);
    if (sent->result.item_count > 0) {
        key_result_drop_reads(&sent->result);
    }
}

/*
 * The service treats a transaction's fence as its last condition and names the first condition that
 * fails. But a failed fence prevents every branch, so it is the cause to report.
 */
static void blame_fence(struct response *sent)
{
    struct key_result result;
    struct key_result last = {.status = CS_OK};
    for (struct cs_view rest = sent->results; key_result_take(&rest, &result);) {
        last = result;
    }
    if (last.status == CS_PRECONDITION) {
        sent->detail = view_of_text(
            last.version == 0
                ? "the fencing token is not valid: its key does not exist"
                : "the fencing token is not valid: its key was created at a different "
                  "revision");
    }
}

void router_respond(struct router *router, uint64_t client, struct response *response)
{
    struct call *call = calls_find(&router->calls, client & HANDLE_MASK);
    CHECK(call != nullptr); // a call lasts until all its requests have responses
    CHECK(response->id < call->part_count);
    const struct part *part = &call->parts[response->id];
    response->result.has_value = response->result.has_value ||
                                 (response->result.status == CS_OK && part->wants_value);
    response->sends_lag = part->is_local && (response->result.status == CS_OK ||
                                             response->result.status == CS_NOT_FOUND);
    if (response->result.status == CS_PRECONDITION && part->has_fence &&
        part->operation == OP_TXN) {
        blame_fence(response);
    } else if (response->result.status == CS_OK && part->operation == OP_WATCH &&
               router_is_rebinding(router)) {
        withhold(response, CS_STOPPING, ROUTER_KEY_CHANGES);
    } else if (response->result.status == CS_OK && part->has_unless_revision &&
               part->unless_revision == response->result.item_revision) {
        response->result.status = CS_NOT_MODIFIED;
        response->result.has_value = false;
    } else if (response->result.has_value && op_has_effect(part->operation)) {
        maybe_drop_value(router, call, response);
    } else if (response->result.has_value && exceeds_batch(call, response)) {
        static const char error[] =
            "the values of this batch are too large for one response: "
            "request this key separately";
        withhold(response, CS_TOO_LARGE, error);
        response->limit = LIMIT_CLIENT_ANSWER_BYTES;
        response->actual = call->bytes.bytes + response->result.value.bytes;
    } else if (response->result.has_value && exceeds_share(router, call, response)) {
        (void)limit_count_refusal(RESOURCE_TRANSFERS);
        withhold(response, CS_OVERLOADED, RESPONSES_UNREAD);
    } else if (exceeds_memory(router, call, response)) {
        if (!part->is_retried) {
            (void)limit_count_refusal(RESOURCE_TRANSFERS);
        }
        withhold(response, CS_OVERLOADED, NO_MEMORY);
        response->results = response->branch = view_of(nullptr, 0);
    }
    maybe_drop_reads(router, call, response);
    long_keys_review(router, part, response);
    finish_part(router, call, (uint32_t)response->id, response);
}

bool router_send_event(struct router *router,
                       uint64_t client,
                       const struct response *response)
{
    struct call *call = calls_find(&router->calls, client & HANDLE_MASK);
    CHECK(call != nullptr); // a watch lasts until its final response
    if (call_is_orphan(call)) {
        return true;
    }
    struct cs_view envelope = view_of_buffer(&call->envelope);
    uint64_t envelope_bytes = envelope_cost(envelope);
    if (!clients_may_send_event(&router->clients, call->client,
                                response->result.value.bytes + envelope_bytes)) {
        return false;
    }
    struct response sent = *response;
    sent.result.has_value = response->is_list;
    if (call->client->is_mux_stream) {
        sent.id = call->one.id;
        fanout_add(&router->fanout, &router->socket, call->client, &sent);
        return true;
    }
    router->scratch.bytes = 0;
    pack(router, &call->one, &sent, &router->scratch);
    send_bundle(router);
    if (send_head(router, call->client, envelope)) {
        zmq_msg_t message;
        client_make_event(&router->clients, call->client,
                          (struct outgoing){&router->scratch, 0}, envelope_bytes,
                          &message);
        send_message(router, call->client, envelope, &message);
    }
    trim_scratch(router);
    return true;
}

bool router_has_drained(const struct router *router, uint64_t client)
{
    const struct call *call = calls_find(&router->calls, client & HANDLE_MASK);
    CHECK(call != nullptr);
    return client_has_drained(call->client);
}

/*
 * True if a link that etcd's calls share has over a page unread. Further large reads would only
 * delay the small responses behind them.
 */
bool router_is_congested(const struct router *router, uint64_t client)
{
    const struct call *call = calls_find(&router->calls, client & HANDLE_MASK);
    CHECK(call != nullptr);
    return router->settings.is_inner && !call->client->is_mux_stream &&
           call->client->unread != nullptr &&
           atomic_load(&call->client->unread->bytes) > LIMIT_LIST_BYTES;
}

/* True if the request's ZeroMQ client has disconnected, so that its queued write may be dropped. */
bool router_has_lost(const struct router *router, uint64_t client)
{
    const struct call *call = calls_find(&router->calls, client & HANDLE_MASK);
    CHECK(call != nullptr);
    return !router->settings.is_inner && !call->client->has_connection;
}

/* ---- refusals ---------------------------------------------------------------------- */

static struct response response_of(const struct router_refusal *refusal)
{
    return (struct response){.result.status = refusal->status,
                             .detail = view_of_text(refusal->reason),
                             .limit = refusal->limit,
                             .actual = refusal->actual};
}

void responses_refuse_message(struct router *router,
                              struct client *client,
                              uint64_t id,
                              const struct router_refusal *refusal)
{
    struct response response = response_of(refusal);
    if (router->settings.traffic != nullptr) {
        router->settings.traffic->answers[TRAFFIC_UNREAD][refusal->status]++;
    }
    router->scratch.bytes = 0;
    pack(router, &(struct part){.id = id}, &response, &router->scratch);
    send_response(router, client, view_of_buffer(&router->envelope),
                  (struct outgoing){&router->scratch, 0});
}

void responses_refuse(struct router *router,
                      struct call *call,
                      uint32_t index,
                      const struct router_refusal *refusal)
{
    struct response response = response_of(refusal);
    finish_part(router, call, index, &response);
}
