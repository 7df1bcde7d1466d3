#include "base/fair_table.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/extremes.h"
#include "base/tree.h"

#include <stdlib.h>

enum { RESERVE_PART = 16, TIMES_FREE = 2 };

struct fair_row {
    RB_ENTRY(fair_row) links;
    uint64_t team;
    uint64_t held;
};

static int compare(const struct fair_row *left, const struct fair_row *right)
{
    return (left->team > right->team) - (left->team < right->team);
}

TREE_DEFINE(fair_rows, fair_row, links, compare);

/* NULL: the team holds nothing. */
static struct fair_row *find(const struct fair_table *table, uint64_t team)
{
    struct fair_row *row = RB_ROOT(&table->rows);
    while (row != nullptr && row->team != team) {
        row = team < row->team ? RB_LEFT(row, links) : RB_RIGHT(row, links);
    }
    return row;
}

void fair_table_add(struct fair_table *table, uint64_t team, uint64_t amount)
{
    struct fair_row *row = find(table, team);
    CHECK(amount > 0);
    if (row == nullptr) {
        row = alloc_zeroed(1, sizeof *row);
        row->team = team;
        (void)RB_INSERT(fair_rows, &table->rows, row);
    }
    row->held += amount;
    table->total += amount;
}

void fair_table_remove(struct fair_table *table, uint64_t team, uint64_t amount)
{
    struct fair_row *row = find(table, team);
    CHECK(row != nullptr && row->held >= amount);
    row->held -= amount;
    table->total -= amount;
    if (row->held == 0) {
        (void)RB_REMOVE(fair_rows, &table->rows, row);
        free(row);
    }
}

uint64_t fair_table_held_by(const struct fair_table *table, uint64_t team)
{
    const struct fair_row *row = find(table, team);
    return row != nullptr ? row->held : 0;
}

uint64_t fair_table_find_largest(const struct fair_table *table)
{
    const struct fair_row *most = nullptr;
    struct fair_rows rows = table->rows; // RB_FOREACH takes no const head
    struct fair_row *row = nullptr;
    RB_FOREACH(row, fair_rows, &rows)
    {
        // cppcheck-suppress knownConditionTrueFalse ; RB_FOREACH is a loop
        most = most == nullptr || row->held > most->held ? row : most;
    }
    return most != nullptr ? most->team : 0;
}

bool fair_table_admits(const struct fair_table *table, uint64_t team, uint64_t capacity)
{
    const uint64_t held = fair_table_held_by(table, team);
    return minus(capacity, table->total) >
           held / RESERVE_PART + smaller(TIMES_FREE * held, capacity / RESERVE_PART);
}
