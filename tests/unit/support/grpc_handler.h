/*
 * grpc_handler.h - the part of grpc_rig.h that fakes the JSON gateway (net/http/http.h).
 *
 *   /health   needs no credential, and has no pool
 *   /parts    has three further parts of 40,000 bytes; with a query, the second one fails
 *   /stream   is a stream with fake_json.part_count parts of two bytes
 *   others    echo a body of up to 100,000 bytes
 */
#ifndef CONSENS_TESTS_GRPC_HANDLER_H
#define CONSENS_TESTS_GRPC_HANDLER_H

#include "base/alloc.h"
#include "base/check.h"
#include "net/http/http.h"
#include "net/http/refusal.h"

#include <stdlib.h>

enum { JSON_BODY_BYTES_MAX = 100000, JSON_PART_BYTES = 40000 };

struct fake_exchange {
    const struct http_request *request;
    struct http_reply reply;
    bool is_known;
    bool is_asking;
    uint32_t part_count;
};

struct fake_source {
    struct http_stream http; // must come first
    struct http_reply reply;
    bool is_refused;
};

static struct {
    bool is_secure;
    bool is_held; // the engine does not respond
    uint32_t part_count;
    atomic_uint open_count; // of exchanges and streams
    uint32_t asking_count;  // of exchanges that wait for the engine
    uint32_t served_count;
} fake_json;

static void *json_open(void *context, int poll, void *event_data)
{
    (void)context;
    (void)poll;
    return event_data;
}

static bool json_advance(void *session, bool has_event)
{
    (void)session;
    return has_event;
}

static void json_close(void *session)
{
    (void)session;
    CHECK(fake_json.open_count == 0);
}

static void *json_begin(void *session, const struct http_request *request)
{
    (void)session;
    struct fake_exchange *exchange = alloc_bytes(sizeof *exchange);
    *exchange =
        (struct fake_exchange){.request = request, .is_known = !fake_json.is_secure};
    for (size_t i = 0; i < request->field_count; i++) {
        exchange->is_known |= view_is_text(request->fields[i].value, "good");
    }
    fake_json.open_count++;
    return exchange;
}

static bool json_waits(struct fake_exchange *exchange, bool is_asking)
{
    fake_json.asking_count += (uint32_t)is_asking - (uint32_t)exchange->is_asking;
    exchange->is_asking = is_asking;
    return is_asking;
}

static enum http_step json_plan(void *state, struct http_plan *out)
{
    struct fake_exchange *exchange = state;
    if (view_is_text(exchange->request->path, "/health")) {
        *out = (struct http_plan){.body_name = "request", .is_stranger = true};
        return HTTP_STEP_DONE;
    }
    *out = (struct http_plan){.wait = HTTP_WAITS_BRIEFLY,
                              .body_name = "request",
                              .body_bytes_max = JSON_BODY_BYTES_MAX};
    return json_waits(exchange, exchange->request->is_stranger && fake_json.is_held)
               ? HTTP_STEP_LATER
           : exchange->is_known ? HTTP_STEP_DONE
                                : HTTP_STEP_FAILED;
}

static const struct http_reply *source_begin(struct http_stream *http, uint64_t waited_ms)
{
    (void)waited_ms;
    return &((struct fake_source *)http)->reply;
}

static enum http_flow source_read(struct http_stream *http, struct cs_buffer *out)
{
    CHECK(out->bytes == 0);
    if (((struct fake_source *)http)->is_refused) {
        buffer_append(out, "error", 5);
        return HTTP_FLOW_END;
    }
    if (fake_json.part_count == 0) {
        return HTTP_FLOW_IDLE;
    }
    fake_json.part_count--;
    buffer_append(out, "{}", 2);
    return HTTP_FLOW_MORE;
}

static void source_refuse(struct http_stream *http, const struct refusal *refusal)
{
    (void)refusal;
    ((struct fake_source *)http)->is_refused = true;
}

static void source_destroy(struct http_stream *http)
{
    mux_stream_close(&http->mux_stream);
    free(http);
    fake_json.open_count--;
}

static struct http_stream *source_open(void)
{
    struct fake_source *source = alloc_bytes(sizeof *source);
    *source = (struct fake_source){
        .http = {.begin = source_begin,
                 .read = source_read,
                 .refuse = source_refuse,
                 .destroy = source_destroy},
        .reply = {.status = 200, .content_fields = "", .stream = &source->http}};
    fake_json.open_count++;
    return &source->http;
}

static const struct http_reply *json_respond(void *state)
{
    struct fake_exchange *exchange = state;
    const struct http_request *request = exchange->request;
    struct http_reply *reply = &exchange->reply;
    *reply = (struct http_reply){.status = 200,
                                 .content_fields = "Content-Type: a/b\r\n",
                                 .is_stranger = !exchange->is_known};
    if (request->refusal != nullptr) {
        reply->status = status_http(request->refusal->status);
    } else if (!exchange->is_known && !view_is_text(request->path, "/health")) {
        reply->status = 401;
    } else if (json_waits(exchange, fake_json.is_held)) {
        return nullptr;
    } else if (view_is_text(request->path, "/stream")) {
        reply->stream = source_open();
    } else {
        CHECK(request->body.bytes <= JSON_BODY_BYTES_MAX);
        fake_json.served_count++;
        reply->body = request->body;
        reply->more_bytes =
            view_is_text(request->path, "/parts") ? 3 * JSON_PART_BYTES : 0;
    }
    return reply;
}

static enum http_step json_read_more(void *state, struct cs_view *out_part)
{
    static const uint8_t part[JSON_PART_BYTES];
    struct fake_exchange *exchange = state;
    *out_part = view_of(part, sizeof part);
    return ++exchange->part_count == 2 && exchange->request->query.bytes > 0
               ? HTTP_STEP_FAILED
               : HTTP_STEP_DONE;
}

static void json_finish(void *state)
{
    (void)json_waits(state, false);
    free(state);
    fake_json.open_count--;
}

static const struct http_handler fake_handler = {.open = json_open,
                                                 .advance = json_advance,
                                                 .close = json_close,
                                                 .begin = json_begin,
                                                 .plan = json_plan,
                                                 .respond = json_respond,
                                                 .read_more = json_read_more,
                                                 .finish = json_finish};

#endif
