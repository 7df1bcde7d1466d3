// also under: tsan
// One worker serves everybody, whatever some clients or the engine fail to do.
#include "base/limits/memory.h"
#include "front/rest/rest_session.h"
#include "unit/support/http_rig.h"

#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

#define HOST    " HTTP/1.1\r\nHost: x\r\n"
#define VERSION "GET /-/version" HOST "\r\n"

enum { LARGE_BYTES = 8 * 1024 * 1024 }; // more than the kernel buffers

static struct rig rig;
static struct rig_response response;

static int start(void **state)
{
    (void)state;
    rig_start_with(&rig, 2 * REST_SESSION_UNANSWERED_MAX);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    rig_stop(&rig);
    response_fini(&response);
    return memory_used(MEMORY_TRANSFERS) == 0 ? 0 : -1;
}

static int ask(const char *text)
{
    int client = rig_connect(&rig);
    rig_send_text(client, text);
    return client;
}

static void await_counted(uint64_t bytes)
{
    for (int i = 0; i < RIG_PATIENCE_MS && memory_used(MEMORY_TRANSFERS) < bytes; i++) {
        (void)poll(nullptr, 0, 1);
    }
    assert_true(memory_used(MEMORY_TRANSFERS) >= bytes);
}

static void expect_service(void)
{
    rig_ask(&rig, VERSION, &response);
    assert_int_equal(response.status, 200);
}

static void an_unread_reply_is_counted_and_delays_nobody(void **state)
{
    (void)state;
    static uint8_t large[LARGE_BYTES];
    large[LARGE_BYTES - 1] = 1;
    rig_set_reply(&rig, &(struct response){.result.value = view_of(large, sizeof large)});
    int client = ask("GET /k?timeout=60s" HOST "\r\n" VERSION);
    await_counted(LARGE_BYTES);
    expect_service();
    assert_true(memory_used(MEMORY_TRANSFERS) >= LARGE_BYTES);
    rig_receive(client, &response, true);
    assert_int_equal(
        view_compare(view_of_buffer(&response.body), view_of(large, sizeof large)), 0);
    rig_receive(client, &response, true);
    assert_int_equal(response.status, 200);
    (void)close(client);
}

static void a_partial_body_is_counted_and_delays_nobody(void **state)
{
    (void)state;
    static const uint8_t half[20000];
    rig_set_reply(&rig, &(struct response){.result.status = CS_CREATED});
    int client = ask("PUT /k?timeout=60s" HOST "Content-Length: 40000\r\n\r\n");
    rig_send(client, half, sizeof half);
    await_counted(sizeof half);
    expect_service();
    rig_send(client, half, sizeof half);
    rig_receive(client, &response, true);
    assert_int_equal(response.status, 201);
    (void)close(client);
}

static void a_silent_engine_gets_a_limited_number_of_requests(void **state)
{
    (void)state;
    enum { CLIENTS = REST_SESSION_UNANSWERED_MAX / 2 };
    int clients[CLIENTS];
    rig_set_silent(&rig, true);
    for (int round = 0; round < 2; round++) {
        for (int i = 0; i < CLIENTS; i++) {
            clients[i] = round > 0 ? clients[i] : rig_connect(&rig);
            rig_send_text(clients[i], "PUT /k?timeout=1ms" HOST "\r\n");
        }
        for (int i = 0; i < CLIENTS; i++) {
            rig_receive(clients[i], &response, true);
            assert_int_equal(response.status, 504);
        }
    }
    rig_ask(&rig, "PUT /k" HOST "\r\n", &response);
    assert_int_equal(response.status, 503);
    assert_in_range(rig_seen_count(&rig), 0, REST_SESSION_UNANSWERED_MAX);
    for (int i = 0; i < CLIENTS; i++) {
        (void)close(clients[i]);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_unread_reply_is_counted_and_delays_nobody),
        TEST(a_partial_body_is_counted_and_delays_nobody),
        TEST(a_silent_engine_gets_a_limited_number_of_requests),
    };
    struct rlimit files = {};
    (void)getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &files);
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
