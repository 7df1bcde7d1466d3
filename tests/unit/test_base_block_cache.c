#include "base/block_cache.h"

#include <malloc.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

enum { LARGE_BYTES = 2000, BLOCK_BYTES = 1000 };

static struct block_cache cache;

static int set_up(void **state)
{
    (void)state;
    block_cache_use(&cache);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    block_cache_empty(&cache);
    block_cache_use(nullptr);
    return cache.bytes != 0;
}

static void a_reused_block_is_never_too_small(void **state)
{
    (void)state;
    for (size_t bytes = 0; bytes < LARGE_BYTES; bytes++) {
        block_cache_free(alloc_bytes(bytes));
        void *block = block_cache_alloc(bytes + 1);
        assert_in_range(malloc_usable_size(block), bytes + 1, SIZE_MAX);
        block_cache_free(memset(block, 0xff, bytes + 1));
    }
    block_cache_free(nullptr);
}

static void it_keeps_no_more_than_its_limit(void **state)
{
    (void)state;
    enum { COUNT = 2 * BLOCK_CACHE_BYTES_MAX / BLOCK_BYTES };
    static void *blocks[COUNT];
    for (size_t i = 0; i < COUNT; i++) {
        blocks[i] = block_cache_alloc(BLOCK_BYTES);
    }
    for (size_t i = 0; i < COUNT; i++) {
        block_cache_free(blocks[i]);
    }
    size_t kept_bytes = cache.bytes;
    assert_in_range(kept_bytes, BLOCK_CACHE_BYTES_MAX - LARGE_BYTES,
                    BLOCK_CACHE_BYTES_MAX);
    void *block = block_cache_alloc(BLOCK_BYTES);
    assert_int_equal(cache.bytes, kept_bytes - BLOCK_BYTES);
    block_cache_free(block);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_reused_block_is_never_too_small, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(it_keeps_no_more_than_its_limit, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
