/*
 * json_call.c - adapts a call of etcd/api to JSON. It decodes the body into requests, and is the
 * call's sink, which collects the responses as text in `output`.
 */
#include "etcd/gateway/json_call.h"

#include "base/clock.h"
#include "base/text.h"
#include "etcd/api/failure.h"
#include "etcd/gateway/errors.h"
#include "etcd/proto/json.h"
#include "limits/memory.h"
#include "net/host.h"

enum { FULL_BYTES = 64 * 1024 }; // of output, beyond which the next part waits

static _Atomic uint64_t all_counted_bytes; // of all JSON calls

// Sets the call's part of the memory budget, and of the sum by which reserve() admits others.
static void count_bytes(struct json_call *relay, uint64_t bytes)
{
    if (bytes != relay->counted_bytes) {
        // The difference may wrap around.
        (void)atomic_fetch_add(&all_counted_bytes, bytes - relay->counted_bytes);
        memory_count(MEMORY_TRANSFERS, &relay->counted_bytes, bytes);
    }
}

static void count_start(struct json_call *relay)
{
    if (relay->etcd != NULL && relay->began_us == 0) {
        relay->began_us = clock_now_us();
        etcd_count_start(relay->etcd, relay->method);
    }
}

// Counts the call's end in the metrics. Clearing `etcd` makes sure that this happens once.
static void count_end(struct json_call *relay, enum etcd_code code)
{
    if (relay->etcd != NULL) {
        count_start(relay); // if it was refused before its body
        etcd_count_end(relay->etcd, relay->method, code,
                       clock_now_us() - relay->began_us);
        relay->etcd = NULL;
    }
}

static void count_sent(const struct json_call *relay, uint64_t bytes)
{
    if (relay->etcd != NULL) {
        etcd_count_sent(relay->etcd, bytes);
    }
}

// False: the budget has no room, and the call has ended.
static bool reserve(struct json_call *relay, uint64_t bytes)
{
    if (bytes < FULL_BYTES || bytes <= relay->counted_bytes) {
        return true;
    }
    if (!memory_allows(atomic_load(&all_counted_bytes), bytes - relay->counted_bytes)) {
        (void)limit_count_refusal(RESOURCE_TRANSFERS);
        json_call_fail(relay, FAILURE_OVERLOADED.code, FAILURE_OVERLOADED.text);
        return false;
    }
    count_bytes(relay, bytes);
    return true;
}

// Reserves memory for a response as JSON. The engine has admitted only its own copy of a read. The
// result of a write is never refused.
static bool admit(struct json_call *relay, const ProtobufCMessage *message)
{
    return !relay->sink.is_read || relay->method->gives_stream ||
           reserve(relay, protobuf_c_message_get_packed_size(message) / 3 * 4); // base64
}

// A call that may have written reports a timeout, because other errors deny the write.
void json_call_fail(struct json_call *relay, enum etcd_code code, const char *text)
{
    if (relay->has_ended) {
        return;
    }
    if (relay->sink.may_have_written && code != ETCD_DEADLINE_EXCEEDED) {
        code = FAILURE_TIMED_OUT.code;
        text = FAILURE_TIMED_OUT.text;
    }
    relay->has_ended = true;
    relay->code = code;
    count_end(relay, code);
    if (relay->method->gives_stream) {
        errors_put_in_stream(&relay->output, code, text);
    } else {
        relay->output.bytes = 0;
        relay->announced_bytes = 0;
        relay->has_response = false;
        errors_put(&relay->output, code, text);
    }
}

// A client cannot add a watch later, so the stream ends with its last one. etcd leaves it open,
// and Patroni, which ignores `canceled`, then works with a stale copy of its keys.
static void count_cancellation(struct json_call *relay, const ProtobufCMessage *message)
{
    if (message->descriptor == &pb__watch_response__descriptor &&
        ((const Pb__WatchResponse *)message)->canceled && relay->watch_count > 0) {
        relay->watch_count--;
        relay->has_ended = relay->watch_count == 0 && relay->request == NULL;
    }
}

static void send_response(struct etcd_sink *sink, const ProtobufCMessage *message)
{
    struct json_call *relay = (struct json_call *)sink;
    struct json json = json_over(&relay->output);
    if (relay->has_ended || !admit(relay, message)) {
        return;
    }
    size_t start = relay->output.bytes;
    relay->has_response = true;
    if (relay->method->gives_stream) {
        json_open_object(&json, NULL);
        json_put_message(&json, "result", message);
        json_close_line(&json);
        count_cancellation(relay, message);
    } else {
        json_put_message(&json, NULL, message);
    }
    count_sent(relay, relay->output.bytes - start);
}

// A large response follows in parts. Its size becomes the Content-Length.
static void announce(struct etcd_sink *sink, uint64_t bytes)
{
    struct json_call *relay = (struct json_call *)sink;
    if (!relay->has_ended) {
        relay->has_response = true;
        relay->announced_bytes = bytes;
        count_sent(relay, bytes);
    }
}

static struct cs_buffer *extend(struct etcd_sink *sink)
{
    struct json_call *relay = (struct json_call *)sink;
    return relay->has_ended ? NULL : &relay->output;
}

// Back-pressure for a response in parts. The flag tells the gateway to send the output now.
static bool is_full(struct etcd_sink *sink)
{
    struct json_call *relay = (struct json_call *)sink;
    relay->is_full = relay->output.bytes >= FULL_BYTES;
    return relay->is_full;
}

static void end(struct etcd_sink *sink, enum etcd_code code, const char *text)
{
    struct json_call *relay = (struct json_call *)sink;
    if (code != ETCD_OK) {
        json_call_fail(relay, code, text);
    }
    count_end(relay, ETCD_OK);
    relay->has_ended = true;
}

static bool has_left(struct etcd_sink *sink)
{
    struct http_client *client = ((struct json_call *)sink)->client;
    return client != NULL && client->check(client, false) == HTTP_GONE;
}

// The engine has responded: wakes the HTTP request, whose timeout then starts again.
static void notice(struct etcd_sink *sink)
{
    struct json_call *relay = (struct json_call *)sink;
    relay->is_noticed = true;
    if (relay->client != NULL) {
        relay->client->wake(relay->client);
    }
}

// etcd's gateway passes on Authorization, and any field behind the prefix Grpc-Metadata-.
struct etcd_caller json_call_caller_of(const struct http_request *request)
{
    struct etcd_caller caller = {.client_name = request->client_name,
                                 .address = request->address,
                                 .authority = host_of(request),
                                 .default_port = host_default_port(request),
                                 .descriptor = request->descriptor,
                                 .is_tls = request->is_tls};
    for (size_t i = 0; i < request->field_count; i++) {
        struct cs_view name = request->fields[i].name;
        struct cs_view value = request->fields[i].value;
        if (text_equals_any_case(name, "Authorization") ||
            text_equals_any_case(name, "Grpc-Metadata-Authorization") ||
            text_equals_any_case(name, "Grpc-Metadata-Token")) {
            caller.token = value;
        } else if (text_equals_any_case(name, "Grpc-Metadata-Hasleader")) {
            caller.needs_leader = view_is_text(value, "true");
        }
    }
    return caller;
}

void json_call_open(struct json_call *relay,
                    struct etcd *etcd,
                    struct etcd_link *link,
                    const struct etcd_method *method,
                    const struct etcd_caller *caller)
{
    *relay = (struct json_call){.sink = {.send = send_response,
                                         .announce = announce,
                                         .extend = extend,
                                         .is_full = is_full,
                                         .format = CHUNKED_PACK_JSON,
                                         .end = end,
                                         .has_left = has_left,
                                         .notice = notice},
                                .etcd = method->grpc_path != NULL ? etcd : NULL,
                                .method = method,
                                .link = link};
    relay->call = etcd_call_open(link, method, caller, &relay->sink);
}

static void decode_request(struct json_call *relay, struct cs_view *text)
{
    struct error error = {0};
    relay->request =
        json_take_message(relay->method->request, text, &relay->arena, &error);
    if (relay->request == NULL) {
        json_call_fail(relay, ETCD_INVALID_ARGUMENT, error.text);
    }
}

void json_call_read_body(struct json_call *relay, struct cs_view body)
{
    bool is_stream = relay->method->takes_stream;
    count_start(relay);
    if (relay->etcd != NULL) {
        etcd_count_received(relay->etcd, body.bytes);
    }
    if (is_stream && !json_has_message(body)) {
        etcd_call_end_input(relay->call);
        return;
    }
    // For the decoded request, and for the engine's copy or a previous value.
    if (!is_stream && !relay->method->is_lasting && !reserve(relay, 2 * body.bytes)) {
        return;
    }
    decode_request(relay, &body);
    if (is_stream && json_has_message(body)) {
        buffer_append(&relay->later, body.data, body.bytes);
        relay->unread = view_of_buffer(&relay->later);
    }
}

static void pass_request(struct json_call *relay)
{
    ProtobufCMessage *request = relay->request;
    if (request->descriptor == &pb__watch_request__descriptor &&
        ((Pb__WatchRequest *)request)->kind_case ==
            PB__WATCH_REQUEST__KIND_CREATE_REQUEST) {
        relay->watch_count++;
    }
    // The next one is decoded first, because a response may come at once and must know of it.
    struct arena arena = relay->arena;
    relay->arena = (struct arena){0};
    relay->request = NULL;
    if (json_has_message(relay->unread)) {
        decode_request(relay, &relay->unread);
    }
    if (!relay->has_ended) {
        etcd_call_receive(relay->call, request,
                          protobuf_c_message_get_packed_size(request), &arena);
    }
    arena_fini(&arena);
    if (relay->request == NULL && relay->method->takes_stream) {
        etcd_call_end_input(relay->call);
    }
}

// Passes on the next request, or resumes a paused call. False: that has changed nothing.
bool json_call_step(struct json_call *relay)
{
    if (relay->has_ended) {
        return false;
    }
    if (relay->request != NULL && !etcd_call_is_busy(relay->call)) {
        pass_request(relay);
        return true;
    }
    size_t output_bytes = relay->output.bytes;
    etcd_call_resume(relay->call);
    return relay->has_ended || relay->output.bytes > output_bytes;
}

// For a call with a link of its own, which nobody else reads. False: it must wait for the engine.
bool json_call_advance(struct json_call *relay)
{
    return json_call_step(relay) || (!relay->has_ended && etcd_link_receive(relay->link));
}

// Charges the unsent output to the memory budget.
void json_call_count(struct json_call *relay)
{
    // The buffer keeps the pages of its largest part.
    if (relay->output.bytes > relay->counted_bytes) {
        count_bytes(relay, relay->output.bytes);
    }
}

// After a part is sent. The buffer is kept for the next one, unless memory is short.
void json_call_clear_output(struct json_call *relay)
{
    relay->output.bytes = 0;
    relay->is_full = false;
    if (!memory_is_ample()) {
        buffer_fini(&relay->output);
        count_bytes(relay, 0);
    }
}

struct http_reply json_call_head(const struct json_call *relay)
{
    return (struct http_reply){
        .status = relay->has_response ? 200 : errors_http_status(relay->code),
        .content_fields = GATEWAY_JSON_FIELDS};
}

void json_call_close(struct json_call *relay)
{
    if (relay->began_us != 0) { // otherwise it has only checked a credential
        count_end(relay, relay->has_ended ? ETCD_OK : ETCD_CANCELED);
    }
    if (relay->call != NULL) {
        etcd_call_close(&relay->call);
    }
    count_bytes(relay, 0);
    arena_fini(&relay->arena);
    buffer_fini(&relay->later);
    buffer_fini(&relay->output);
    *relay = (struct json_call){0};
}
