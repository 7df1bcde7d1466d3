#define _DEFAULT_SOURCE 1 // NOLINT: madvise
#include "kv/memory/huge.h"

#include "base/alloc.h"

#include <sys/mman.h>

void *huge_allocate(size_t bytes)
{
    size_t alignment = bytes < HUGE_PAGE_BYTES ? _Alignof(max_align_t) : HUGE_PAGE_BYTES;
    void *memory = alloc_aligned(alignment, bytes);
    if (bytes >= HUGE_PAGE_BYTES) {
        (void)madvise(memory, bytes, MADV_HUGEPAGE);
    }
    return memory;
}

void huge_release(void *memory, size_t bytes)
{
    (void)madvise(memory, bytes, MADV_DONTNEED);
}
