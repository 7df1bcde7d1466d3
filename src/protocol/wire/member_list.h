/*
 * member_list.h - edits the addresses in the JSON of the operation `members`.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_MEMBER_LIST_H
#define CONSENS_PROTOCOL_WIRE_MEMBER_LIST_H

#include "protocol/wire/member_info.h"

/* Gets each text of a member's `url`, `client` and `client_secure`. True: it has changed it. */
typedef bool member_list_editor(const void *context,
                                const char *field,
                                size_t member_count,
                                char text[MEMBER_ADDRESS_BYTES]);

/* Appends the edited list. False: nothing has changed, and nothing was appended. */
bool member_list_edit(struct cs_view list,
                      member_list_editor *edit,
                      const void *context,
                      struct cs_buffer *out);

#endif
