/*
 * A slab is a run of pages (pages.h) whose cells have one kind and size.
 *
 *   cell            slab               its sizes
 *   up to 1 KiB     64 KiB             multiples of 8 bytes
 *   up to 42 KiB    64 to 512 KiB      the slab divided by 12 to 63
 *   larger          none               a run of its own, which never moves
 *
 * New cells come from the first slab in the ring of their class. Compaction empties the last one.
 */
#include "engine/kv/memory/cells.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/work.h"

#include <stdlib.h>
#include <string.h>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
static const bool USES_CELLS = false; // the sanitizers check only malloc()
#else
static const bool USES_CELLS = true;
#endif

struct cell { // a free one
    struct cell *next;
};

struct slab { // its cells follow
    struct slab *next;
    struct slab *previous;
    struct cell *free; // freed cells
    uint32_t cell_bytes;
    uint32_t run_bytes;
    uint16_t class_index;
    uint16_t cell_count;
    uint16_t used_count;
    uint16_t touched_count; // the cells after these were never allocated
};

enum {
    HEAD_BYTES = PAGES_HEAD_BYTES + sizeof(struct slab),
    SMALL_BYTES_MAX = 1024,
    SMALL_CLASSES = SMALL_BYTES_MAX / CELLS_STEP_BYTES + 1,
    SLAB_CELLS_MIN = 12, // rounding then wastes at most a twelfth
    SLAB_CELLS_MAX = PAGES_RUN_BYTES_MIN / CELLS_STEP_BYTES,
    SLAB_SIZES = 4,
    SLAB_BYTES_MAX = PAGES_RUN_BYTES_MIN << (SLAB_SIZES - 1),
    MEDIUM_BYTES_MAX = (SLAB_BYTES_MAX - HEAD_BYTES) / SLAB_CELLS_MIN / CELLS_STEP_BYTES *
                       CELLS_STEP_BYTES,
    // Medium classes of the smallest slabs, and of each larger size.
    FIRST_CLASSES = PAGES_RUN_BYTES_MIN / SMALL_BYTES_MAX - SLAB_CELLS_MIN,
    LATER_CLASSES = SLAB_CELLS_MIN + 1,
    RELEASED_BYTES_PER_WORK = 512,
};

static_assert(SMALL_CLASSES + FIRST_CLASSES + (SLAB_SIZES - 1) * LATER_CLASSES ==
                  CELLS_CLASSES,
              "shape_of()");

/* ---- sizes --------------------------------------------------------------------------- */

struct shape {
    uint32_t class_index; // within a kind
    uint32_t cell_bytes;
    uint32_t run_bytes;
};

static inline struct shape shape_of(size_t bytes)
{
    uint32_t steps = (uint32_t)(bytes + CELLS_STEP_BYTES - 1) / CELLS_STEP_BYTES;
    struct shape shape = {steps, steps * CELLS_STEP_BYTES, PAGES_RUN_BYTES_MIN};
    if (bytes <= SMALL_BYTES_MAX) {
        return shape;
    }
    shape.class_index = SMALL_CLASSES;
    while (shape.cell_bytes * SLAB_CELLS_MIN > shape.run_bytes - HEAD_BYTES) {
        shape.class_index +=
            shape.run_bytes == PAGES_RUN_BYTES_MIN ? FIRST_CLASSES : LATER_CLASSES;
        shape.run_bytes *= 2;
    }
    uint32_t count = (shape.run_bytes - HEAD_BYTES) / shape.cell_bytes;
    shape.class_index += count - SLAB_CELLS_MIN;
    shape.cell_bytes =
        (shape.run_bytes - HEAD_BYTES) / count / CELLS_STEP_BYTES * CELLS_STEP_BYTES;
    return shape;
}

/* ---- slabs --------------------------------------------------------------------------- */

static struct slab *slab_of(void *cell, uint32_t run_bytes)
{
    void *slab = (uint8_t *)cell - ((uintptr_t)cell & (run_bytes - 1)) + PAGES_HEAD_BYTES;
    return slab;
}

static uint8_t *cell_at(struct slab *slab, size_t index)
{
    return (uint8_t *)(slab + 1) + index * slab->cell_bytes;
}

static void open_slab(struct cell_class *class, struct slab *slab)
{
    struct slab *first = class->open;
    slab->next = first == nullptr ? slab : first;
    slab->previous = first == nullptr ? slab : first->previous;
    slab->next->previous = slab;
    slab->previous->next = slab;
    class->open = slab;
}

static void close_slab(struct cell_class *class, struct slab *slab)
{
    slab->previous->next = slab->next;
    slab->next->previous = slab->previous;
    if (class->open == slab) {
        class->open = slab->next == slab ? nullptr : slab->next;
    }
}

static void add_slack(struct cells *cells, const struct slab *slab)
{
    cells->classes[slab->class_index].slack_count++;
    cells->slack_bytes += slab->run_bytes;
}

static void remove_slack(struct cells *cells, const struct slab *slab)
{
    cells->classes[slab->class_index].slack_count--;
    cells->slack_bytes -= slab->run_bytes;
}

static bool has_much_slack(const struct cells *cells)
{
    uint64_t used_bytes = cells->pages.resident_bytes - cells->pages.spare_bytes;
    return cells->slack_bytes > used_bytes / CELLS_SLACK_SHARE + CELLS_SLACK_BYTES;
}

static void *take_pages(struct cells *cells, size_t bytes)
{
    cells->owed_bytes = has_much_slack(cells) ? cells->owed_bytes + bytes : 0;
    return pages_take(&cells->pages, bytes);
}

static void add_slab(struct cells *cells, uint32_t class_index, struct shape shape)
{
    struct slab *slab = take_pages(cells, shape.run_bytes - PAGES_HEAD_BYTES);
    *slab = (struct slab){
        .cell_bytes = shape.cell_bytes,
        .run_bytes = shape.run_bytes,
        .class_index = (uint16_t)class_index,
        .cell_count = (uint16_t)((shape.run_bytes - HEAD_BYTES) / shape.cell_bytes),
    };
    open_slab(&cells->classes[class_index], slab);
    add_slack(cells, slab);
}

/* ---- cells --------------------------------------------------------------------------- */

/* The class has an open slab. */
static inline void *take_cell(struct cells *cells, struct cell_class *class)
{
    struct slab *slab = class->open;
    void *cell = slab->free;
    if (cell != nullptr) {
        slab->free = slab->free->next;
    } else {
        cell = cell_at(slab, slab->touched_count++);
    }
    if (class->free_count == 0) {
        class->free_count = slab->cell_count;
        remove_slack(cells, slab);
    }
    class->free_count--;
    if (++slab->used_count == slab->cell_count) {
        close_slab(class, slab);
    }
    return cell;
}

static inline void give_cell(struct cells *cells, struct slab *slab, struct cell *cell)
{
    struct cell_class *class = &cells->classes[slab->class_index];
    if (slab->used_count == slab->cell_count) {
        open_slab(class, slab);
    }
    cell->next = slab->free;
    slab->free = cell;
    if (++class->free_count == slab->cell_count) {
        class->free_count = 0;
        add_slack(cells, slab);
    }
    if (--slab->used_count == 0) {
        close_slab(class, slab);
        remove_slack(cells, slab);
        pages_give(&cells->pages, slab);
    }
}

void *cells_take(struct cells *cells, enum cell_kind kind, size_t bytes)
{
    CHECK(bytes > 0);
    if (!USES_CELLS) {
        cells->pages.resident_bytes += bytes;
        return alloc_bytes(bytes);
    }
    if (bytes > MEDIUM_BYTES_MAX) {
        return take_pages(cells, bytes);
    }
    struct shape shape = shape_of(bytes);
    uint32_t class_index = (uint32_t)kind * CELLS_CLASSES + shape.class_index;
    if (cells->classes[class_index].open == nullptr) {
        add_slab(cells, class_index, shape);
    }
    return take_cell(cells, &cells->classes[class_index]);
}

void cells_give(struct cells *cells, void *cell, size_t bytes)
{
    if (!USES_CELLS) {
        cells->pages.resident_bytes -= bytes;
        free(cell);
    } else if (bytes > MEDIUM_BYTES_MAX) {
        pages_give(&cells->pages, cell);
    } else {
        struct shape shape = shape_of(bytes);
        struct slab *slab = slab_of(cell, shape.run_bytes);
        CHECK(slab->cell_bytes == shape.cell_bytes);
        give_cell(cells, slab, cell);
    }
}

void cells_fini(struct cells *cells)
{
    pages_fini(&cells->pages);
}

/* ---- compaction ---------------------------------------------------------------------- */

/* There is slack. The other slabs of its class can take all cells of the result. */
static struct slab *find_victim(struct cells *cells)
{
    while (cells->classes[cells->class_index].slack_count == 0) {
        cells->class_index = (cells->class_index + 1) % (CELL_KINDS * CELLS_CLASSES);
    }
    return cells->classes[cells->class_index].open->previous;
}

/* Moves the cells of one slab to others, but stops after `work`. Returns the work done. */
static uint64_t
empty_slab(struct cells *cells, const struct cell_mover *mover, uint64_t work)
{
    struct slab *slab = find_victim(cells);
    struct cell_class *class = &cells->classes[slab->class_index];
    const enum cell_kind kind = (enum cell_kind)(slab->class_index / CELLS_CLASSES);
    bool is_free[SLAB_CELLS_MAX];
    memset(is_free, 0, slab->touched_count * sizeof is_free[0]);
    for (const struct cell *cell = slab->free; cell != nullptr; cell = cell->next) {
        size_t index =
            (size_t)((const uint8_t *)cell - cell_at(slab, 0)) / slab->cell_bytes;
        CHECK(index < slab->touched_count && !is_free[index]);
        is_free[index] = true;
    }
    uint64_t done = (uint64_t)slab->touched_count * WORK_OF_VISIT;
    uint32_t left_count = slab->used_count; // the slab is gone after the last one
    size_t index = 0;
    do {
        while (is_free[index]) {
            index++;
        }
        CHECK(class->open != slab);
        void *from = cell_at(slab, index++);
        void *to = take_cell(cells, class);
        memcpy(to, from, slab->cell_bytes);
        done += slab->cell_bytes / WORK_COPIED_BYTES;
        done += mover->relink(mover->context, kind, from, to);
        give_cell(cells, slab, from);
    } while (--left_count > 0 && done < work);
    return done;
}

bool cells_are_loose(const struct cells *cells)
{
    return pages_have_excess(&cells->pages) || has_much_slack(cells);
}

uint64_t cells_compact(struct cells *cells, const struct cell_mover *mover, uint64_t work)
{
    uint64_t done = 0;
    while (done < work && cells_are_loose(cells)) {
        done += pages_have_excess(&cells->pages)
                    ? pages_release(&cells->pages) / RELEASED_BYTES_PER_WORK
                    : empty_slab(cells, mover, work - done);
    }
    return done;
}

uint64_t cells_repay(struct cells *cells, const struct cell_mover *mover, uint64_t work)
{
    uint64_t done = 0;
    while (done < work && cells->owed_bytes > 0 && has_much_slack(cells)) {
        uint64_t before = cells->slack_bytes;
        done += empty_slab(cells, mover, work - done);
        uint64_t freed = before - cells->slack_bytes;
        cells->owed_bytes -= freed < cells->owed_bytes ? freed : cells->owed_bytes;
    }
    cells->owed_bytes = has_much_slack(cells) ? cells->owed_bytes : 0;
    return done;
}
