// also under: tsan
// One civetweb worker serves many clients. No byte of one may reach the request of another.
#include "net/http/worker.h"
#include "unit/support/http_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#define VERSION "GET /-/version HTTP/1.1\r\nHost: x\r\n\r\n"
#define PUT     "PUT /k HTTP/1.1\r\nHost: x\r\n"

enum { ROUNDS = 4 }; // more than the rig has workers

static struct rig rig;
static struct rig_response response;

static void expect(int client, int status)
{
    rig_receive(client, &response, true);
    assert_int_equal(response.status, status);
}

static void the_rest_of_a_request_never_precedes_another_clients(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        int status;
    } rows[] = {
        {VERSION "DELETE /stolen HTTP/1.1\r\nIgnored: ", 200},
        {PUT "Content-Length: 1\r\n\r\nvDELETE /stolen HTTP/1.1\r\nIgnored: ", 200},
        {PUT "Content-Length: 4\r\n\r\n\r\n\r\nDELETE /stolen HTTP/1.1\r\nIgnored: ",
         200},
        {PUT "Transfer-Encoding: chunked\r\n\r\n1\r\nv\r\n0\r\n\r\nDELETE /", 200},
        {PUT "Upgrade: h2c\r\nConnection: Upgrade\r\n\r\nDELETE /", 200},
        {PUT "Content-Length: 999999\r\n\r\nDELETE /", 413},
        {"GET http://x/-/version HTTP/1.1\r\nHost: x\r\n\r\nDELETE /", 200},
        {"BREW /k HTTP/1.1\r\nHost: x\r\n\r\nDELETE /", 405},
    };
    int other = rig_connect(&rig);
    for (size_t i = 0; i < ROUNDS * (sizeof rows / sizeof *rows); i++) {
        int client = rig_connect(&rig);
        rig_send_text(client, rows[i / ROUNDS].text);
        expect(client, rows[i / ROUNDS].status);
        uint32_t seen_count = rig_seen_count(&rig);
        rig_send_text(other, VERSION);
        expect(other, 200);
        assert_int_equal(rig_seen_count(&rig), seen_count);
        (void)close(client);
    }
    (void)close(other);
}

static void a_pipelined_request_survives_a_change_of_worker(void **state)
{
    (void)state;
    int client = rig_connect(&rig);
    rig_send_text(client, PUT "Content-Length: 3\r\n\r\noldPUT /k HT");
    expect(client, 200);
    for (int i = 0; i < ROUNDS; i++) {
        rig_ask(&rig, VERSION, &response);
    }
    rig_send_text(client, "TP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\nnew" VERSION);
    assert_int_equal(shutdown(client, SHUT_WR), 0);
    expect(client, 200);
    assert_memory_equal(rig_seen(&rig)->value.data, "new", 3);
    expect(client, 200);
    assert_true(rig_is_closed(client, RIG_PATIENCE_MS));
    (void)close(client);
}

// With one worker, the requests that were sent earlier have then been read.
static void await_turn(void)
{
    rig_ask(&rig, VERSION, &response);
    assert_int_equal(response.status, 200);
}

// The pool has one place. A request keeps it until the rest of its body arrives.
static void requests_that_arrive_in_parts_keep_their_bodies(void **state)
{
    (void)state;
    static const struct {
        const char *start;
        const char *rest;
        const char *value;
    } rows[] = {
        {PUT "Content-Length: 3\r\n\r\n", "one", "one"},
        {PUT "Content-Length: 3\r\n\r\nt", "wo", "two"},
        {PUT "Transfer-Encoding: chunked\r\n\r\n1\r\ns\r\n", "2\r\nix\r\n0\r\n\r\n",
         "six"},
        {PUT "Connection: close\r\nContent-Length: 3\r\n\r\nte", "n", "ten"},
        {PUT "Content-Length: 3\r\n\r\nend" VERSION, "", "end"},
    };
    enum { ROWS = sizeof rows / sizeof *rows };
    int clients[ROWS];
    for (uint32_t i = 0; i < ROWS; i++) {
        clients[i] = rig_connect(&rig);
        rig_send_text(clients[i], rows[i].start);
        await_turn();
    }
    for (uint32_t i = ROWS; i-- > 0;) { // the last one was complete at once
        rig_send_text(clients[i], rows[i].rest);
        expect(clients[i], 200);
        assert_memory_equal(rig_seen(&rig)->value.data, rows[i].value, 3);
    }
    expect(clients[ROWS - 1], 200);
    for (uint32_t i = 0; i < ROWS; i++) {
        (void)close(clients[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_rest_of_a_request_never_precedes_another_clients),
        cmocka_unit_test(a_pipelined_request_survives_a_change_of_worker),
        cmocka_unit_test(requests_that_arrive_in_parts_keep_their_bodies),
    };
    const struct response updated = {.result.status = CS_UPDATED};
    rig_start_with(&rig, 1);
    rig_set_reply(&rig, &updated);
    int failed = cmocka_run_group_tests(tests, nullptr, nullptr);
    rig_stop(&rig);
    response_fini(&response);
    return failed;
}
