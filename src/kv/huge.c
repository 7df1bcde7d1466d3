#define _DEFAULT_SOURCE 1 // NOLINT: madvise
#include "kv/huge.h"

#include "base/check.h"

#include <stdlib.h>
#include <sys/mman.h>

void *huge_allocate(size_t bytes)
{
    void *memory = NULL;
    size_t alignment = bytes < HUGE_PAGE_BYTES ? _Alignof(max_align_t) : HUGE_PAGE_BYTES;
    CHECK(posix_memalign(&memory, alignment, bytes) == 0);
    if (bytes >= HUGE_PAGE_BYTES) {
        (void)madvise(memory, bytes, MADV_HUGEPAGE);
    }
    return memory;
}
