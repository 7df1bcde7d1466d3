#define _DEFAULT_SOURCE 1 // NOLINT: madvise
#include "engine/kv/memory/huge.h"

#include "base/alloc.h"
#include "base/task.h"

#include <stdatomic.h>
#include <stdint.h>
#include <sys/mman.h>

static _Atomic(void *) next_page; // NULL: it is taken
static atomic_bool has_ordered;   // next_page is there, or a thread prepares it

void *huge_allocate(size_t bytes)
{
    size_t alignment = bytes < HUGE_PAGE_BYTES ? alignof(max_align_t) : HUGE_PAGE_BYTES;
    void *memory = alloc_aligned(alignment, bytes);
    if (bytes >= HUGE_PAGE_BYTES) {
        (void)madvise(memory, bytes, MADV_HUGEPAGE);
    }
    return memory;
}

/* Mappings grow downwards, so keeping the upper part lets the kernel merge adjacent ones. */
void *huge_map_aligned(void)
{
    const int flags = MAP_PRIVATE | MAP_ANONYMOUS;
    const size_t bytes = 2 * (size_t)HUGE_PAGE_BYTES;
    // cppcheck-suppress invalidFunctionArg ; an anonymous mapping has no descriptor
    uint8_t *start = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, flags, -1, 0);
    if (start == MAP_FAILED) {
        alloc_fail();
    }
    size_t after_bytes = (uintptr_t)start % HUGE_PAGE_BYTES;
    uint8_t *page = start + HUGE_PAGE_BYTES - after_bytes;
    // munmap() fails only if the process would exceed vm.max_map_count.
    if (munmap(start, HUGE_PAGE_BYTES - after_bytes) != 0 ||
        (after_bytes > 0 && munmap(page + HUGE_PAGE_BYTES, after_bytes) != 0)) {
        alloc_fail();
    }
    return page;
}

/* MADV_POPULATE_WRITE would block the mmap() calls of other threads meanwhile. */
static void *map_resident(void)
{
    enum { SMALL_PAGE_BYTES = 4096 }; // if the kernel has no huge one
    uint8_t *page = huge_map_aligned();
    (void)madvise(page, HUGE_PAGE_BYTES, MADV_HUGEPAGE);
    for (size_t at = 0; at < HUGE_PAGE_BYTES; at += SMALL_PAGE_BYTES) {
        ((volatile uint8_t *)page)[at] = 0;
    }
    return page;
}

static void prepare_next(void *unused)
{
    (void)unused;
    atomic_store(&next_page, map_resident());
}

void *huge_take_page(void)
{
    void *page = atomic_exchange(&next_page, nullptr);
    if (page != nullptr || !atomic_exchange(&has_ordered, true)) {
        struct task *task = task_new(prepare_next, 0);
        int error = 0;
        task_start(task);
        if (task_take(task, &error) && error != 0) {
            atomic_store(&has_ordered, false); // no thread could start
        }
        task_destroy(&task);
    }
    return page != nullptr ? page : map_resident();
}

void huge_release(void *memory, size_t bytes)
{
    (void)madvise(memory, bytes, MADV_DONTNEED);
}
