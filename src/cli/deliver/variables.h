/*
 * variables.h - maps the keys of a copy to environment variables. If keys compete for a name or for
 * space, the older one wins, so a new key never displaces a variable.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_DELIVER_VARIABLES_H
#define CONSENS_CLI_DELIVER_VARIABLES_H

#include "cli/deliver/key_set.h"
#include "cli/deliver/report.h"

enum { VARIABLE_BYTES_MAX = 128 * 1024 }; // Linux's limit for "NAME=value" and its NUL

struct variable_rules {
    bool is_upper_case;
    const char *const *allowed; // protected names that keys may set
    size_t allowed_count;
    size_t space_bytes; // for all strings, and a pointer for each
};

/* Replaces `out` by the strings "NAME=value", each with its NUL, in the order of their names. */
void variables_build(const struct key_set *keys,
                     const struct variable_rules *rules,
                     struct skipped *skipped,
                     struct cs_buffer *out);
/* Returns the strings as a NULL-terminated array. The caller frees it, but not the strings. */
const char **variables_list(const struct cs_buffer *variables);

#endif
