/*
 * A region of 2 MiB has 32 slabs of 64 KiB. The cells of a slab have one size. An empty slab can
 * take another size, so no memory is tied to sizes that are no longer used.
 */
#include "kv/cells.h"

#include "base/check.h"
#include "kv/huge.h"

#include <stdbool.h>
#include <stdlib.h>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
enum { USES_CELLS = false }; // the sanitizers check only malloc()
#else
enum { USES_CELLS = true };
#endif

enum { SLAB_BYTES = 64 * 1024, REGION_BYTES = HUGE_PAGE_BYTES };

struct cell { // a free one
    struct cell *next;
};

struct slab { // its cells follow
    struct slab *next;
    struct slab *previous;
    struct cell *free; // freed cells
    uint32_t cell_bytes;
    uint32_t used_count;
    uint32_t fresh_bytes; // offset of the first cell that was never allocated
};

struct region {
    struct region *next;
    void *slabs;
};

/* ---- slabs ------------------------------------------------------------------------- */

/* The slab that contains this byte. */
static struct slab *slab_at(void *byte)
{
    uint8_t *at = byte;
    void *slab = at - (uintptr_t)byte % SLAB_BYTES;
    return slab;
}

/* The first region uses small pages, so that a table with few items does not take 2 MiB at once. */
static void add_region(struct cells *cells)
{
    struct region *region = malloc(sizeof *region);
    CHECK(region != NULL);
    region->slabs = cells->regions == NULL ? aligned_alloc(REGION_BYTES, REGION_BYTES)
                                           : huge_allocate(REGION_BYTES);
    CHECK(region->slabs != NULL); // a node cannot continue without memory
    region->next = cells->regions;
    cells->regions = region;
    for (size_t at = REGION_BYTES; at > 0; at -= SLAB_BYTES) {
        struct slab *slab = slab_at((uint8_t *)region->slabs + at - SLAB_BYTES);
        slab->next = cells->empty;
        cells->empty = slab;
    }
}

static void open_slab(struct cells *cells, struct slab *slab)
{
    struct slab **first = &cells->open[slab->cell_bytes / CELLS_STEP_BYTES];
    slab->previous = NULL;
    slab->next = *first;
    if (*first != NULL) {
        (*first)->previous = slab;
    }
    *first = slab;
}

static void close_slab(struct cells *cells, struct slab *slab)
{
    if (slab->previous != NULL) {
        slab->previous->next = slab->next;
    } else {
        cells->open[slab->cell_bytes / CELLS_STEP_BYTES] = slab->next;
    }
    if (slab->next != NULL) {
        slab->next->previous = slab->previous;
    }
}

static struct slab *add_slab(struct cells *cells, uint32_t cell_bytes)
{
    if (cells->empty == NULL) {
        add_region(cells);
    }
    struct slab *slab = cells->empty;
    cells->empty = slab->next;
    *slab = (struct slab){.cell_bytes = cell_bytes, .fresh_bytes = sizeof *slab};
    open_slab(cells, slab);
    return slab;
}

static bool is_full(const struct slab *slab)
{
    return slab->free == NULL && slab->fresh_bytes + slab->cell_bytes > SLAB_BYTES;
}

/* ---- cells ------------------------------------------------------------------------- */

static uint32_t round_up(size_t bytes)
{
    size_t steps = (bytes + CELLS_STEP_BYTES - 1) / CELLS_STEP_BYTES;
    return (uint32_t)(steps * CELLS_STEP_BYTES);
}

void *cells_take(struct cells *cells, size_t bytes)
{
    CHECK(bytes > 0);
    if (!USES_CELLS || bytes > CELLS_BYTES_MAX) {
        void *large = malloc(bytes);
        CHECK(large != NULL);
        return large;
    }
    uint32_t cell_bytes = round_up(bytes);
    struct slab *slab = cells->open[cell_bytes / CELLS_STEP_BYTES];
    slab = slab == NULL ? add_slab(cells, cell_bytes) : slab;
    void *cell = slab->free;
    if (cell != NULL) {
        slab->free = slab->free->next;
    } else {
        cell = (uint8_t *)slab + slab->fresh_bytes;
        slab->fresh_bytes += cell_bytes;
    }
    slab->used_count++;
    if (is_full(slab)) {
        close_slab(cells, slab);
    }
    return cell;
}

void cells_give(struct cells *cells, void *cell, size_t bytes)
{
    struct cell *given = cell;
    if (cells->is_deferring && bytes > CELLS_BYTES_MAX) {
        given->next = cells->deferred;
        cells->deferred = given;
        return;
    }
    if (!USES_CELLS || bytes > CELLS_BYTES_MAX) {
        free(cell);
        return;
    }
    struct slab *slab = slab_at(cell);
    CHECK(slab->cell_bytes == round_up(bytes));
    if (is_full(slab)) {
        open_slab(cells, slab);
    }
    given->next = slab->free;
    slab->free = given;
    slab->used_count--;
    if (slab->used_count == 0) {
        close_slab(cells, slab);
        slab->next = cells->empty;
        cells->empty = slab;
    }
}

bool cells_free_next(struct cells *cells)
{
    struct cell *cell = cells->deferred;
    if (cell == NULL) {
        return false;
    }
    cells->deferred = cell->next;
    free(cell);
    return true;
}

void cells_fini(struct cells *cells)
{
    while (cells_free_next(cells)) {
    }
    while (cells->regions != NULL) {
        struct region *region = cells->regions;
        cells->regions = region->next;
        free(region->slabs);
        free(region);
    }
    *cells = (struct cells){0};
}
