/*
 * The allocator of the data (engine/kv/memory/cells.c): cells stay intact, and memory follows them.
 */
#define _DEFAULT_SOURCE 1 // NOLINT: mincore
#include "engine/kv/memory/cells.h"

#include "unit/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

enum { MIB = 1024 * 1024, CELLS_MAX = 400000, WORK = 1000 };

/* A cell begins with its index in the table, and ends with the low byte of that. */
struct held {
    uint8_t *cell;
    size_t bytes;
};

static struct held held[CELLS_MAX];
static struct cells cells;
static uint64_t live_bytes;

static enum cell_kind kind_of(uint32_t index)
{
    return index % 3 == 0 ? CELL_RESPONSE : CELL_ITEM;
}

static void take(uint32_t index, size_t bytes)
{
    uint8_t *cell = cells_take(&cells, kind_of(index), bytes);
    assert_int_equal((uintptr_t)cell % CELLS_STEP_BYTES, 0);
    memset(cell, (uint8_t)index, bytes);
    memcpy(cell, &index, sizeof index);
    held[index] = (struct held){cell, bytes};
    live_bytes += bytes;
}

static void give(uint32_t index)
{
    struct held *one = &held[index];
    if (one->cell != NULL) {
        assert_memory_equal(one->cell, &index, sizeof index);
        assert_int_equal(one->cell[one->bytes - 1], (uint8_t)index);
        cells_give(&cells, one->cell, one->bytes);
        live_bytes -= one->bytes;
        one->cell = NULL;
    }
}

static uint64_t relink(void *context, enum cell_kind kind, void *from, void *to)
{
    uint32_t index = 0;
    (void)context;
    memcpy(&index, to, sizeof index);
    assert_ptr_equal(held[index].cell, from);
    assert_int_equal(kind, kind_of(index));
    held[index].cell = to;
    return 10;
}

static const struct cell_mover MOVER = {.relink = relink};

static void compact_all(void)
{
    while (cells_are_loose(&cells)) {
        // The last step may unmap a region, or scan a slab of the smallest cells.
        assert_in_range(cells_compact(&cells, &MOVER, WORK), 1, 10 * WORK);
    }
}

static int give_all(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < CELLS_MAX; i++) {
        give(i);
    }
    cells_fini(&cells);
    assert_int_equal(cells.pages.resident_bytes, 0);
    assert_int_equal(cells.slack_bytes, 0);
    cells = (struct cells){0};
    return 0;
}

static void skip_if_cells_are_from_malloc(void)
{
    take(0, 8);
    if (cells.pages.resident_bytes == 8) {
        skip();
    }
    give(0);
}

static void cells_of_all_sizes_stay_intact_while_others_move(void **state)
{
    (void)state;
    enum { COUNT = 3000, ROUND = 4 * COUNT };
    static const uint32_t MOST[] = {200, 1100, 6000, 16, 50000, 3000, 140000, 100};
    uint64_t seed = 1;
    take(COUNT, CELLS_BYTES_MAX);
    for (uint32_t i = 0; i < 8 * ROUND; i++) {
        uint32_t index = draw_below(&seed, COUNT);
        if (held[index].cell == NULL) {
            take(index, 8 + draw_below(&seed, MOST[i / ROUND]));
        } else {
            give(index);
        }
        (void)(i % 64 == 0 ? cells_compact(&cells, &MOVER, WORK)
                           : cells_repay(&cells, &MOVER, WORK));
    }
}

/* Fills `total_bytes`, with indexes from `first` on. Returns the next index. */
static uint32_t fill(uint32_t first, size_t bytes, uint64_t total_bytes, uint64_t *peak)
{
    while (live_bytes < total_bytes) {
        take(first++, bytes);
        (void)cells_repay(&cells, &MOVER, UINT64_MAX);
        *peak = cells.pages.resident_bytes > *peak ? cells.pages.resident_bytes : *peak;
    }
    return first;
}

static void give_nine_of_ten(uint32_t first, uint32_t end)
{
    for (uint32_t i = first; i < end; i++) {
        if (i % 10 != 0) {
            give(i);
        }
    }
}

static void memory_never_grows_far_beyond_the_cells_while_sizes_shift(void **state)
{
    (void)state;
    enum { TOTAL_BYTES = 40 * MIB };
    static const size_t SIZES[] = {200, 4000, 1000, 70000, 5050, 1100000, 40400, 43700};
    uint64_t peak = 0;
    uint32_t first = 0;
    skip_if_cells_are_from_malloc();
    for (size_t i = 0; i < sizeof SIZES / sizeof SIZES[0]; i++) {
        uint32_t end = fill(first, SIZES[i], TOTAL_BYTES, &peak);
        give_nine_of_ten(first, end);
        first = end;
    }
    assert_in_range(peak, TOTAL_BYTES, TOTAL_BYTES / 8 * 9 + PAGES_SPARE_BYTES + 2 * MIB);
}

/* Asks the kernel. The address need not be mapped. */
static bool is_resident(uint8_t *byte)
{
    unsigned char page = 0;
    uint8_t *start = byte - (uintptr_t)byte % (uintptr_t)sysconf(_SC_PAGESIZE);
    return mincore(start, 1, &page) == 0 && (page & 1) != 0;
}

static void the_system_gets_the_memory_of_deleted_cells_back(void **state)
{
    enum { TOTAL_BYTES = 40 * MIB, SAMPLES = 256 };
    static const size_t SIZES[] = {112, 7000, 30000, 100000, 1500000};
    skip_if_cells_are_from_malloc();
    for (size_t i = 0; i < sizeof SIZES / sizeof SIZES[0]; i++) {
        uint8_t *samples[SAMPLES];
        uint64_t peak = 0;
        uint32_t end = fill(0, SIZES[i], TOTAL_BYTES, &peak);
        for (uint32_t at = 0; at < SAMPLES; at++) {
            samples[at] = held[at * end / SAMPLES].cell + SIZES[i] / 2;
        }
        give_nine_of_ten(0, end);
        compact_all();
        assert_in_range(cells.pages.resident_bytes, live_bytes,
                        live_bytes / 8 * 9 + PAGES_SPARE_BYTES + 2 * MIB);
        uint32_t resident_count = 0;
        for (uint32_t at = 0; at < SAMPLES; at++) {
            resident_count += is_resident(samples[at]) ? 1 : 0;
        }
        assert_in_range(resident_count, 1, SAMPLES / 3);
        (void)give_all(state);
    }
}

#define TEST(name) cmocka_unit_test_teardown(name, give_all)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(cells_of_all_sizes_stay_intact_while_others_move),
        TEST(memory_never_grows_far_beyond_the_cells_while_sizes_shift),
        TEST(the_system_gets_the_memory_of_deleted_cells_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
