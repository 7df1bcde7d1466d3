/*
 * The table of waiting clients: found by id, in order of deadlines, never more than it
 * may hold.
 */
#include "engine/service/pending/waiters.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { BYTES_MAX = 1000 };

/* With a key of so many bytes. */
static struct request get(uint64_t timeout_ms, size_t key_bytes)
{
    return (struct request){
        .timeout_ms = timeout_ms,
        .command = {.op.number = OP_GET, .op.key = view_of(NULL, key_bytes)}};
}

static struct waiter *add(struct waiters *waiters, uint64_t deadline_ms, size_t key_bytes)
{
    const struct request request = get(deadline_ms, key_bytes);
    return waiters_add(waiters, 7, &request, 0);
}

static void waiters_numbers_requests_from_one(void **state)
{
    (void)state;
    struct waiters waiters;
    waiters_init(&waiters, 4, BYTES_MAX);
    assert_int_equal(add(&waiters, 10, 1)->id, 1);
    assert_int_equal(add(&waiters, 10, 1)->id, 2);
    assert_int_equal(waiters.count, 2);
    waiters_fini(&waiters);
}

static void waiters_is_full_when_its_places_are_taken(void **state)
{
    (void)state;
    struct waiters waiters;
    waiters_init(&waiters, 3, BYTES_MAX);
    for (int i = 0; i < 3; i++) {
        (void)add(&waiters, 10, 1);
    }
    assert_null(add(&waiters, 10, 1));
    waiters_remove(&waiters, waiters_find(&waiters, 2));
    assert_non_null(add(&waiters, 10, 1));
    assert_null(add(&waiters, 10, 1));
    waiters_fini(&waiters);
}

static void waiters_never_finds_an_answered_request(void **state)
{
    (void)state;
    struct waiters waiters;
    waiters_init(&waiters, 2, BYTES_MAX);
    for (uint64_t id = 1; id <= 100; id++) {
        struct waiter *waiter = add(&waiters, 10, 1);
        assert_ptr_equal(waiters_find(&waiters, id), waiter);
        assert_null(waiters_find(&waiters, id - 1));
        assert_null(waiters_find(&waiters, id + 1));
        waiters_remove(&waiters, waiter);
        assert_null(waiters_find(&waiters, id));
    }
    assert_int_equal(waiters.count, 0);
    waiters_fini(&waiters);
}

/* Some deadlines arrive in order and some do not. */
static void waiters_expires_in_order_of_deadlines(void **state)
{
    (void)state;
    const uint64_t deadlines[] = {200, 400, 100, 300, 600, 700};
    const uint64_t ids[] = {3, 1, 4, 2, 6, 5};
    struct waiters waiters;
    waiters_init(&waiters, 8, BYTES_MAX);
    for (size_t i = 0; i < 6; i++) {
        (void)add(&waiters, deadlines[i], 1);
    }
    waiters_set_deadline(&waiters, waiters_find(&waiters, 6), 500);
    for (uint64_t i = 0; i < 6; i++) {
        uint64_t due_ms = 100 * (i + 1);
        assert_int_equal(waiters_next_deadline(&waiters), due_ms);
        assert_null(waiters_first_due(&waiters, due_ms - 1));
        assert_int_equal(waiters_first_due(&waiters, due_ms)->id, ids[i]);
        waiters_remove(&waiters, waiters_first_due(&waiters, 1000));
    }
    assert_true(waiters_next_deadline(&waiters) == UINT64_MAX);
    waiters_fini(&waiters);
}

static void a_request_inherits_nothing_from_the_one_before(void **state)
{
    (void)state;
    struct request poll = get(10, 1);
    poll.wait_ms = poll.min_revision = 5;
    poll.has_unless_revision = true;
    const struct request put = {.command.op.number = OP_PUT};
    struct waiters waiters;
    waiters_init(&waiters, 1, BYTES_MAX);
    struct waiter *waiter = waiters_add(&waiters, 7, &poll, 0);
    buffer_append(&waiter->key, "k", 1);
    waiter->is_untried = true;
    waiters_await_revision(&waiters, waiter);
    waiters_remove(&waiters, waiter);
    assert_ptr_equal(waiters_add(&waiters, 7, &put, 0), waiter);
    assert_int_equal(waiter->wait_until_ms + waiter->min_revision + waiter->key.bytes, 0);
    assert_false(waiter->has_unless_revision || waiter->is_untried);
    assert_null(waiters_take_reached(&waiters, 5));
    waiters_fini(&waiters);
}

static void waiters_is_full_when_it_holds_too_many_bytes(void **state)
{
    (void)state;
    struct waiters waiters;
    waiters_init(&waiters, 4, BYTES_MAX);
    struct waiter *first = add(&waiters, 10, BYTES_MAX / 2);
    assert_null(add(&waiters, 10, BYTES_MAX / 2));
    waiters_remove(&waiters, first);
    assert_int_equal(waiters.held_bytes, 0);
    assert_non_null(add(&waiters, 10, BYTES_MAX / 2));
    waiters_fini(&waiters);
}

static void waiters_come_out_when_their_revision_is_reached(void **state)
{
    (void)state;
    struct waiters waiters;
    waiters_init(&waiters, 4, BYTES_MAX);
    const uint64_t revisions[] = {9, 5, 7};
    for (int i = 0; i < 3; i++) {
        struct waiter *waiter = add(&waiters, 1000, 1);
        waiter->min_revision = revisions[i];
        waiters_await_revision(&waiters, waiter);
    }
    assert_null(waiters_take_reached(&waiters, 4));
    assert_int_equal(waiters_take_reached(&waiters, 8)->min_revision, 5);
    assert_int_equal(waiters_take_reached(&waiters, 8)->min_revision, 7);
    assert_null(waiters_take_reached(&waiters, 8));
    waiters_fini(&waiters);
}

static void waiter_list_keeps_arrival_order(void **state)
{
    (void)state;
    struct waiters waiters;
    struct waiter_list list = {0};
    waiters_init(&waiters, 4, BYTES_MAX);
    struct waiter *waiter[4];
    for (int i = 0; i < 4; i++) {
        waiter[i] = add(&waiters, 10, 1);
        waiter_list_push(&list, waiter[i]);
    }
    waiter_list_remove(waiter[1]);
    waiter_list_remove(waiter[3]);
    waiter_list_remove(waiter[3]); // in no list any more
    assert_ptr_equal(list.first, waiter[0]);
    assert_ptr_equal(list.first->list_next, waiter[2]);
    assert_ptr_equal(list.last, waiter[2]);
    waiter_list_remove(waiter[0]);
    waiter_list_remove(waiter[2]);
    assert_null(list.first);
    assert_null(list.last);
    waiters_fini(&waiters);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(waiters_numbers_requests_from_one),
        cmocka_unit_test(waiters_is_full_when_its_places_are_taken),
        cmocka_unit_test(waiters_never_finds_an_answered_request),
        cmocka_unit_test(waiters_expires_in_order_of_deadlines),
        cmocka_unit_test(waiters_is_full_when_it_holds_too_many_bytes),
        cmocka_unit_test(waiters_come_out_when_their_revision_is_reached),
        cmocka_unit_test(a_request_inherits_nothing_from_the_one_before),
        cmocka_unit_test(waiter_list_keeps_arrival_order),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
