/* Values that do not fit into a response: a read is refused, but an applied write is not (J3). */
#include "unit/support/port_rig.h"

#include "protocol/wire/client_response.h"

enum { OVERSIZE_BYTES = LIMIT_CLIENT_UNREAD_BYTES + 1 };

#define GET    "\x93\x01\xa3get\xa1k"
#define PUT    "\x95\x01\xa3put\xa1k\xa1v\x81\xa4prev\xc3"
#define ADD    "\x94\x02\xa3\141dd\xa2k/\xa1v"
#define TXN    "\x93\x02\xa3txn\x81\xa4then\x91\x93\xa3put\xa1k\xa1v"
#define DELETE "\x94\x01\xa6\144elete\xa1k\x81\xa4prev\xc3"

static void
respond(struct port_rig *rig, uint32_t index, enum cs_status status, size_t value_bytes)
{
    static uint8_t value[OVERSIZE_BYTES];
    if (rig->taken_count <= index) {
        port_rig_receive(rig);
    }
    assert_true(index < rig->taken_count);
    struct response response = {.id = rig->taken[index].ticket,
                                .result = {.status = status,
                                           .has_value = true,
                                           .value = view_of(value, value_bytes)}};
    router_respond(rig->port, rig->taken[index].client, &response);
}

/* `head_bytes` is 1 for a batch of one response. */
static void assert_dropped(struct port_rig *rig,
                           void *client,
                           size_t head_bytes,
                           enum cs_status status)
{
    struct response response;
    (void)port_rig_read(rig, client);
    const uint8_t *data = zmq_msg_data(&rig->answer);
    assert_true(response_unpack(
        view_of(data + head_bytes, zmq_msg_size(&rig->answer) - head_bytes), &response));
    assert_int_equal(response.result.status, status);
    assert_false(response.result.has_value);
    assert_true(key_result_is_dropped(&response.result));
}

static void beyond_the_unread_limit_only_a_read_is_refused(void **state)
{
    struct port_rig *rig = *state;
    void *client = port_rig_connect(rig, ZMQ_DEALER);
    PORT_RIG_SEND(client, GET);
    respond(rig, 0, CS_OK, OVERSIZE_BYTES);
    port_rig_assert_answer(port_rig_read(rig, client), 1, "overloaded");
    PORT_RIG_SEND(client, PUT);
    respond(rig, 1, CS_UPDATED, OVERSIZE_BYTES);
    assert_dropped(rig, client, 0, CS_UPDATED);
}

static void beyond_the_batch_limit_only_a_read_is_refused(void **state)
{
    struct port_rig *rig = *state;
    void *client = port_rig_connect(rig, ZMQ_DEALER);
    PORT_RIG_SEND(client, "\x91" GET);
    respond(rig, 0, CS_OK, LIMIT_CLIENT_ANSWER_BYTES + 1);
    port_rig_assert_answer(port_rig_read(rig, client)->via.array.ptr, 1, "too_large");
    PORT_RIG_SEND(client, "\x91" DELETE);
    respond(rig, 1, CS_DELETED, LIMIT_CLIENT_ANSWER_BYTES + 1);
    assert_dropped(rig, client, 1, CS_DELETED);
}

static void an_add_names_its_key_even_in_a_full_batch(void **state)
{
    enum { VALUE_FIELD = 6 };
    struct port_rig *rig = *state;
    void *client = port_rig_connect(rig, ZMQ_DEALER);
    PORT_RIG_SEND(client, "\x92" GET ADD);
    respond(rig, 0, CS_OK, LIMIT_CLIENT_ANSWER_BYTES);
    respond(rig, 1, CS_CREATED, LIMIT_KEY_BYTES);
    const msgpack_object *added = &port_rig_read(rig, client)->via.array.ptr[1];
    port_rig_assert_answer(added, 2, "created");
    assert_int_equal(added->via.array.ptr[VALUE_FIELD].type, MSGPACK_OBJECT_BIN);
    assert_int_equal(added->via.array.ptr[VALUE_FIELD].via.bin.size, LIMIT_KEY_BYTES);
}

static void assert_results_shrink(struct port_rig *rig, enum cs_status status)
{
    static uint8_t value[OVERSIZE_BYTES];
    void *client = port_rig_connect(rig, ZMQ_DEALER);
    struct cs_buffer results = {};
    const struct {
        size_t bytes;
        enum cs_status status;
        bool is_dropped;
    } steps[] = {{sizeof value, CS_UPDATED, true},
                 {LIMIT_ONCE_VALUE_BYTES, CS_DELETED, false},
                 {100, CS_DELETED, true},
                 {sizeof "-9223372036854775808" - 1, CS_UPDATED, false},
                 {LIMIT_KEY_BYTES, CS_CREATED, false}};
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        key_result_pack(&results,
                        &(struct key_result){.status = steps[i].status,
                                             .has_value = true,
                                             .value = view_of(value, steps[i].bytes)});
    }
    PORT_RIG_SEND(client, TXN);
    port_rig_receive(rig);
    struct response response = {.id = rig->taken[0].ticket,
                                .result.status = status,
                                .results = view_of_buffer(&results)};
    router_respond(rig->port, rig->taken[0].client, &response);
    buffer_fini(&results);

    port_rig_assert_answer(port_rig_read(rig, client), 2, status_word(status));
    assert_true(response_unpack(
        view_of(zmq_msg_data(&rig->answer), zmq_msg_size(&rig->answer)), &response));
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        struct key_result result;
        assert_true(key_result_take(&response.results, &result));
        assert_int_equal(result.value.bytes, steps[i].is_dropped ? 0 : steps[i].bytes);
        assert_int_equal(key_result_is_dropped(&result), steps[i].is_dropped);
    }
}

static void a_transaction_drops_previous_values_but_not_added_keys(void **state)
{
    assert_results_shrink(*state, CS_OK);
}

static void a_failed_transaction_drops_values_too(void **state)
{
    assert_results_shrink(*state, CS_PRECONDITION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        PORT_RIG_TEST(beyond_the_unread_limit_only_a_read_is_refused),
        PORT_RIG_TEST(beyond_the_batch_limit_only_a_read_is_refused),
        PORT_RIG_TEST(an_add_names_its_key_even_in_a_full_batch),
        PORT_RIG_TEST(a_transaction_drops_previous_values_but_not_added_keys),
        PORT_RIG_TEST(a_failed_transaction_drops_values_too),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
