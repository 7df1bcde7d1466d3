/*
 * Answers that are too large or that nobody reads, and lines of watches.
 */
#include "unit/support/port_rig.h"

#include "protocol/wire/client_response.h"

#include <stdlib.h>
#include <string.h>

static void a_client_that_does_not_read_is_refused(void **state)
{
    struct port_rig *rig = *state;
    void *lazy = port_rig_connect(rig, ZMQ_DEALER);
    int small = 1;
    (void)zmq_setsockopt(lazy, ZMQ_RCVHWM, &small, sizeof small);
    void *modest = port_rig_connect(rig, ZMQ_DEALER);
    uint8_t *value = calloc(1, LIMIT_VALUE_BYTES);
    assert_non_null(value);
    // More than the connection's own buffers take.
    for (uint32_t i = 0; i < 128; i++) {
        uint32_t before = rig->taken_count;
        PORT_RIG_SEND(lazy, "\x93\x01\xa3get\xa1k");
        port_rig_receive(rig);
        if (rig->taken_count > before) {
            port_rig_answer(rig, &rig->taken[before], view_of(value, LIMIT_VALUE_BYTES));
        }
    }
    assert_true(rig->taken_count < 128); // the last ones were refused
    uint32_t before = rig->taken_count;
    PORT_RIG_SEND(modest, "\x93\x01\xa3get\xa1k");
    port_rig_take(rig, before + 1);
    port_rig_answer(rig, &rig->taken[before], view_of(value, LIMIT_VALUE_BYTES));
    port_rig_assert_answer(port_rig_read(rig, modest), 1, "ok");
    free(value);
}

/* All were asked before the first was answered, so none could be refused then. */
static void values_that_nobody_reads_do_not_pile_up(void **state)
{
    enum { ASKED = 128 };
    struct port_rig *rig = *state;
    void *lazy = port_rig_connect(rig, ZMQ_DEALER);
    int small = 1;
    (void)zmq_setsockopt(lazy, ZMQ_RCVHWM, &small, sizeof small);
    for (uint32_t i = 0; i < ASKED; i++) {
        PORT_RIG_SEND(lazy, "\x93\x01\xa3get\xa1k");
    }
    port_rig_take(rig, ASKED);
    uint8_t *value = calloc(1, LIMIT_VALUE_BYTES);
    assert_non_null(value);
    for (uint32_t i = 0; i < ASKED; i++) {
        port_rig_answer(rig, &rig->taken[i], view_of(value, LIMIT_VALUE_BYTES));
    }
    free(value);
    uint32_t values = 0;
    for (uint32_t i = 0; i < ASKED; i++) {
        const msgpack_object *fields = port_rig_read(rig, lazy)->via.array.ptr;
        bool has_value = fields[6].type == MSGPACK_OBJECT_BIN;
        port_rig_assert_answer(&rig->unpacked.data, 1, has_value ? "ok" : "overloaded");
        values += has_value;
    }
    assert_true(values >= LIMIT_CLIENT_UNREAD_BYTES / LIMIT_VALUE_BYTES - 1);
    assert_true(values < ASKED / 2); // those, and what the connection's buffers took
}

static void what_has_not_changed_fits_any_batch(void **state)
{
    struct port_rig *rig = *state;
    void *dealer = port_rig_connect(rig, ZMQ_DEALER);
    static const char part[] = "\x94\x01\xa3get\xa1k\x81\xafunless_revision\x02";
    enum { PART_BYTES = sizeof part - 1, PARTS = 8 };
    char bytes[1 + PARTS * PART_BYTES] = "\x98";
    for (int i = 0; i < PARTS; i++) {
        memcpy(bytes + 1 + PART_BYTES * i, part, PART_BYTES);
    }
    port_rig_send(dealer, bytes, sizeof bytes);
    port_rig_take(rig, PARTS);
    uint8_t *value = calloc(1, LIMIT_VALUE_BYTES);
    assert_non_null(value);
    for (int i = 0; i < PARTS; i++) {
        port_rig_answer(rig, &rig->taken[i],
                        view_of(value, LIMIT_VALUE_BYTES)); // at revision 2
    }
    free(value);
    const msgpack_object *answers = port_rig_read(rig, dealer);
    for (int i = 0; i < PARTS; i++) {
        port_rig_assert_answer(&answers->via.array.ptr[i], 1, "not_modified");
    }
}

static void the_answer_to_a_batch_has_a_limit(void **state)
{
    struct port_rig *rig = *state;
    void *dealer = port_rig_connect(rig, ZMQ_DEALER);
    char bytes[1 + 8 * 8] = "\x98";
    for (int i = 0; i < 8; i++) {
        memcpy(bytes + 1 + 8 * i, "\x93\x01\xa3get\xa1k", 8);
    }
    port_rig_send(dealer, bytes, sizeof bytes);
    port_rig_take(rig, 8);
    uint8_t *value = calloc(1, LIMIT_VALUE_BYTES);
    assert_non_null(value);
    for (int i = 0; i < 8; i++) {
        port_rig_answer(rig, &rig->taken[i], view_of(value, LIMIT_VALUE_BYTES));
    }
    free(value);
    const msgpack_object *answers = port_rig_read(rig, dealer);
    assert_int_equal(answers->via.array.size, 8);
    port_rig_assert_answer(&answers->via.array.ptr[0], 1, "ok");
    port_rig_assert_answer(&answers->via.array.ptr[7], 1, "too_large");
}

static void a_full_batch_drops_the_reads_of_further_txns(void **state)
{
    struct port_rig *rig = *state;
    static uint8_t value[LIMIT_VALUE_BYTES];
    void *dealer = port_rig_connect(rig, ZMQ_DEALER);
    struct cs_buffer results = {0};
#define TXN "\x93\x01\xa3txn\x80"
    PORT_RIG_SEND(dealer, "\x94" TXN TXN TXN TXN);
    port_rig_take(rig, 4);
    key_result_pack(&results,
                    &(struct key_result){.status = CS_OK,
                                         .has_value = true,
                                         .value = view_of(value, sizeof value)});
    for (int i = 0; i < 4; i++) {
        struct response reply = {.id = rig->taken[i].ticket,
                                 .result.status = CS_OK,
                                 .results = view_of_buffer(&results)};
        router_respond(rig->port, rig->taken[i].client, &reply);
    }
    buffer_fini(&results);
    const msgpack_object *answers = port_rig_read(rig, dealer);
    for (int i = 0; i < 4; i++) { // a dropped result has nil, and a map that says so
        port_rig_assert_answer(&answers->via.array.ptr[i], 1, "ok");
        const msgpack_object *info = &answers->via.array.ptr[i].via.array.ptr[7];
        const msgpack_object_array *result =
            &info->via.map.ptr[0].val.via.array.ptr[0].via.array;
        assert_int_equal(result->ptr[4].type,
                         i < 3 ? MSGPACK_OBJECT_BIN : MSGPACK_OBJECT_NIL);
        assert_int_equal(result->size, i < 3 ? 5 : 6);
    }
}

/* ---- watches ----------------------------------------------------------------------- */

static bool tell(struct port_rig *rig, struct cs_view items)
{
    const struct response line = {.result.status = CS_OK,
                                  .event = WATCH_EVENT_CHANGES,
                                  .result.value = items,
                                  .is_list = true};
    return router_send_event(rig->port, rig->taken[0].client, &line);
}

static void lines_of_a_watch_do_not_end_it(void **state)
{
    struct port_rig *rig = *state;
    void *client = port_rig_connect(rig, ZMQ_DEALER);
    PORT_RIG_SEND(client, "\x93\x07\xa5watch\xa1k");
    port_rig_take(rig, 1);
    for (int i = 0; i < 2; i++) {
        assert_true(tell(rig, view_of(NULL, 0)));
        port_rig_assert_answer(port_rig_read(rig, client), 7, "ok");
    }
    port_rig_answer(rig, &rig->taken[0], view_of(NULL, 0));
    port_rig_assert_answer(port_rig_read(rig, client), 7, "ok");
}

static void a_client_that_reads_no_lines_still_gets_answers(void **state)
{
    enum { LINES_MAX = 200, ITEM_BYTES = 256 * 1024 };
    struct port_rig *rig = *state;
    struct cs_buffer items = {0};
    uint8_t *value = calloc(1, ITEM_BYTES);
    assert_non_null(value);
    const struct response_item item = {.key = view_of("k", 1),
                                       .has_value = true,
                                       .value = view_of(value, ITEM_BYTES)};
    response_item_pack(&items, &item);
    void *lazy = port_rig_connect(rig, ZMQ_DEALER);
    int small = 1;
    (void)zmq_setsockopt(lazy, ZMQ_RCVHWM, &small, sizeof small);
    PORT_RIG_SEND(lazy, "\x93\x07\xa5watch\xa1k");
    port_rig_take(rig, 1);
    int lines = 0;
    while (lines < LINES_MAX && tell(rig, view_of_buffer(&items))) {
        lines++;
    }
    assert_true(lines >= LIMIT_CLIENT_UNREAD_BYTES / 2 / ITEM_BYTES - 1);
    assert_true(lines < LINES_MAX);
    assert_false(router_has_drained(rig->port, rig->taken[0].client));
    PORT_RIG_SEND(lazy, "\x93\x01\xa3get\xa1k");
    port_rig_take(rig, 2);
    port_rig_answer(rig, &rig->taken[1], view_of(value, ITEM_BYTES));
    for (int i = 0; i < lines; i++) {
        port_rig_assert_answer(port_rig_read(rig, lazy), 7, "ok");
    }
    port_rig_assert_answer(port_rig_read(rig, lazy), 1, "ok");
    assert_true(router_has_drained(rig->port, rig->taken[0].client));
    assert_true(tell(rig, view_of_buffer(&items))); // there is room again
    buffer_fini(&items);
    free(value);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        PORT_RIG_TEST(a_client_that_does_not_read_is_refused),
        PORT_RIG_TEST(values_that_nobody_reads_do_not_pile_up),
        PORT_RIG_TEST(what_has_not_changed_fits_any_batch),
        PORT_RIG_TEST(the_answer_to_a_batch_has_a_limit),
        PORT_RIG_TEST(a_full_batch_drops_the_reads_of_further_txns),
        PORT_RIG_TEST(lines_of_a_watch_do_not_end_it),
        PORT_RIG_TEST(a_client_that_reads_no_lines_still_gets_answers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
