/* A batch that is more work than a turn has is handed over in several turns. */
#include "unit/support/port_rig.h"

#include "front/zmq/internal.h"

enum { REQUESTS = CLIENT_BATCH_REQUESTS_MAX };

static void take(void *context, uint64_t client, struct request *request)
{
    struct port_rig *rig = context;
    rig->taken[rig->taken_count++] =
        (struct port_rig_taken){.client = client,
                                .ticket = request->ticket,
                                .operation = request->command.op.number};
}

/* Sends a batch of requests that differ in their ids. The port takes it in. */
static void
send_from(struct port_rig *rig, void *client, struct cs_view behind_id, uint8_t fields)
{
    const uint8_t head[] = {0xdc, REQUESTS >> 8, REQUESTS & 0xff};
    struct cs_buffer batch = {};
    buffer_append(&batch, head, sizeof head);
    for (uint32_t i = 0; i < REQUESTS; i++) {
        const uint8_t id[] = {0x90 | fields, 0xcd, (uint8_t)(i >> 8), (uint8_t)i};
        buffer_append(&batch, id, sizeof id);
        buffer_append(&batch, behind_id.data, behind_id.bytes);
    }
    port_rig_send(client, (const char *)batch.data, batch.bytes);
    buffer_fini(&batch);
    port_rig_receive(rig);
}

static void *send_batch(struct port_rig *rig, struct cs_view behind_id, uint8_t fields)
{
    void *client = port_rig_connect(rig, ZMQ_DEALER);
    send_from(rig, client, behind_id, fields);
    return client;
}

static void a_batch_of_small_requests_takes_one_turn(void **state)
{
    struct port_rig *rig = *state;
    (void)send_batch(rig, view_of_text("\xa3get\xa1k"), 3);
    assert_int_equal(rig->taken_count, REQUESTS);
    assert_false(router_has_remainders(rig->port));
}

static void others_are_served_beside_a_heavy_batch(void **state)
{
    struct port_rig *rig = *state;
    const struct router_handler taker = {.context = rig, .take = take};
    void *heavy = send_batch(rig, view_of_text("\xa6status"), 2);
    uint32_t of_turn = rig->taken_count;
    assert_in_range(of_turn, 1, REQUESTS / 10);
    assert_true(rig->port->clients.load.bytes > 0); // the remainder counts

    void *other = port_rig_connect(rig, ZMQ_DEALER);
    PORT_RIG_SEND(other, "\x93\x07\xa3get\xa1k");
    port_rig_take(rig, of_turn + 1);
    port_rig_answer(rig, &rig->taken[--rig->taken_count], view_of("v", 1));
    port_rig_assert_answer(port_rig_read(rig, other), 7, "ok");

    while (router_has_remainders(rig->port)) {
        uint32_t before = rig->taken_count;
        router_resume(rig->port, &taker);
        assert_in_range(rig->taken_count - before, 1, of_turn);
    }
    assert_int_equal(rig->taken_count, REQUESTS);
    for (uint32_t i = 0; i < REQUESTS; i++) {
        port_rig_answer(rig, &rig->taken[i], view_of("v", 1));
    }
    const msgpack_object *answers = port_rig_read(rig, heavy);
    assert_int_equal(answers->via.array.size, REQUESTS);
    for (uint32_t i = 0; i < REQUESTS; i++) {
        port_rig_assert_answer(&answers->via.array.ptr[i], i, "ok");
    }
    assert_int_equal(rig->port->clients.load.bytes, 0);
    assert_int_equal(rig->port->clients.load.requests, 0);
}

static void remainders_stay_within_the_share_of_their_client(void **state)
{
    struct port_rig *rig = *state;
    void *heavy = port_rig_connect(rig, ZMQ_DEALER);
    for (uint32_t i = 0; i < LIMIT_CLIENT_REQUESTS_WAITING / REQUESTS + 2; i++) {
        rig->taken_count = 0;
        send_from(rig, heavy, view_of_text("\xa6status"), 2);
    }
    assert_int_equal(rig->port->clients.load.requests, LIMIT_CLIENT_REQUESTS_WAITING);
    port_rig_assert_answer(&port_rig_read(rig, heavy)->via.array.ptr[0], 0, "overloaded");
}

static void a_batch_is_sent_in_order_and_counted_by_operation(void **state)
{
    struct port_rig *rig = *state;
    static struct traffic traffic;
    rig->port->settings.traffic = &traffic;
    void *client = port_rig_connect(rig, ZMQ_DEALER);
    PORT_RIG_SEND(client, "\x93\x93\x00\xa3get\xa1k\x93\x01\xa3get\xa1k"
                          "\x94\x02\xa3put\xa1k\xa1v");
    port_rig_take(rig, 3);
    for (uint32_t i = 0; i < 3; i++) {
        port_rig_answer(rig, &rig->taken[(3 - i) % 3], view_of("v", 1));
    }
    const msgpack_object *answers = port_rig_read(rig, client);
    for (uint32_t i = 0; i < 3; i++) {
        port_rig_assert_answer(&answers->via.array.ptr[i], i, i < 2 ? "ok" : "created");
    }
    assert_int_equal(rig->port->clients.load.response_bytes, 0);
    uint64_t counts[2] = {};
    for (uint32_t i = 0; i <= TIMINGS_BOUNDS; i++) {
        counts[0] += traffic.timings[OP_GET].counts[i];
        counts[1] += traffic.timings[OP_PUT].counts[i];
    }
    assert_int_equal(counts[0], 2);
    assert_int_equal(counts[1], 1);
    assert_int_equal(traffic.timings[OP_GET].sum_us, 2 * traffic.timings[OP_PUT].sum_us);
}

/* The port is closed with the remainder. */
static void the_parts_of_transactions_count(void **state)
{
    struct port_rig *rig = *state;
    struct cs_buffer txn = {};
    static const char head[] = "\xa3txn\x81\xa4then\xdc\x00\x64";
    buffer_append(&txn, head, sizeof head - 1);
    for (uint8_t i = 0; i < 100; i++) {
        const uint8_t touch[] = {0x92, 0xa5, 't', 'o', 'u', 'c', 'h', 0xa1, i + 1};
        buffer_append(&txn, touch, sizeof touch);
    }
    (void)send_batch(rig, view_of_buffer(&txn), 3);
    buffer_fini(&txn);
    assert_in_range(rig->taken_count, 1, REQUESTS / 10);
    assert_true(router_has_remainders(rig->port));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        PORT_RIG_TEST(a_batch_of_small_requests_takes_one_turn),
        PORT_RIG_TEST(others_are_served_beside_a_heavy_batch),
        PORT_RIG_TEST(remainders_stay_within_the_share_of_their_client),
        PORT_RIG_TEST(a_batch_is_sent_in_order_and_counted_by_operation),
        PORT_RIG_TEST(the_parts_of_transactions_count),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
