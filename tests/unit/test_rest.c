// The REST API as a function from a request to a reply: no server, no sockets, a scripted engine.
#include "front/rest/rest.h"

#include "base/limits/memo.h"
#include "net/http/refusal.h"
#include "unit/support/scripted_inproc.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define INERT                                                                            \
    "Content-Security-Policy: sandbox; frame-ancestors 'none'\r\n"                       \
    "Cross-Origin-Resource-Policy: same-origin\r\n"                                      \
    "X-Content-Type-Options: nosniff\r\n"
#define EVENTS "text/event-stream"

static struct {
    const struct response *responses;
    size_t count;
} engine;

static struct http_field accept_field;
static struct http_request request;
static struct http_plan plan;
static struct cs_buffer out;

/* ---- the engine -------------------------------------------------------------------- */

#define SCRIPT(...)                                                                      \
    engine.responses = (const struct response[]){__VA_ARGS__};                           \
    engine.count = sizeof(const struct response[]){__VA_ARGS__} / sizeof(struct response)

static bool script_open(void)
{
    return true;
}

static void script_ask(const struct request *sent)
{
    assert_true(sent->timeout_ms > 0);
}

static bool script_respond(struct response *out_response)
{
    if (engine.count == 0) {
        return false;
    }
    engine.count--;
    *out_response = *engine.responses++;
    return true;
}

/* ---- the server -------------------------------------------------------------------- */

static bool
begin(const char *method, const char *path, const char *query, const char *type)
{
    driver_finish();
    accept_field = (struct http_field){view_of_text("Accept"), view_of_text(type)};
    request = (struct http_request){.method = view_of_text(method),
                                    .path = view_of_text(path),
                                    .query = view_of_text(query),
                                    .fields = &accept_field,
                                    .field_count = 1};
    return driver_plan(&request, &plan);
}

static const struct http_reply *
ask(const char *method, const char *path, const char *query, const char *type)
{
    (void)begin(method, path, query, type);
    return driver_respond();
}

static void expect(struct cs_view view, const char *text)
{
    struct cs_buffer copy = {};
    buffer_append(&copy, view.data, view.bytes);
    buffer_append(&copy, "", 1);
    assert_string_equal((const char *)copy.data, text);
    buffer_fini(&copy);
}

// Runs a watch to the end of the script, and compares the whole body.
static void expect_watch(const char *type, enum http_flow flow, const char *body)
{
    struct http_stream *stream = ask("GET", "/k", "watch", type)->stream;
    const struct http_reply *head = stream->begin(stream, 0);
    assert_int_equal(head->status, 200);
    assert_ptr_equal(head->stream, stream);
    expect(view_of_text(stream->heartbeat), strcmp(type, EVENTS) == 0 ? ":\n\n" : "");
    out.bytes = 0;
    buffer_append(&out, head->body.data, head->body.bytes);
    struct memo memo = {};
    stream->mux_stream.mux = &(struct mux_socket){.memo = &memo};
    assert_int_equal(stream->read(stream, &out), flow);
    stream->mux_stream.mux = nullptr; // it was never opened
    memo_clear(&memo);
    expect(view_of_buffer(&out), body);
    stream->destroy(stream);
}

/* ---- tests ------------------------------------------------------------------------- */

static void the_plan_names_the_pool_and_the_body(void **state)
{
    (void)state;
    assert_true(begin("PUT", "/k", "", ""));
    assert_true(plan.wait == HTTP_WAITS_BRIEFLY && plan.body_bytes_max == 100);
    assert_true(begin("GET", "/k", "wait=1s", ""));
    assert_true(plan.wait == HTTP_WAITS_LONG && plan.body_name == nullptr);
    assert_true(begin("GET", "/-/live", "", ""));
    assert_int_equal(plan.wait, HTTP_WAITS_NEVER);
    assert_false(begin("GET", "/k", "misspelled", ""));
}

static void a_value_has_all_its_labels(void **state)
{
    (void)state;
    const struct response found = {
        .result = {.item_revision = 41, .value = view_of_text("mydata")},
        .revision = 50,
        .leader = view_of_text("n2")};
    SCRIPT(found, found, found);
#define LABELS                                                                           \
    "ETag: \"41\"\r\nConsens-Revision: 50\r\nConsens-Node: n1\r\nConsens-Leader: n2\r\n"
    const struct http_reply *reply = ask("GET", "/k", "", "");
    assert_int_equal(reply->status, 200);
    assert_string_equal(reply->content_fields,
                        "Content-Type: application/octet-stream\r\n" INERT);
    expect(reply->fields, LABELS "Consens-Consistency: linearizable\r\n");
    expect(reply->body, "mydata");
    expect(ask("GET", "/k", "consistency=local", "")->fields,
           LABELS "Consens-Consistency: local\r\nConsens-Lag-Ms: 0\r\n");
    reply = ask("GET", "/k", "if-none-match=41", "");
    assert_int_equal(reply->status, 304);
    assert_null(reply->content_fields);
    expect(reply->fields, LABELS "Consens-Consistency: linearizable\r\n");
}

static void an_error_says_when_and_how_to_retry(void **state)
{
    (void)state;
    SCRIPT({.result.status = CS_NO_QUORUM});
    const struct http_reply *reply = ask("GET", "/k", "", "application/json");
    assert_int_equal(reply->status, 503);
    assert_string_equal(reply->content_fields,
                        "Content-Type: application/problem+json\r\n" INERT);
    expect(reply->fields, "Consens-Node: n1\r\nRetry-After: 1\r\n");
    reply = ask("PUT", "/-/live", "", "");
    assert_int_equal(reply->status, 405);
    expect(reply->fields, "Consens-Node: n1\r\nAllow: GET, HEAD, OPTIONS\r\n");
}

static void a_refusal_of_the_server_is_formatted_without_the_engine(void **state)
{
    (void)state;
    struct refusal refusal = {};
    SCRIPT({.revision = 1});
    assert_true(begin("PUT", "/k", "", ""));
    (void)refuse_and_close(&refusal, CS_TOO_LARGE, "too large");
    request.refusal = &refusal;
    const struct http_reply *reply = driver_respond();
    assert_true(reply->status == 413 && reply->must_close);
    expect(reply->body, "too large\n");
    assert_int_equal(engine.count, 1);
}

static void a_watch_has_one_object_per_line(void **state)
{
    (void)state;
    SCRIPT({.event = WATCH_EVENT_CHANGES, .revision = 52}, {.event = WATCH_EVENT_OTHER},
           {.event = WATCH_EVENT_SYNC, .revision = 60},
           {.event = WATCH_EVENT_CHANGES, .revision = 60, .has_more = true});
    expect_watch("", HTTP_FLOW_IDLE,
                 "{\"revision\":52,\"changes\":[]}\n{\"sync\":60}\n"
                 "{\"revision\":60,\"changes\":[],\"more\":true}\n");
}

static void an_event_says_where_to_resume(void **state)
{
    (void)state;
    SCRIPT({.event = WATCH_EVENT_CHANGES, .revision = 52},
           {.event = WATCH_EVENT_SKIPPED, .revision = 52},
           {.event = WATCH_EVENT_OTHER, .revision = 52},
           {.event = WATCH_EVENT_SYNC, .revision = 62});
    expect_watch(EVENTS, HTTP_FLOW_IDLE,
                 "retry: 1000\n\n"
                 "id: 52\ndata: {\"revision\":52,\"changes\":[]}\n\n"
                 "id: 52\ndata: {\"skipped\":true}\n\n"
                 "id: 62\ndata: {\"sync\":62}\n\n");
}

// The first event is of a later release, so the body shows only the end.
static void expect_end(struct response last, const char *type, const char *body)
{
    SCRIPT({.event = WATCH_EVENT_OTHER}, last);
    expect_watch(type, HTTP_FLOW_END, body);
}

static void a_watch_ends_with_its_error_unless_the_node_stops(void **state)
{
    (void)state;
    const struct response lost = {.result.status = CS_CHANGES_LOST,
                                  .detail = view_of_text("compacted")};
    const struct response alone = {.result.status = CS_NO_QUORUM,
                                   .is_retryable = true,
                                   .detail = view_of_text("n1 is alone")};
#define LOST                                                                             \
    "{\"type\":\"about:blank\",\"title\":\"Gone\",\"status\":410,\"code\":"              \
    "\"changes_lost\",\"detail\":\"compacted\",\"applied\":\"no\",\"retryable\":false}\n"
    expect_end((struct response){.result.status = CS_OK}, "", "");
    expect_end((struct response){.result.status = CS_STOPPING}, "", "");
    expect_end(lost, "", LOST);
    expect_end(lost, EVENTS, "retry: 1000\n\ndata: " LOST "\n");
    expect_end(
        alone, "",
        "{\"type\":\"about:blank\",\"title\":\"Service Unavailable\",\"status\":503,"
        "\"code\":\"no_quorum\",\"detail\":\"n1 is alone\",\"applied\":\"no\","
        "\"retryable\":true}\n");
    expect_end(alone, EVENTS, "retry: 1000\n\n: n1 is alone\n\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_plan_names_the_pool_and_the_body),
        cmocka_unit_test(a_value_has_all_its_labels),
        cmocka_unit_test(an_error_says_when_and_how_to_retry),
        cmocka_unit_test(a_refusal_of_the_server_is_formatted_without_the_engine),
        cmocka_unit_test(a_watch_has_one_object_per_line),
        cmocka_unit_test(an_event_says_where_to_resume),
        cmocka_unit_test(a_watch_ends_with_its_error_unless_the_node_stops),
    };
    static const struct settings settings = {.node_count = 1,
                                             .nodes = {{.name = "n1"}},
                                             .limit_value_bytes = 100};
    static const struct progress progress = {.is_over = true};
    struct rest *rest = rest_new(nullptr, &settings, "v", &progress);
    driver.session = rest_handler.open(rest, -1, nullptr);
    int failed = cmocka_run_group_tests(tests, nullptr, nullptr);
    driver_finish();
    rest_handler.close(driver.session);
    rest_destroy(&rest);
    buffer_fini(&out);
    return failed;
}
