// also under: tsan
/* Neither the engine nor the log thread sleeps on a message, and neither wakes without one. */
#include "base/poll_set.h"
#include "engine/wal/mailbox.h"
#include "unit/support/wal_rig.h"

#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <zmq.h>

#include <cmocka.h>

enum { ROUNDS = 2000, BURST = 5, FLOOD = 200 * 1000 };

static bool is_ready_within(struct poll_set *set, uint64_t timeout_ms)
{
    poll_set_wait(set, timeout_ms);
    return poll_set_is_ready(set, 0);
}

static void *echo(void *context)
{
    struct mailbox **pair = context;
    for (int i = 0; i < ROUNDS * BURST; i++) {
        int number = 0;
        mailbox_await(pair[0], &number);
        mailbox_send(pair[1], &number);
    }
    return nullptr;
}

static void messages_wake_their_receiver_and_keep_their_order(void **state)
{
    (void)state;
    struct mailbox *pair[] = {mailbox_open(sizeof(int)), mailbox_open(sizeof(int))};
    struct poll_set set = {};
    (void)poll_set_add_signal(&set, mailbox_descriptor(pair[1]));
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, nullptr, echo, pair), 0);
    int received = 0;
    for (int sent = 1; sent <= ROUNDS * BURST; sent++) {
        mailbox_send(pair[0], &sent);
        while (sent % BURST == 0 && received < sent) {
            assert_true(is_ready_within(&set, WAL_RIG_PATIENCE_MS));
            for (int number = 0; mailbox_take(pair[1], &number); received++) {
                assert_int_equal(number, received + 1);
            }
        }
    }
    assert_int_equal(pthread_join(thread, nullptr), 0);
    poll_set_close(&set);
    mailbox_close(&pair[0]);
    mailbox_close(&pair[1]);
}

static void an_early_signal_is_ready_once_and_again_when_asked_for(void **state)
{
    (void)state;
    int number = 0;
    struct mailbox *mailbox = mailbox_open(sizeof number);
    struct poll_set set = {};
    mailbox_send(mailbox, &number);
    uint32_t member = poll_set_add_signal(&set, mailbox_descriptor(mailbox));
    assert_true(is_ready_within(&set, 0));
    assert_false(is_ready_within(&set, 0));
    poll_set_ask(&set, member);
    assert_true(is_ready_within(&set, WAL_RIG_PATIENCE_MS));
    assert_true(mailbox_take(mailbox, &number));
    poll_set_close(&set);
    mailbox_close(&mailbox);
}

static void only_the_current_socket_of_a_member_wakes(void **state)
{
    (void)state;
    void *context = zmq_ctx_new();
    void *ends[] = {zmq_socket(context, ZMQ_PAIR), zmq_socket(context, ZMQ_PAIR)};
    assert_int_equal(zmq_bind(ends[0], "inproc://wakeups"), 0);
    assert_int_equal(zmq_connect(ends[1], "inproc://wakeups"), 0);
    struct poll_set set = {};
    struct polled_socket polled = {.handle = ends[0]};
    (void)poll_set_add_socket(&set, &polled);
    for (int i = 0; i < 3; i++) { // the same socket, the other one, and back
        void *current = ends[i % 2];
        void *other = ends[1 - i % 2];
        polled.handle = current;
        assert_int_equal(zmq_recv(other, nullptr, 0, ZMQ_DONTWAIT), -1);
        assert_int_equal(zmq_send(current, "", 0, 0), 0);
        assert_false(is_ready_within(&set, 0));
        assert_int_equal(zmq_send(other, "", 0, 0), 0);
        assert_true(is_ready_within(&set, 0));
        assert_int_equal(zmq_recv(current, nullptr, 0, 0), 0);
        assert_int_equal(zmq_recv(other, nullptr, 0, 0), 0);
    }
    poll_set_close(&set);
    assert_int_equal(zmq_close(ends[0]), 0);
    assert_int_equal(zmq_close(ends[1]), 0);
    assert_int_equal(zmq_ctx_term(context), 0);
}

static void a_member_that_cannot_be_polled_is_reported(void **state)
{
    (void)state;
    struct poll_set set = {};
    (void)poll_set_add_descriptor(&set, -1);
    assert_int_equal(set.error, EBADF);
    poll_set_close(&set);
}

/* Limits give the thread no work. If it slept between its turns, these would take 48 seconds. */
static void the_log_thread_does_not_sleep_on_a_long_queue(void **state)
{
    struct wal_rig *rig = *state;
    const struct wal_limit none = {.bytes = UINT64_MAX, .waiting_bytes = UINT64_MAX};
    wal_rig_start(rig);
    wal_rig_hold_seal(rig);
    for (int i = 0; i < FLOOD; i++) {
        wal_thread_set_limit(rig->thread, &none);
    }
    wal_rig_append(rig, 1, 100);
    shared_disk_hold(&rig->disk, false);
    wal_rig_receive_durable(rig);
    wal_rig_read(rig, 1, 1, 1, 0); // the stop frees this slice
    wal_rig_assert_durable(rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(messages_wake_their_receiver_and_keep_their_order),
        cmocka_unit_test(an_early_signal_is_ready_once_and_again_when_asked_for),
        cmocka_unit_test(only_the_current_socket_of_a_member_wakes),
        cmocka_unit_test(a_member_that_cannot_be_polled_is_reported),
        cmocka_unit_test_setup_teardown(the_log_thread_does_not_sleep_on_a_long_queue,
                                        wal_rig_set_up, wal_rig_tear_down),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
