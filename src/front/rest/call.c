/*
 * call.c - POST /-/call carries one request of the client protocol, for commands that cannot reach
 * the client port. The body of the reply is a series of frames:
 *
 *   length (4 bytes, little-endian), response       a length of 0 is a heartbeat
 *
 * A watch or a long poll gets a stream. Its heartbeats keep a proxy from ending it, and each
 * follows a `ready` of this node: behind a load balancer, the client's probes may reach another.
 *
 * Thread: call_serve() runs on a worker, the functions of a stream on the server's stream thread.
 */
#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"
#include "front/rest/endpoints.h"
#include "protocol/wire/client_request.h"
#include "protocol/wire/client_response.h"
#include "protocol/wire/endpoints.h"
#include "protocol/wire/message_id.h"

#include <stdlib.h>

enum {
    LENGTH_BYTES = 4,
    HEARTBEAT_MS = 1000,
    BATCH_BYTES = 64 * 1024, // per turn, for fairness between streams
    BUFFER_BYTES = 768,      // of a stream's client and its head
};

/* Appends the response with the client's id. `packed` is the engine's form; empty for an event. */
static void put_frame(struct cs_buffer *out,
                      uint64_t id,
                      struct response response,
                      struct cs_view packed)
{
    const size_t start = out->bytes;
    (void)buffer_extend(out, LENGTH_BYTES);
    if (packed.bytes == 0) {
        response.id = id;
        response_pack(out, &response);
    } else {
        message_put_with_id(out, packed, id);
    }
    store_u32(out->data + start, (uint32_t)(out->bytes - start - LENGTH_BYTES));
}

/* ---- watches and long polls ---- */

struct held_call {
    struct http_stream stream; // must come first
    struct rest *rest;
    const atomic_bool *is_stopping;
    struct credential credential;
    struct inproc *client; // NULL: the stream ends without a response
    uint64_t id;
    uint64_t probe_ms; // when the next probe is due; UINT64_MAX: one is pending
    struct http_reply reply;
    struct cs_buffer fields;
    size_t message_bytes;
    uint8_t message[];
};

static void subscribe(struct held_call *held)
{
    const struct inproc_pending pending = {
        .verbatim = view_of(held->message, held->message_bytes)};
    struct client_message message;
    const char *reason = nullptr;
    CHECK(client_message_open(pending.verbatim, nullptr, &message, &reason));
    struct request *request = client_message_take(&message);
    held->id = request->ticket;
    held->probe_ms = clock_now_ms() + HEARTBEAT_MS;
    held->client = inproc_open_stream(held->rest->zmq_context, &held->stream.mux_stream);
    request->caller = credential_caller(&held->credential);
    (void)inproc_ask(held->client, request, &pending);
}

static const struct http_reply *begin(struct http_stream *stream, uint64_t)
{
    struct held_call *held = (struct held_call *)stream;
    const struct labels labels = reply_node_labels(held->rest->settings);
    if (!atomic_load(held->is_stopping)) {
        subscribe(held);
    }
    held->reply = reply_of(CONTENT_FRAME_STREAM, view_of(nullptr, 0));
    held->reply.stream = stream;
    reply_put_labels(&held->reply, &labels, &held->fields);
    return &held->reply;
}

static void maybe_probe(struct held_call *held)
{
    struct request probe = {.command = {.op.number = OP_READY},
                            .timeout_ms = HEARTBEAT_MS};
    if (clock_now_ms() >= held->probe_ms) {
        held->probe_ms = UINT64_MAX;
        (void)inproc_ask(held->client, &probe,
                         &(struct inproc_pending){.operation = OP_READY});
    }
}

static enum http_flow read_frames(struct http_stream *stream, struct cs_buffer *out)
{
    struct held_call *held = (struct held_call *)stream;
    struct response response;
    struct inproc_pending pending;
    if (held->client == nullptr) {
        return HTTP_FLOW_END;
    }
    while (inproc_take(held->client, &response, &pending)) {
        if (pending.operation == OP_READY) {
            held->probe_ms = clock_now_ms() + HEARTBEAT_MS;
            if (response.result.status == CS_OK) {
                store_u32(buffer_extend(out, LENGTH_BYTES), 0);
            }
            continue;
        }
        put_frame(out, held->id, response, inproc_packed(held->client));
        if (response.event == WATCH_EVENT_NONE) {
            return HTTP_FLOW_END;
        }
        if (out->bytes >= BATCH_BYTES) {
            return HTTP_FLOW_MORE;
        }
    }
    maybe_probe(held);
    return inproc_flush(held->client) ? HTTP_FLOW_IDLE : HTTP_FLOW_END;
}

// The engine may have applied a write by now, so the client gets no refusal.
static void cut_off(struct http_stream *stream, const struct refusal *)
{
    inproc_close(&((struct held_call *)stream)->client);
}

static void destroy(struct http_stream *stream)
{
    struct held_call *held = (struct held_call *)stream;
    inproc_close(&held->client);
    mux_stream_close(&stream->mux_stream); // this cancels the request
    buffer_fini(&held->fields);
    free(held);
}

static enum http_step hold(struct exchange *exchange)
{
    const struct cs_view body = exchange->request->body;
    struct held_call *held = alloc_zeroed(1, sizeof *held + body.bytes);
    held->stream = (struct http_stream){.begin = begin,
                                        .read = read_frames,
                                        .destroy = destroy,
                                        .refuse = cut_off,
                                        .bytes = sizeof *held + body.bytes + BUFFER_BYTES,
                                        .user = exchange->user,
                                        .is_large = body.bytes > LIMIT_SHORT_KEY_BYTES,
                                        .idle_ms = HEARTBEAT_MS};
    held->rest = exchange->shared;
    held->is_stopping = exchange->request->is_stopping;
    held->credential = exchange->credential;
    held->credential.source = held->stream.is_large;
    held->message_bytes = body.bytes;
    (void)store_view(held->message, body);
    exchange->reply.stream = &held->stream;
    return HTTP_STEP_DONE;
}

/* ---- the request ---- */

/* No connection ties a client to its cluster (X8) or its node here, so the query names them. */
static bool check_destination(struct exchange *exchange)
{
    const struct options *options = &exchange->options;
    const uint64_t cluster = atomic_load(&exchange->shared->progress->cluster);
    if (options->has_cluster && options->cluster_tag != endpoints_tag_of(cluster)) {
        return refuse(&exchange->refusal, CS_PRECONDITION,
                      "it leads to another cluster than before");
    }
    return options->node.data == nullptr ||
           view_is_text(options->node, exchange->labels.node) ||
           refuse(&exchange->refusal, CS_PRECONDITION, "it leads to another node, %s",
                  exchange->labels.node);
}

/* The engine trusts its inner port with `etcd`, and the others need a lasting connection. */
static bool is_offered(const struct client_message *message)
{
    const uint32_t operation = message->first.command.op.number;
    return !message->is_batch && !message->first.is_etcd && operation != OP_CANCEL &&
           operation != OP_PROGRESS && operation != OP_SNAPSHOT;
}

enum http_step call_serve(struct exchange *exchange)
{
    struct client_message message;
    struct response response;
    const char *reason = nullptr;
    if (!exchange->call.is_open &&
        (!serve_check_start(exchange) || !check_destination(exchange))) {
        return HTTP_STEP_FAILED;
    }
    if (!client_message_open(exchange->request->body, nullptr, &message, &reason)) {
        return SERVE_FAIL(exchange, CS_MALFORMED, "%s", reason);
    }
    if (!is_offered(&message)) {
        return SERVE_FAIL(
            exchange, CS_MALFORMED,
            "/-/call takes one request, but neither cancel, progress, snapshot "
            "nor the option etcd");
    }
    struct request *request = client_message_take(&message);
    const uint64_t id = request->ticket;
    if (request->command.op.number == OP_WATCH || request->wait_ms > 0) {
        return hold(exchange);
    }
    exchange->call.verbatim = exchange->request->body;
    exchange->options.request.timeout_ms = request->timeout_ms;
    const enum http_step step = serve_call(exchange, request, &response);
    exchange->call.verbatim = view_of(nullptr, 0);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    exchange->body.bytes = 0;
    put_frame(&exchange->body, id, response, exchange->call.packed);
    serve_put_body(exchange, CONTENT_VALUE, view_of_buffer(&exchange->body));
    // Behind a load balancer, only a new connection reaches another node (H4).
    exchange->reply.must_close = atomic_load(&exchange->shared->progress->is_cut_off);
    return HTTP_STEP_DONE;
}
