#include "cli/import/import_owned.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { KEYS = 3000 };

static void add(struct import_owned *owned, uint32_t number, uint64_t ttl_ms)
{
    const struct import_key key = {.key = view_of(&number, sizeof number),
                                   .value = view_of_text(ttl_ms == 1 ? "" : "later"),
                                   .owner = view_of_text("owner"),
                                   .ttl_ms = ttl_ms};
    assert_true(import_owned_add(owned, &key));
}

static void assert_next(struct import_owned *owned, uint32_t number, uint64_t ttl_ms)
{
    struct import_key key;
    assert_true(import_owned_take(owned, &key));
    assert_int_equal(key.key.bytes, sizeof number);
    assert_memory_equal(key.key.data, &number, sizeof number);
    assert_true(view_is_text(key.value, ttl_ms == 1 ? "" : "later"));
    assert_true(view_is_text(key.owner, "owner"));
    assert_int_equal(key.ttl_ms, ttl_ms);
}

static void only_the_latest_line_of_a_key_comes_back(void **state)
{
    (void)state;
    struct import_owned owned = {0};
    struct import_key key;
    import_owned_drop(&owned, view_of_text("none"));
    assert_false(import_owned_take(&owned, &key));
    for (uint32_t i = 0; i < KEYS; i++) {
        add(&owned, i, 1);
        if (i % 2 == 1) {
            import_owned_drop(&owned, view_of(&i, sizeof i));
        }
    }
    add(&owned, 0, 2);
    add(&owned, 1, 2);
    for (uint32_t i = 2; i < KEYS; i += 2) {
        assert_next(&owned, i, 1);
    }
    assert_next(&owned, 0, 2);
    assert_next(&owned, 1, 2);
    assert_false(import_owned_take(&owned, &key));
    assert_int_equal(owned.error, 0);
    import_owned_fini(&owned);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_latest_line_of_a_key_comes_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
