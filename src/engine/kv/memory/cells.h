/*
 * cells.h - the allocator of the data. Unlike malloc(), it adds no header to a small cell, and can
 * move cells, so that a few survivors do not pin the memory of many deleted ones.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_ENGINE_KV_MEMORY_CELLS_H
#define CONSENS_ENGINE_KV_MEMORY_CELLS_H

#include "engine/kv/memory/pages.h"

enum cell_kind { // tells the caller of cells_compact() what has moved
    CELL_ITEM,
    CELL_EXPIRY_AND_ITEM,
    CELL_OWNER,
    CELL_LEASE,
    CELL_RESPONSE,
    CELL_KINDS,
};

enum {
    CELLS_STEP_BYTES = 8,
    CELLS_BYTES_MAX = PAGES_RUN_BYTES_MAX - PAGES_HEAD_BYTES,
    CELLS_CLASSES = 220,            // of each kind
    CELLS_SLACK_SHARE = 32,         // slabs are emptied if that frees this share ...
    CELLS_SLACK_BYTES = 512 * 1024, // ... of the memory, and this much more
};

struct slab;

struct cell_class {    // the slabs of one kind and cell size
    struct slab *open; // a ring of those with free cells
    // Its free cells would fill slack_count slabs, and leave free_count.
    uint32_t slack_count;
    uint32_t free_count;
};

struct cells { // all zero: empty
    struct pages pages;
    uint64_t slack_bytes; // of the slabs that moving cells would free
    uint64_t owed_bytes;  // were taken from `pages` although there was much slack
    uint32_t class_index; // where the search for slack continues
    struct cell_class classes[CELL_KINDS * CELLS_CLASSES];
};

/* The cell is aligned to 8 bytes. */
void *cells_take(struct cells *cells, enum cell_kind kind, size_t bytes);
/* `bytes` must be the size that was passed to cells_take(). */
void cells_give(struct cells *cells, void *cell, size_t bytes);
/* All cells must have been given back. */
void cells_fini(struct cells *cells);

struct cell_mover {
    /* `to` is a copy of `from`. Redirects all pointers to it. Returns the work (base/work.h). */
    uint64_t (*relink)(void *context, enum cell_kind kind, void *from, void *to);
    void *context;
};

/* True if cells_compact() has something to do. */
bool cells_are_loose(const struct cells *cells);
/* These two stop after about `work`, and return the work that they did. */
/* Empties sparse slabs, and returns spare pages to the system. */
uint64_t
cells_compact(struct cells *cells, const struct cell_mover *mover, uint64_t work);
/* Empties sparse slabs for owed_bytes, so that allocations reuse memory instead of adding to it. */
uint64_t cells_repay(struct cells *cells, const struct cell_mover *mover, uint64_t work);

#endif
