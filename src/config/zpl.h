/*
 * zpl.h - parses a configuration file into a flat list of items with line numbers.
 *
 * CZMQ's zconfig parses the text, but it keeps no line numbers, prints errors to stdout, accepts
 * duplicate keys and truncates long lines. A scanner therefore checks the lines first and rejects,
 * with a proper message, whatever zconfig would reject. Both must find the same items in the same
 * order.
 *
 * A line is `name` or `name = value`, with or without quotes, indented by four spaces per level.
 * `#` begins a comment. lines.h lists the accepted encodings. A section of the first two levels may
 * be opened again with further keys, because scripts append to the file of `consens init`.
 *
 * Thread: any. A list belongs to its caller.
 */
#ifndef CONSENS_CONFIG_ZPL_H
#define CONSENS_CONFIG_ZPL_H

#include "base/error.h"

#include <stddef.h>
#include <stdint.h>

enum {
    ZPL_FILE_BYTES_MAX = 64 * 1024,
    ZPL_LINE_BYTES_MAX = 1000, // zconfig truncates lines at 1024
    ZPL_ITEMS_MAX = 512,
    ZPL_DEPTH_MAX = 8,
};

#define ZPL_NO_PARENT UINT32_MAX

struct zpl_item {
    uint32_t line;     // from 1
    uint32_t depth;    // from 0
    uint32_t parent;   // index of the enclosing item, or ZPL_NO_PARENT
    bool has_value;    // the line has a `=`
    const char *name;  // valid until zpl_destroy(), as is `value`
    const char *value; // "" if there is none
};

struct zpl;

/* Returns NULL and sets out_error to `FILE:LINE: ...` on failure. `file` is only for messages. */
struct zpl *
zpl_parse(const char *file, const char *text, size_t text_bytes, struct error *out_error);
/* Reads a file or a pipe of at most ZPL_FILE_BYTES_MAX. */
struct zpl *zpl_load(const char *file, struct error *out_error);
void zpl_destroy(struct zpl **zpl);

/* True if the file contains only white space, not even a comment. */
bool zpl_is_blank(const struct zpl *zpl);
size_t zpl_item_count(const struct zpl *zpl);
const struct zpl_item *zpl_item(const struct zpl *zpl, size_t index);

#endif
