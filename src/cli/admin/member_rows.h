/*
 * member_rows.h - the members of a cluster as a table, for `member ls` and `status`.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ADMIN_MEMBER_ROWS_H
#define CONSENS_CLI_ADMIN_MEMBER_ROWS_H

#include "base/bytes.h"

enum { MEMBER_ROWS_MAX = 16, MEMBER_COLUMNS = 8, MEMBER_CELL_BYTES = 160 };

struct member_rows {
    char cells[MEMBER_ROWS_MAX][MEMBER_COLUMNS][MEMBER_CELL_BYTES];
    uint32_t count;
};

/* Parses the response to `members` into zeroed rows. False: the JSON is malformed. */
bool member_rows_read(struct cs_view json, struct member_rows *out);

/* True if a person means `name` by `given`. As on the nodes, localhost:PORT is 127.0.0.1:PORT. */
bool member_rows_is_name(const char *given, const char *name);

/* For a terminal; the output to a pipe has plain numbers. */
void member_rows_add_units(struct member_rows *rows);

/* Appends the table. If it is wider than `width_max`, the columns with details are left out. */
void member_rows_format(const struct member_rows *rows,
                        size_t width_max,
                        struct cs_buffer *out);

#endif
