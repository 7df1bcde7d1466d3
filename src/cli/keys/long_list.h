/*
 * long_list.h - the rows of `consens ls -l`: key, TTL, revision and value, separated by tabs and
 * escaped as by escape_append(). The value is last, because it alone may be empty.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_KEYS_LONG_LIST_H
#define CONSENS_CLI_KEYS_LONG_LIST_H

#include "cli/remote/items.h"

enum { LONG_LIST_ALIGNED = 3 }; // the columns before the value

struct long_list {
    bool has_values;
    size_t widths[LONG_LIST_ALIGNED]; // on a terminal; they grow from page to page
};

void long_list_add(const struct long_list *list,
                   const struct response_item *item,
                   struct cs_buffer *rows);
/* Rewrites one page of rows for the terminal at stdout: aligned, and with long values cut. The
 * first page gets a heading. */
void long_list_align(struct long_list *list, struct cs_buffer *rows);

#endif
