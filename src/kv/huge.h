/*
 * huge.h - allocates large tables on huge pages, which save page faults and TLB misses.
 *
 * Thread: any.
 */
#ifndef CONSENS_KV_HUGE_H
#define CONSENS_KV_HUGE_H

#include <stddef.h>

enum { HUGE_PAGE_BYTES = 2 * 1024 * 1024 };

/*
 * Returns uninitialized memory for free(), and aborts if there is none. From HUGE_PAGE_BYTES on it
 * is aligned to that size. The first `small_bytes`, a multiple of that size, stay on small pages,
 * so that a table that is barely used takes little memory.
 */
void *huge_allocate(size_t bytes, size_t small_bytes);

#endif
