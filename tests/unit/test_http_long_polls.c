// also under: tsan
// Requests that wait, on several workers.
#include "base/limits/memory.h"
#include "net/http/server.h"
#include "unit/support/http_rig.h"

#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define HOST    " HTTP/1.1\r\nHost: x\r\n"
#define VALUE   "Content-Length: 3\r\n\r\nabc"
#define VERSION "GET /-/version" HOST "\r\n"
#define LOCK    "PUT /k?wait=60s" HOST "If-None-Match: *\r\n" VALUE

enum { THREADS = 40 };

static struct rig rig;
static struct rig_response response;

static int start(void **state)
{
    (void)state;
    const struct response created = {.result.status = CS_CREATED};
    rig_start_with(&rig, THREADS);
    rig_set_reply(&rig, &created);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    rig_stop(&rig);
    response_fini(&response);
    return 0;
}

static int ask(const char *text)
{
    int client = rig_connect(&rig);
    rig_send_text(client, text);
    return client;
}

static void expect(int client, int status)
{
    rig_receive(client, &response, true);
    assert_int_equal(response.status, status);
}

static void await_seen(uint32_t count)
{
    for (int i = 0; i < RIG_PATIENCE_MS && rig_seen_count(&rig) < count; i++) {
        (void)poll(nullptr, 0, 1);
    }
    assert_int_equal(rig_seen_count(&rig), count);
}

static void a_long_poll_is_sent_once_and_its_connection_goes_on(void **state)
{
    (void)state;
    int client = ask(LOCK VERSION LOCK);
    expect(client, 201);
    expect(client, 200);
    expect(client, 201);
    rig_send_text(client, "PUT /k?wait=60s" HOST "If-None-Match: *\r\n"
                          "Transfer-Encoding: chunked\r\n\r\n3\r\nxyz\r\n0\r\n\r\n");
    expect(client, 201);
    assert_int_equal(rig_seen_count(&rig), 3);
    assert_memory_equal(rig_seen(&rig)->value.data, "xyz", 3);
    (void)close(client);
}

static void a_long_poll_that_is_repeated_keeps_its_body(void **state)
{
    (void)state;
    const struct response changed = {
        .result = {.status = CS_PRECONDITION, .item_revision = 5}};
    rig_set_reply(&rig, &changed);
    rig_ask(&rig, "PUT /k?wait=60s" HOST "If-Match: \"5\", \"7\"\r\n" VALUE, &response);
    assert_int_equal(response.status, 412);
    assert_int_equal(rig_seen_count(&rig), 2);
    assert_int_equal(rig_seen(&rig)->request.command.condition_revision, 5);
    assert_int_equal(rig_seen(&rig)->value.bytes, 3);
    assert_memory_equal(rig_seen(&rig)->value.data, "abc", 3);
}

static void an_earlier_request_does_not_change_how_a_head_is_parsed(void **state)
{
    (void)state;
    int client = ask(VERSION "GET /-/version HTTP/1.1\r\nHost: x\n\n");
    expect(client, 200);
    expect(client, 400);
    (void)close(client);
}

static void a_client_that_stops_sending_cancels_its_long_poll(void **state)
{
    (void)state;
    rig_set_silent(&rig, true);
    int client = ask(LOCK);
    await_seen(1);
    assert_int_equal(shutdown(client, SHUT_WR), 0);
    expect(client, 201); // the engine's response to the cancellation
    assert_int_equal(rig_seen(&rig)->request.command.op.number, OP_CANCEL);
    (void)close(client);
}

static void a_late_response_is_not_taken_for_that_of_the_next_long_poll(void **state)
{
    (void)state;
    rig_set_silent(&rig, true);
    int client = ask("PUT /k?wait=1ms&timeout=1ms" HOST "If-None-Match: *\r\n\r\n");
    expect(client, 504);
    await_seen(2);
    assert_int_equal(rig_seen(&rig)->request.command.op.number, OP_CANCEL);
    const struct response updated = {.result.status = CS_UPDATED};
    rig_set_reply(&rig, &updated);
    rig_send_text(client, LOCK);
    expect(client, 200);
    (void)close(client);
}

static void stopping_ends_long_polls(void **state)
{
    (void)state;
    rig_set_silent(&rig, true);
    int writer = ask(LOCK);
    int reader = ask("GET /k?wait=60s" HOST "\r\n");
    await_seen(2);
    atomic_store(&rig.http->is_stopping, true);
    expect(writer, 504);
    expect(reader, 503);
    (void)close(writer);
    (void)close(reader);
}

static void long_polls_hold_back_no_other_request(void **state)
{
    (void)state;
    int polls[3 * THREADS];
    rig_set_silent(&rig, true);
    for (int i = 0; i < 3 * THREADS; i++) {
        polls[i] = ask(LOCK);
    }
    await_seen(3 * THREADS);
    rig_set_reply(&rig, &(struct response){.result.status = CS_UPDATED});
    rig_ask(&rig, "PUT /k" HOST VALUE, &response);
    assert_int_equal(response.status, 200);
    for (int i = 0; i < 3 * THREADS; i++) {
        (void)close(polls[i]);
    }
}

static void a_long_poll_yields_its_memory_to_the_data(void **state)
{
    (void)state;
    rig_set_silent(&rig, true);
    int client = ask("GET /k?wait=60s" HOST "\r\n");
    await_seen(1);
    memory_set(MEMORY_WATCHES, MEMORY_CLIENTS_MIN_BYTES);
    memory_set_budget(MEMORY_FIXED_BYTES);
    rig_receive(client, &response, true);
    memory_set_budget(0);
    memory_set(MEMORY_WATCHES, 0);
    assert_int_equal(response.status, 429);
    assert_int_equal(rig_seen(&rig)->request.command.op.number, OP_CANCEL);
    (void)close(client);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_long_poll_is_sent_once_and_its_connection_goes_on),
        TEST(a_long_poll_that_is_repeated_keeps_its_body),
        TEST(an_earlier_request_does_not_change_how_a_head_is_parsed),
        TEST(a_client_that_stops_sending_cancels_its_long_poll),
        TEST(a_late_response_is_not_taken_for_that_of_the_next_long_poll),
        TEST(stopping_ends_long_polls),
        TEST(long_polls_hold_back_no_other_request),
        TEST(a_long_poll_yields_its_memory_to_the_data),
    };
    rig_worker_count = 3;
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
