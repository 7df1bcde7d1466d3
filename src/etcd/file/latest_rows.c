/*
 * latest_rows.c - etcd's bucket `key` has every revision, oldest first. This file marks each key's
 * newest row in a bitmap, so that an import loads no outdated value.
 */
#include "etcd/file/latest_rows.h"

#include "base/alloc.h"
#include "base/digest.h"

#include <stdlib.h>

enum { TABLE_SLOTS_MIN = 64, METER_ROWS = 64 };

/* ---- a pass over the rows ---- */

struct pass {
    struct bolt_cursor cursor;
    struct progress_bar *progress;
    const char *step;
    uint64_t count; // of the rows so far, the current one included
    struct etcd_change change;
};

static void begin_pass(struct pass *pass,
                       struct bolt *bolt,
                       struct progress_bar *progress,
                       const char *step)
{
    *pass = (struct pass){.progress = progress, .step = step};
    (void)bolt_cursor_open(&pass->cursor, bolt, "key");
}

/* False: the pass has ended, and is closed. */
static bool next_change(struct pass *pass, uint64_t rows_max)
{
    struct bolt *bolt = pass->cursor.bolt;
    struct bolt_row row;
    if (pass->count % METER_ROWS == 0) {
        progress_bar_show(pass->progress, pass->step,
                          pass->cursor.read_pages * bolt->page_bytes,
                          bolt->page_count * bolt->page_bytes);
    }
    if (bolt_cursor_next(&pass->cursor, &row)) {
        pass->count++;
        if (pass->count > rows_max) {
            (void)bolt_fail(bolt, "has too many rows, or was changed while it was read");
        } else if (etcd_unpack_change(&row, &pass->change)) {
            return true;
        }
        (void)bolt_fail(bolt, "is damaged: row %llu of the bucket key is malformed",
                        (unsigned long long)pass->count);
    }
    bolt_cursor_close(&pass->cursor);
    return false;
}

/* ---- the table of the last row of each key, by 96 bits of its digest ---- */

struct slot {
    uint64_t low;
    uint32_t high;
    uint32_t row; // counts from 1; 0: the slot is free
};

struct table {
    struct slot *slots;
    size_t capacity; // a power of 2
    size_t count;
};

/* A later row of the same key replaces the earlier one. */
static void put(struct table *table, struct slot entry)
{
    size_t at = entry.low & (table->capacity - 1);
    while (table->slots[at].row != 0 &&
           (table->slots[at].low != entry.low || table->slots[at].high != entry.high)) {
        at = (at + 1) & (table->capacity - 1);
    }
    table->count += table->slots[at].row == 0;
    table->slots[at] = entry;
}

static void make_room(struct table *table)
{
    if (table->count < table->capacity / 4 * 3) {
        return;
    }
    const struct table old = *table;
    size_t capacity = old.capacity == 0 ? TABLE_SLOTS_MIN : 2 * old.capacity;
    *table = (struct table){.slots = alloc_zeroed(capacity, sizeof(struct slot)),
                            .capacity = capacity};
    for (size_t i = 0; i < old.capacity; i++) {
        if (old.slots[i].row != 0) {
            put(table, old.slots[i]);
        }
    }
    free(old.slots);
}

/* ---- the search ---- */

/*
 * Counts the rows for the bitmap. Returns the number of deletions, which sets that of the passes.
 */
static uint64_t
count_rows(struct latest_rows *latest, struct bolt *bolt, struct progress_bar *progress)
{
    struct pass pass;
    uint64_t deletions = 0;
    begin_pass(&pass, bolt, progress, "counting revisions");
    while (next_change(&pass, UINT32_MAX)) {
        deletions += pass.change.is_deletion;
        latest->change_count += pass.change.item.key.bytes > 0;
        latest->last_revision = pass.change.revision;
    }
    latest->row_count = pass.count;
    return deletions;
}

/* Marks the newest rows for one share of the keys, so that deleted keys cannot bloat the table. */
static void mark_share(struct latest_rows *latest,
                       struct pass *pass,
                       uint64_t share,
                       uint64_t share_count)
{
    struct table table = {};
    while (next_change(pass, latest->row_count)) {
        struct cs_view key = pass->change.item.key;
        if (key.bytes == 0) {
            continue;
        }
        struct cs_digest digest = digest_128(key.data, key.bytes, 0);
        if ((digest.high >> 32) % share_count == share) {
            make_room(&table);
            put(&table, (struct slot){.low = digest.low,
                                      .high = (uint32_t)digest.high,
                                      .row = (uint32_t)pass->count});
        }
    }
    for (size_t i = 0; i < table.capacity; i++) {
        uint32_t row = table.slots[i].row; // bit 0 means nothing
        latest->bits[row / 8] |= (uint8_t)(1 << row % 8);
    }
    free(table.slots);
}

bool latest_rows_find(struct latest_rows *latest,
                      struct bolt *bolt,
                      uint64_t deletions_per_pass,
                      struct progress_bar *progress)
{
    *latest = (struct latest_rows){};
    uint64_t share_count = count_rows(latest, bolt, progress) / deletions_per_pass + 1;
    latest->bits = alloc_zeroed(latest->row_count / 8 + 1, 1);
    for (uint64_t share = 0; share < share_count && !bolt->has_failed; share++) {
        struct pass pass;
        begin_pass(&pass, bolt, progress, "finding current keys");
        mark_share(latest, &pass, share, share_count);
    }
    return !bolt->has_failed;
}

void latest_rows_fini(struct latest_rows *latest)
{
    free(latest->bits);
    latest->bits = nullptr;
}

void latest_rows_walk(const struct latest_rows *latest,
                      struct bolt *bolt,
                      struct progress_bar *progress,
                      latest_rows_visit *visit,
                      void *context)
{
    struct pass pass;
    begin_pass(&pass, bolt, progress, "reading keys");
    while (next_change(&pass, latest->row_count)) {
        if ((latest->bits[pass.count / 8] >> pass.count % 8 & 1) != 0) {
            visit(context, &pass.change);
        }
    }
}
