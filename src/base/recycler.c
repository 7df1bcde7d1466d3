#include "base/recycler.h"

#include <malloc.h>
#include <stdlib.h>

// glibc's blocks hold 8 bytes more than a multiple of 16.
enum { STEP_BYTES = 16, EXTRA_BYTES = 8 };

static _Thread_local struct recycler *own;

static size_t bytes_of(size_t size)
{
    return size * STEP_BYTES + EXTRA_BYTES;
}

void recycler_use(struct recycler *recycler)
{
    own = recycler;
}

static void *take(struct recycler *recycler, size_t size)
{
    void **block = recycler->blocks[size];
    recycler->blocks[size] = *block;
    recycler->bytes -= bytes_of(size);
    return block;
}

void recycler_empty(struct recycler *recycler)
{
    for (size_t size = 0; size < RECYCLER_SIZES; size++) {
        while (recycler->blocks[size] != NULL) {
            free(take(recycler, size));
        }
    }
}

void *recycler_alloc(size_t bytes)
{
    if (own == NULL || bytes > bytes_of(RECYCLER_SIZES - 1)) {
        return alloc_bytes(bytes);
    }
    size_t size = bytes <= bytes_of(1) ? 1 : (bytes + EXTRA_BYTES - 1) / STEP_BYTES;
    return own->blocks[size] != NULL ? take(own, size) : alloc_bytes(bytes_of(size));
}

void recycler_free(void *memory)
{
    size_t bytes = own != NULL && memory != NULL ? malloc_usable_size(memory) : 0;
    size_t size = bytes >= bytes_of(1) ? (bytes - EXTRA_BYTES) / STEP_BYTES : 0;
    if (size == 0 || size >= RECYCLER_SIZES || own->bytes + bytes > RECYCLER_BYTES_MAX) {
        free(memory);
        return;
    }
    *(void **)memory = own->blocks[size];
    own->blocks[size] = memory;
    own->bytes += bytes_of(size);
}
