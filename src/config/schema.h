/*
 * schema.h - the table of all keys of the configuration file: path, type, range, field in struct
 * settings, and default.
 *
 * The parser, `consens config show` and "did you mean" use it. A test checks that
 * config/consens.cfg lists every key with its default, so a new key needs a row in the table and a
 * line there.
 *
 * Thread: any.
 */
#ifndef CONSENS_CONFIG_SCHEMA_H
#define CONSENS_CONFIG_SCHEMA_H

#include "base/error.h"
#include "config/settings.h"
#include "config/value.h"
#include "config/zpl.h"

#include <stdio.h>

struct schema_key {
    const char *path; // "server/http/threads"; "*" stands for the name of a node
    size_t offset;    // in struct settings; of a node's key in struct settings_node
    struct value_rule rule;
    // The default as text. "": the key is optional. NULL: derived from the node's HTTP address.
    const char *preset;
};

size_t schema_key_count(void);
const struct schema_key *schema_key(size_t index);
bool schema_is_node_key(const struct schema_key *key);

/* Sets every key to its default, except those of the nodes. */
void schema_apply_defaults(struct settings *settings);

/*
 * Applies the items to the settings. Nodes are added in file order; endpoints that the file omits
 * stay "". The error is `FILE:LINE: ...`.
 */
bool schema_apply_file(const char *file,
                       const struct zpl *zpl,
                       struct settings *settings,
                       struct error *out_error);

/* Sets one key, as `key = text` in a file does. The error begins with `label`. */
bool schema_apply_text(const char *path,
                       const char *text,
                       const char *label,
                       struct settings *settings,
                       struct error *out_error);

/* The same for a key of a node. */
bool schema_apply_to_node(const char *path,
                          const char *text,
                          const char *label,
                          struct settings_node *node,
                          struct error *out_error);

/* Formats the value of a key in the file's syntax. `node_index` applies to the keys of a node. */
void schema_format(const struct schema_key *key,
                   const struct settings *settings,
                   uint32_t node_index,
                   char *out_text,
                   size_t text_bytes);

#endif
