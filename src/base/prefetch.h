/*
 * prefetch.h - loads memory into the processor's cache ahead of its use.
 *
 * A request's records have left the cache by the time that it is decided. If requests are handled
 * in a known order, the records of the next one can arrive while the current one is served.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_PREFETCH_H
#define CONSENS_BASE_PREFETCH_H

#include <stddef.h>

enum { CACHE_LINE_BYTES = 64 };

/* Only a hint. `memory` may be NULL. */
static inline __attribute__((always_inline)) void prefetch(const void *memory,
                                                           size_t bytes)
{
    for (size_t at = 0; memory != nullptr && at < bytes; at += CACHE_LINE_BYTES) {
        __builtin_prefetch((const char *)memory + at);
    }
}

#endif
