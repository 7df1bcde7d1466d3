/*
 * What a client has not read is counted until libzmq frees it.
 */
#include "unit/support/port_rig.h"

#include "base/limits/memory.h"
#include "base/limits/starvation.h"
#include "front/zmq/clients.h"

#include <stdlib.h>

static struct outgoing outgoing_of(const void *data, size_t bytes)
{
    static struct cs_buffer buffer;
    buffer.bytes = 0;
    buffer_append(&buffer, data, bytes);
    return (struct outgoing){&buffer, 0};
}

static void small_answers_are_counted_together(void **state)
{
    (void)state;
    enum { ANSWERS = 10000, BLOCK = 512 };
    struct clients clients;
    static zmq_msg_t messages[ANSWERS];
    clients_init(&clients, true);
    struct client *client = clients_get(&clients, view_of("a", 1));
    for (int i = 0; i < ANSWERS; i++) {
        client_make_response(&clients, client, outgoing_of("answer", 6), 0, &messages[i]);
        assert_int_equal(zmq_msg_size(&messages[i]), 6);
        assert_memory_equal(zmq_msg_data(&messages[i]), "answer", 6);
    }
    uint64_t left = LIMIT_CLIENT_UNREAD_BYTES - (uint64_t)ANSWERS * BLOCK;
    assert_true(clients_may_send_value(&clients, client, left));
    assert_false(clients_may_send_value(&clients, client, left + 1));
    for (int i = 0; i < ANSWERS; i++) {
        (void)zmq_msg_close(&messages[i]);
    }
    assert_true(clients_may_send_value(&clients, client, LIMIT_CLIENT_UNREAD_BYTES));
    clients_fini(&clients);
}

static struct client *meet(struct clients *clients, uint8_t number)
{
    return clients_get(clients, view_of(&number, sizeof number));
}

static void who_reads_is_told_beside_any_number_of_sleepers(void **state)
{
    (void)state;
    enum { SLEEPERS = 200, LINE_BYTES = 512 * 1024, LINES_MAX = 1000 };
    struct clients clients;
    static zmq_msg_t messages[LINES_MAX];
    int count = 0;
    uint8_t *line = calloc(1, LINE_BYTES);
    assert_non_null(line);
    clients_init(&clients, false); // as for HTTP's threads
    for (uint8_t i = 0; i < SLEEPERS; i++) {
        while (clients_may_send_event(&clients, meet(&clients, i), LINE_BYTES)) {
            assert_true(count < LINES_MAX);
            client_make_event(&clients, meet(&clients, i), outgoing_of(line, LINE_BYTES),
                              0, &messages[count++]);
        }
    }
    assert_true(count > SLEEPERS);
    assert_true((uint64_t)count * LINE_BYTES < LIMIT_UNREAD_BYTES);
    assert_true(clients_may_send_event(&clients, meet(&clients, SLEEPERS), LINE_BYTES));
    assert_false(client_has_drained(meet(&clients, 0)));
    for (int i = 0; i < count; i++) {
        (void)zmq_msg_close(&messages[i]);
    }
    assert_true(client_has_drained(meet(&clients, 0)));
    clients_fini(&clients);
    free(line);
}

enum {
    VALUE_BYTES = 1024 * 1024,
    ESCAPED_BYTES = 6 * VALUE_BYTES, // the last admitted value, whose zeros JSON escapes
    VALUES_MAX = 64,
};

/* Sends values to clients in turn until all are refused. Returns their number. */
static int send_until_refused(struct clients *clients, zmq_msg_t *messages)
{
    static const uint8_t value[VALUE_BYTES];
    int count = 0;
    for (uint8_t i = 0; i < VALUES_MAX; i++) {
        struct client *client = meet(clients, i % 16);
        if (clients_may_send_value(clients, client, VALUE_BYTES) &&
            clients_may_pass_read(clients, client, VALUE_BYTES)) {
            client_make_response(clients, client, outgoing_of(value, VALUE_BYTES), 0,
                                 &messages[count++]);
        }
    }
    return count;
}

static void unread_values_stay_within_the_memory_budget(void **state)
{
    (void)state;
    static zmq_msg_t messages[VALUES_MAX];
    memory_set_budget(1); // clients get their minimum
    for (int has_shares = 0; has_shares <= 1; has_shares++) {
        struct clients clients;
        clients_init(&clients, has_shares);
        int count = send_until_refused(&clients, messages);
        assert_in_range(memory_used(MEMORY_TRANSFERS), MEMORY_CLIENTS_MIN_BYTES * 3 / 4,
                        MEMORY_CLIENTS_MIN_BYTES + ESCAPED_BYTES);
        const struct client *other = meet(&clients, 99);
        assert_true(clients_may_send_value(&clients, other, 1000));
        assert_true(clients_may_pass_read(&clients, other, 1000));
        for (int i = 0; i < count; i++) {
            (void)zmq_msg_close(&messages[i]);
        }
        assert_int_equal(memory_used(MEMORY_TRANSFERS), 0);
        clients_fini(&clients);
    }
    memory_set_budget(0);
}

static void count_stalled(void *count, const struct client *client)
{
    (void)client;
    ++*(uint8_t *)count;
}

static void stalled_watchers_make_room_for_one_that_waits(void **state)
{
    (void)state;
    static const uint8_t value[VALUE_BYTES];
    static zmq_msg_t messages[VALUES_MAX];
    struct clients clients;
    uint8_t count = 0;
    uint8_t stalled_count = 0;
    memory_set_budget(1);
    clients_init(&clients, true);
    for (; clients_may_send_event(&clients, meet(&clients, count), VALUE_BYTES);
         count++) {
        client_make_event(&clients, meet(&clients, count),
                          outgoing_of(value, VALUE_BYTES), 0, &messages[count]);
    }
    assert_in_range(count, 2, VALUES_MAX);
    // The fronts can still copy them all into base64.
    assert_true(memory_room(MEMORY_TRANSFERS) >= (uint64_t)count * VALUE_BYTES / 3 * 4);
    assert_true(clients_may_send_event(&clients, meet(&clients, VALUES_MAX), 100));
    for (uint64_t now_ms = 1; now_ms <= 1 + STARVATION_STALL_MS; now_ms++) {
        assert_int_equal(stalled_count, 0);
        assert_false(client_has_drained(meet(&clients, count))); // so no message is built
        clients_find_stalled(&clients, now_ms, count_stalled, &stalled_count);
    }
    assert_int_equal(stalled_count, count);
    for (int i = 0; i < count; i++) {
        (void)zmq_msg_close(&messages[i]);
    }
    assert_true(client_has_drained(meet(&clients, count)));
    clients_fini(&clients);
    memory_set_budget(0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(small_answers_are_counted_together),
        cmocka_unit_test(who_reads_is_told_beside_any_number_of_sleepers),
        cmocka_unit_test(unread_values_stay_within_the_memory_budget),
        cmocka_unit_test(stalled_watchers_make_room_for_one_that_waits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
