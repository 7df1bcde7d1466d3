/*
 * in_json.h - converts a client's JSON to msgpack. {"base64": "..."} stands for arbitrary bytes.
 * A node's own JSON is only loaded, and then read by name with jansson.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_IN_JSON_H
#define CONSENS_PROTOCOL_WIRE_IN_JSON_H

#include "base/bytes.h"

enum { IN_JSON_REASON_BYTES = 192 };

#define IN_JSON_UTF16                                                                    \
    "the text is UTF-16 (Windows calls it \"Unicode\"); save it as UTF-8"

/*
 * Appends one value as msgpack. A byte-order mark is skipped. A text with more elements than the
 * largest transaction is rejected before it is parsed. Returns false and an error message.
 */
bool in_json_read(struct cs_view text,
                  struct cs_buffer *out,
                  char out_reason[IN_JSON_REASON_BYTES]);

/*
 * The same for one value of a large file. The message has no position: *out_line_index is the line
 * within `text`, from 0.
 */
bool in_json_read_part(struct cs_view text,
                       struct cs_buffer *out,
                       uint32_t *out_line_index,
                       char out_reason[IN_JSON_REASON_BYTES]);

struct json_t;

/* NULL: the text is malformed, or has too many levels or parts. Release it with json_decref(). */
struct json_t *in_json_load(struct cs_view text);
/* True if in_json_load() would return an object. */
bool in_json_is_object(struct cs_view text);
/* The bytes of a string. Any other value, and NULL, has none. */
struct cs_view in_json_view(const struct json_t *value);
/* False: the value is neither a string, nor null, nor absent. */
bool in_json_is_text(const struct json_t *value);

#endif
