#define _DEFAULT_SOURCE 1 // NOLINT: madvise
#include "kv/huge.h"

#include "base/check.h"

#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>

void *huge_allocate(size_t bytes, size_t small_bytes)
{
    void *memory = NULL;
    size_t alignment = bytes < HUGE_PAGE_BYTES ? _Alignof(max_align_t) : HUGE_PAGE_BYTES;
    CHECK(posix_memalign(&memory, alignment, bytes) == 0);
    if (bytes >= small_bytes + HUGE_PAGE_BYTES) {
        // A kernel without transparent huge pages refuses, and small pages work as well.
        (void)madvise((uint8_t *)memory + small_bytes, bytes - small_bytes,
                      MADV_HUGEPAGE);
    }
    return memory;
}
