/*
 * pages.h - runs of pages from the system, for slabs and for large cells (cells.h).
 *
 * A run that is given back stays resident as a spare one. Spare runs beyond PAGES_SPARE_BYTES
 * return to the system before other pages become resident, or through pages_release().
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_ENGINE_KV_MEMORY_PAGES_H
#define CONSENS_ENGINE_KV_MEMORY_PAGES_H

#include <bsd/sys/queue.h>
#include <stddef.h>
#include <stdint.h>

enum {
    PAGES_HEAD_BYTES = 16, // of a run, before the caller's bytes
    PAGES_RUN_BYTES_MIN = 64 * 1024,
    PAGES_RUN_SIZES = 6, // each is twice the previous one
    PAGES_RUN_BYTES_MAX = PAGES_RUN_BYTES_MIN << (PAGES_RUN_SIZES - 1),
    PAGES_SPARE_BYTES = 4 * 1024 * 1024, // so that an overwrite needs no system call
};

struct page_pool { // the runs of one size
    LIST_HEAD(spare_runs, spare_run) spare;
    LIST_HEAD(page_regions, page_region) open; // with runs that are not resident
    uint64_t spare_bytes;
    uint64_t region_count;
};

struct pages { // all zero: empty
    struct page_pool pools[PAGES_RUN_SIZES];
    uint64_t resident_bytes; // spare runs included
    uint64_t spare_bytes;
};

/*
 * Returns `bytes` of uninitialized memory, which begin PAGES_HEAD_BYTES into a run. A run is
 * aligned to its size, a power of two. Only the pages that the bytes need become resident.
 */
void *pages_take(struct pages *pages, size_t bytes);
void pages_give(struct pages *pages, void *memory);

static inline bool pages_have_excess(const struct pages *pages)
{
    return pages->spare_bytes > PAGES_SPARE_BYTES;
}

/* Returns one spare run, which must exist, or its region to the system. Returns the bytes. */
uint64_t pages_release(struct pages *pages);
/* All runs must have been given back. */
void pages_fini(struct pages *pages);

#endif
