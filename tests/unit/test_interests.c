/* Who learns of a change of a key: interests in it and in prefixes of it, in which order. */
#include "engine/service/pending/subscriptions.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct subscriptions subscriptions;

static int start(void **state)
{
    (void)state;
    subscriptions_init(&subscriptions);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    subscriptions_fini(&subscriptions);
    return 0;
}

static void add(struct subscription *subscription, const char *key, bool is_prefix)
{
    *subscription = (struct subscription){0};
    subscriptions_add(&subscriptions, subscription, view_of_text(key), is_prefix);
}

static void assert_found(const struct subscription_list *list,
                         const struct subscription *expected)
{
    assert_non_null(list);
    assert_ptr_equal(TAILQ_FIRST(list), expected);
}

static void a_change_is_of_the_key_and_of_its_prefixes(void **state)
{
    (void)state;
    struct subscription key;
    struct subscription folder;
    struct subscription all;
    struct subscription same_word; // as a prefix it is another topic
    struct subscription others[3];
    add(&key, "a/b", false);
    add(&folder, "a/", true);
    add(&all, "", true);
    add(&same_word, "a/b", true);
    add(&others[0], "a/", false);
    add(&others[1], "a/b/c", true);
    add(&others[2], "b/", true);

    uint32_t length = SUBSCRIPTION_KEY;
    struct cs_view changed = view_of_text("a/b");
    assert_found(subscriptions_find(&subscriptions, changed, &length), &key);
    assert_found(subscriptions_find(&subscriptions, changed, &length), &same_word);
    assert_found(subscriptions_find(&subscriptions, changed, &length), &folder);
    assert_found(subscriptions_find(&subscriptions, changed, &length), &all);
    assert_null(subscriptions_find(&subscriptions, changed, &length));

    subscriptions_remove(&subscriptions, &folder);
    subscriptions_remove(&subscriptions, &folder); // it is not entered any more
    assert_null(subscriptions_of(&subscriptions, view_of_text("a/"), true));
    assert_found(subscriptions_of(&subscriptions, view_of_text("a/"), false), &others[0]);
    subscriptions_remove(&subscriptions, &key);
    subscriptions_remove(&subscriptions, &all);
    subscriptions_remove(&subscriptions, &same_word);
    for (size_t i = 0; i < 3; i++) {
        subscriptions_remove(&subscriptions, &others[i]);
    }
    length = SUBSCRIPTION_KEY;
    assert_null(subscriptions_find(&subscriptions, changed, &length));
}

static void the_search_ends_for_the_longest_key_too(void **state)
{
    (void)state;
    static const uint8_t zeros[LIMIT_KEY_BYTES];
    struct subscription all;
    uint32_t length = SUBSCRIPTION_KEY;
    add(&all, "", true);
    assert_found(
        subscriptions_find(&subscriptions, view_of(zeros, sizeof zeros), &length), &all);
    assert_null(
        subscriptions_find(&subscriptions, view_of(zeros, sizeof zeros), &length));
    subscriptions_remove(&subscriptions, &all);
}

static void the_newest_comes_first(void **state)
{
    (void)state;
    struct subscription all[6];
    for (size_t i = 0; i < 6; i++) {
        add(&all[i], "k", false);
    }
    for (size_t i = 0; i < 6; i++) {
        assert_found(subscriptions_of(&subscriptions, view_of_text("k"), false),
                     &all[5 - i]);
        subscriptions_remove(&subscriptions, &all[5 - i]);
    }
    assert_null(subscriptions_of(&subscriptions, view_of_text("k"), false));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_change_is_of_the_key_and_of_its_prefixes, start,
                                        stop),
        cmocka_unit_test_setup_teardown(the_search_ends_for_the_longest_key_too, start,
                                        stop),
        cmocka_unit_test_setup_teardown(the_newest_comes_first, start, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
