/* Another thread touches the next huge page in advance (S13). */
// also under: tsan
#define _DEFAULT_SOURCE 1 // NOLINT: madvise, syscall
#include "engine/kv/memory/huge.h"

#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

enum { THREADS = 3, PAGES = 20, ATTEMPTS = 1000 };

static thread_local uint32_t made_count; // huge pages that this thread has asked for

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's names are reserved
int madvise(void *start, size_t bytes, int advice)
{
    made_count += advice == MADV_HUGEPAGE;
    return (int)syscall(SYS_madvise, start, bytes, advice);
}

static void a_caller_that_leaves_time_gets_a_prepared_page(void **state)
{
    (void)state;
    uint32_t prepared_count = 0;
    for (int i = 0; i < ATTEMPTS && prepared_count < PAGES; i++) {
        uint32_t before = made_count;
        assert_int_equal(munmap(huge_take_page(), HUGE_PAGE_BYTES), 0);
        prepared_count += made_count == before;
        (void)poll(nullptr, 0, 5);
    }
    assert_int_equal(prepared_count, PAGES);
}

/* Marks each page, so that one which is handed out twice is no longer zeros. */
static void *take_pages(void *context)
{
    uint8_t **pages = context;
    for (int i = 0; i < PAGES; i++) {
        pages[i] = huge_take_page();
        pages[i][0]++;
    }
    return nullptr;
}

static void each_page_is_aligned_zeros_and_has_one_owner(void **state)
{
    (void)state;
    pthread_t threads[THREADS];
    uint8_t *pages[THREADS][PAGES];
    for (int i = 0; i < THREADS; i++) {
        assert_int_equal(
            pthread_create(&threads[i], nullptr, take_pages, (void *)pages[i]), 0);
    }
    for (int i = 0; i < THREADS; i++) {
        assert_int_equal(pthread_join(threads[i], nullptr), 0);
    }
    for (int i = 0; i < THREADS * PAGES; i++) {
        uint8_t *page = pages[i / PAGES][i % PAGES];
        assert_int_equal((uintptr_t)page % HUGE_PAGE_BYTES, 0);
        assert_int_equal(page[0], 1);
        assert_int_equal(page[HUGE_PAGE_BYTES - 1], 0);
        assert_int_equal(munmap(page, HUGE_PAGE_BYTES), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_caller_that_leaves_time_gets_a_prepared_page),
        cmocka_unit_test(each_page_is_aligned_zeros_and_has_one_owner),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
