/*
 * fair_table.h - counts how much of one table each team holds, and decides who may have more of
 * it. A team is a user with its child tokens.
 *
 * The team that holds most is refused first (B7). It must leave free a sixteenth of what it holds,
 * and beyond that twice its holdings, up to a sixteenth of the capacity. So a team that is alone
 * gets 15/17 of the table, two busy teams end up with equal parts, and both leave room for a third.
 *
 * The state machine uses this rule, so changing it needs a new cluster level.
 *
 * Thread: that of the table's owner.
 */
#ifndef CONSENS_BASE_FAIR_TABLE_H
#define CONSENS_BASE_FAIR_TABLE_H

#include <stdint.h>

#include <bsd/sys/tree.h>

struct fair_row;

RB_HEAD(fair_rows, fair_row);

struct fair_table {        // all zero: empty. It has no memory to free once it is empty.
    struct fair_rows rows; // of the teams that hold something
    uint64_t total;
};

void fair_table_add(struct fair_table *table, uint64_t team, uint64_t amount);
/* The team holds at least that much. */
void fair_table_remove(struct fair_table *table, uint64_t team, uint64_t amount);

uint64_t fair_table_held_by(const struct fair_table *table, uint64_t team);
/* The team that holds most; 0 in an empty table. It visits all teams. */
uint64_t fair_table_find_largest(const struct fair_table *table);
/* True if the team may add to a table of this capacity. */
bool fair_table_admits(const struct fair_table *table, uint64_t team, uint64_t capacity);

#endif
