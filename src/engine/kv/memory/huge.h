/*
 * huge.h - allocates large tables on huge pages, which save page faults and TLB misses.
 *
 * Thread: any.
 */
#ifndef CONSENS_ENGINE_KV_MEMORY_HUGE_H
#define CONSENS_ENGINE_KV_MEMORY_HUGE_H

#include <stddef.h>

enum { HUGE_PAGE_BYTES = 2 * 1024 * 1024 };

/*
 * Returns uninitialized memory for free(). A size of at least HUGE_PAGE_BYTES is aligned to that,
 * and gets huge pages if the kernel has them.
 */
void *huge_allocate(size_t bytes);
/*
 * Returns HUGE_PAGE_BYTES of aligned, resident zeros for munmap(). The first touch of a huge page
 * can take milliseconds, and equal logs need it on all nodes at once (S13). So a thread of its own
 * touches the next one in advance, and the process keeps that page.
 */
void *huge_take_page(void);
/* The same without a touch, and without a request for a huge page. */
void *huge_map_aligned(void);
/* Returns whole pages to the system. They stay allocated, and lose their content. */
void huge_release(void *memory, size_t bytes);

#endif
