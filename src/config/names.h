/*
 * names.h - finds the known name closest to a mistyped one, for "did you mean".
 *
 * Thread: any.
 */
#ifndef CONSENS_CONFIG_NAMES_H
#define CONSENS_CONFIG_NAMES_H

#include <stddef.h>

enum { NAMES_BYTES_MAX = 64 }; // longer names match nothing

/*
 * The edit distance (optimal string alignment): insertions, deletions, substitutions and swaps of
 * adjacent letters. NAMES_BYTES_MAX if a name is longer than that.
 */
size_t name_distance(const char *left, const char *right);

/*
 * The closest of `count` names, ignoring case. NULL if each differs in more than a third of the
 * letters.
 */
const char *name_find_nearest(const char *given, const char *const *names, size_t count);

#define NAME_NOT_OF_NODE                                                                 \
    "cannot be the name of a node: use 1 to 63 letters, digits, dots, dashes "           \
    "and underscores, not starting with a dot"

/* A node's name is also that of its directory. */
bool name_is_of_node(const char *name);

#endif
