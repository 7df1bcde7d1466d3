/*
 * top_view.h - the report of /-/callers as text.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ADMIN_TOP_VIEW_H
#define CONSENS_CLI_ADMIN_TOP_VIEW_H

#include "base/bytes.h"

#include <jansson.h>

/* These append lines, without control characters. */
void top_view_add_table(const json_t *report, struct cs_buffer *out);   // for a terminal
void top_view_add_callers(const json_t *report, struct cs_buffer *out); // for a pipe
void top_view_add_brakes(const json_t *report, struct cs_buffer *out);
/* Appends the strings of an array, with commas. */
void top_view_add_names(const json_t *names, struct cs_buffer *out);

/* Replaces the terminal's content by as much of the lines as fits. A dumb one scrolls. */
void top_view_draw(struct cs_view lines);

#endif
