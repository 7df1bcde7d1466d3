// also under: tsan
// No job waits for a stranger, nor for all heavy jobs. The handler takes every path but /member
// for a stranger's.
#include "net/http/worker.h"

#include "base/clock.h"
#include "unit/support/http_rig.h"

#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define HOST " HTTP/1.1\r\nHost: x\r\n"

enum { LARGE_BYTES = 8 * 1024 * 1024 }; // more than the kernel buffers

enum { HEAVY_JOBS = 4 };

struct exchange {
    const struct http_request *request;
    struct http_reply reply;
    char text[128];
    uint32_t position; // among the parked ones, from 1; or 0
};

static struct rig rig;              // only its settings and its server
static struct http *_Atomic server; // http_stop() clears rig.http while workers run
static struct rig_response response;
static atomic_uint finished_count;
static atomic_uint admitted_count;

// The requests of respond_later() wait here, as if for the engine. The last one is the small one.
static struct parked {
    struct http_client *clients[HEAVY_JOBS + 1];
    uint32_t count;
    uint32_t woken_count;
    uint32_t converted_count; // of the heavy ones
} parked;                     // belongs to the only worker

static void *open_session(void *context, int poll, void *event_data)
{
    (void)poll, (void)event_data;
    return context;
}

// The large responses arrive together, and the small one while the first of them is converted.
static bool advance(void *session, bool has_event)
{
    (void)session, (void)has_event;
    uint32_t due_count = parked.converted_count > 0 ? HEAVY_JOBS + 1 : HEAVY_JOBS;
    while (parked.count > HEAVY_JOBS && parked.woken_count < due_count) {
        struct http_client *client = parked.clients[parked.woken_count];
        client->is_heavy = parked.woken_count++ < HEAVY_JOBS;
        client->wake(client);
    }
    return false;
}

static void close_session(void *session)
{
    (void)session;
}

static void *begin(void *session, const struct http_request *request)
{
    (void)session;
    struct exchange *exchange = calloc(1, sizeof *exchange);
    exchange->request = request;
    return exchange;
}

static bool is_path(const struct exchange *exchange, const char *path)
{
    return view_is_text(exchange->request->path, path);
}

static enum http_step plan(void *worker, struct http_plan *out)
{
    struct exchange *exchange = worker;
    const struct http_request *request = exchange->request;
    out->is_stranger = !is_path(exchange, "/member");
    (void)snprintf(exchange->text, sizeof exchange->text, "%s %s %s", request->address,
                   request->is_stranger ? "stranger" : "member",
                   request->has_whole_body ? "whole" : "partial");
    return is_path(exchange, "/refused") ? HTTP_STEP_FAILED : HTTP_STEP_DONE;
}

static const struct http_reply *respond(void *worker)
{
    static uint8_t large[LARGE_BYTES];
    struct exchange *exchange = worker;
    bool is_file = view_is_text(exchange->request->query, "file");
    exchange->reply = (struct http_reply){.status = 200,
                                          .is_cacheable = is_file,
                                          .content_fields = "",
                                          .body = is_path(exchange, "/large")
                                                      ? view_of(large, sizeof large)
                                                      : view_of_text(exchange->text),
                                          .is_stranger = !is_path(exchange, "/member")};
    return &exchange->reply;
}

// Each reply says how many heavy jobs came before it. A heavy job uses up a whole turn.
static const struct http_reply *respond_later(void *worker)
{
    struct exchange *exchange = worker;
    if (exchange->position == 0) {
        parked.clients[parked.count] = exchange->request->client;
        exchange->position = ++parked.count;
    }
    if (exchange->position > parked.woken_count) {
        return nullptr;
    }
    bool is_heavy = exchange->position <= HEAVY_JOBS;
    (void)snprintf(exchange->text, sizeof exchange->text, "%s after %u",
                   is_heavy ? "heavy" : "small", parked.converted_count);
    uint64_t until_us = clock_now_us() + HTTP_TURN_US;
    while (is_heavy && clock_now_us() < until_us) {
    }
    parked.converted_count += is_heavy ? 1 : 0;
    return respond(exchange);
}

static void finish(void *worker)
{
    free(worker);
    (void)atomic_fetch_add(&admitted_count,
                           atomic_load(&atomic_load(&server)->free_count));
    (void)atomic_fetch_add(&finished_count, 1);
}

static int start_with(const struct http_reply *(*responder)(void *worker),
                      uint32_t threads)
{
    static struct http_handler handler = {.open = open_session,
                                          .advance = advance,
                                          .close = close_session,
                                          .begin = begin,
                                          .plan = plan,
                                          .finish = finish};
    handler.respond = responder;
    parked = (struct parked){};
    int exit_code = 0;
    struct error error;
    rig.settings = (struct settings){.node_count = 1,
                                     .nodes[0].http = "127.0.0.1:0",
                                     .http_threads = threads};
    atomic_store(&finished_count, 0);
    atomic_store(&admitted_count, 0);
    rig.http = http_start(&rig.settings,
                          &(struct http_fronts){.handler = &handler, .context = nullptr},
                          &exit_code, &error);
    atomic_store(&server, rig.http);
    return rig.http != nullptr ? 0 : -1;
}

static int start(void **state)
{
    (void)state;
    return start_with(respond, 2);
}

static int start_one_worker(void **state)
{
    (void)state;
    return start_with(respond_later, 2 * HEAVY_JOBS);
}

static int stop(void **state)
{
    (void)state;
    http_stop(&rig.http);
    response_fini(&response);
    return 0;
}

static void expect(int client, const char *request, const char *text)
{
    rig_send_text(client, request);
    rig_receive(client, &response, true);
    assert_string_equal(response_text(&response), text);
}

static void await_finished(void)
{
    for (int i = 0; i < RIG_PATIENCE_MS && atomic_load(&finished_count) == 0; i++) {
        (void)poll(nullptr, 0, 1);
    }
    assert_int_equal(atomic_load(&finished_count), 1);
}

static void a_connection_is_a_strangers_until_its_first_reply(void **state)
{
    (void)state;
    int client = rig_connect(&rig);
    expect(client, "GET /member" HOST "\r\n", "127.0.0.1 stranger whole");
    expect(client, "PUT /member" HOST "Content-Length: 1\r\n\r\nx",
           "127.0.0.1 member whole");
    expect(client, "PUT /member" HOST "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
           "127.0.0.1 member partial");
    (void)close(client);
}

static void one_empty_line_after_a_request_is_ignored(void **state)
{
    (void)state;
    int client = rig_connect(&rig);
    expect(client, "GET /member" HOST "\r\n\r\n", "127.0.0.1 stranger whole");
    expect(client, "GET /member" HOST "\r\n\r", "127.0.0.1 member whole");
    expect(client, "\nGET /member" HOST "\r\n\r\n", "127.0.0.1 member whole");
    rig_send_text(client, "\r\nGET /member" HOST "\r\n");
    rig_receive(client, &response, true);
    assert_string_equal(response_field(&response, "Connection"), "close");
    (void)close(client);
}

static void a_stranger_gets_one_reply(void **state)
{
    (void)state;
    int client = rig_connect(&rig);
    expect(client, "GET /" HOST "\r\nGET /" HOST "\r\n", "127.0.0.1 stranger whole");
    assert_string_equal(response_field(&response, "Connection"), "close");
    assert_true(rig_is_closed(client, RIG_PATIENCE_MS));
    (void)close(client);
}

// A job waits for a body only once it is admitted.
static void expect_no_admission(const char *request)
{
    int client = rig_connect(&rig);
    expect(client, request, "127.0.0.1 stranger partial");
    await_finished();
    assert_int_equal(atomic_load(&admitted_count), 0);
    (void)close(client);
}

static void the_body_of_a_stranger_is_not_awaited(void **state)
{
    (void)state;
    expect_no_admission("GET /" HOST "Content-Length: 2\r\n\r\nx");
}

static void the_body_of_a_refused_stranger_is_not_awaited(void **state)
{
    (void)state;
    expect_no_admission("PUT /refused" HOST "Content-Length: 2\r\n\r\nx");
}

static void a_stranger_that_does_not_read_is_not_awaited(void **state)
{
    (void)state;
    uint64_t started_ms = clock_now_ms();
    int client = rig_connect(&rig);
    rig_send_text(client, "GET /large" HOST "\r\n");
    await_finished();
    assert_true(clock_now_ms() - started_ms < CONNECTION_WRITE_PAUSE_MS);
    (void)close(client);
}

// rig_receive() refuses a reply that may be cached. This one is sent in one piece.
static void expect_file_reply(int client, bool is_kept)
{
    char text[1024] = "";
    struct pollfd polled = {.fd = client, .events = POLLIN};
    assert_int_equal(poll(&polled, 1, RIG_PATIENCE_MS), 1);
    assert_true(read(client, text, sizeof text - 1) > 0);
    assert_non_null(strstr(text, "127.0.0.1 stranger whole"));
    assert_int_equal(strstr(text, "Connection: close") == nullptr, is_kept);
}

static void expect_file(int client, bool is_kept)
{
    rig_send_text(client, "GET /?file" HOST "\r\n");
    expect_file_reply(client, is_kept);
}

static void a_stranger_keeps_its_connection_only_for_built_in_files(void **state)
{
    (void)state;
    int client = rig_connect(&rig);
    expect_file(client, true);
    expect_file(client, true);
    expect(client, "GET /" HOST "\r\n", "127.0.0.1 stranger whole");
    assert_true(rig_is_closed(client, RIG_PATIENCE_MS));
    (void)close(client);
}

static void a_visitor_may_not_pipeline(void **state)
{
    (void)state;
    int client = rig_connect(&rig);
    rig_send_text(client, "GET /?file" HOST "\r\nGET /?file" HOST "\r\n");
    expect_file_reply(client, false);
    (void)close(client);
}

static void visitors_are_limited_and_a_login_frees_a_place(void **state)
{
    (void)state;
    int clients[CONNECTION_VISITORS_MAX + 2];
    for (size_t i = 0; i <= CONNECTION_VISITORS_MAX; i++) {
        clients[i] = rig_connect(&rig);
        expect_file(clients[i], i < CONNECTION_VISITORS_MAX);
    }
    expect(clients[0], "GET /member" HOST "\r\n", "127.0.0.1 stranger whole");
    clients[CONNECTION_VISITORS_MAX + 1] = rig_connect(&rig);
    expect_file(clients[CONNECTION_VISITORS_MAX + 1], true);
    for (size_t i = 0; i < sizeof clients / sizeof *clients; i++) {
        (void)close(clients[i]);
    }
}

static void a_visitor_that_does_not_read_is_closed(void **state)
{
    (void)state;
    int client = rig_connect(&rig);
    rig_send_text(client, "GET /large?file" HOST "\r\n");
    await_finished();
    static char ignored[64 * 1024];
    struct pollfd polled = {.fd = client, .events = POLLIN};
    do {
        assert_int_equal(poll(&polled, 1, RIG_PATIENCE_MS), 1);
    } while (read(client, ignored, sizeof ignored) > 0);
    (void)close(client);
}

static void a_small_request_waits_for_one_heavy_job_not_for_all(void **state)
{
    (void)state;
    int clients[HEAVY_JOBS + 1];
    uint32_t prompt_count = 0;
    for (size_t i = 0; i <= HEAVY_JOBS; i++) {
        clients[i] = rig_connect(&rig);
        rig_send_text(clients[i], "GET /member" HOST "\r\n");
    }
    for (size_t i = 0; i <= HEAVY_JOBS; i++) {
        rig_receive(clients[i], &response, true);
        prompt_count += strcmp(response_text(&response), "small after 1") == 0 ? 1 : 0;
        (void)close(clients[i]);
    }
    assert_int_equal(prompt_count, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_connection_is_a_strangers_until_its_first_reply),
        TEST(one_empty_line_after_a_request_is_ignored),
        TEST(a_stranger_gets_one_reply),
        TEST(the_body_of_a_stranger_is_not_awaited),
        TEST(the_body_of_a_refused_stranger_is_not_awaited),
        TEST(a_stranger_that_does_not_read_is_not_awaited),
        TEST(a_stranger_keeps_its_connection_only_for_built_in_files),
        TEST(a_visitor_may_not_pipeline),
        TEST(a_visitor_that_does_not_read_is_closed),
        TEST(visitors_are_limited_and_a_login_frees_a_place),
        cmocka_unit_test_setup_teardown(
            a_small_request_waits_for_one_heavy_job_not_for_all, start_one_worker, stop),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
