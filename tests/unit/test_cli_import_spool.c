#include "cli/import/import_spool.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { KEYS = 40000 };

static void add(struct import_spool *keys, uint32_t number, uint64_t ttl_ms)
{
    const struct import_key key = {.key = view_of(&number, sizeof number),
                                   .value = view_of_text(ttl_ms == 1 ? "" : "later"),
                                   .owner = view_of_text("owner"),
                                   .ttl_ms = ttl_ms};
    assert_true(import_spool_add(keys, &key));
}

static void assert_next(struct import_spool *keys, uint32_t number, uint64_t ttl_ms)
{
    struct import_key key;
    assert_true(import_spool_take(keys, &key));
    assert_int_equal(key.key.bytes, sizeof number);
    assert_memory_equal(key.key.data, &number, sizeof number);
    assert_true(view_is_text(key.value, ttl_ms == 1 ? "" : "later"));
    assert_true(view_is_text(key.owner, "owner"));
    assert_int_equal(key.ttl_ms, ttl_ms);
}

static void assert_end(struct import_spool *keys)
{
    struct import_key key;
    assert_true(import_spool_take(keys, &key));
    assert_int_equal(key.key.bytes, 0);
    import_spool_fini(keys);
}

static void owned_keys_come_last_and_only_their_latest_lines(void **state)
{
    (void)state;
    struct import_spool keys = {};
    struct import_key key;
    assert_end(&keys);
    for (uint32_t i = 0; i < KEYS; i++) {
        const struct import_key plain = {.key = view_of(&i, sizeof i), .line = i};
        add(&keys, i, 1);
        assert_true(i % 2 == 0 || import_spool_add(&keys, &plain));
    }
    add(&keys, 0, 2);
    add(&keys, 1, 2);
    assert_non_null(keys.spool.file);
    for (uint32_t i = 1; i < KEYS; i += 2) {
        assert_true(import_spool_take(&keys, &key));
        assert_int_equal(key.line, i);
        assert_int_equal(key.owner.bytes, 0);
    }
    for (uint32_t i = 2; i < KEYS; i += 2) {
        assert_next(&keys, i, 1);
    }
    assert_next(&keys, 0, 2);
    assert_next(&keys, 1, 2);
    assert_end(&keys);
}

static void without_a_file_the_memory_holds_keys_up_to_a_limit(void **state)
{
    (void)state;
    static const uint8_t value[1024 * 1024];
    const struct import_key large = {.key = view_of_text("k"),
                                     .value = view_of(value, sizeof value)};
    struct import_spool keys = {.spool.error = EROFS};
    struct import_key key;
    uint32_t count = 1;
    while (import_spool_add(&keys, &large)) {
        assert_in_range(++count, 1, SPOOL_MEMORY_BYTES_MAX / sizeof value);
    }
    assert_int_equal(count, SPOOL_MEMORY_BYTES_MAX / sizeof value);
    for (; count > 0; count--) {
        assert_true(import_spool_take(&keys, &key));
        assert_int_equal(key.value.bytes, sizeof value);
    }
    assert_end(&keys);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(owned_keys_come_last_and_only_their_latest_lines),
        cmocka_unit_test(without_a_file_the_memory_holds_keys_up_to_a_limit),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
