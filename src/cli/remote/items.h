/*
 * items.h - converts the items and results of libconsens into the forms that src/protocol/wire
 * encodes, so that the command line prints the same JSON as the HTTP API.
 *
 * Thread: any.
 */
#ifndef CONSENS_CLI_REMOTE_ITEMS_H
#define CONSENS_CLI_REMOTE_ITEMS_H

#include "protocol/wire/response_json.h"

#include <consens/client.h>

/* The word for a change in the output of `watch` and `history`, such as "put". */
const char *items_name_event(enum change_reason reason);

/* Leaves out the previous item. */
/* Appends the escaped name of a change's author, or "-" if it has none. */
void items_put_user(struct cs_buffer *out, struct cs_view user);
struct response_item items_convert(const struct consens_item *item);
/* Appends the packed items, each with its previous item. */
void items_pack(struct cs_buffer *out,
                const struct consens_item *const *items,
                uint32_t count);

/* The fields that an answer shares with a result, beyond the revisions and the value. */
struct consens_result items_details_of(const struct consens_answer *answer);

/* As response_json_put_lines() and response_json_put_details(). */
void items_put_lines(struct cs_buffer *out, const struct consens_result *result);
void items_put_details(struct json *json, const struct consens_result *result);

#endif
