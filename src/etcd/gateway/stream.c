/*
 * stream.c - a JSON call that may last for hours, such as a watch or a lock. It leaves its worker,
 * and has a link of its own, so that a slow client holds back only itself.
 */
#include "etcd/gateway/stream.h"

#include "base/alloc.h"
#include "base/limits/memory.h"
#include "base/text.h"
#include "etcd/api/failure.h"
#include "etcd/gateway/errors.h"
#include "etcd/gateway/json_call.h"
#include "etcd/proto/json.h"

#include <stdlib.h>

enum {
    STEPS_MAX = 64, // in one read(), so that the other streams get their turn
    // Delays the refusal of a node that stops: Patroni repeats its watch without a pause.
    UNAVAILABLE_MS = 1000,
    STREAM_BYTES = 3072, // its state, its link and its call
};

struct stream {
    struct http_stream http; // must come first
    struct etcd_link *link;
    struct json_call json_call;
    // Its output in the budget. The call's own figure is part of a sum that admits short calls.
    uint64_t counted_bytes;
    size_t taken_bytes; // of the JSON call's output
    struct http_reply reply;
    struct cs_buffer fields; // of the reply
    bool needs_leader;
    const atomic_bool *is_stopping;
};

static bool is_ready(const struct json_call *json_call)
{
    return json_call->has_ended ||
           (json_call->method->gives_stream && json_call->output.bytes > 0);
}

// Returns the head once the first response or an error has decided its status; until then NULL.
static const struct http_reply *begin(struct http_stream *http, uint64_t waited_ms)
{
    struct stream *stream = (struct stream *)http;
    struct json_call *json_call = &stream->json_call;
    bool may_advance = true;
    while (may_advance && !is_ready(json_call)) {
        may_advance = json_call_advance(json_call);
    }
    bool is_delayed = json_call->code == ETCD_UNAVAILABLE && !json_call->has_response &&
                      !stream->needs_leader && waited_ms < UNAVAILABLE_MS;
    if (atomic_load(stream->is_stopping)) {
        json_call_fail(json_call, FAILURE_STOPPED.code, FAILURE_STOPPED.text);
    } else if (!is_ready(json_call) || is_delayed) {
        return nullptr;
    }
    stream->reply = json_call_head(json_call);
    if (json_call->method->gives_stream && json_call->has_response) {
        stream->reply.stream = http;
        text_append(&stream->fields, "X-Accel-Buffering: no\r\n"); // for nginx
    } else {
        stream->reply.body = view_of_buffer(&json_call->output);
        stream->reply.must_close = json_call->must_close;
    }
    stream->reply.fields = view_of_buffer(&stream->fields);
    return &stream->reply;
}

// Moves exactly one JSON object to `out`. Some clients parse each chunk by itself, and each read()
// becomes one chunk.
static void take_object(struct stream *stream, struct cs_buffer *out)
{
    struct cs_buffer *output = &stream->json_call.output;
    const uint8_t *from = output->data + stream->taken_bytes;
    size_t left_bytes = output->bytes - stream->taken_bytes;
    const uint8_t *newline = memchr(from, '\n', left_bytes);
    size_t bytes = newline != nullptr ? (size_t)(newline - from) + 1 : left_bytes;
    buffer_append(out, from, bytes);
    stream->taken_bytes += bytes;
    if (stream->taken_bytes == output->bytes) {
        stream->taken_bytes = 0;
        buffer_fini(output);
    }
    memory_count(MEMORY_TRANSFERS, &stream->counted_bytes, output->bytes);
}

static enum http_flow read_part(struct http_stream *http, struct cs_buffer *out)
{
    struct stream *stream = (struct stream *)http;
    struct json_call *json_call = &stream->json_call;
    for (int i = 0; i < STEPS_MAX && !is_ready(json_call); i++) {
        if (!json_call_advance(json_call)) {
            return HTTP_FLOW_IDLE;
        }
    }
    if (json_call->output.bytes > 0) {
        take_object(stream, out);
    }
    return json_call->has_ended && json_call->output.bytes == 0 ? HTTP_FLOW_END
                                                                : HTTP_FLOW_MORE;
}

// Replaces the unread responses by the error, because the client has lost its right to them.
static void refuse_stream(struct http_stream *http, const struct refusal *refusal)
{
    struct stream *stream = (struct stream *)http;
    stream->taken_bytes = 0;
    stream->json_call.output.bytes = 0;
    stream->json_call.has_ended = false;
    json_call_fail(&stream->json_call, errors_code_of(refusal), refusal_detail(refusal));
}

static void destroy(struct http_stream *http)
{
    struct stream *stream = (struct stream *)http;
    memory_count(MEMORY_TRANSFERS, &stream->counted_bytes, 0);
    json_call_close(&stream->json_call);
    etcd_link_close(&stream->link);
    mux_stream_close(&http->mux_stream);
    buffer_fini(&stream->fields);
    free(stream);
}

struct cs_buffer *stream_fields(struct http_stream *stream)
{
    return &((struct stream *)stream)->fields;
}

// Over HTTP/1.1 each stream has its own connection. For fair shares, a caller's small streams
// therefore count as its connection 0, and its large ones as connection 1.
struct http_stream *stream_open(struct etcd *etcd,
                                const struct etcd_method *method,
                                const struct etcd_caller *caller,
                                const struct http_request *request)
{
    struct stream *stream = alloc_bytes(sizeof *stream);
    *stream = (struct stream){.http = {.begin = begin,
                                       .read = read_part,
                                       .refuse = refuse_stream,
                                       .destroy = destroy,
                                       .bytes = STREAM_BYTES + 2 * request->body.bytes},

                              .needs_leader = caller->needs_leader,
                              .is_stopping = request->is_stopping};
    stream->link = etcd_link_open_stream(etcd, &stream->http.mux_stream);
    stream->http.is_large = request->body.bytes > LIMIT_SHORT_KEY_BYTES;
    struct etcd_caller holder = *caller;
    if (request->client->descriptor >=
        0) { // the server closes that descriptor, and reuses it
        holder.descriptor = stream->http.is_large;
    }
    json_call_open(&stream->json_call, etcd, stream->link, method, &holder);
    json_call_read_body(&stream->json_call, request->body);
    return &stream->http;
}

// A single renewal is an ordinary request, whose connection can be used again.
bool stream_is_needed(const struct etcd_method *method, struct cs_view body)
{
    if (method->is_lasting || !method->takes_stream || body.bytes == 0) {
        return method->is_lasting;
    }
    size_t first_bytes = json_first_bytes(body);
    return json_has_message(view_of(body.data + first_bytes, body.bytes - first_bytes));
}
