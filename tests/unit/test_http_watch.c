// also under: tsan
// Streams of changes over HTTP, before an engine that tells what the test says.
#include "base/limits/descriptors.h"
#include "protocol/wire/client_response.h"
#include "unit/support/http_rig.h"

#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#define HOST   " HTTP/1.1\r\nHost: x\r\n"
#define EVENTS "Accept: text/event-stream\r\n"

static struct rig rig;
static struct rig_response response;

static const struct response sync_7 = {.result.status = CS_OK,
                                       .event = WATCH_EVENT_SYNC,
                                       .revision = 7};

static int begin(const char *request)
{
    int connection = rig_connect(&rig);
    rig_send_text(connection, request);
    rig_receive(connection, &response, true);
    return connection;
}

// Reads until the text has come.
static void expect(int connection, const char *text)
{
    char got[1024] = "";
    size_t bytes = 0;
    while (strstr(got, text) == NULL) {
        struct pollfd poller = {.fd = connection, .events = POLLIN};
        assert_true(bytes < sizeof got - 1);
        assert_int_equal(poll(&poller, 1, RIG_PATIENCE_MS), 1);
        ssize_t more = recv(connection, got + bytes, 1, 0);
        if (more <= 0) {
            fail_msg("the connection ends after: %s", got);
        }
        bytes += (size_t)more;
        got[bytes] = '\0';
    }
}

static void await_seen(uint32_t count)
{
    for (int i = 0; i < RIG_PATIENCE_MS && rig_seen_count(&rig) < count; i++) {
        (void)poll(NULL, 0, 1);
    }
    assert_int_equal(rig_seen_count(&rig), count);
}

// Waits for the cancel, or the next test could take it for its own request.
static void hang_up(int connection)
{
    uint32_t before = rig_seen_count(&rig);
    (void)close(connection);
    await_seen(before + 1);
}

static void a_watch_goes_on_until_the_engine_ends_it(void **state)
{
    (void)state;
    rig_set_reply(&rig, &sync_7);
    int connection = begin("GET /d/?watch&since=3&keys&prefix=a" HOST "\r\n");
    assert_int_equal(response.status, 200);
    assert_string_equal(response_field(&response, "Content-Type"),
                        "application/x-ndjson");
    assert_string_equal(response_field(&response, "Transfer-Encoding"), "chunked");
    expect(connection, "{\"sync\":7}\n");
    const struct request *request = &rig_seen(&rig)->request;
    assert_int_equal(request->command.op.number, OP_WATCH);
    assert_true(request->watching.has_since);
    assert_int_equal(request->watching.since, 3);
    assert_false(request->watching.is_exact);
    assert_true(request->command.op.listing.keys_only);
    assert_int_equal(rig_seen(&rig)->key.bytes, 3);
    struct cs_buffer items = {0};
    const struct response_item gone = {.key = view_of_text("d/a"),
                                       .reason = REASON_DELETED};
    response_item_pack(&items, &gone);
    const struct response changes = {.result.status = CS_OK,
                                     .event = WATCH_EVENT_CHANGES,
                                     .revision = 8,
                                     .is_list = true,
                                     .list_count = 1,
                                     .result.value = view_of_buffer(&items)};
    assert_true(rig_tell(&rig, &changes));
    expect(connection,
           "{\"revision\":8,\"changes\":[{\"key\":\"d/a\",\"reason\":\"deleted\"}]}\n");
    const struct response last = {.result.status = CS_CHANGES_LOST};
    assert_true(rig_tell(&rig, &last));
    expect(connection, "\"status\":410,");
    expect(connection, "\r\n0\r\n\r\n");
    assert_true(rig_is_closed(connection, RIG_PATIENCE_MS));
    (void)close(connection);
    buffer_fini(&items);
}

static void an_error_at_once_is_an_answer(void **state)
{
    (void)state;
    const struct response lost = {.result.status = CS_CHANGES_LOST};
    rig_set_reply(&rig, &lost);
    int connection = begin("GET /k?watch&every&since=1" HOST EVENTS "\r\n");
    assert_int_equal(response.status, 410);
    assert_true(rig_seen(&rig)->request.watching.is_every);
    assert_true(rig_seen(&rig)->request.watching.is_exact);
    assert_true(rig_is_closed(connection, RIG_PATIENCE_MS));
    (void)close(connection);
    rig_set_reply(&rig, &sync_7);
    connection = begin("GET /k?watch" HOST EVENTS "\r\n");
    expect(connection, "retry: 1000\n\n");
    expect(connection, "id: 7\ndata: {\"sync\":7}\n\n");
    hang_up(connection);
}

static void a_browser_goes_on_behind_its_last_event(void **state)
{
    (void)state;
    rig_set_reply(&rig, &sync_7);
    int connection = begin("GET /?watch&since=0" HOST "Last-Event-ID: 41\r\n\r\n");
    assert_int_equal(response.status, 200);
    assert_int_equal(rig_seen(&rig)->request.watching.since, 41);
    hang_up(connection);
    rig_ask(&rig, "GET /?watch" HOST "Last-Event-ID: x\r\n\r\n", &response);
    assert_int_equal(response.status, 400);
}

static void a_client_that_hangs_up_watches_no_longer(void **state)
{
    (void)state;
    uint32_t before = rig_seen_count(&rig);
    rig_set_silent(&rig, true); // no first line: events begin all the same
    int connection = begin("GET /k?watch" HOST EVENTS "\r\n");
    assert_int_equal(response.status, 200);
    await_seen(before + 1);
    hang_up(connection);
    assert_int_equal(rig_seen(&rig)->request.command.op.number, OP_CANCEL);
}

static void a_watch_that_does_not_begin_gets_no_200(void **state)
{
    (void)state;
    uint32_t before = rig_seen_count(&rig);
    rig_set_silent(&rig, true);
    rig_ask(&rig, "GET /k?watch&timeout=1ms" HOST "\r\n", &response);
    assert_int_equal(response.status, 503);
    assert_string_equal(response_text(&response), "this node did not respond in time\n");
    await_seen(before + 2); // the watch, and its cancel
}

// An EventSource gives up at any other status than 200.
static void a_browser_waits_while_the_node_starts_or_stops(void **state)
{
    (void)state;
    atomic_store(&rig.progress.is_over, false);
    uint32_t before = rig_seen_count(&rig);
    rig_ask(&rig, "GET /k?watch" HOST "\r\n", &response);
    assert_int_equal(response.status, 503);
    int connection = begin("GET /k?watch" HOST EVENTS "\r\n");
    assert_int_equal(response.status, 200);
    expect(connection, "retry: 1000\n\n");
    assert_int_equal(rig_seen_count(&rig), before);
    rig_set_reply(&rig, &sync_7);
    atomic_store(&rig.progress.is_over, true);
    expect(connection, "data: {\"sync\":7}\n\n");
    (void)close(connection);
    await_seen(before + 2);
    const struct response stopping = {.result.status = CS_STOPPING};
    rig_set_reply(&rig, &stopping);
    connection = begin("GET /k?watch" HOST EVENTS "\r\n");
    assert_int_equal(response.status, 200);
    assert_string_equal(response_field(&response, "Content-Type"), "text/event-stream");
    assert_non_null(strstr(response_text(&response), "retry: 1000\n\n: "));
    (void)close(connection);
    rig_ask(&rig, "GET /k?watch" HOST "\r\n", &response);
    assert_int_equal(response.status, 503);
}

// Its lines stay with the engine, and other streams go on. All that was taken arrives.
static void a_client_that_does_not_read_holds_up_nobody(void **state)
{
    (void)state;
    enum { VALUE_BYTES = 200 * 1024, LINES_MAX = 1000 };
    struct cs_buffer items = {0};
    char *value = malloc(VALUE_BYTES);
    assert_non_null(value);
    memset(value, 'v', VALUE_BYTES);
    const struct response_item item = {.key = view_of_text("k"),
                                       .has_value = true,
                                       .value = view_of(value, VALUE_BYTES)};
    response_item_pack(&items, &item);
    rig_set_reply(&rig, &sync_7);
    int slow = begin("GET /k?watch HTTP/1.0\r\n\r\n");
    assert_null(response_field(&response, "Transfer-Encoding"));
    uint64_t lines = 0;
    const struct response line = {.result.status = CS_OK,
                                  .event = WATCH_EVENT_CHANGES,
                                  .is_list = true,
                                  .list_count = 1,
                                  .result.value = view_of_buffer(&items)};
    while (lines < LINES_MAX && rig_tell(&rig, &line)) {
        lines++;
    }
    assert_in_range(lines, 1, LINES_MAX - 1);
    int other = begin("GET /k?watch" HOST "\r\n");
    expect(other, "{\"sync\":7}\n");
    (void)close(other);
    uint64_t found = 0;
    while (found < lines) {
        ssize_t bytes = recv(slow, value, VALUE_BYTES, 0);
        assert_true(bytes > 0);
        for (ssize_t i = 0; i < bytes; i++) {
            found += value[i] == '[' ? 1 : 0;
        }
    }
    (void)close(slow);
    free(value);
    buffer_fini(&items);
}

static void past_the_limit_clients_come_again_later(void **state)
{
    (void)state;
    enum { STREAMS_MAX = 100 };
    int streams[STREAMS_MAX];
    int count = 0;
    rig_set_reply(&rig, &sync_7);
    do {
        assert_in_range(count, 0, STREAMS_MAX - 1);
        streams[count++] = begin("GET /k?watch" HOST "\r\n");
    } while (response.status == 200);
    assert_int_equal(response.status, 429);
    assert_true(count > 10);
    int browser = begin("GET /k?watch" HOST EVENTS "\r\n");
    assert_int_equal(response.status, 200);
    assert_non_null(
        strstr(response_text(&response), "retry: 1000\n\n: this node cannot"));
    (void)close(browser);
    // Plain requests are served as ever.
    rig_ask(&rig, "GET /-/version" HOST "\r\n", &response);
    assert_int_equal(response.status, 200);
    while (count > 0) {
        (void)close(streams[--count]);
    }
}

// With few files there are few streams.
static int start(void **state)
{
    (void)state;
    descriptors_set_pool(128);
    rig_start(&rig);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    rig_stop(&rig);
    response_fini(&response);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_watch_goes_on_until_the_engine_ends_it),
        cmocka_unit_test(an_error_at_once_is_an_answer),
        cmocka_unit_test(a_browser_goes_on_behind_its_last_event),
        cmocka_unit_test(a_client_that_hangs_up_watches_no_longer),
        cmocka_unit_test(a_watch_that_does_not_begin_gets_no_200),
        cmocka_unit_test(a_browser_waits_while_the_node_starts_or_stops),
        cmocka_unit_test(a_client_that_does_not_read_holds_up_nobody),
        cmocka_unit_test(past_the_limit_clients_come_again_later),
    };
    return cmocka_run_group_tests(tests, start, stop);
}
