/*
 * table.h - aligns rows under a heading, for stdout.
 *
 * A row is a line of cells, separated by tabs. Cells are escaped, and may be painted (terminal.h).
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_TERMINAL_TABLE_H
#define CONSENS_CLI_TERMINAL_TABLE_H

#include "base/bytes.h"

enum { TABLE_COLUMNS_MAX = 12 };

struct table {
    /*
     * The titles, separated by tabs. Marks before a title:
     *   >  align the column to the right
     *   ?  omit it if the table is too wide: first those with only "0" and "-", and from the right
     *   !  omit it if the first page has only "0" and "-"
     *   ~  of the last column: cut long cells, which otherwise overflow
     */
    const char *heading;
    size_t columns;                   // of the screen; SIZE_MAX: unlimited
    size_t widths[TABLE_COLUMNS_MAX]; // start as 0, and grow from page to page
    bool is_blank[TABLE_COLUMNS_MAX]; // and therefore omitted
    bool has_begun;
    struct cs_buffer rows; // of the next page
};

/* A table as wide as the terminal at stdout. If that is no terminal, it has no heading. */
struct table table_of(const char *heading);
/* Appends the aligned rows to `out`, and frees them. The first page gets the heading. */
void table_flush(struct table *table, struct cs_buffer *out);
/* The same to stdout, if there are rows. Without a heading they stay as they are, for a pipe. */
void table_print(struct table *table);

#endif
