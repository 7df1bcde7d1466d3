/*
 * version.h - a version is one tree (tree.h) on disk. These functions write, inspect and remove it.
 * The last two follow no symbolic link. `root` is the open directory of the version.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_DELIVER_VERSION_H
#define CONSENS_CLI_DELIVER_VERSION_H

#include "cli/deliver/tree.h"

#include <sys/types.h>

/* -1 with errno set if `name` is no directory, also if it is a link to one. */
int version_open(int parent, const char *name);
/* Creates a directory for the readers of files with `file_mode`, regardless of the umask. 0 or an
 * errno. */
int version_make_directory(int parent, const char *name, mode_t file_mode);

struct version_base { // an intact version, whose files a new one shares by hard links
    int root;
    struct cs_view manifest; // empty: there is none
};

/* Fills an empty directory, durably. 0 or an errno. */
int version_write(int root,
                  const struct tree *tree,
                  mode_t file_mode,
                  const struct version_base *base);

struct version_survey {
    bool is_intact;      // it has everything that the manifest lists
    bool has_foreign;    // it has something else
    bool has_other_mode; // on something that the manifest lists
};

struct version_survey
version_inspect(int root, struct cs_view manifest, mode_t file_mode);
/* Removes only the files that the manifest lists, and its directories if they are then empty. */
void version_remove(int root, struct cs_view manifest);
/* Removes everything from a version that was never published. */
void version_discard(int root);

/* Appends the contents of a regular file. False: it is none, unreadable or too large. */
bool version_read_file(int parent,
                       const char *name,
                       size_t bytes_max,
                       struct cs_buffer *out);

#endif
