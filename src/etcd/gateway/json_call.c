/*
 * json_call.c - adapts a call of etcd/api to JSON. It decodes the body into requests, and is the
 * call's sink, which collects the responses as text in `output`.
 */
#include "etcd/gateway/json_call.h"

#include "base/clock.h"
#include "base/limits/memory.h"
#include "base/text.h"
#include "etcd/api/failure.h"
#include "etcd/gateway/errors.h"
#include "etcd/proto/json.h"
#include "net/http/host.h"

enum { FULL_BYTES = 64 * 1024 }; // of output, beyond which the next part waits

static _Atomic uint64_t all_counted_bytes; // of all JSON calls

// Sets the call's part of the memory budget, and of the sum by which reserve() admits others.
static void count_bytes(struct json_call *adapter, uint64_t bytes)
{
    if (bytes != adapter->counted_bytes) {
        // The difference may wrap around.
        (void)atomic_fetch_add(&all_counted_bytes, bytes - adapter->counted_bytes);
        memory_count(MEMORY_TRANSFERS, &adapter->counted_bytes, bytes);
    }
}

static void count_start(struct json_call *adapter)
{
    if (adapter->etcd != nullptr && adapter->began_us == 0) {
        adapter->began_us = clock_now_us();
        etcd_count_start(adapter->etcd, adapter->method);
    }
}

// Counts the call's end in the metrics. Clearing `etcd` makes sure that this happens once.
static void count_end(struct json_call *adapter, enum etcd_code code)
{
    if (adapter->etcd != nullptr) {
        count_start(adapter); // if it was refused before its body
        etcd_count_end(adapter->etcd, adapter->method, adapter->call, code,
                       clock_now_us() - adapter->began_us);
        adapter->etcd = nullptr;
    }
}

static void count_sent(const struct json_call *adapter, uint64_t bytes)
{
    if (adapter->etcd != nullptr) {
        etcd_count_sent(adapter->etcd, bytes);
    }
}

// False: the budget has no room, and the call has ended.
static bool reserve(struct json_call *adapter, uint64_t bytes)
{
    if (bytes < FULL_BYTES || bytes <= adapter->counted_bytes) {
        return true;
    }
    if (!memory_allows(atomic_load(&all_counted_bytes), bytes - adapter->counted_bytes)) {
        (void)limit_count_refusal(RESOURCE_TRANSFERS);
        json_call_fail(adapter, FAILURE_OVERLOADED.code, FAILURE_OVERLOADED.text);
        return false;
    }
    count_bytes(adapter, bytes);
    return true;
}

// Reserves memory for a response as JSON. The engine has admitted only its own copy of a read. The
// result of a write is never refused.
static bool admit(struct json_call *adapter, const ProtobufCMessage *message)
{
    return !adapter->sink.is_read || adapter->method->gives_stream ||
           reserve(adapter,
                   protobuf_c_message_get_packed_size(message) / 3 * 4); // base64
}

// A call that may have written reports a timeout, because other errors deny the write.
void json_call_fail(struct json_call *adapter, enum etcd_code code, const char *text)
{
    if (adapter->has_ended) {
        return;
    }
    const struct failure failure =
        failure_to_report(&adapter->sink, (struct failure){code, text});
    adapter->has_ended = true;
    adapter->code = failure.code;
    adapter->must_close = failure_is(failure, FAILURE_STOPPED) ||
                          (failure.code == ETCD_UNAVAILABLE && adapter->etcd != nullptr &&
                           etcd_is_cut_off(adapter->etcd));
    count_end(adapter, failure.code);
    if (adapter->method->gives_stream) {
        errors_put_in_stream(&adapter->output, failure.code, failure.text);
    } else {
        adapter->output.bytes = 0;
        adapter->announced_bytes = 0;
        adapter->has_response = false;
        errors_put(&adapter->output, failure.code, failure.text);
    }
}

// A client cannot add a watch later, so the stream ends with its last one. etcd leaves it open,
// and Patroni, which ignores `canceled`, then works with a stale copy of its keys.
static void count_cancellation(struct json_call *adapter, const ProtobufCMessage *message)
{
    if (message->descriptor == &pb__watch_response__descriptor &&
        ((const Pb__WatchResponse *)message)->canceled && adapter->watch_count > 0) {
        adapter->watch_count--;
        adapter->has_ended = adapter->watch_count == 0 && adapter->request == nullptr;
    }
}

static void send_response(struct etcd_sink *sink, const ProtobufCMessage *message)
{
    struct json_call *adapter = (struct json_call *)sink;
    struct json json = json_over(&adapter->output);
    if (adapter->has_ended || !admit(adapter, message)) {
        return;
    }
    size_t start = adapter->output.bytes;
    adapter->has_response = true;
    if (adapter->method->gives_stream) {
        json_open_object(&json, nullptr);
        json_put_message(&json, "result", message);
        if (sink->tail.bytes > 0) { // {a} and {b} become {a,b}
            adapter->output.data[adapter->output.bytes - 1] = ',';
            buffer_append(&adapter->output, sink->tail.data + 1, sink->tail.bytes - 1);
        }
        json_close_line(&json);
        count_cancellation(adapter, message);
    } else {
        json_put_message(&json, nullptr, message);
    }
    count_sent(adapter, adapter->output.bytes - start);
}

// A large response follows in parts. Its size becomes the Content-Length.
static void announce(struct etcd_sink *sink, uint64_t bytes)
{
    struct json_call *adapter = (struct json_call *)sink;
    if (!adapter->has_ended) {
        adapter->has_response = true;
        adapter->announced_bytes = bytes;
        count_sent(adapter, bytes);
    }
}

static struct cs_buffer *extend(struct etcd_sink *sink)
{
    struct json_call *adapter = (struct json_call *)sink;
    return adapter->has_ended ? nullptr : &adapter->output;
}

// Back-pressure for a response in parts. The flag tells the gateway to send the output now.
static bool is_full(struct etcd_sink *sink)
{
    struct json_call *adapter = (struct json_call *)sink;
    adapter->is_full = adapter->output.bytes >= FULL_BYTES;
    return adapter->is_full;
}

static void end(struct etcd_sink *sink, enum etcd_code code, const char *text)
{
    struct json_call *adapter = (struct json_call *)sink;
    if (code != ETCD_OK) {
        json_call_fail(adapter, code, text);
    }
    count_end(adapter, ETCD_OK);
    adapter->has_ended = true;
}

static bool has_left(struct etcd_sink *sink)
{
    struct http_client *client = ((struct json_call *)sink)->client;
    return client != nullptr && client->check(client, false) == HTTP_GONE;
}

// The engine has responded: wakes the HTTP request, whose timeout then starts again.
static void notice(struct etcd_sink *sink)
{
    struct json_call *adapter = (struct json_call *)sink;
    adapter->is_noticed = true;
    if (adapter->client != nullptr) {
        adapter->client->wake(adapter->client);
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

bool json_call_is_from_patroni(const struct http_request *request)
{
    for (size_t i = 0; i < request->field_count; i++) {
        if (text_equals_any_case(request->fields[i].name, "User-Agent")) {
            return view_begins_with(request->fields[i].value, view_of_text("Patroni/"));
        }
    }
    return false;
}

void json_call_open(struct json_call *adapter,
                    struct etcd *etcd,
                    struct etcd_link *link,
                    const struct etcd_method *method,
                    const struct etcd_caller *caller)
{
    *adapter = (struct json_call){.sink = {.send = send_response,
                                           .announce = announce,
                                           .extend = extend,
                                           .is_full = is_full,
                                           .format = CHUNKED_PACK_JSON,
                                           .end = end,
                                           .has_left = has_left,
                                           .notice = notice},
                                  .etcd = method->grpc_path != nullptr ? etcd : nullptr,
                                  .method = method,
                                  .link = link};
    adapter->call = etcd_call_open(link, method, caller, &adapter->sink);
}

static void decode_request(struct json_call *adapter, struct cs_view *text)
{
    struct error error = {};
    adapter->request =
        json_take_message(adapter->method->request, text, &adapter->arena, &error);
    if (adapter->request == nullptr) {
        json_call_fail(adapter, ETCD_INVALID_ARGUMENT, error.text);
    }
}

void json_call_read_body(struct json_call *adapter, struct cs_view body)
{
    bool is_stream = adapter->method->takes_stream;
    count_start(adapter);
    if (adapter->etcd != nullptr) {
        etcd_count_received(adapter->etcd, body.bytes);
    }
    if (is_stream && !json_has_message(body)) {
        etcd_call_end_input(adapter->call);
        return;
    }
    // For the decoded request, and for the engine's copy or a previous value.
    if (!is_stream && !adapter->method->is_lasting && !reserve(adapter, 2 * body.bytes)) {
        return;
    }
    decode_request(adapter, &body);
    if (is_stream && json_has_message(body)) {
        buffer_append(&adapter->later, body.data, body.bytes);
        adapter->unread = view_of_buffer(&adapter->later);
    }
}

static void pass_request(struct json_call *adapter)
{
    ProtobufCMessage *request = adapter->request;
    if (request->descriptor == &pb__watch_request__descriptor &&
        ((Pb__WatchRequest *)request)->kind_case ==
            PB__WATCH_REQUEST__KIND_CREATE_REQUEST) {
        adapter->watch_count++;
    }
    // The next one is decoded first, because a response may come at once and must know of it.
    struct arena arena = adapter->arena;
    adapter->arena = (struct arena){};
    adapter->request = nullptr;
    if (json_has_message(adapter->unread)) {
        decode_request(adapter, &adapter->unread);
    }
    if (!adapter->has_ended) {
        etcd_call_receive(adapter->call, request,
                          protobuf_c_message_get_packed_size(request), &arena);
    }
    arena_fini(&arena);
    if (adapter->request == nullptr && adapter->method->takes_stream) {
        etcd_call_end_input(adapter->call);
    }
}

// Passes on the next request, or resumes a paused call. False: that has changed nothing.
bool json_call_step(struct json_call *adapter)
{
    if (adapter->has_ended) {
        return false;
    }
    if (adapter->request != nullptr && !etcd_call_is_busy(adapter->call)) {
        pass_request(adapter);
        return true;
    }
    size_t output_bytes = adapter->output.bytes;
    etcd_call_resume(adapter->call);
    return adapter->has_ended || adapter->output.bytes > output_bytes;
}

// A stranger's body is not read, and every watch in it would get the same response.
void json_call_maybe_refuse_watch(struct json_call *adapter)
{
    if (adapter->sink.refusal != nullptr) {
        json_call_read_body(adapter, view_of_text("{\"create_request\":{}}"));
        (void)json_call_step(adapter);
    }
}

// For a call with a link of its own, which nobody else reads. False: it must wait for the engine.
bool json_call_advance(struct json_call *adapter)
{
    return json_call_step(adapter) ||
           (!adapter->has_ended && etcd_link_receive(adapter->link));
}

// Charges the unsent output to the memory budget.
void json_call_count(struct json_call *adapter)
{
    // The buffer keeps the pages of its largest part.
    if (adapter->output.bytes > adapter->counted_bytes) {
        count_bytes(adapter, adapter->output.bytes);
    }
}

// After a part is sent. The buffer is kept for the next one, unless memory is short.
void json_call_clear_output(struct json_call *adapter)
{
    adapter->output.bytes = 0;
    adapter->is_full = false;
    if (!memory_is_ample()) {
        buffer_fini(&adapter->output);
        count_bytes(adapter, 0);
    }
}

struct http_reply json_call_head(const struct json_call *adapter)
{
    return (struct http_reply){
        .status = adapter->has_response ? 200 : errors_http_status(adapter->code),
        .content_fields = GATEWAY_JSON_FIELDS};
}

void json_call_close(struct json_call *adapter)
{
    if (adapter->began_us != 0) { // otherwise it has only checked a credential
        count_end(adapter, adapter->has_ended ? ETCD_OK : ETCD_CANCELED);
    }
    etcd_call_close(&adapter->call);
    count_bytes(adapter, 0);
    arena_fini(&adapter->arena);
    buffer_fini(&adapter->later);
    buffer_fini(&adapter->output);
    *adapter = (struct json_call){};
}

struct http_reply json_call_metrics_reply(const struct json_call *adapter)
{
    struct http_reply reply = json_call_head(adapter);
    reply.body = view_of_buffer(&adapter->output);
    if (adapter->code == ETCD_OK) {
        reply.content_fields =
            "Content-Type: text/plain; version=0.0.4; charset=utf-8\r\n";
    } else if (adapter->code == ETCD_INVALID_ARGUMENT ||
               adapter->code == ETCD_UNAUTHENTICATED) {
        reply.status = 401; // the first is etcd's code for a missing credential
        reply.fields = view_of_text("WWW-Authenticate: Bearer realm=\"consens\"\r\n");
    }
    return reply;
}
