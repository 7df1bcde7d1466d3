/*
 * version_store.h - the versions in .NAME.consens (target_dir.h): their names and notes, the state
 * of the present one, and the removal of old ones. An int result is 0 or an errno.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_DELIVER_VERSION_STORE_H
#define CONSENS_CLI_DELIVER_VERSION_STORE_H

#include "cli/deliver/disk_tree.h"
#include "cli/deliver/target_dir.h"

#define VERSION_STORE_MANIFEST ".manifest"

struct version_store_name {
    char text[40];
};

/* Such as "v7.manifest". */
struct version_store_name version_store_name_of(uint64_t number, const char *suffix);
/* The inverse of version_store_name_of(). 0: the text is no such name. */
uint64_t version_store_number_of(const char *text, const char *suffix);
/* Calls `visit` with each name in the directory. False: it cannot be listed. */
bool version_store_list_names(int parent,
                              const char *name,
                              void (*visit)(void *context, const char *name),
                              void *context);
/* Skips a version that a reader has locked. Leaves the files that others have written. */
void version_store_remove_version(const struct target_dir *dir, uint64_t number);
/* Removes the versions that were replaced at least `keep_s` ago. */
int version_store_prune(struct target_dir *dir, uint64_t current, int64_t keep_s);
/* Writes a private file, and syncs it. */
int version_store_write_note(const struct target_dir *dir,
                             const char *name,
                             struct cs_view content);
/* Records the permissions of `root`, and whether they were copied or follow from --mode. */
int version_store_write_origin(const struct target_dir *dir,
                               uint64_t number,
                               int root,
                               bool is_copied);

struct version_store_present {
    const struct target_dir *dir;
    uint64_t number;  // to which DIR points; 0: DIR is missing or empty
    uint64_t highest; // of all versions
    struct disk_tree_base base;
    struct cs_buffer manifest;
    struct disk_tree_survey survey;
    uint64_t permissions;       // the digest of those of base.root
    bool has_other_permissions; // than at first, or than --mode demands
    bool is_changed;            // its files differ from the tree
};

/* The base is the current version, the administrator's empty directory, or the newest version if
 * DIR is missing. Older versions get its new permissions, because they hold the same secrets. */
int version_store_open_present(const struct target_dir *dir,
                               uint64_t current,
                               const struct tree *tree,
                               struct version_store_present *out);
/* Also after a failure. */
void version_store_close_present(struct version_store_present *present);

#endif
