/*
 * member_rows.h - the members of a cluster as a table, for `member ls` and `status`.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ADMIN_MEMBER_ROWS_H
#define CONSENS_CLI_ADMIN_MEMBER_ROWS_H

#include "base/bytes.h"

#include <jansson.h>

/* Returns the array in the response to `members`, for json_decref(). NULL: it is malformed. */
json_t *member_rows_read(struct cs_view json);

/* True if a person means `name` by `given`. As on the nodes, localhost:PORT is 127.0.0.1:PORT. */
bool member_rows_is_name(const char *given, const char *name);

/* True if this field of a member, or of the whole response, is that string. */
bool member_rows_has(const json_t *member, const char *field, const char *text);

/* These append a table. For a pipe: the fields of JSON, as scripts know them. */
void member_rows_add_fields(const json_t *members, struct cs_buffer *out);
/* For a terminal: the words of the web page, and what they leave out. */
void member_rows_add_overview(const json_t *members,
                              size_t columns,
                              struct cs_buffer *out);
void member_rows_add_details(const json_t *members, struct cs_buffer *out);

#endif
