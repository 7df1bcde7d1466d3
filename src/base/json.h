/*
 * json.h - appends compact JSON (RFC 8259) to a buffer.
 *
 * Each function appends one value, after a comma if one is needed. `name` is the member's name
 * inside an object, and NULL inside an array or at the top level. Names are not escaped. The
 * caller closes every object and array that it opens.
 *
 * Thread: any; a writer belongs to its caller.
 */
#ifndef CONSENS_BASE_JSON_H
#define CONSENS_BASE_JSON_H

#include "base/bytes.h"

struct json {
    struct cs_buffer *out;
    bool needs_comma;
    uint32_t value_count; // written so far, objects and arrays included
};

static inline struct json json_over(struct cs_buffer *out)
{
    return (struct json){.out = out};
}

void json_open_object(struct json *json, const char *name);
void json_close_object(struct json *json);
void json_open_array(struct json *json, const char *name);
void json_close_array(struct json *json);
/* Returns a writer whose top-level object is open. */
struct json json_open_line(struct cs_buffer *out);
/* Closes the top-level object and appends a newline. */
void json_close_line(struct json *json);

void json_put_null(struct json *json, const char *name);
void json_put_bool(struct json *json, const char *name, bool value);
void json_put_u64(struct json *json, const char *name, uint64_t number);
void json_put_i64(struct json *json, const char *name, int64_t number);
void json_put_u64_or_null(struct json *json,
                          const char *name,
                          bool is_known,
                          uint64_t number);
/* `value` is valid JSON already. */
void json_put_raw(struct json *json, const char *name, struct cs_view value);

/*
 * Text for people. Characters that are unsafe for a terminal (escape.h) are escaped, and bytes that
 * are not UTF-8 are read as Latin-1.
 */
void json_put_string(struct json *json, const char *name, struct cs_view text);
/* The same for a C string; NULL becomes null. */
void json_put_text(struct json *json, const char *name, const char *text);

/* Keys and values, without loss: a string if they are UTF-8, otherwise {"base64": "..."}. */
void json_put_bytes(struct json *json, const char *name, struct cs_view bytes);
/* The form of `--json`: bytes that are not UTF-8 become the member NAME_base64. */
void json_put_bytes_flat(struct json *json, const char *name, struct cs_view bytes);

/* Always a string, in base64 with padding. */
void json_put_base64(struct json *json, const char *name, struct cs_view bytes);

/* Closes the line, prints it to stdout and frees the buffer. False: the output failed. */
bool json_print_line(struct json *json);

/* Appends the decoded bytes (RFC 4648); padding is optional. False: the digits are malformed. */
bool json_decode_base64(struct cs_view digits, struct cs_buffer *out);

struct json_shape { // of a text, outside its strings
    size_t depth;
    size_t brackets; // opening ones
    size_t commas;
};

/* Tells the stack and the memory that a parser would need. The text may be malformed. */
struct json_shape json_measure(struct cs_view text);
/* The length up to the end of the first object or array; the whole length if none ends. */
size_t json_first_bytes(struct cs_view text);

#endif
