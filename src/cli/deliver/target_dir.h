/*
 * target_dir.h - the directory of `consens sync`. DIR is a symbolic link into a sibling:
 *
 *   NAME -> .NAME.consens/v7
 *   .NAME.consens/lock           locked by the running command
 *                 v6, v7         versions (disk_tree.h), which never change
 *                 v7.manifest    the files that were written there (tree.h); when the version is
 *                                replaced, its modification time is set
 *                 v7.origin      8 bytes: the digest of the permissions that v7 had at first;
 *                                4 bytes: the mode that --mode gave it, or 0 if they were copied
 *                 check          a disposable version for --check
 *                 reload         exists from before a switch until its reload has succeeded
 *                 new, link      unfinished; the next update replaces them
 *
 * A version, its manifest and `reload` are durable before one rename() switches the link. A crash
 * therefore leaves the old or the new version, and never loses a reload.
 *
 * Once an administrator has made DIR or changed its permissions, each version copies them from its
 * predecessor. Until then they follow from --mode.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_DELIVER_TARGET_DIR_H
#define CONSENS_CLI_DELIVER_TARGET_DIR_H

#include "cli/deliver/tree.h"

#include <limits.h>
#include <sys/types.h>

enum {
    TARGET_DIR_KEEP_S = 60, // a replaced version stays for its readers
    TARGET_DIR_VERSIONS_MAX = 256,
};

struct target_dir {
    mode_t file_mode;
    bool has_reload;
    bool is_refused; // the last failure: DIR belongs to the user or to another process
    // Private:
    char parent_path[PATH_MAX]; // empty, or with a trailing slash
    char name[NAME_MAX + 1];
    char store_name[NAME_MAX + 1];
    int parent; // these three are -1 until the lock is held
    int store;
    int lock;
    bool is_durable; // the link is known to be on disk
};

/* Only checks the form of the path. */
bool target_dir_init(struct target_dir *dir, const char *path, struct error *out_error);
/* Takes the lock unless it is held, and checks that DIR may be replaced. DIR stays as it is. */
bool target_dir_claim(struct target_dir *dir, struct error *out_error);
/* Makes DIR equal to the tree, durably, and removes expired versions. *out_is_changed: the content
 * of a file, or the set of files, is new. */
bool target_dir_update(struct target_dir *dir,
                       const struct tree *tree,
                       bool *out_is_changed,
                       struct error *out_error);
/* Writes the tree beside DIR, with the permissions that it would have there, and gives its absolute
 * path. The path is empty if DIR has these files already. */
bool target_dir_begin_check(struct target_dir *dir,
                            const struct tree *tree,
                            char out_path[PATH_MAX],
                            struct error *out_error);
void target_dir_end_check(const struct target_dir *dir);
bool target_dir_needs_reload(const struct target_dir *dir);
bool target_dir_note_reload(const struct target_dir *dir, struct error *out_error);
void target_dir_fini(struct target_dir *dir);

#endif
