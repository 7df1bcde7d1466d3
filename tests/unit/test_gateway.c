/*
 * The handler without a server. This file replaces etcd/api: a test says what the next turn of
 * the link does to the call.
 */
#include "etcd/gateway/gateway.h"

#include "base/limits/memory.h"
#include "net/http/refusal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct etcd_call {
    struct etcd_sink *sink; // NULL: closed
    struct etcd_caller caller;
    bool is_trusted;
    int request_count;
} last_call;

static struct etcd_link {
    int open_count;
    void (*next)(void);
} only_link;

static const struct etcd_method methods[] = {
    {.json_path = "/v3/put", .request = &pb__put_request__descriptor},
    {.json_path = "/v3/login", .request = &pb__empty__descriptor, .is_public = true},
    {.json_path = "/v3/lock",
     .request = &pb__lock_request__descriptor,
     .is_lasting = true},
    {.json_path = "/v3/watch",
     .request = &pb__watch_request__descriptor,
     .takes_stream = true,
     .gives_stream = true,
     .is_lasting = true},
};

const struct etcd_method *etcd_method_of_json(struct cs_view path)
{
    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++) {
        if (view_is_text(path, methods[i].json_path)) {
            return &methods[i];
        }
    }
    return nullptr;
}

const struct etcd_method *etcd_method_of_grpc(struct cs_view path)
{
    (void)path;
    return &methods[1];
}

const struct etcd_method etcd_metrics_page = {.request = &pb__empty__descriptor};
const struct etcd_method etcd_local_probe = {.request = &pb__empty__descriptor};
const struct etcd_method etcd_full_probe = {.request = &pb__empty__descriptor};

void etcd_count_start(struct etcd *etcd, const struct etcd_method *method)
{
    (void)etcd, (void)method;
}

void etcd_count_end(struct etcd *etcd,
                    const struct etcd_method *method,
                    const struct etcd_call *call,
                    enum etcd_code code,
                    uint64_t took_us)
{
    (void)etcd, (void)method, (void)call, (void)code, (void)took_us;
}

void etcd_count_received(struct etcd *etcd, uint64_t bytes)
{
    (void)etcd, (void)bytes;
}

void etcd_count_sent(struct etcd *etcd, uint64_t bytes)
{
    (void)etcd, (void)bytes;
}

void etcd_count_health(struct etcd *etcd, bool is_healthy)
{
    (void)etcd, (void)is_healthy;
}

static int loading_checks; // after this many, the node has loaded its data
static int cut_off_checks; // likewise, until it follows its leader again

static bool is_ending;

bool etcd_is_ending(const struct etcd *etcd)
{
    (void)etcd;
    return is_ending;
}

bool etcd_is_cut_off(const struct etcd *etcd)
{
    (void)etcd;
    cut_off_checks -= cut_off_checks > 0 ? 1 : 0;
    return cut_off_checks > 0;
}

bool etcd_is_loading(const struct etcd *etcd)
{
    (void)etcd;
    loading_checks -= loading_checks > 0 ? 1 : 0;
    return loading_checks > 0;
}

struct etcd_link *etcd_link_open(struct etcd *etcd, int poll, void *event_data)
{
    (void)etcd, (void)poll, (void)event_data;
    only_link.open_count++;
    return &only_link;
}

struct etcd_link *etcd_link_open_stream(struct etcd *etcd, struct mux_stream *mux_stream)
{
    return etcd_link_open(etcd, -1, mux_stream);
}

void etcd_link_close(struct etcd_link **link)
{
    if (*link != nullptr) {
        (*link)->open_count--;
        *link = nullptr;
    }
}

bool etcd_link_receive(struct etcd_link *link)
{
    void (*next)(void) = link->next;
    link->next = nullptr;
    if (next != nullptr) {
        next();
    }
    return next != nullptr;
}

struct etcd_call *etcd_call_open(struct etcd_link *link,
                                 const struct etcd_method *method,
                                 const struct etcd_caller *caller,
                                 struct etcd_sink *sink)
{
    (void)link, (void)method;
    last_call = (struct etcd_call){.sink = sink, .caller = *caller};
    return &last_call;
}

void etcd_call_receive(struct etcd_call *call,
                       ProtobufCMessage *request,
                       size_t wire_bytes,
                       struct arena *arena)
{
    (void)request, (void)wire_bytes;
    call->request_count++;
    arena_fini(arena);
}

bool etcd_call_is_busy(const struct etcd_call *call)
{
    (void)call;
    return false;
}

void etcd_call_resume(struct etcd_call *call)
{
    (void)call;
}

void etcd_call_end_input(struct etcd_call *call)
{
    (void)call;
}

bool etcd_call_is_trusted(const struct etcd_call *call)
{
    return call->is_trusted;
}

bool etcd_call_identify(struct etcd_call *call, uint64_t *out_user)
{
    (void)call;
    *out_user = 0;
    return true;
}

void etcd_call_authenticate(struct etcd_call *call)
{
    call->is_trusted = view_is_text(call->caller.token, "good");
    if (!call->is_trusted) {
        call->sink->end(call->sink, ETCD_UNAUTHENTICATED, "who?");
    }
}

void etcd_call_close(struct etcd_call **call)
{
    if (*call == nullptr) {
        return;
    }
    (*call)->sink = nullptr;
}

/* ---- the scripted link ---- */

static void succeed(void)
{
    Pb__LockResponse response = PB__LOCK_RESPONSE__INIT;
    response.key = message_bytes(view_of_text("a"));
    last_call.sink->send(last_call.sink, &response.base);
    last_call.sink->end(last_call.sink, ETCD_OK, "");
}

static void time_out(void)
{
    last_call.sink->end(last_call.sink, ETCD_UNAVAILABLE, "late");
    only_link.next = succeed; // if the call were repeated
}

static void read_pages_for_ever(void)
{
    only_link.next = read_pages_for_ever;
}

enum { LARGE_BYTES = MEMORY_OWN_BYTES };

static void send_large_range(void)
{
    static uint8_t value[LARGE_BYTES];
    Pb__KeyValue pair = PB__KEY_VALUE__INIT;
    Pb__KeyValue *pairs[] = {&pair};
    Pb__RangeResponse response = PB__RANGE_RESPONSE__INIT;
    pair.value = (ProtobufCBinaryData){sizeof value, value};
    response.n_kvs = 1;
    response.kvs = pairs;
    last_call.sink->is_read = true;
    last_call.sink->send(last_call.sink, &response.base);
    last_call.sink->end(last_call.sink, ETCD_OK, "");
}

static void create_and_cancel(void)
{
    Pb__WatchResponse response;
    pb__watch_response__init(&response);
    response.created = true;
    last_call.sink->send(last_call.sink, &response.base);
    response.created = false;
    response.canceled = true;
    last_call.sink->send(last_call.sink, &response.base);
}

/* ---- the server's part ---- */

static struct settings settings;
static struct gateway *gateway;
static void *session;
static void *exchange;
static enum http_presence presence;
static struct http_request request;
static struct http_field fields[2];
static struct http_plan plan;
static atomic_bool is_stopping;

static void wake(struct http_client *client)
{
    (void)client;
}

static enum http_presence check(struct http_client *client, bool is_long_poll)
{
    (void)client, (void)is_long_poll;
    return presence;
}

static void finish(void)
{
    if (exchange != nullptr) {
        gateway_handler.finish(exchange);
        exchange = nullptr;
    }
}

static int set_up(void **state)
{
    (void)state;
    static struct http_client client = {wake, check, .descriptor = -1};
    presence = HTTP_PRESENT;
    settings = (struct settings){.http_threads = 4};
    request = (struct http_request){.method = view_of_text("POST"),
                                    .fields = fields,
                                    .field_count = 2,
                                    .client = &client,
                                    .is_stopping = &is_stopping};
    fields[0] = (struct http_field){view_of_text("Host"), view_of_text("localhost")};
    fields[1] = (struct http_field){};
    is_stopping = false;
    is_ending = false;
    only_link.next = nullptr;
    last_call = (struct etcd_call){};
    gateway = gateway_new(nullptr, &settings);
    session = gateway_handler.open(gateway, -1, nullptr);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    finish();
    gateway_handler.close(session);
    gateway_destroy(&gateway);
    return only_link.open_count == 0 && last_call.sink == nullptr ? 0 : -1;
}

static void set_field(const char *name, const char *value)
{
    fields[1] = (struct http_field){view_of_text(name), view_of_text(value)};
}

// A request that is not admitted leaves `plan` zeroed.
static const struct http_reply *
ask(const char *path, const char *body, void (*next)(void))
{
    finish();
    request.path = view_of_text(path);
    request.body = view_of_text(body);
    only_link.next = next;
    plan = (struct http_plan){};
    exchange = gateway_handler.begin(session, &request);
    enum http_step step = HTTP_STEP_LATER;
    while ((step = gateway_handler.plan(exchange, &plan)) == HTTP_STEP_LATER) {
    }
    if (step == HTTP_STEP_FAILED) {
        plan = (struct http_plan){};
    }
    const struct http_reply *reply = nullptr;
    while ((reply = gateway_handler.respond(exchange)) == nullptr) {
        (void)gateway_handler.advance(session, true);
    }
    return reply;
}

static void check_reply(const struct http_reply *reply, int status, const char *body)
{
    assert_int_equal(reply->status, status);
    assert_int_equal(reply->body.bytes, strlen(body));
    assert_memory_equal(reply->body.data, body, strlen(body));
}

static void check_chunk(struct http_stream *stream, enum http_flow flow, const char *text)
{
    struct cs_buffer chunk = {};
    assert_int_equal(stream->read(stream, &chunk), flow);
    buffer_append(&chunk, "", 1);
    assert_string_equal((const char *)chunk.data, text);
    buffer_fini(&chunk);
}

#define CREATE   "{\"create_request\":{}}"
#define CREATED  "{\"result\":{\"created\":true}}\n"
#define CANCELED "{\"result\":{\"canceled\":true}}\n"
#define LATE                                                                             \
    "{\"error\":{\"grpc_code\":14,\"http_code\":503,\"message\":\"late\","               \
    "\"http_status\":\"Service Unavailable\",\"code\":14}}"

static void
a_watch_has_one_object_in_each_chunk_and_ends_with_its_last_watch(void **state)
{
    (void)state;
    struct http_stream *stream = ask("/v3/watch", CREATE "\n" CREATE, nullptr)->stream;
    assert_int_equal(last_call.request_count,
                     0); // the server may still refuse the stream
    assert_null(stream->begin(stream, 0));
    assert_int_equal(last_call.request_count, 2);
    only_link.next = create_and_cancel;
    assert_ptr_equal(stream->begin(stream, 0)->stream, stream);
    check_chunk(stream, HTTP_FLOW_MORE, CREATED);
    only_link.next = create_and_cancel;
    check_chunk(stream, HTTP_FLOW_MORE, CANCELED);
    assert_non_null(only_link.next); // back-pressure
    check_chunk(stream, HTTP_FLOW_MORE, CREATED);
    check_chunk(stream, HTTP_FLOW_END, CANCELED);
    stream->destroy(stream);
}

static void an_error_sets_the_status_unless_a_response_came_first(void **state)
{
    (void)state;
    check_reply(ask("/v3/put", "", time_out), 503,
                "{\"error\":\"late\",\"message\":\"late\",\"code\":14}");
    struct http_stream *stream = ask("/v3/watch", CREATE, time_out)->stream;
    assert_null(stream->begin(stream, 0));
    check_reply(stream->begin(stream, 1000), 503, LATE);
    stream->destroy(stream);

    set_field("grpc-metadata-hasleader", "true");
    stream = ask("/v3/watch", CREATE, time_out)->stream;
    assert_true(last_call.caller.needs_leader);
    check_reply(stream->begin(stream, 0), 503, LATE);
    stream->destroy(stream);

    stream = ask("/v3/watch", CREATE CREATE, create_and_cancel)->stream;
    assert_int_equal(stream->begin(stream, 0)->status, 200);
    check_chunk(stream, HTTP_FLOW_MORE, CREATED);
    check_chunk(stream, HTTP_FLOW_MORE, CANCELED);
    check_chunk(stream, HTTP_FLOW_IDLE, "");
    only_link.next = time_out;
    check_chunk(stream, HTTP_FLOW_END, LATE);
    stream->destroy(stream);
}

static void calls_and_streams_wait_while_the_node_loads_its_data(void **state)
{
    (void)state;
    loading_checks = 4;
    assert_int_equal(ask("/v3/put", "{}", succeed)->status, 200);
    assert_int_equal(loading_checks, 0);
    loading_checks = 4;
    struct http_stream *stream = ask("/v3/watch", CREATE, create_and_cancel)->stream;
    assert_int_equal(loading_checks, 0);
    stream->destroy(stream);
}

static void only_the_unary_calls_of_patroni_wait_at_a_cut_off_node(void **state)
{
    (void)state;
    cut_off_checks = 6;
    set_field("User-Agent", "curl/7.88.1");
    assert_int_equal(ask("/v3/put", "{}", succeed)->status, 200);
    assert_int_equal(cut_off_checks, 5);
    set_field("user-agent", "Patroni/3.0.2 Python/3.11.2 Linux");
    struct http_stream *stream = ask("/v3/watch", CREATE, create_and_cancel)->stream;
    stream->destroy(stream);
    assert_int_equal(cut_off_checks, 4);
    assert_int_equal(ask("/v3/put", "{}", succeed)->status, 200);
    assert_int_equal(cut_off_checks, 0);
}

static void a_client_whose_certificate_expires_gets_no_further_event(void **state)
{
    (void)state;
    const struct refusal refusal = {.status = CS_UNAUTHORIZED, .detail = "expired"};
    struct http_stream *stream =
        ask("/v3/watch", CREATE CREATE, create_and_cancel)->stream;
    assert_non_null(stream->begin(stream, 0));
    stream->refuse(stream, &refusal);
    check_chunk(stream, HTTP_FLOW_END,
                "{\"error\":{\"grpc_code\":16,\"http_code\":401,"
                "\"message\":\"expired\",\"http_status\":\"Unauthorized\",\"code\":16}}");
    stream->destroy(stream);
}

static void a_lock_gets_a_late_plain_reply_also_when_the_server_stops(void **state)
{
    (void)state;
    struct http_stream *stream = ask("/v3/lock", "{}", nullptr)->stream;
    assert_null(stream->begin(stream, 0));
    only_link.next = succeed;
    const struct http_reply *reply = stream->begin(stream, 0);
    assert_null(reply->stream);
    check_reply(reply, 200, "{\"key\":\"YQ==\"}");
    stream->destroy(stream);

    is_stopping = true;
    stream = ask("/v3/lock", "{}", nullptr)->stream;
    assert_int_equal(stream->begin(stream, 0)->status, 503);
    stream->destroy(stream);
    assert_int_equal(ask("/v3/put", "{}", nullptr)->status, 503);
}

static void a_call_that_the_engine_may_not_read_is_refused_as_stopped(void **state)
{
    (void)state;
    is_ending = true;
    is_stopping = true;
    check_reply(ask("/v3/put", "{}", nullptr), 503,
                "{\"error\":\"etcdserver: server stopped\","
                "\"message\":\"etcdserver: server stopped\",\"code\":14}");
    assert_null(last_call.sink);
}

static void a_busy_call_ends_when_its_client_has_gone(void **state)
{
    (void)state;
    presence = HTTP_GONE;
    assert_int_equal(ask("/v3/put", "{}", read_pages_for_ever)->status, 503);
    finish();
    assert_null(last_call.sink);
}

static void a_large_call_is_counted_or_refused(void **state)
{
    (void)state;
    uint64_t taken_bytes = 0;
    memory_set_budget(MEMORY_BUDGET_MIN_BYTES);
    const struct http_reply *reply = ask("/v3/put", "{}", send_large_range);
    assert_int_equal(reply->status, 200);
    assert_in_range(memory_used(MEMORY_TRANSFERS), reply->body.bytes, 2 * LARGE_BYTES);
    finish();
    assert_int_equal(memory_used(MEMORY_TRANSFERS), 0);
    memory_count(MEMORY_TRANSFERS, &taken_bytes, memory_for_clients() - LARGE_BYTES);
    assert_int_equal(ask("/v3/put", "{}", send_large_range)->status, 429);
    static char body[LARGE_BYTES];
    memset(body, ' ', sizeof body - 1);
    assert_int_equal(ask("/v3/put", body, succeed)->status, 429);
    assert_int_equal(last_call.request_count, 0);
    memory_count(MEMORY_TRANSFERS, &taken_bytes, 0);
    memory_set_budget(0);
}

static void pages_of_other_sites_make_no_call(void **state)
{
    (void)state;
    set_field("Origin", "https://other.example");
    assert_int_equal(ask("/v3/put", "{}", succeed)->status, 403);
    set_field("Origin", "http://other.example");
    assert_int_equal(ask("/v3/put", "{}", succeed)->status, 403);
    fields[0].value = view_of_text("other.example"); // DNS rebinding
    assert_int_equal(ask("/v3/put", "{}", succeed)->status, 403);
    set_field("Accept", "*/*");
    request.method = view_of_text("GET"); // as for an image
    assert_int_equal(ask("/v3/put", "", succeed)->status, 405);
    assert_int_equal(last_call.request_count, 0);
}

static void a_stranger_gets_no_admission_and_no_link(void **state)
{
    (void)state;
    static const struct {
        const char *path;
        bool is_stranger;
        bool has_whole_body;
    } cases[] = {{"/v3/put", true, true},
                 {"/v3/put", false, false},
                 {"/v3/watch", false, true},
                 {"/v3/lock", false, true}};
    settings.secret[0] = 's';
    set_field("Authorization", "bad");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        request.is_stranger = cases[i].is_stranger;
        request.has_whole_body = cases[i].has_whole_body;
        const struct http_reply *reply = ask(cases[i].path, "{}", succeed);
        assert_true(reply->status == 401 && reply->is_stranger &&
                    reply->stream == nullptr);
        assert_true(plan.wait == HTTP_WAITS_NEVER && plan.body_name == nullptr);
    }
    assert_true(ask("/v3/login", "{}", succeed)->is_stranger);
    assert_true(plan.is_stranger && plan.wait == HTTP_WAITS_NEVER &&
                plan.body_bytes_max <= 4096);

    set_field("Authorization", "good");
    request.is_stranger = true;
    assert_false(ask("/v3/put", "{}", succeed)->is_stranger);
    assert_int_equal(plan.wait, HTTP_WAITS_BRIEFLY);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_watch_has_one_object_in_each_chunk_and_ends_with_its_last_watch),
        TEST(an_error_sets_the_status_unless_a_response_came_first),
        TEST(only_the_unary_calls_of_patroni_wait_at_a_cut_off_node),
        TEST(calls_and_streams_wait_while_the_node_loads_its_data),
        TEST(a_client_whose_certificate_expires_gets_no_further_event),
        TEST(a_call_that_the_engine_may_not_read_is_refused_as_stopped),
        TEST(a_lock_gets_a_late_plain_reply_also_when_the_server_stops),
        TEST(a_busy_call_ends_when_its_client_has_gone),
        TEST(a_large_call_is_counted_or_refused),
        TEST(pages_of_other_sites_make_no_call),
        TEST(a_stranger_gets_no_admission_and_no_link),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
