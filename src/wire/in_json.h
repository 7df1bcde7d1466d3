/*
 * in_json.h - what clients write in JSON, as msgpack; and bytes and items, as JSON. Bytes that are
 * not UTF-8 are {"base64": "..."} both ways.
 *
 * Thread: any.
 */
#ifndef CONSENS_WIRE_IN_JSON_H
#define CONSENS_WIRE_IN_JSON_H

#include "wire/client_answer.h"

#include <stdbool.h>

enum { IN_JSON_REASON_BYTES = 192 };

#define IN_JSON_UTF16                                                                    \
    "the text is UTF-16 (Windows calls it \"Unicode\"); save it as UTF-8"

/*
 * Appends one value as msgpack. A byte-order mark is skipped. A text with more parts than the
 * largest txn is refused before it is parsed. False: out_reason says what is wrong with the text.
 */
bool in_json_read(struct cs_view text,
                  struct cs_buffer *out,
                  char out_reason[IN_JSON_REASON_BYTES]);

/*
 * For a reader of large files, which parses them value by value. The reason names no place:
 * *out_line_index is the line of the text, from 0.
 */
bool in_json_read_part(struct cs_view text,
                       struct cs_buffer *out,
                       uint32_t *out_line_index,
                       char out_reason[IN_JSON_REASON_BYTES]);
/* Two bytes of the text's beginning are enough. */
bool in_json_is_utf16(struct cs_view text);
/* The length of the byte-order mark with which the text begins, or 0. */
size_t in_json_mark_bytes(struct cs_view text);
/* Appends the bytes; padding may be left out. False: the digits are malformed. */
bool in_json_decode_base64(struct cs_view digits, struct cs_buffer *out);

/* Appends a string, or the object that stands for other bytes. */
void in_json_put(struct cs_buffer *out, struct cs_view bytes);

/*
 * Appends an item of a list as {"key": ..., "value": ..., "revision": ...}, a folder as
 * {"prefix": ...}, a key that went as {"key": ..., "reason": ...}. There is no "value" if the item
 * has none, as in a list of keys only.
 */
void in_json_put_item(struct cs_buffer *out, const struct client_item *item);

/*
 * Appends what a watch tells: {"revision": 52, "changes": [...]}, {"skipped": true},
 * {"reset": true} or {"sync": 60}. False: nothing, for the last answer and events of later
 * releases.
 */
bool in_json_put_event(struct cs_buffer *out, const struct client_reply *reply);

#endif
