/*
 * Requests that wait: the shares of clients, and what becomes of a client that has gone.
 */
#include "unit/support/port_rig.h"

#include "base/clock.h"
#include "front/zmq/internal.h"

#include <stdlib.h>
#include <string.h>

static void a_client_with_too_much_waiting_is_refused_and_others_are_not(void **state)
{
    struct port_rig *rig = *state;
    void *greedy = port_rig_connect(rig, ZMQ_DEALER);
    void *modest = port_rig_connect(rig, ZMQ_DEALER);
    for (uint32_t i = 0; i < LIMIT_CLIENT_REQUESTS_WAITING; i++) {
        PORT_RIG_SEND(greedy, "\x93\x01\xa3get\xa1k");
    }
    port_rig_take(rig, LIMIT_CLIENT_REQUESTS_WAITING);
    PORT_RIG_SEND(greedy, "\x93\x02\xa3get\xa1k");
    port_rig_receive(rig);
    port_rig_assert_answer(port_rig_read(rig, greedy), 2, "overloaded");
    PORT_RIG_SEND(modest, "\x93\x03\xa3get\xa1k");
    port_rig_take(rig, LIMIT_CLIENT_REQUESTS_WAITING + 1);
    port_rig_answer(rig, &rig->taken[rig->taken_count - 1], view_of("v", 1));
    port_rig_assert_answer(port_rig_read(rig, modest), 3, "ok");
    port_rig_answer(rig, &rig->taken[0], view_of("v", 1)); // there is room again
    port_rig_assert_answer(port_rig_read(rig, greedy), 1, "ok");
    PORT_RIG_SEND(greedy, "\x93\x04\xa3get\xa1k");
    port_rig_take(rig, LIMIT_CLIENT_REQUESTS_WAITING + 2);
}

static void two_that_take_all_they_can_leave_room_for_a_third(void **state)
{
    enum { FIRST = 10000, SECOND = (LIMIT_REQUESTS_WAITING - FIRST) / 2 };
    struct port_rig *rig = *state;
    void *first = port_rig_connect(rig, ZMQ_DEALER);
    void *second = port_rig_connect(rig, ZMQ_DEALER);
    void *modest = port_rig_connect(rig, ZMQ_DEALER);
    for (uint32_t i = 0; i < FIRST; i++) {
        PORT_RIG_SEND(first, "\x93\x01\xa3get\xa1k");
    }
    port_rig_take(rig, FIRST);
    for (uint32_t i = 0; i < SECOND; i++) {
        PORT_RIG_SEND(second, "\x93\x02\xa3get\xa1k");
    }
    port_rig_take(rig, FIRST + SECOND);
    PORT_RIG_SEND(second, "\x93\x03\xa3get\xa1k");
    port_rig_receive(rig);
    port_rig_assert_answer(port_rig_read(rig, second), 3, "overloaded");
    PORT_RIG_SEND(modest, "\x93\x04\xa3get\xa1k");
    port_rig_take(rig, FIRST + SECOND + 1);
}

static void bytes_that_wait_are_shared_too(void **state)
{
    enum {
        HEAD_BYTES = 13,
        PUTS = LIMIT_CLIENT_REQUEST_BYTES_WAITING / LIMIT_VALUE_DEFAULT_BYTES
    };
    struct port_rig *rig = *state;
    void *greedy = port_rig_connect(rig, ZMQ_DEALER);
    void *modest = port_rig_connect(rig, ZMQ_DEALER);
    uint32_t value_bytes = LIMIT_VALUE_DEFAULT_BYTES - 1; // and a key of one
    uint8_t *put = calloc(1, HEAD_BYTES + value_bytes);
    assert_non_null(put);
    memcpy(put, "\x94\x01\xa3put\xa1k\xc6\x00\x0f\xff\xff", HEAD_BYTES);
    for (int i = 0; i < PUTS; i++) {
        port_rig_send(greedy, (const char *)put, HEAD_BYTES + value_bytes);
    }
    port_rig_take(rig, PUTS);
    port_rig_send(greedy, (const char *)put, HEAD_BYTES + value_bytes);
    port_rig_receive(rig);
    port_rig_assert_answer(port_rig_read(rig, greedy), 1, "overloaded");
    port_rig_send(modest, (const char *)put, HEAD_BYTES + value_bytes);
    port_rig_take(rig, PUTS + 1);
    port_rig_answer(rig, &rig->taken[0], view_of(NULL, 0));
    port_rig_answer(rig, &rig->taken[1], view_of(NULL, 0)); // there is room again
    port_rig_send(greedy, (const char *)put, HEAD_BYTES + value_bytes);
    port_rig_take(rig, PUTS + 2);
    free(put);
}

static void what_the_log_cannot_hold_is_refused(void **state)
{
    enum {
        PART_BYTES = 800 * 1024,
        KEY_BYTES = LIMIT_SHORT_KEY_BYTES - ADDED_NAME_BYTES + 1
    };
    static const char TXN[] = "\x93\x01\xa3txn\x81\xa4then\x92";
    static const char PUT[] = "\x93\xa3put\xa1k\xc6\x00\x0c\x80\x00";
    static const uint8_t zeros[PART_BYTES];
    struct port_rig *rig = *state;
    void *client = port_rig_connect(rig, ZMQ_DEALER);
    struct cs_buffer message = {0};
    buffer_append(&message, TXN, sizeof TXN - 1);
    for (int i = 0; i < 2; i++) {
        buffer_append(&message, PUT, sizeof PUT - 1);
        buffer_append(&message, zeros, PART_BYTES);
    }
    port_rig_send(client, (const char *)message.data, message.bytes);
    port_rig_receive(rig);
    port_rig_assert_answer(port_rig_read(rig, client), 1, "too_large");
    message.bytes = 0;
    buffer_append(&message,
                  "\x94\x02\xa3"
                  "add\xc5\x03\xed",
                  9);
    buffer_append(&message, zeros, KEY_BYTES);
    buffer_append(&message, "\xa1v", 2);
    port_rig_send(client, (const char *)message.data, message.bytes);
    port_rig_receive(rig);
    port_rig_assert_answer(port_rig_read(rig, client), 2, "key_too_long");
    buffer_fini(&message);
}

/* ---- clients that go --------------------------------------------------------------- */

#define GET         "\x93\x01\xa3get\xa1k"
#define GET_WAITING "\x94\x01\xa3get\xa1k\x81\xa7wait_ms\xcd\xea\x60"
#define WATCH       "\x93\x01\xa5watch\xa1k"
#define CANCEL                                                                           \
    "\x92\x01\xa6"                                                                       \
    "cancel"

static void assert_cancels(const struct port_rig *rig, uint32_t cancel, uint32_t request)
{
    assert_int_equal(rig->taken[cancel].operation, OP_CANCEL);
    assert_int_equal(rig->taken[cancel].client, rig->taken[request].client);
    assert_int_equal(rig->taken[cancel].ticket, rig->taken[request].ticket);
}

static void a_client_that_goes_is_given_nothing_more(void **state)
{
    struct port_rig *rig = *state;
    void *gone = port_rig_connect(rig, ZMQ_DEALER);
    PORT_RIG_SEND(gone, GET); // is answered soon, so it needs no cancel
    PORT_RIG_SEND(gone, GET_WAITING);
    PORT_RIG_SEND(gone, WATCH);
    port_rig_take(rig, 3);
    port_rig_close_clients(rig);
    void *other = port_rig_connect(rig, ZMQ_DEALER);
    PORT_RIG_SEND(other, GET_WAITING);
    port_rig_take(rig, 6);
    uint32_t cancels = 0;
    for (uint32_t i = 3; i < 6; i++) {
        bool is_cancel = rig->taken[i].operation == OP_CANCEL;
        cancels += is_cancel;
        assert_true(!is_cancel || rig->taken[i].client != rig->taken[0].client);
    }
    assert_int_equal(cancels, 2);
    for (uint32_t i = 0; i < 3; i++) {
        port_rig_answer(rig, &rig->taken[i], view_of("v", 1));
    }
}

static bool is_anyone_there(const struct port_rig *rig)
{
    const struct connections *connections = &rig->port->clients.connections;
    bool is_open = false;
    for (uint32_t i = 0; i < connections->count; i++) {
        is_open = is_open || connections->table[i].is_open;
    }
    return is_open;
}

/* Handles what libzmq reports of connections, but takes in no message. */
static void wait_for_connection(struct port_rig *rig, bool is_there)
{
    struct router_handler taker = {.context = rig}; // nothing is handed over
    uint64_t deadline_ms = clock_now_ms() + PORT_RIG_PATIENCE_MS;
    while (is_anyone_there(rig) != is_there) {
        assert_true(clock_now_ms() < deadline_ms);
        zmq_pollitem_t item = {polled_use(router_monitor_socket(rig->port)), 0,
                               ZMQ_POLLIN, 0};
        (void)zmq_poll(&item, 1, 10);
        router_read_monitor(rig->port, &taker);
    }
}

static void a_request_that_is_read_after_its_client_has_gone_does_not_wait(void **state)
{
    struct port_rig *rig = *state;
    int patience_ms = PORT_RIG_PATIENCE_MS;
    void *gone = port_rig_connect(rig, ZMQ_DEALER);
    (void)zmq_setsockopt(gone, ZMQ_LINGER, &patience_ms, sizeof patience_ms);
    PORT_RIG_SEND(gone, GET_WAITING);
    PORT_RIG_SEND(gone, GET);
    wait_for_connection(rig, true);
    port_rig_close_clients(rig);
    wait_for_connection(rig, false);
    port_rig_receive(rig);
    assert_int_equal(rig->taken_count, 0);
    port_rig_take(rig, 1);
    assert_int_equal(rig->traffic.answers[OP_GET][CS_TIMED_OUT], 1);
}

#define TXN "\x93\x01\xa3txn\x81\xa4then\x91\x93\xa3put\xa1k\xa1v"

static void
a_txn_can_be_cancelled_and_a_batch_shows_that_its_client_has_gone(void **state)
{
    struct port_rig *rig = *state;
    void *client = port_rig_connect(rig, ZMQ_DEALER);
    PORT_RIG_SEND(client, TXN);
    PORT_RIG_SEND(client, CANCEL);
    PORT_RIG_SEND(client, "\x92" TXN TXN);
    port_rig_take(rig, 4);
    assert_cancels(rig, 1, 0);
    assert_false(router_has_lost(rig->port, rig->taken[3].client));
    port_rig_close_clients(rig);
    wait_for_connection(rig, false);
    assert_true(router_has_lost(rig->port, rig->taken[3].client));
}

static void
send_behind_proxy(void *proxy, const char *client, const char *request, size_t bytes)
{
    assert_int_equal(zmq_send(proxy, client, 1, ZMQ_SNDMORE), 1);
    assert_int_equal(zmq_send(proxy, "", 0, ZMQ_SNDMORE), 0);
    port_rig_send(proxy, request, bytes);
}

static void clients_behind_a_proxy_end_only_their_own_requests(void **state)
{
    struct port_rig *rig = *state;
    void *proxy = port_rig_connect(rig, ZMQ_DEALER);
    send_behind_proxy(proxy, "a", GET_WAITING, sizeof GET_WAITING - 1);
    send_behind_proxy(proxy, "b", GET_WAITING, sizeof GET_WAITING - 1);
    send_behind_proxy(proxy, "c", CANCEL, sizeof CANCEL - 1);
    send_behind_proxy(proxy, "b", CANCEL, sizeof CANCEL - 1);
    port_rig_take(rig, 3);
    assert_cancels(rig, 2, 1);
    port_rig_close_clients(rig);
    port_rig_take(rig, 4);
    assert_cancels(rig, 3, 0);
}

static void watches_take_no_share_of_the_requests_that_wait(void **state)
{
    enum { WATCHES = LIMIT_CLIENT_REQUESTS_WAITING + 1 };
    struct port_rig *rig = *state;
    void *client = port_rig_connect(rig, ZMQ_DEALER);
    for (int i = 0; i < WATCHES; i++) {
        PORT_RIG_SEND(client, WATCH);
    }
    PORT_RIG_SEND(client, GET);
    port_rig_take(rig, WATCHES + 1);
    port_rig_answer(rig, &rig->taken[WATCHES], view_of("v", 1));
    port_rig_assert_answer(port_rig_read(rig, client), 1, "ok");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        PORT_RIG_TEST(a_client_with_too_much_waiting_is_refused_and_others_are_not),
        PORT_RIG_TEST(two_that_take_all_they_can_leave_room_for_a_third),
        PORT_RIG_TEST(bytes_that_wait_are_shared_too),
        PORT_RIG_TEST(what_the_log_cannot_hold_is_refused),
        PORT_RIG_TEST(a_client_that_goes_is_given_nothing_more),
        PORT_RIG_TEST(a_request_that_is_read_after_its_client_has_gone_does_not_wait),
        PORT_RIG_TEST(a_txn_can_be_cancelled_and_a_batch_shows_that_its_client_has_gone),
        PORT_RIG_TEST(clients_behind_a_proxy_end_only_their_own_requests),
        PORT_RIG_TEST(watches_take_no_share_of_the_requests_that_wait),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
