/*
 * alloc.h - heap allocations that never return NULL. All results are for free().
 *
 * A node cannot continue without memory, because it must apply every decided write. So a failed
 * allocation prints "out of memory" with advice, and ends the process.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_ALLOC_H
#define CONSENS_BASE_ALLOC_H

#include <stddef.h>

#define ALLOC_RESULT __attribute__((returns_nonnull, warn_unused_result))

/* Like malloc(), calloc(), realloc(), posix_memalign() and strdup(). */
ALLOC_RESULT __attribute__((malloc)) void *alloc_bytes(size_t bytes);
ALLOC_RESULT __attribute__((malloc)) void *alloc_zeroed(size_t count, size_t bytes);
ALLOC_RESULT void *alloc_resize(void *memory, size_t bytes);
ALLOC_RESULT __attribute__((malloc)) void *alloc_aligned(size_t alignment, size_t bytes);
ALLOC_RESULT __attribute__((malloc)) char *alloc_text(const char *text);

/* Returns the array with room for one more item. A full array grows, and may move. */
ALLOC_RESULT void *
alloc_room(void *items, size_t count, size_t *capacity, size_t item_bytes);

/* For memory from another source. Prints the message, and ends the process. */
[[noreturn]] void alloc_fail(void);

/*
 * Makes a failure exit with this code; in libconsens it aborts. `advice` says what to change, and
 * is kept. Call this before starting other threads.
 */
void alloc_exit_on_failure(int exit_code, const char *advice);

#endif
