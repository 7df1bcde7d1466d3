#include "net/pool.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { NEVER_MS = 1000000 };

static struct queue queue;
static struct idle_list idle_list;
static struct pool pool;

static void fill(uint32_t size)
{
    queue_init(&queue);
    queue_activate(&queue, &idle_list);
    pool_init(&pool, size, &queue);
    for (uint32_t i = 0; i < size; i++) {
        assert_true(pool_enter(&pool));
    }
}

static void expect_next(const struct connection *connection, const struct pool *admitted)
{
    assert_int_equal(atomic_load(&queue.count), 1);
    assert_ptr_equal(queue_take(&queue, &idle_list), connection);
    assert_ptr_equal(connection->pool, admitted);
    assert_int_equal(connection->is_overdue, admitted == NULL);
}

static void the_share_is_not_exceeded(void **state)
{
    (void)state;
    fill(3);
    assert_false(pool_enter(&pool));
    assert_null(pool_leave(&pool));
    assert_true(pool_enter(&pool));
    assert_false(pool_enter(&pool));
}

static void waiting_requests_are_admitted_in_order(void **state)
{
    (void)state;
    struct connection waiting[3] = {0};
    fill(1);
    pool_await(&pool, &waiting[0]);
    pool_await(&pool, &waiting[1]);
    for (int i = 0; i < 2; i++) {
        assert_true(atomic_load(&pool.is_congested));
        assert_ptr_equal(pool_leave(&pool), &waiting[i]);
        assert_ptr_equal(waiting[i].pool, &pool);
        assert_false(pool_enter(&pool));
    }
    assert_false(atomic_load(&pool.is_congested));
    assert_null(pool_leave(&pool));
    pool_await(&pool, &waiting[2]);
    expect_next(&waiting[2], &pool);
}

static void a_wait_for_admission_ends(void **state)
{
    (void)state;
    struct connection waiting = {0};
    fill(1);
    pool_await(&pool, &waiting);
    pool_expire(&pool, NEVER_MS);
    assert_int_equal(atomic_load(&queue.count), 0);
    pool_expire(&pool, 0);
    expect_next(&waiting, NULL);
    assert_false(atomic_load(&pool.is_congested));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_share_is_not_exceeded),
        cmocka_unit_test(waiting_requests_are_admitted_in_order),
        cmocka_unit_test(a_wait_for_admission_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
