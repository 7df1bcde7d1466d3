/*
 * disk_tree.h - a version is one tree (tree.h) on disk. These functions write, inspect and remove
 * it. The last two follow no symbolic link. `root` is the open directory of the version.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_DELIVER_DISK_TREE_H
#define CONSENS_CLI_DELIVER_DISK_TREE_H

#include "cli/deliver/tree.h"

#include <sys/types.h>

/* -1 with errno set if `name` is no directory, also if it is a link to one. */
int disk_tree_open(int parent, const char *name);
/* The mode of a directory for the readers of files with `file_mode`. */
mode_t disk_tree_directory_mode(mode_t file_mode);
/* Ignores the umask. 0 or an errno. */
int disk_tree_make_directory(int parent, const char *name, mode_t mode);

struct disk_tree_base { // the predecessor of a new version
    int root;
    bool is_model;           // the new version gets its permissions (permissions.h)
    struct cs_view manifest; // the files to share by hard links; may be empty
};

#define DISK_TREE_STAGED "new/root" // no other user can enter its parent

/*
 * Writes the tree to DISK_TREE_STAGED in `store`, durably. The entries get the owner and the group
 * of their root. 0 or an errno.
 */
int disk_tree_stage(int store,
                    const struct tree *tree,
                    mode_t file_mode,
                    const struct disk_tree_base *base);
void disk_tree_discard_stage(int store);

struct disk_tree_survey {
    bool is_intact;      // it has everything that the manifest lists
    bool has_foreign;    // it has something else
    bool has_other_mode; // on something that the manifest lists
};

struct disk_tree_survey
disk_tree_inspect(int root, struct cs_view manifest, mode_t file_mode);
/* Removes only the files that the manifest lists, and its directories if they are then empty. */
void disk_tree_remove(int root, struct cs_view manifest);
/* Removes a version that was never published, with everything in it. */
void disk_tree_discard(int parent, const char *name);

/* Appends the contents of a regular file. False: it is none, unreadable or too large. */
bool disk_tree_read_file(int parent,
                         const char *name,
                         size_t bytes_max,
                         struct cs_buffer *out);

#endif
