/*
 * cells.h - memory for items. It needs less of it than malloc(), which adds a header to
 * each, and gets it in pages of 2 MiB: most of a start's time went into pages of 4 KiB.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_KV_CELLS_H
#define CONSENS_KV_CELLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    CELLS_STEP_BYTES = 8,
    CELLS_BYTES_MAX = 1024, // malloc() gives more than that
    CELLS_SIZES = CELLS_BYTES_MAX / CELLS_STEP_BYTES + 1,
};

struct cell;
struct slab;
struct region;

struct cells {                      // all zero: empty
    struct slab *open[CELLS_SIZES]; // by size: slabs with free cells
    struct slab *empty;             // for any size
    struct region *regions;
    bool is_deferring; // cells_give() leaves cells of malloc() to cells_free_next()
    struct cell *deferred;
};

/* Aligned to 8 bytes. Aborts if there is none. */
void *cells_take(struct cells *cells, size_t bytes);
/* `bytes`: as they were asked for. */
void cells_give(struct cells *cells, void *cell, size_t bytes);
/* Frees one deferred cell. False: there is none. */
bool cells_free_next(struct cells *cells);
/* All that was taken must have been given back. */
void cells_fini(struct cells *cells);

#endif
