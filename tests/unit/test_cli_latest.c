#include "cli/jobs/watch_queue.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct watch_queue queue;

static int set_up(void **state)
{
    (void)state;
    watch_queue_init(&queue);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    watch_queue_fini(&queue);
    return 0;
}

static void put(const char *key, uint64_t revision, const char *value)
{
    const struct change change = {
        .key = view_of_text(key),
        .revision = revision,
        .reason = value != NULL ? REASON_WRITTEN : REASON_EXPIRED,
        .value = view_of_text(value),
    };
    watch_queue_put(&queue, &change);
}

/* All that waits, as "key=value@revision " or "key!reason@revision ". */
static void assert_told(const char *expected)
{
    char told[256] = "";
    size_t used = 0;
    struct change change;
    while (watch_queue_take(&queue, &change)) {
        bool is_there = change.reason == REASON_WRITTEN;
        used +=
            (size_t)snprintf(told + used, sizeof told - used, "%.*s%s%.*s@%llu ",
                             (int)change.key.bytes, (const char *)change.key.data,
                             is_there ? "=" : "!", is_there ? (int)change.value.bytes : 7,
                             is_there ? (const char *)change.value.data
                                      : change_reason_word(change.reason),
                             (unsigned long long)change.revision);
    }
    assert_string_equal(told, expected);
    assert_int_equal(queue.waiting_bytes, 0);
}

static void a_later_change_takes_the_place_of_an_earlier_one(void **state)
{
    (void)state;
    assert_told("");
    put("b", 1, "one");
    put("a", 2, "two");
    put("b", 3, "three");
    assert_told("b=three@3 a=two@2 ");
    put("a", 4, "four");
    put("a", 5, NULL);
    put("c", 6, "");
    assert_told("a!expired@5 c=@6 ");
    put("a", 7, "again");
    assert_told("a=again@7 ");
}

static void what_a_reset_does_not_name_went(void **state)
{
    (void)state;
    watch_queue_remember(&queue, view_of_text("known"));
    watch_queue_remember(&queue, view_of_text("stays"));
    put("told", 1, "x");
    assert_told("told=x@1 ");
    put("waits", 2, "x");
    put("went", 3, NULL);
    watch_queue_sync(&queue, 3);
    watch_queue_reset(&queue);
    put("stays", 4, "y");
    watch_queue_sync(&queue, 9);
    assert_told("waits!deleted@9 went!expired@3 stays=y@4 known!deleted@9 "
                "told!deleted@9 ");
    watch_queue_reset(&queue);
    watch_queue_sync(&queue, 10);
    assert_told("stays!deleted@10 ");
}

static void a_change_can_come_while_the_last_one_is_being_told(void **state)
{
    (void)state;
    struct change change;
    put("a", 1, "x");
    assert_true(watch_queue_take(&queue, &change));
    put("a", 2, NULL);
    put("b", 2, "y");
    assert_true(watch_queue_take(&queue, &change));
    assert_int_equal(change.reason, REASON_EXPIRED);
    put("a", 3, "z");
    assert_told("b=y@2 a=z@3 ");
}

static void resuming_behind_a_change_misses_none_that_waits(void **state)
{
    (void)state;
    struct change change;
    for (uint64_t revision = 6; revision <= 8; revision++) {
        queue.complete = revision - 1;
        put(revision == 7 ? "b" : "a", revision, "x");
    }
    queue.complete = 8;
    assert_true(watch_queue_take(&queue, &change));
    assert_int_equal(change.revision, 8);
    assert_int_equal(change.since, 6);
    assert_true(watch_queue_take(&queue, &change));
    assert_int_equal(change.since, 8);
}

static void the_last_key_of_a_reset_has_the_revision_of_the_sync(void **state)
{
    (void)state;
    struct change change;
    watch_queue_reset(&queue);
    put("a", 4, "x");
    put("b", 2, "y");
    assert_true(watch_queue_take(&queue, &change));
    assert_int_equal(change.since, 0);
    assert_false(watch_queue_take(&queue, &change));
    watch_queue_sync(&queue, 9);
    queue.complete = 9;
    assert_true(watch_queue_take(&queue, &change));
    assert_int_equal(change.since, 9);
}

static void a_reset_says_whether_all_names_were_remembered(void **state)
{
    (void)state;
    queue.keys_max = 1;
    put("a", 1, "x");
    assert_told("a=x@1 ");
    assert_true(watch_queue_reset(&queue));
    put("a", 1, "x");
    watch_queue_sync(&queue, 1);
    put("b", 2, "x");
    assert_told("a=x@1 b=x@2 ");
    assert_false(watch_queue_reset(&queue));
    watch_queue_sync(&queue, 3);
    assert_told("");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_later_change_takes_the_place_of_an_earlier_one,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_a_reset_does_not_name_went, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            a_change_can_come_while_the_last_one_is_being_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(resuming_behind_a_change_misses_none_that_waits,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            the_last_key_of_a_reset_has_the_revision_of_the_sync, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_reset_says_whether_all_names_were_remembered,
                                        set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
