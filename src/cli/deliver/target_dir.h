/*
 * target_dir.h - the directory of `consens sync`. It has the layout of kubelet's volumes, which
 * programs that watch their files know. DIR is a real directory, and is never replaced:
 *
 *   NAME -> ..data/NAME   for each top-level name
 *   ..data -> ..v7        one rename() switches all files
 *   ..v6, ..v7            versions (version.h). The time of a replaced one is that of the switch.
 *   ..sync/lock           locked by the running command
 *          ..v7           the manifest. That of ..v6 exists until the switch from it is finished.
 *          reload         exists from before a switch until its reload has succeeded
 *          mode           4 bytes: the mode that --mode gave DIR, if the command has created it
 *          check          a disposable version for --check
 *          new, link      unfinished; the next update replaces them
 *
 * A version, its manifest and `reload` are durable before the switch, and the next update finishes
 * a switch that was interrupted. A crash therefore leaves the old or the new version, and never
 * loses a reload. Any other name belongs to another program, and is left alone.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_DELIVER_TARGET_DIR_H
#define CONSENS_CLI_DELIVER_TARGET_DIR_H

#include "cli/deliver/pace.h"
#include "cli/deliver/version.h"

enum {
    TARGET_DIR_KEEP_MS = 10 * 1000, // a replaced version stays for its readers
    // The replaced versions are as many as fit into the budget, within these limits.
    TARGET_DIR_BUDGET_BYTES = 16 * 1024 * 1024,
    TARGET_DIR_OLD_MIN = 4,
    TARGET_DIR_OLD_MAX = 32,
};

struct target_dir {
    mode_t file_mode;
    bool has_reload;
    bool is_refused; // the last failure: DIR, or a name in it, is another program's
    // Of clock_now_ms(). An earlier update would shorten the life of a version.
    uint64_t next_ms;
    // Private:
    char path[PATH_MAX];
    struct version_home home; // its files and `lock` are -1 until the lock is held
    int lock;
    struct pace pace;  // of the versions
    size_t edit_count; // as last reported
};

/* Only checks the form of the path. */
bool target_dir_init(struct target_dir *dir, const char *path, struct error *out_error);
/* Takes the lock, delivers the tree durably, and removes expired versions. *out_is_changed: the
 * keys differ from those of the last delivery. */
bool target_dir_update(struct target_dir *dir,
                       const struct tree *tree,
                       bool *out_is_changed,
                       struct error *out_error);
/* Writes a copy of the tree, with the permissions that it would have in DIR, and gives its absolute
 * path. The path is empty if these keys were delivered last. */
bool target_dir_begin_check(struct target_dir *dir,
                            const struct tree *tree,
                            char out_path[PATH_MAX],
                            struct error *out_error);
void target_dir_end_check(const struct target_dir *dir);
bool target_dir_needs_reload(const struct target_dir *dir);
bool target_dir_note_reload(struct target_dir *dir, struct error *out_error);
void target_dir_fini(struct target_dir *dir);

#endif
