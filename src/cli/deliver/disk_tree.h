/*
 * disk_tree.h - the operations on files and directories that `sync` is built from. Other users may
 * write to its directory, so none of them follows a symbolic link as the last component of a name,
 * and a walk follows none at all. An int result is 0 or an errno, unless it is an open directory.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_DELIVER_DISK_TREE_H
#define CONSENS_CLI_DELIVER_DISK_TREE_H

#include "cli/deliver/tree.h"

#include <sys/stat.h>

/* -1 with errno set if `name` is no directory. */
int disk_tree_open(int parent, const char *name);
bool disk_tree_has(int parent, const char *name);
/* The mode of a directory for the readers of files with `file_mode`. */
mode_t disk_tree_directory_mode(mode_t file_mode);
/* Ignores the umask. */
int disk_tree_make_directory(int parent, const char *name, mode_t mode);

struct disk_tree_rights {
    mode_t mode;
    uid_t owner;
    gid_t group;
};

/* Only root can set the owner. EPERM: the group cannot be set, and it decides who may read. */
int disk_tree_set_rights(int file, struct disk_tree_rights rights);

/* Appends the content of a regular file. False: it is none, unreadable or too large. */
bool disk_tree_read_file(int parent,
                         const char *name,
                         size_t bytes_max,
                         struct cs_buffer *out);
/* The digest (tree.h) of what `name` holds, as if it were at `path`. Zeros: no key can make it. */
struct tree_digest disk_tree_digest(int parent, const char *name, struct cs_view path);
/* Writes a private file, and syncs it. */
int disk_tree_write_note(int parent, const char *name, struct cs_view content);
/* Locks the file "lock" until the caller closes *out_lock. EWOULDBLOCK: another process has it. */
int disk_tree_lock(int parent, int *out_lock);

struct disk_tree_entry {
    int parent;
    // the directory of the same path in the other tree; -1: there is none
    int counterpart;
    const char *name;
    struct cs_view path; // from the root
    struct stat status;
};

enum { DISK_TREE_DESCEND = -1 };

/* Returns 0, DISK_TREE_DESCEND, or an errno that ends the walk. It may change the directory. */
typedef int disk_tree_visit(void *context, const struct disk_tree_entry *entry);

/* Visits the entries of `root`. */
int disk_tree_each(int root, disk_tree_visit *visit, void *context);
/*
 * The same, with the `counterpart` tree or -1. `leave`, unless NULL, follows a directory's entries.
 */
int disk_tree_walk(int root,
                   int counterpart,
                   disk_tree_visit *enter,
                   disk_tree_visit *leave,
                   void *context);
/* Removes a directory with everything in it. A missing one is no failure. */
int disk_tree_discard(int parent, const char *name);

#endif
