/*
 * A region is a mapping of 2 MiB that is divided into runs of one size. A run is used, spare or
 * absent (not resident). A region without used runs is unmapped as a whole.
 *
 * Regions of the smallest runs hold the small items and get huge pages, because faults on pages of
 * 4 KiB would dominate the startup time. The other regions must not: a huge page would make the
 * unused ends of their runs resident.
 */
#define _DEFAULT_SOURCE 1 // NOLINT: madvise
#include "engine/kv/memory/pages.h"

#include "base/alloc.h"
#include "base/check.h"
#include "engine/kv/memory/huge.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum {
    REGION_BYTES = HUGE_PAGE_BYTES,
    LOOSE_SHARE = 32, // a reused run may keep this share of its bytes in excess
};

struct page_region {
    LIST_ENTRY(page_region) links; // while it has absent runs
    uint8_t *start;
    uint32_t size;        // of its runs: the index of its pool
    uint32_t absent_mask; // a bit for each run
    uint32_t used_count;
    bool is_huge;
};

struct run {
    struct page_region *region;
    uint64_t resident_bytes;
};

struct spare_run {
    struct run run;
    LIST_ENTRY(spare_run) links;
};

static_assert(sizeof(struct run) == PAGES_HEAD_BYTES, "the caller's bytes follow");
static_assert((int)PAGES_RUN_BYTES_MAX == (int)REGION_BYTES, "a region holds any run");
static_assert(REGION_BYTES / PAGES_RUN_BYTES_MIN <= 32, "absent_mask");

static size_t run_bytes(uint32_t size)
{
    return (size_t)PAGES_RUN_BYTES_MIN << size;
}

static uint32_t run_count(const struct page_region *region)
{
    return (uint32_t)(REGION_BYTES / run_bytes(region->size));
}

static void *run_at(const struct page_region *region, uint32_t index)
{
    return region->start + index * run_bytes(region->size);
}

/* ---- spare runs ---------------------------------------------------------------------- */

static void add_spare(struct pages *pages, struct spare_run *spare)
{
    struct page_pool *pool = &pages->pools[spare->run.region->size];
    LIST_INSERT_HEAD(&pool->spare, spare, links);
    pool->spare_bytes += spare->run.resident_bytes;
    pages->spare_bytes += spare->run.resident_bytes;
}

/* Its bytes no longer count as resident. */
static void remove_spare(struct pages *pages, struct spare_run *spare)
{
    LIST_REMOVE(spare, links);
    pages->pools[spare->run.region->size].spare_bytes -= spare->run.resident_bytes;
    pages->spare_bytes -= spare->run.resident_bytes;
    pages->resident_bytes -= spare->run.resident_bytes;
}

/* ---- regions ------------------------------------------------------------------------- */

/* The first region uses small pages, so that a table with few items does not take 2 MiB at once. */
static void add_region(struct pages *pages, uint32_t size)
{
    struct page_pool *pool = &pages->pools[size];
    struct page_region *region = alloc_bytes(sizeof *region);
    bool is_huge = size == 0 && pool->region_count > 0;
    *region =
        (struct page_region){.start = is_huge ? huge_take_page() : huge_map_aligned(),
                             .size = size,
                             .is_huge = is_huge};
    pool->region_count++;
    if (!is_huge) {
        (void)madvise(region->start, REGION_BYTES, MADV_NOHUGEPAGE);
        region->absent_mask = (uint32_t)(((uint64_t)1 << run_count(region)) - 1);
        LIST_INSERT_HEAD(&pool->open, region, links);
        return;
    }
    for (uint32_t i = run_count(region); i > 0; i--) {
        struct spare_run *spare = run_at(region, i - 1);
        spare->run = (struct run){region, run_bytes(size)};
        add_spare(pages, spare);
    }
    pages->resident_bytes += REGION_BYTES;
}

static void remove_region(struct pages *pages, struct page_region *region)
{
    for (uint32_t i = 0; i < run_count(region); i++) {
        if ((region->absent_mask >> i & 1) == 0) {
            remove_spare(pages, run_at(region, i));
        }
    }
    if (region->absent_mask != 0) {
        LIST_REMOVE(region, links);
    }
    pages->pools[region->size].region_count--;
    if (munmap(region->start, REGION_BYTES) != 0) {
        alloc_fail(); // the process would exceed vm.max_map_count
    }
    free(region);
}

/*
 * The kernel would keep a partly released huge page until memory is short, and khugepaged would
 * fill its holes again. MADV_FREE splits it at once.
 */
static void split_huge_page(struct page_region *region, void *unused_run)
{
    region->is_huge = false;
    (void)madvise(region->start, REGION_BYTES, MADV_NOHUGEPAGE);
    (void)madvise(unused_run, run_bytes(region->size), MADV_FREE);
}

static void make_absent(struct pages *pages, struct spare_run *spare)
{
    struct page_region *region = spare->run.region;
    size_t bytes = run_bytes(region->size);
    remove_spare(pages, spare);
    if (region->is_huge) {
        split_huge_page(region, spare);
    }
    huge_release(spare, bytes);
    if (region->absent_mask == 0) {
        LIST_INSERT_HEAD(&pages->pools[region->size].open, region, links);
    }
    region->absent_mask |= 1u << (uintptr_t)spare % REGION_BYTES / bytes;
}

uint64_t pages_release(struct pages *pages)
{
    const struct page_pool *pool = &pages->pools[0];
    for (uint32_t size = 1; size < PAGES_RUN_SIZES; size++) {
        pool = pages->pools[size].spare_bytes > pool->spare_bytes ? &pages->pools[size]
                                                                  : pool;
    }
    struct spare_run *spare = LIST_FIRST(&pool->spare);
    uint64_t before = pages->resident_bytes;
    CHECK(spare != nullptr);
    if (spare->run.region->used_count == 0) {
        remove_region(pages, spare->run.region);
    } else {
        make_absent(pages, spare);
    }
    return before - pages->resident_bytes;
}

void pages_fini(struct pages *pages)
{
    while (pages->spare_bytes > 0) {
        (void)pages_release(pages);
    }
    CHECK(pages->resident_bytes == 0);
}

/* ---- used runs ----------------------------------------------------------------------- */

/* Returns a run whose bytes do not count as resident. */
static struct run *take_run(struct pages *pages, uint32_t size)
{
    struct page_pool *pool = &pages->pools[size];
    if (LIST_EMPTY(&pool->spare) && LIST_EMPTY(&pool->open)) {
        add_region(pages, size);
    }
    struct spare_run *spare = LIST_FIRST(&pool->spare);
    if (spare != nullptr) {
        remove_spare(pages, spare);
        return &spare->run;
    }
    struct page_region *region = LIST_FIRST(&pool->open);
    CHECK(region != nullptr);
    struct run *run = run_at(region, (uint32_t)__builtin_ctz(region->absent_mask));
    region->absent_mask &= region->absent_mask - 1;
    if (region->absent_mask == 0) {
        LIST_REMOVE(region, links);
    }
    *run = (struct run){.region = region};
    return run;
}

/* Only a run that is resident as a whole may lie in a huge page. */
static uint32_t size_for(size_t bytes)
{
    uint32_t size = bytes == PAGES_RUN_BYTES_MIN ? 0 : 1;
    while (run_bytes(size) < bytes) {
        size++;
    }
    return size;
}

void *pages_take(struct pages *pages, size_t bytes)
{
    CHECK(bytes <= PAGES_RUN_BYTES_MAX - PAGES_HEAD_BYTES);
    size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    size_t wanted = (PAGES_HEAD_BYTES + bytes + page_bytes - 1) & ~(page_bytes - 1);
    uint64_t before = pages->resident_bytes;
    struct run *run = take_run(pages, size_for(wanted));
    run->region->used_count++;
    if (run->resident_bytes > wanted + wanted / LOOSE_SHARE) {
        huge_release((uint8_t *)run + wanted, run->resident_bytes - wanted);
        run->resident_bytes = wanted;
    } else if (run->resident_bytes < wanted) {
        run->resident_bytes = wanted;
    }
    pages->resident_bytes += run->resident_bytes;
    while (pages->resident_bytes > before && pages_have_excess(pages)) {
        (void)pages_release(pages);
    }
    return run + 1;
}

void pages_give(struct pages *pages, void *memory)
{
    struct spare_run *spare = (void *)((struct run *)memory - 1);
    spare->run.region->used_count--;
    add_spare(pages, spare);
}
