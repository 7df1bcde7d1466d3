/*
 * checkout.h - asks git about a directory of a work tree. Only git knows all its rules for
 * ignoring.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_APPLY_CHECKOUT_H
#define CONSENS_CLI_APPLY_CHECKOUT_H

#include "cli/apply/key_list.h"

#define GIT_NAME   ".git" // a directory, or a file in a submodule or a worktree
#define GIT_IGNORE ".gitignore"

/*
 * True if a directory above this absolute path has GIT_NAME. `out_has_rules`: and one has
 * GIT_IGNORE.
 */
bool checkout_encloses(const char *path, bool *out_has_rules);
/*
 * Adds the paths that git ignores below the directory, each after `prefix`, and sorts the list.
 * Adds none if `may_be_ignored`, and git ignores the directory itself. False: git cannot tell.
 */
bool checkout_list_ignored(const char *path,
                           bool may_be_ignored,
                           struct cs_view prefix,
                           struct key_list *ignored);
/* Appends a file that a sparse checkout has left out of the directory. False: there is none. */
bool checkout_find_missing(const char *path, int directory, struct cs_buffer *out_name);

#endif
