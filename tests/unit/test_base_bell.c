// also under: tsan
// A ring wakes its waiter, is never lost, and is heard once.
#include "base/bell.h"

#include "base/clock.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { PATIENCE_MS = 20000, SHORT_MS = 10, ROUNDS = 1000 };

static void add(struct bell_set *set, const struct bell *bell)
{
    bell_set_add(set, view_of(bell->name, sizeof bell->name));
}

static bool is_heard(struct bell *bell, uint32_t timeout_ms)
{
    uint64_t started_ms = clock_now_ms();
    bell_wait(bell, timeout_ms);
    return clock_now_ms() - started_ms < timeout_ms;
}

static void only_the_bells_of_the_set_ring_and_only_once(void **state)
{
    (void)state;
    enum { COUNT = 2 * BELL_ROW_BELLS, SILENT = 5 };
    struct bell bells[COUNT];
    struct bell_set set = {0};
    for (int i = 0; i < COUNT; i++) {
        bell_init(&bells[i]);
        if (i != SILENT) {
            add(&set, &bells[i]);
        }
    }
    bell_set_add(&set, view_of(bells[SILENT].name, BELL_NAME_BYTES - 1));
    bell_set_ring(&set);
    for (int i = 0; i < COUNT; i++) {
        assert_true(i == SILENT || is_heard(&bells[i], PATIENCE_MS));
    }
    bell_set_ring(&set);
    assert_false(is_heard(&bells[SILENT], SHORT_MS));
    assert_false(is_heard(&bells[0], SHORT_MS));
}

static void ring(const struct bell *bell)
{
    struct bell_set set = {0};
    add(&set, bell);
    bell_set_ring(&set);
}

static void *ring_back(void *context)
{
    struct bell *bells = context;
    for (int i = 0; i < ROUNDS && is_heard(&bells[1], PATIENCE_MS); i++) {
        ring(&bells[0]);
    }
    return NULL;
}

static void two_threads_wake_each_other(void **state)
{
    (void)state;
    static struct bell bells[2];
    pthread_t thread;
    bell_init(&bells[0]);
    bell_init(&bells[1]);
    assert_int_equal(pthread_create(&thread, NULL, ring_back, bells), 0);
    for (int i = 0; i < ROUNDS; i++) {
        ring(&bells[1]);
        assert_true(is_heard(&bells[0], PATIENCE_MS));
    }
    assert_int_equal(pthread_join(thread, NULL), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_bells_of_the_set_ring_and_only_once),
        cmocka_unit_test(two_threads_wake_each_other),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
