/*
 * source_dir.h - reads the directory of `consens apply`: the inverse of deliver/tree.h.
 *
 * Each regular file becomes a key with exactly its bytes. Each directory becomes an empty key that
 * ends in "/", which only spares such a key if it exists. `.git`, and what git ignores, are
 * left out at any depth.
 *
 * A link is followed only to something that would be stored anyway. The links of `sync` and of
 * Kubernetes' volumes are all read in one version (deliver/target_dir.h). Anything else that is no
 * readable file or directory fails the whole reading, because its key would otherwise be deleted.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_APPLY_SOURCE_DIR_H
#define CONSENS_CLI_APPLY_SOURCE_DIR_H

#include "cli/apply/key_list.h"

struct source_dir {
    const char *path;
    struct cs_view prefix;
    const char *token;      // that no file may contain, or NULL
    const char *secret;     // a file that it must not have, or NULL
    struct cs_digest stamp; // private: of the names, inodes and times that were read
};

bool source_dir_read(struct source_dir *dir,
                     struct key_list *out_keys,
                     struct error *out_error);
/* False: a file was written, added or removed since the reading began. */
bool source_dir_is_unchanged(const struct source_dir *dir);
/* True if no directory can have a file for this key, given without its prefix. */
bool source_dir_omits(struct cs_view name);

#endif
