#include "engine/kv/memory/fifo.h"

#include "engine/kv/memory/huge.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { BLOCKS = 8000, KEPT = BLOCKS / 2 };

// Every hundredth block is too large to share a huge page.
static size_t size_of(size_t index)
{
    return index % 100 == 99 ? 300000 : 8 + index * 7919 % 9000;
}

static void check_and_pop(struct fifo *fifo, const uint8_t *block, size_t index)
{
    assert_int_equal(block[0], index % 251);
    assert_int_equal(block[size_of(index) - 1], index % 251);
    fifo_pop(fifo, size_of(index));
}

static void blocks_keep_their_bytes_on_huge_pages(void **state)
{
    (void)state;
    static uint8_t *blocks[BLOCKS];
    struct fifo fifo = {.may_be_huge = true};
    uint64_t used_bytes = 0;
    bool has_huge_page = false;
    for (size_t i = 0; i < BLOCKS; i++) {
        blocks[i] = memset(fifo_push(&fifo, size_of(i)), (int)(i % 251), size_of(i));
        used_bytes += size_of(i);
        if (i >= KEPT) {
            check_and_pop(&fifo, blocks[i - KEPT], i - KEPT);
            used_bytes -= size_of(i - KEPT);
        }
        has_huge_page |= fifo.newest->bytes == HUGE_PAGE_BYTES &&
                         (uintptr_t)fifo.newest % HUGE_PAGE_BYTES == 0;
        assert_in_range(fifo.bytes - fifo.gap_bytes, used_bytes,
                        used_bytes + (uint64_t)3 * HUGE_PAGE_BYTES);
    }
    assert_true(has_huge_page);
    fifo_fini(&fifo);
    assert_int_equal(fifo.bytes, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(blocks_keep_their_bytes_on_huge_pages),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
