/*
 * variables.h - the environment variable of each key of schema.c.
 *
 * Its name is CONSENS_ and the key's path without `cluster/`, `server/` or `cluster/node/NAME/`, in
 * capitals, with `_` for `/` and `-`. The functions read `source->variables`.
 *
 * Thread: any.
 */
#ifndef CONSENS_CONFIG_VARIABLES_H
#define CONSENS_CONFIG_VARIABLES_H

#include "config/names.h"
#include "config/schema.h"

void variables_name_of(const struct schema_key *key, char out_name[NAMES_BYTES_MAX]);

/* Applies all variables but those of a node's keys. The error begins with the variable's name. */
bool variables_apply(const struct settings_source *source,
                     struct settings *settings,
                     struct error *out_error);

/* Applies the variables of a node's keys, and then the flags for them. */
bool variables_apply_to_node(const struct settings_source *source,
                             struct settings_node *node,
                             struct error *out_error);

/* Appends the names of the variables of a node's keys that are set. False: there is none. */
bool variables_list_of_node(const struct settings_source *source, struct error *out);

/* True for a variable by which Kubernetes or Docker describes a service. */
bool variables_is_of_service(const char *name, const char *value);

/*
 * True, with a warning in `out`, if the entry (NAME=VALUE) looks like one of our variables but has
 * no meaning. The warning never repeats the value.
 */
bool variables_is_unknown(const char *entry, struct error *out);

/*
 * For a node, after variables_apply(): refuses an empty variable if neither a flag nor the file
 * replaces it, and its default would choose another cluster or drop a restriction.
 */
bool variables_check_filled(const struct settings_source *source,
                            const struct settings *settings,
                            struct error *out_error);

/*
 * For a command that is about to use the default node. False: a variable seems meant to name
 * another one, but is empty, misspelt or etcdctl's.
 */
bool variables_check_default_node(char *const *variables, struct error *out_error);
/* The same for a command that is about to act as root, and the variables that name a user. */
bool variables_check_root(char *const *variables, struct error *out_error);

#endif
