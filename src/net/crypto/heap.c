#include "net/crypto/heap.h"

#include "base/alloc.h"

#include <openssl/crypto.h>
#include <stdlib.h>

static void *take(size_t bytes, const char *file, int line)
{
    (void)file;
    (void)line;
    return bytes == 0 ? nullptr : alloc_bytes(bytes);
}

static void give(void *memory, const char *file, int line)
{
    (void)file;
    (void)line;
    free(memory);
}

/* Like OpenSSL's own, it frees the memory for a size of 0. */
static void *resize(void *memory, size_t bytes, const char *file, int line)
{
    if (bytes == 0) {
        give(memory, file, line);
        return nullptr;
    }
    return alloc_resize(memory, bytes);
}

void crypto_heap_install(void)
{
    (void)CRYPTO_set_mem_functions(take, resize, give);
}
