/*
 * The client port as clients see it: forms of messages and of answers.
 */
#include "unit/support/port_rig.h"

#include <stdlib.h>
#include <string.h>

/* The answer names this limit, passed by one. */
static void assert_limit(const msgpack_object *answer, uint64_t limit)
{
    const msgpack_object *info = &answer->via.array.ptr[7];
    uint64_t found = 0;
    assert_int_equal(info->type, MSGPACK_OBJECT_MAP);
    for (uint32_t i = 0; i < info->via.map.size; i++) {
        const msgpack_object_kv *pair = &info->via.map.ptr[i];
        bool is_limit = strncmp(pair->key.via.str.ptr, "limit", 5) == 0;
        bool is_actual = strncmp(pair->key.via.str.ptr, "actual", 6) == 0;
        found += is_limit && pair->val.via.u64 == limit ? 1 : 0;
        found += is_actual && pair->val.via.u64 == limit + 1 ? 1 : 0;
    }
    assert_int_equal(found, 2);
}

static void dealer_and_req_are_answered_in_their_own_form(void **state)
{
    struct port_rig *rig = *state;
    rig->answers_at_once = true;
    void *dealer = port_rig_connect(rig, ZMQ_DEALER);
    void *req = port_rig_connect(rig, ZMQ_REQ);
    PORT_RIG_SEND(dealer, "\x94\x07\xa3put\xa1k\xa1v");
    port_rig_receive(rig);
    port_rig_assert_answer(port_rig_read(rig, dealer), 7, "created");
    PORT_RIG_SEND(req, "\x93\x08\xa3get\xa1k");
    port_rig_receive(rig);
    port_rig_assert_answer(port_rig_read(rig, req), 8, "ok");
}

static void answers_come_as_they_are_ready(void **state)
{
    struct port_rig *rig = *state;
    void *dealer = port_rig_connect(rig, ZMQ_DEALER);
    PORT_RIG_SEND(dealer, "\x93\x01\xa3get\xa1k");
    PORT_RIG_SEND(dealer, "\x93\x02\xa3get\xa1k");
    port_rig_take(rig, 2);
    port_rig_answer(rig, &rig->taken[1], view_of("v", 1));
    port_rig_assert_answer(port_rig_read(rig, dealer), 2, "ok");
    port_rig_answer(rig, &rig->taken[0], view_of("v", 1));
    port_rig_assert_answer(port_rig_read(rig, dealer), 1, "ok");
}

static void a_batch_is_answered_in_its_order_once_all_is_there(void **state)
{
    struct port_rig *rig = *state;
    void *dealer = port_rig_connect(rig, ZMQ_DEALER);
    PORT_RIG_SEND(
        dealer, "\x93\x93\x05\xa3get\xa1k\x94\x06\xa3put\xa1k\xa1v\x93\x07\xa3get\xa1k");
    port_rig_take(rig, 3);
    port_rig_answer(rig, &rig->taken[2], view_of("c", 1));
    port_rig_answer(rig, &rig->taken[0], view_of("a", 1));
    port_rig_answer(rig, &rig->taken[1], view_of(NULL, 0));
    const msgpack_object *answers = port_rig_read(rig, dealer);
    assert_int_equal(answers->via.array.size, 3);
    port_rig_assert_answer(&answers->via.array.ptr[0], 5, "ok");
    port_rig_assert_answer(&answers->via.array.ptr[1], 6, "created");
    port_rig_assert_answer(&answers->via.array.ptr[2], 7, "ok");
    assert_int_equal(answers->via.array.ptr[2].via.array.ptr[6].via.bin.ptr[0], 'c');
}

static void answers_are_counted_as_the_client_sees_them(void **state)
{
    struct port_rig *rig = *state;
    const struct traffic *traffic = &rig->traffic;
    rig->answers_at_once = true; // at revision 2
    void *dealer = port_rig_connect(rig, ZMQ_DEALER);
    PORT_RIG_SEND(dealer, "\x92\x93\x05\xa3get\xa1k\x94\x06\xa3put\xa1k\xa1v");
    PORT_RIG_SEND(dealer, "\x94\x01\xa3get\xa1k\x81\xafunless_revision\x02");
    PORT_RIG_SEND(dealer, "\xdd\xff\xff\xff\xff");
    for (int i = 0; i < 3; i++) {
        port_rig_receive(rig);
    }
    assert_int_equal(traffic->answers[OP_GET][CS_OK], 1);
    assert_int_equal(traffic->answers[OP_GET][CS_NOT_MODIFIED], 1);
    assert_int_equal(traffic->answers[OP_PUT][CS_CREATED], 1);
    assert_int_equal(traffic->answers[0][CS_MALFORMED], 1);
    uint64_t count = 0;
    for (uint32_t i = 0; i <= TIMINGS_BOUNDS; i++) {
        count += traffic->timings[OP_GET].counts[i];
    }
    assert_int_equal(count, 2);
}

static void a_value_that_has_not_changed_is_not_sent(void **state)
{
    struct port_rig *rig = *state;
    rig->answers_at_once = true; // at revision 2
    void *dealer = port_rig_connect(rig, ZMQ_DEALER);
    PORT_RIG_SEND(dealer, "\x94\x01\xa3get\xa1k\x81\xafunless_revision\x02");
    port_rig_receive(rig);
    const msgpack_object *read = port_rig_read(rig, dealer);
    port_rig_assert_answer(read, 1, "not_modified");
    assert_int_equal(read->via.array.ptr[6].type, MSGPACK_OBJECT_NIL);
    PORT_RIG_SEND(dealer, "\x94\x01\xa3get\xa1k\x81\xafunless_revision\x01");
    port_rig_receive(rig);
    port_rig_assert_answer(port_rig_read(rig, dealer), 1, "ok");
}

static void what_is_no_message_gets_one_answer(void **state)
{
    struct port_rig *rig = *state;
    void *dealer = port_rig_connect(rig, ZMQ_DEALER);
    PORT_RIG_SEND(dealer, "\xdd\xff\xff\xff\xff");
    port_rig_receive(rig);
    port_rig_assert_answer(port_rig_read(rig, dealer), 0, "malformed");
    (void)zmq_send(dealer, "a", 1, ZMQ_SNDMORE);
    PORT_RIG_SEND(dealer, "\x93\x01\xa3get\xa1k");
    port_rig_receive(rig);
    port_rig_assert_answer(port_rig_read(rig, dealer), 0, "malformed");
    char *large = calloc(1, LIMIT_CLIENT_MESSAGE_BYTES + 1);
    assert_non_null(large);
    port_rig_send(dealer, large, LIMIT_CLIENT_MESSAGE_BYTES + 1);
    free(large);
    port_rig_receive(rig);
    port_rig_assert_answer(port_rig_read(rig, dealer), 0, "too_large");
    assert_int_equal(rig->taken_count, 0);
}

static void a_refused_request_is_answered_under_its_id(void **state)
{
    struct port_rig *rig = *state;
    rig->answers_at_once = true;
    void *dealer = port_rig_connect(rig, ZMQ_DEALER);
    PORT_RIG_SEND(dealer, "\x95\x02\xa3put\xa1k\xa1w\x81\xaaifRevision\x03");
    port_rig_receive(rig);
    port_rig_assert_answer(port_rig_read(rig, dealer), 2, "malformed");
    PORT_RIG_SEND(dealer, "\x92\x93\x04\xa3get\xa1k\x93\x05\xa3get\xa0");
    port_rig_receive(rig);
    port_rig_assert_answer(port_rig_read(rig, dealer), 0, "malformed"); // a batch
    static char large[LIMIT_CLIENT_MESSAGE_BYTES + 1] = "\x94\x03\xa3put\xa1k";
    port_rig_send(dealer, large, sizeof large);
    port_rig_receive(rig);
    port_rig_assert_answer(port_rig_read(rig, dealer), 3, "too_large");
}

static void too_long_a_key_or_value_refuses_only_its_own_request(void **state)
{
    struct port_rig *rig = *state;
    enum { KEY_HEAD = 3, VALUE_HEAD = 5 };
    static uint8_t key[KEY_HEAD + LIMIT_KEY_BYTES + 1] = "\xda\x20\x01";
    static uint8_t value[VALUE_HEAD + LIMIT_VALUE_BYTES + 1] = "\xc6\x00\x18\x00\x01";
    struct cs_buffer bytes = {0};
    buffer_append(&bytes, "\x93\x93\x01\xa3get", 7);
    buffer_append(&bytes, key, sizeof key);
    buffer_append(&bytes, "\x94\x02\xa3put\xa1k", 8);
    buffer_append(&bytes, value, sizeof value);
    buffer_append(&bytes, "\x93\x03\xa3get\xa1k", 8);
    rig->answers_at_once = true;
    void *dealer = port_rig_connect(rig, ZMQ_DEALER);
    port_rig_send(dealer, (const char *)bytes.data, bytes.bytes);
    buffer_fini(&bytes);
    port_rig_receive(rig);
    const msgpack_object *answers = port_rig_read(rig, dealer);
    assert_int_equal(answers->via.array.size, 3);
    port_rig_assert_answer(&answers->via.array.ptr[0], 1, "key_too_long");
    assert_limit(&answers->via.array.ptr[0], LIMIT_KEY_BYTES);
    port_rig_assert_answer(&answers->via.array.ptr[1], 2, "too_large");
    assert_limit(&answers->via.array.ptr[1], LIMIT_VALUE_BYTES);
    port_rig_assert_answer(&answers->via.array.ptr[2], 3, "ok");
}

static void a_client_that_is_gone_loses_its_answer(void **state)
{
    struct port_rig *rig = *state;
    void *gone = port_rig_connect(rig, ZMQ_DEALER);
    PORT_RIG_SEND(gone, "\x93\x01\xa3get\xa1k");
    port_rig_take(rig, 1);
    port_rig_close_clients(rig);
    port_rig_answer(rig, &rig->taken[0], view_of("v", 1));
    rig->answers_at_once = true;
    void *other = port_rig_connect(rig, ZMQ_DEALER);
    PORT_RIG_SEND(other, "\x93\x02\xa3get\xa1k");
    port_rig_receive(rig);
    port_rig_assert_answer(port_rig_read(rig, other), 2, "ok");
}

static void a_busy_address_is_said_in_words(void **state)
{
    struct port_rig *rig = *state;
    char error[256] = "";
    struct router_settings settings = {.endpoint = rig->endpoint,
                                       .value_bytes_max = LIMIT_VALUE_BYTES};
    assert_null(router_open(rig->context, &settings, error, sizeof error));
    assert_non_null(strstr(error, "client address"));
    assert_non_null(strstr(error, "in use"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        PORT_RIG_TEST(dealer_and_req_are_answered_in_their_own_form),
        PORT_RIG_TEST(answers_come_as_they_are_ready),
        PORT_RIG_TEST(a_batch_is_answered_in_its_order_once_all_is_there),
        PORT_RIG_TEST(answers_are_counted_as_the_client_sees_them),
        PORT_RIG_TEST(a_value_that_has_not_changed_is_not_sent),
        PORT_RIG_TEST(what_is_no_message_gets_one_answer),
        PORT_RIG_TEST(a_refused_request_is_answered_under_its_id),
        PORT_RIG_TEST(too_long_a_key_or_value_refuses_only_its_own_request),
        PORT_RIG_TEST(a_client_that_is_gone_loses_its_answer),
        PORT_RIG_TEST(a_busy_address_is_said_in_words),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
