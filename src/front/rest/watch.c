/*
 * watch.c - GET /k?watch and GET /prefix/?watch. Streams the engine's events as one JSON object per
 * line, or as Server-Sent Events:
 *
 *   {"revision":52,"changes":[...]}        id: 52
 *                                          data: {"revision":52,"changes":[...]}
 *
 * The id is the revision up to which the client has seen everything, so a browser that reconnects
 * with it misses nothing. It does not advance between `skipped` or `reset` and `sync`.
 *
 * While the client does not read, events queue at the engine, which then skips changes
 * (config/docs/protocol.md).
 *
 * Thread: watch_serve() runs on a worker, everything else on the server's stream thread.
 */
#include "base/alloc.h"
#include "base/limits/memo.h"
#include "base/text.h"
#include "front/rest/endpoints.h"
#include "protocol/wire/response_json.h"

#include <stdlib.h>

enum {
    EVENTS_HEAD_MS = 200,    // a browser's 200 waits this long for the engine
    MARGIN_MS = 1000,        // other clients wait this much longer than their timeout
    BATCH_BYTES = 64 * 1024, // per turn, for fairness between streams
    BUFFER_BYTES = 768,      // of its client and its head
};

struct watch {
    struct http_stream stream; // must come first
    struct rest *rest;
    const atomic_bool *is_stopping;
    struct error_format format;
    struct request request;
    struct credential credential;
    struct inproc *client; // NULL: the request has not been sent yet
    struct response response;
    bool has_response; // received, but not yet written
    struct http_reply reply;
    struct cs_buffer fields;
    struct cs_buffer error_body;
    uint8_t key[]; // followed by the end of a range
};

// Sends the request as soon as the engine has replayed its log. False: out of sockets.
static bool maybe_subscribe(struct watch *watch)
{
    if (watch->client != nullptr || !atomic_load(&watch->rest->progress->is_over)) {
        return true;
    }
    watch->client =
        inproc_open_stream(watch->rest->zmq_context, &watch->stream.mux_stream);
    (void)inproc_ask(watch->client, &watch->request, &(struct inproc_pending){});
    return inproc_flush(watch->client);
}

// The engine ends a watch when users change, though its credential may still be good. A 401 is
// final for HTTP clients, so the watch resumes here until its credential is refused.
static bool maybe_resume(struct watch *watch)
{
    if (watch->response.event != WATCH_EVENT_NONE) {
        watch->request.watching.has_since = true;
        watch->request.watching.since = watch->response.revision;
    }
    if (!response_asks_for_credential(&watch->response)) {
        return false;
    }
    (void)inproc_ask(watch->client, &watch->request, &(struct inproc_pending){});
    return inproc_flush(watch->client);
}

static bool receive(struct watch *watch)
{
    struct inproc_pending ignored;
    while (!watch->has_response && watch->client != nullptr &&
           inproc_take(watch->client, &watch->response, &ignored)) {
        watch->has_response = !maybe_resume(watch);
    }
    return watch->has_response;
}

static const struct http_reply *put_head(struct watch *watch, struct http_reply reply)
{
    const struct labels labels = reply_node_labels(watch->rest->settings);
    watch->reply = reply;
    reply_put_labels(&watch->reply, &labels, &watch->fields);
    return &watch->reply;
}

static const struct http_reply *
put_error(struct watch *watch, enum cs_status status, struct cs_view detail)
{
    struct refusal refusal = {.status = status};
    refusal_take_detail(&refusal, detail);
    return put_head(watch, reply_of_error(&refusal, &watch->format, &watch->error_body));
}

// The head waits for the first response, because a 200 promises that the watch has begun (K9).
// Browsers get theirs early, and wait while the node starts.
static const struct http_reply *begin(struct http_stream *stream, uint64_t waited_ms)
{
    struct watch *watch = (struct watch *)stream;
    bool is_events = watch->format.is_events;
    if (atomic_load(watch->is_stopping)) {
        return put_error(watch, CS_STOPPING, view_of(nullptr, 0));
    }
    if (!maybe_subscribe(watch)) {
        return put_error(watch, CS_OVERLOADED, view_of(nullptr, 0));
    }
    if (receive(watch) && watch->response.event == WATCH_EVENT_NONE) {
        return put_error(watch, watch->response.result.status, watch->response.detail);
    }
    if (watch->has_response ||
        (is_events && (watch->client == nullptr || waited_ms >= EVENTS_HEAD_MS))) {
        struct http_reply reply =
            is_events ? reply_of(CONTENT_EVENT_STREAM, view_of_text(REPLY_RETRY))
                      : reply_of(CONTENT_LINE_STREAM, view_of(nullptr, 0));
        reply.stream = stream;
        return put_head(watch, reply);
    }
    return is_events || waited_ms < watch->request.timeout_ms + MARGIN_MS
               ? nullptr
               : put_error(watch, CS_TIMED_OUT, view_of_text(SERVE_TIMED_OUT));
}

// Omits event types of later releases. Equal watchers share the JSON of a small event (K15); with
// large ones, other clients waited longer.
static void put_event(const struct watch *watch, struct cs_buffer *out)
{
    const struct response *event = &watch->response;
    enum { SHARED_BYTES_MAX = 256 * 1024 };
    struct memo *memo = event->result.value.bytes <= SHARED_BYTES_MAX
                            ? watch->stream.mux_stream.mux->memo
                            : nullptr;
    const uint64_t form[] = {event->revision, event->event, event->has_more,
                             event->list_count};
    const struct memo_key key = {view_of(form, sizeof form), event->result.value};
    const size_t before = out->bytes;
    if (watch->format.is_events) {
        text_append(out, "id: ");
        text_append_u64(out, event->revision);
        text_append(out, "\ndata: ");
    }
    const size_t start = out->bytes;
    const struct cs_view known = memo_find(memo, &key);
    buffer_append(out, known.data, known.bytes);
    if (known.data == nullptr && response_json_put_event(out, event)) {
        memo_add(memo, &key, view_of(out->data + start, out->bytes - start));
    }
    if (out->bytes > start) {
        text_append(out, watch->format.is_events ? "\n\n" : "\n");
    } else {
        out->bytes = before;
    }
}

// An error becomes the last line, unless the node is merely stopping. A browser reconnects
// automatically, so it gets a retryable error as a comment.
static void put_end(const struct watch *watch, struct cs_buffer *out)
{
    struct refusal refusal = {.status = watch->response.result.status};
    bool is_events = watch->format.is_events;
    if (refusal.status == CS_OK || refusal.status == CS_STOPPING) {
        return;
    }
    refusal_take_detail(&refusal, watch->response.detail);
    if (is_events && watch->response.is_retryable) {
        reply_put_comment(out, &refusal);
        return;
    }
    text_append(out, is_events ? "data: " : "");
    reply_put_problem(out, &refusal, view_of(nullptr, 0));
    text_append(out, is_events ? "\n" : "");
}

static enum http_flow read_events(struct http_stream *stream, struct cs_buffer *out)
{
    struct watch *watch = (struct watch *)stream;
    if (!maybe_subscribe(watch)) {
        return HTTP_FLOW_END;
    }
    while (receive(watch)) {
        watch->has_response = false;
        if (watch->response.event == WATCH_EVENT_NONE) {
            put_end(watch, out);
            return HTTP_FLOW_END;
        }
        put_event(watch, out);
        if (out->bytes >= BATCH_BYTES) {
            return HTTP_FLOW_MORE;
        }
    }
    return HTTP_FLOW_IDLE;
}

// Replaces the engine's next response.
static void take_refusal(struct http_stream *stream, const struct refusal *refusal)
{
    struct watch *watch = (struct watch *)stream;
    watch->response = (struct response){.result.status = refusal->status,
                                        .detail = view_of_text(refusal->detail)};
    watch->has_response = true;
}

static void destroy(struct http_stream *stream)
{
    struct watch *watch = (struct watch *)stream;
    inproc_close(&watch->client);
    mux_stream_close(&stream->mux_stream); // this cancels the watch
    buffer_fini(&watch->fields);
    buffer_fini(&watch->error_body);
    (void)atomic_fetch_sub(&watch->rest->watch_count, 1);
    free(watch);
}

enum http_step watch_serve(struct exchange *exchange)
{
    bool is_events = accept_wants_events(&exchange->head.accept);
    // A browser waits while the node starts. Other clients can try another node.
    if (!serve_add_prefix(exchange) || (!serve_check_start(exchange) && !is_events)) {
        return HTTP_STEP_FAILED;
    }
    size_t key_bytes = exchange->route.key_bytes;
    struct cs_view end = exchange->options.request.command.op.end;
    // The stream thread sends its comments even while the engine hangs.
    bool has_comments = is_events && exchange->options.request.watching.heartbeat_ms == 0;
    struct watch *watch = alloc_zeroed(1, sizeof *watch + key_bytes + end.bytes);
    watch->stream = (struct http_stream){.begin = begin,
                                         .read = read_events,
                                         .destroy = destroy,
                                         .refuse = take_refusal,
                                         .bytes = sizeof *watch + key_bytes + end.bytes +
                                                  BUFFER_BYTES,
                                         .heartbeat = has_comments ? ":\n\n" : nullptr};
    watch->rest = exchange->shared;
    watch->is_stopping = exchange->request->is_stopping;
    watch->format.is_events = is_events;
    watch->format.is_json = accept_wants_problem(&exchange->head.accept);
    // The key, the end and the caller are the only views in the request of a watch.
    memcpy(watch->key, exchange->route.key, key_bytes);
    watch->credential = exchange->credential;
    watch->stream.user = exchange->user;
    watch->stream.is_large = key_bytes > LIMIT_SHORT_KEY_BYTES;
    watch->credential.source = watch->stream.is_large;
    watch->request = serve_request_of(exchange);
    watch->request.wants_users = true;
    watch->request.caller = credential_caller(&watch->credential);
    watch->request.command.op.key = view_of(watch->key, key_bytes);
    if (end.bytes > 0) {
        memcpy(watch->key + key_bytes, end.data, end.bytes);
        watch->request.command.op.end.data = watch->key + key_bytes;
    }
    watch->request.watching.is_exact =
        exchange->route.kind == ROUTE_KEY && end.bytes == 0;
    (void)atomic_fetch_add(&watch->rest->watch_count, 1);
    exchange->reply.stream = &watch->stream;
    return HTTP_STEP_DONE;
}
