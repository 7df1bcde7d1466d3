/*
 * store.h - the versions in .NAME.consens (target_dir.h): their names and notes, the state of the
 * present one, and the removal of old ones. An int result is 0 or an errno.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_DELIVER_STORE_H
#define CONSENS_CLI_DELIVER_STORE_H

#include "cli/deliver/target_dir.h"
#include "cli/deliver/version.h"

#define STORE_MANIFEST ".manifest"

struct store_name {
    char text[40];
};

/* Such as "v7.manifest". */
struct store_name store_name_of(uint64_t number, const char *suffix);
/* The inverse of store_name_of(). 0: the text is no such name. */
uint64_t store_number_of(const char *text, const char *suffix);
/* Calls `visit` with each name in the directory. False: it cannot be listed. */
bool store_list_names(int parent,
                      const char *name,
                      void (*visit)(void *context, const char *name),
                      void *context);
/* Skips a version that a reader has locked. Leaves the files that others have written. */
void store_remove_version(const struct target_dir *dir, uint64_t number);
/* Removes the versions that were replaced at least `keep_s` ago. */
int store_prune(struct target_dir *dir, uint64_t current, int64_t keep_s);
/* Writes a private file, and syncs it. */
int store_write_note(const struct target_dir *dir,
                     const char *name,
                     struct cs_view content);
/* Records the permissions of `root`, and whether they were copied or follow from --mode. */
int store_write_origin(const struct target_dir *dir,
                       uint64_t number,
                       int root,
                       bool is_copied);

struct store_present {
    const struct target_dir *dir;
    uint64_t number;  // to which DIR points; 0: DIR is missing or empty
    uint64_t highest; // of all versions
    struct version_base base;
    struct cs_buffer manifest;
    struct version_survey survey;
    uint64_t permissions;       // the digest of those of base.root
    bool has_other_permissions; // than at first, or than --mode demands
    bool is_changed;            // its files differ from the tree
};

/* The base is the current version, the administrator's empty directory, or the newest version if
 * DIR is missing. Older versions get its new permissions, because they hold the same secrets. */
int store_open_present(const struct target_dir *dir,
                       uint64_t current,
                       const struct tree *tree,
                       struct store_present *out);
/* Also after a failure. */
void store_close_present(struct store_present *present);

#endif
