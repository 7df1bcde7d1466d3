#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): realpath

#include "cli/deliver/target_dir.h"

#include "base/clock.h"
#include "base/extremes.h"
#include "base/fs/files.h"
#include "cli/console.h"
#include "cli/deliver/old_layout.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

enum {
    ANYONE = 0755, // may pass the directories above DIR, whose own mode then decides
};

static bool refuse(struct target_dir *dir, const char *reason, struct error *out_error)
{
    dir->is_refused = true;
    return error_set(out_error, "%s %s", dir->path, reason);
}

/* Always false. `error` is an errno, with the meanings of version.h and disk_tree.h. */
static bool fail(struct target_dir *dir, int error, struct error *out_error)
{
    if (error == EWOULDBLOCK) {
        return refuse(dir, "is in use by another \"consens sync\"; stop that one first",
                      out_error);
    }
    if (error == ENOTDIR || error == ENOTEMPTY) {
        return refuse(
            dir,
            "exists, and was not written by this command; move it away, or choose "
            "a new or empty directory",
            out_error);
    }
    if (error == EEXIST) {
        (void)refuse(dir, "is not updated, because a key is in conflict with ",
                     out_error);
        error_add(out_error,
                  "\"%.300s\", which this command has not made; rename one of them",
                  dir->home.blocked);
        console_sanitize(out_error->text);
        return false;
    }
    (void)error_set(out_error, "cannot write %s: %s", dir->path,
                    files_strerror(error).text);
    if (error == EPERM) {
        error_add(out_error,
                  "; run as root, or as the user who ran this command first and a "
                  "member of the directory's group, which its files get");
    }
    return false;
}

/* ---- claiming ----------------------------------------------------------------------- */

bool target_dir_init(struct target_dir *dir, const char *path, struct error *out_error)
{
    *dir = (struct target_dir){.home = {.root = -1, .state = -1}, .lock = -1};
    size_t bytes = strlen(path);
    while (bytes > 0 && path[bytes - 1] == '/') {
        bytes--;
    }
    if (bytes == 0 || bytes >= sizeof dir->path - NAME_MAX) {
        return error_set(out_error, "the path of the directory is %s",
                         bytes == 0 ? "empty or /" : "too long");
    }
    memcpy(dir->path, path, bytes);
    return true;
}

void target_dir_fini(struct target_dir *dir)
{
    (void)close(dir->lock);
    (void)close(dir->home.state);
    (void)close(dir->home.root);
    dir->lock = dir->home.state = dir->home.root = -1;
}

/* Creates DIR durably, like mkdir -p. EEXIST: it was there. */
static int make_path(const struct target_dir *dir)
{
    char path[PATH_MAX] = "";
    int error = 0;
    for (size_t i = 0; dir->path[i] != '\0' && (error == 0 || error == EEXIST); i++) {
        path[i] = dir->path[i];
        if (dir->path[i + 1] == '/' || dir->path[i + 1] == '\0') {
            mode_t mode = dir->path[i + 1] == '/'
                              ? ANYONE
                              : disk_tree_directory_mode(dir->file_mode);
            error = disk_tree_has(AT_FDCWD, path)
                        ? EEXIST
                        : disk_tree_make_directory(AT_FDCWD, path, mode);
            error = error == 0 ? files_sync_parent(path) : error;
        }
    }
    return error;
}

static int refuse_entry(void *context, const struct disk_tree_entry *entry)
{
    (void)context;
    return strcmp(entry->name, "lost+found") == 0 ? 0 : ENOTEMPTY;
}

static int note_mode(const struct target_dir *dir)
{
    uint8_t mode[4];
    store_u32(mode, disk_tree_directory_mode(dir->file_mode));
    return disk_tree_write_note(dir->home.state, "mode", view_of(mode, sizeof mode));
}

static int open_directory(struct target_dir *dir)
{
    struct version_home *home = &dir->home;
    int made = make_path(dir);
    if (made != 0 && made != EEXIST) {
        return made;
    }
    home->root = disk_tree_open(AT_FDCWD, dir->path);
    if (home->root < 0) {
        return errno;
    }
    int error = disk_tree_has(home->root, VERSION_STATE)
                    ? 0
                    : disk_tree_each(home->root, refuse_entry, nullptr);
    error = error == 0 ? version_open_state(home) : error;
    error = error == 0 ? disk_tree_lock(home->state, &dir->lock) : error;
    return error == 0 && made == 0 ? note_mode(dir) : error;
}

/* False also if the lock's file was deleted or moved, perhaps with its directories. */
static bool is_locked(const struct target_dir *dir)
{
    char path[PATH_MAX + sizeof "/" VERSION_STATE "/lock"];
    struct stat held;
    struct stat named;
    (void)snprintf(path, sizeof path, "%s/" VERSION_STATE "/lock", dir->path);
    return dir->lock >= 0 && fstat(dir->lock, &held) == 0 && stat(path, &named) == 0 &&
           held.st_dev == named.st_dev && held.st_ino == named.st_ino;
}

/* Takes the lock unless it is held. */
static int claim(struct target_dir *dir, const struct tree *tree)
{
    dir->is_refused = false;
    if (is_locked(dir)) {
        return 0;
    }
    target_dir_fini(dir);
    int error = old_layout_convert(dir->path, tree, dir->file_mode);
    error = error == 0 ? open_directory(dir) : error;
    if (error != 0) {
        target_dir_fini(dir);
    }
    return error;
}

/* ---- after a switch ----------------------------------------------------------------- */

struct update {
    struct target_dir *dir;
    struct version current;
    struct version old; // while a switch is finished
    uint64_t old_max;   // the number of replaced versions that may stay
    bool is_changed;    // the keys differ from those of `current`
};

static int
replace_link(const struct version_home *home, const char *name, const char *text)
{
    (void)unlinkat(home->state, "link", 0);
    bool is_made = symlinkat(text, home->state, "link") == 0;
    return is_made && renameat(home->state, "link", home->root, name) == 0 ? 0 : errno;
}

/* The link of a changed file is made anew, which ends a local edit and tells a watcher the name. */
static int link_name(void *context, const struct disk_tree_entry *entry)
{
    const struct update *update = context;
    const struct version_home *home = &update->dir->home;
    const struct tree_digest *old =
        tree_manifest_find(&update->old.manifest, entry->path);
    const struct tree_digest *new =
        tree_manifest_find(&update->current.manifest, entry->path);
    const struct version_name link = version_link_to(entry->name);
    if (old != nullptr && new != nullptr && !tree_digest_equals(old, new)) {
        return replace_link(home, entry->name, link.text);
    }
    bool is_there = symlinkat(link.text, home->root, entry->name) == 0 || errno == EEXIST;
    return is_there ? 0 : errno;
}

/* Removes the link of a deleted key, or the local edit that has replaced it. */
static int unlink_name(void *context, const struct disk_tree_entry *entry)
{
    const struct update *update = context;
    bool is_due = !S_ISDIR(entry->status.st_mode) &&
                  tree_manifest_find(&update->current.manifest, entry->path) == nullptr &&
                  !disk_tree_has(update->current.root, entry->name) &&
                  (tree_manifest_find(&update->old.manifest, entry->path) != nullptr ||
                   version_is_linked(&update->dir->home, entry->name));
    return is_due && unlinkat(entry->parent, entry->name, 0) != 0 ? errno : 0;
}

/* Does all that follows the rename() of a switch, unless that is done. Any step may repeat. */
static int finish_switch(struct update *update)
{
    struct version_home *home = &update->dir->home;
    const struct version *current = &update->current;
    uint64_t last = current->number - 1;
    if (current->root < 0 || !disk_tree_has(home->state, version_name_of(last).text)) {
        return 0;
    }
    version_open(home, last, &update->old);
    int error = version_hand_over(home, &update->old, current);
    error = error == 0 ? disk_tree_each(current->root, link_name, update) : error;
    error = error == 0 ? disk_tree_each(home->root, unlink_name, update) : error;
    error = error == 0 && fsync(home->root) != 0 ? errno : error;
    for (uint64_t number = minus(last, TARGET_DIR_OLD_MAX); number <= last && error == 0;
         number++) {
        version_wake_watchers(home, number, &update->old, current);
    }
    if (error == 0 && unlinkat(home->state, version_name_of(last).text, 0) != 0) {
        error = errno;
    }
    version_close(&update->old);
    return error;
}

/* A reader can keep a version with flock(). One that was never published is removed at once. */
static int prune_name(void *context, const struct disk_tree_entry *entry)
{
    const struct update *update = context;
    uint64_t number = version_number_of(entry->name, "..v");
    uint64_t current = update->current.number;
    bool is_due =
        number != 0 && number != current &&
        (number > current || number + update->old_max < current ||
         llabs(clock_wall_s() - entry->status.st_mtime) > TARGET_DIR_KEEP_MS / 1000);
    int root = is_due ? disk_tree_open(entry->parent, entry->name) : -1;
    if (root < 0) {
        return 0;
    }
    int error = 0;
    if (flock(root, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) {
        error = disk_tree_discard(entry->parent, entry->name);
    }
    (void)close(root);
    return error == ENOTEMPTY ? 0 : error; // a process writes there; try again later
}

static int prune(struct update *update)
{
    return disk_tree_each(update->dir->home.root, prune_name, update);
}

/* ---- the present state -------------------------------------------------------------- */

static uint64_t count_fitting(uint64_t version_bytes)
{
    return larger(TARGET_DIR_OLD_MIN,
                  smaller(TARGET_DIR_BUDGET_BYTES / version_bytes, TARGET_DIR_OLD_MAX));
}

/*
 * The pace bounds the space of this command's versions. Those of earlier runs, as with --once, may
 * have come at any rate, so each counts as a whole copy.
 */
static uint64_t count_old_versions(const struct target_dir *dir, const struct tree *tree)
{
    uint64_t bytes = VERSION_BLOCK_BYTES;
    for (size_t i = 0; i < tree->count; i++) {
        bytes += VERSION_BLOCK_BYTES + tree->nodes[i].content.bytes;
    }
    return dir->pace.paid_ms != 0 ? TARGET_DIR_OLD_MAX : count_fitting(bytes);
}

/* DIR follows --mode for as long as it has the mode that this command gave it. */
static int follow_mode(const struct target_dir *dir)
{
    mode_t wanted = disk_tree_directory_mode(dir->file_mode);
    struct cs_buffer note = {};
    struct stat status;
    bool is_due = disk_tree_read_file(dir->home.state, "mode", 4, &note) &&
                  note.bytes == 4 && fstat(dir->home.root, &status) == 0 &&
                  load_u32(note.data) == (status.st_mode & ACCESSPERMS) &&
                  load_u32(note.data) != wanted;
    buffer_fini(&note);
    if (!is_due) {
        return 0;
    }
    return fchmod(dir->home.root, wanted | (status.st_mode & (S_ISGID | S_ISVTX))) == 0
               ? note_mode(dir)
               : errno;
}

/* Brings DIR into a settled state. Call version_close() on `current`, also after a failure. */
static int
begin_update(struct target_dir *dir, const struct tree *tree, struct update *out)
{
    struct version_name link = {""};
    *out = (struct update){.dir = dir,
                           .current = {.root = -1},
                           .old_max = count_old_versions(dir, tree)};
    int error = claim(dir, tree);
    error = error == 0 ? follow_mode(dir) : error;
    error = error == 0 ? version_read_rights(&dir->home, dir->file_mode) : error;
    if (error != 0) {
        return error;
    }
    if (readlinkat(dir->home.root, VERSION_LINK, link.text, sizeof link.text - 1) < 0 &&
        errno != ENOENT) {
        return errno;
    }
    target_dir_end_check(dir);
    version_open(&dir->home, version_number_of(link.text, "..v"), &out->current);
    out->is_changed =
        out->current.number == 0 || view_compare(view_of_buffer(&out->current.manifest),
                                                 view_of_buffer(&tree->manifest)) != 0;
    error = finish_switch(out);
    return error == 0 ? prune(out) : error;
}

/*
 * Looks at the place of each key. Reports the local edits, which stay, and sets *out_is_missing if
 * something was deleted. EEXIST: another program has made a top-level name.
 */
static int
survey(const struct update *update, const struct tree *tree, bool *out_is_missing)
{
    struct target_dir *dir = update->dir;
    struct error edited = {};
    char *path = dir->home.blocked;
    size_t edit_count = 0;
    for (size_t i = 0; i < tree->count; i++) {
        const struct tree_node *node = &tree->nodes[i];
        const struct tree_digest *old =
            tree_manifest_find(&update->current.manifest, node->path);
        struct stat status;
        (void)snprintf(path, PATH_MAX, "%.*s", (int)node->path.bytes,
                       (const char *)node->path.data);
        bool is_unlinked =
            strchr(path, '/') == nullptr && !version_is_linked(&dir->home, path);
        int parent = is_unlinked ? dir->home.root : update->current.root;
        if (fstatat(parent, path, &status, AT_SYMLINK_NOFOLLOW) != 0) {
            *out_is_missing = true;
        } else if (is_unlinked &&
                   (old == nullptr || node->is_directory || S_ISDIR(status.st_mode))) {
            return EEXIST;
        } else if (tree_digest_equals(old, &node->digest)) {
            const struct tree_digest found = disk_tree_digest(parent, path, node->path);
            if (!tree_digest_equals(&found, old) && edit_count++ == 0) {
                (void)error_set(&edited, "%s/%s", dir->path, path);
            }
        }
    }
    if (edit_count > dir->edit_count) {
        console_sanitize(edited.text);
        report_line(
            "sync",
            "%zu of the files have local edits, such as %s; an edit stays until its "
            "key changes or you delete the file",
            edit_count, edited.text);
    }
    dir->edit_count = edit_count;
    return 0;
}

/* ---- a new version ------------------------------------------------------------------ */

/* Makes the next version and its notes durable, without a change that a reader could see. */
static int prepare(const struct update *update, const struct tree *tree)
{
    struct version_home *home = &update->dir->home;
    const struct version next = {.number = update->current.number + 1,
                                 .manifest = tree->manifest,
                                 .permissions = home->permissions};
    int error = version_stage(home, tree, &update->current);
    if (error == 0 && next.number == 1) { // the first switch must be finished too
        error = version_write_manifest(home, &update->current);
    }
    error = error == 0 ? version_write_manifest(home, &next) : error;
    if (error == 0 && update->is_changed && update->dir->has_reload) {
        error = disk_tree_write_note(home->state, "reload", view_of_text(""));
    }
    error = error == 0 ? version_name_stage(home, next.number) : error;
    version_discard_stage(home);
    return error;
}

/* If the disk is full, removes the old versions before they expire. True: try again. */
static bool make_room(struct update *update, int error)
{
    if (error != ENOSPC && error != EDQUOT) {
        return false;
    }
    update->old_max = 0;
    return prune(update) == 0;
}

/* The administrator's mode of DIR prevails, and may exclude readers that --mode admits. */
static void warn_of_excluded(const struct target_dir *dir)
{
    struct stat status;
    mode_t wanted = disk_tree_directory_mode(dir->file_mode) & (S_IXGRP | S_IXOTH);
    mode_t missing = fstat(dir->home.root, &status) == 0 ? wanted & ~status.st_mode : 0;
    if (missing != 0) {
        report_line(
            "sync",
            "warning: %s keeps its mode %o, which excludes readers that --mode %o "
            "admits; to admit them, run chmod %s%s+rx on it",
            dir->path, (unsigned)status.st_mode & ACCESSPERMS, (unsigned)dir->file_mode,
            (missing & S_IXGRP) != 0 ? "g" : "", (missing & S_IXOTH) != 0 ? "o" : "");
    }
}

/* Without a setgid parent, a group other than root's was probably chosen on purpose. */
static void warn_of_group(const struct target_dir *dir)
{
    struct stat parent = {};
    (void)fstatat(dir->home.root, "..", &parent, 0);
    bool is_inherited = (parent.st_mode & S_ISGID) != 0;
    gid_t own = dir->home.rights.group;
    gid_t wanted = is_inherited ? parent.st_gid : getegid();
    if ((dir->file_mode & (S_IRGRP | S_IROTH)) == S_IRGRP && own != wanted &&
        (is_inherited || own == 0)) {
        report_line("sync",
                    "warning: %s keeps its group %u, which its files get; to admit the "
                    "group of %s, run chgrp %u on it",
                    dir->path, (unsigned)own,
                    is_inherited ? "its parent" : "this command", (unsigned)wanted);
    }
}

/*
 * Within TARGET_DIR_KEEP_MS, it admits only as many versions as fit into the budget, of which a
 * quarter need not wait. Unchanged files are hard links, and cost nothing.
 */
static void pace_updates(struct target_dir *dir, uint64_t version_bytes)
{
    const uint64_t old_max = count_fitting(version_bytes);
    const uint64_t free_count = old_max / 4;
    const uint64_t pause_ms = TARGET_DIR_KEEP_MS / (old_max - free_count) + 1;
    dir->next_ms =
        pace_charge(&dir->pace, clock_now_ms(), pause_ms, free_count * pause_ms);
}

static int publish(struct update *update, const struct tree *tree)
{
    struct target_dir *dir = update->dir;
    uint64_t next = update->current.number + 1;
    int error = prepare(update, tree);
    error = make_room(update, error) ? prepare(update, tree) : error;
    error = error == 0
                ? replace_link(&dir->home, VERSION_LINK, version_name_of(next).text)
                : error;
    if (error != 0) {
        return error;
    }
    if (update->current.permissions != dir->home.permissions) {
        update->old_max = 0; // they hold the same secrets, perhaps for more readers
        warn_of_excluded(dir);
        warn_of_group(dir);
    }
    pace_updates(dir, next == 1 ? VERSION_BLOCK_BYTES : dir->home.staged_bytes);
    version_close(&update->current);
    version_open(&dir->home, next, &update->current);
    error = finish_switch(update);
    return error == 0 ? prune(update) : error;
}

bool target_dir_update(struct target_dir *dir,
                       const struct tree *tree,
                       bool *out_is_changed,
                       struct error *out_error)
{
    struct update update;
    bool is_missing = false;
    int error = begin_update(dir, tree, &update);
    error = error == 0 ? survey(&update, tree, &is_missing) : error;
    if (error == 0 && (update.is_changed || is_missing ||
                       update.current.permissions != dir->home.permissions)) {
        error = publish(&update, tree);
    }
    if (error == 0 && is_missing && !update.is_changed) {
        report_line("sync", "%s had missing files, which are written anew", dir->path);
    }
    *out_is_changed = update.is_changed;
    version_close(&update.current);
    return error == 0 || fail(dir, error, out_error);
}

/* The copy shares no file with DIR, so a check that writes to it does no harm. */
static int
write_check(struct target_dir *dir, const struct tree *tree, char out_path[PATH_MAX])
{
    char path[PATH_MAX + sizeof "/" VERSION_STATE "/check"];
    (void)snprintf(path, sizeof path, "%s/" VERSION_STATE "/check", dir->path);
    int error = version_stage(&dir->home, tree, &(struct version){.root = -1});
    if (error == 0 &&
        (renameat(dir->home.state, VERSION_STAGED, dir->home.state, "check") != 0 ||
         realpath(path, out_path) == nullptr)) {
        error = errno;
    }
    version_discard_stage(&dir->home);
    return error;
}

bool target_dir_begin_check(struct target_dir *dir,
                            const struct tree *tree,
                            char out_path[PATH_MAX],
                            struct error *out_error)
{
    struct update update;
    out_path[0] = '\0';
    int error = begin_update(dir, tree, &update);
    if (error == 0 && update.is_changed) {
        error = write_check(dir, tree, out_path);
        error = make_room(&update, error) ? write_check(dir, tree, out_path) : error;
    }
    version_close(&update.current);
    return error == 0 || fail(dir, error, out_error);
}

void target_dir_end_check(const struct target_dir *dir)
{
    (void)disk_tree_discard(dir->home.state, "check");
}

bool target_dir_needs_reload(const struct target_dir *dir)
{
    return dir->has_reload && disk_tree_has(dir->home.state, "reload");
}

bool target_dir_note_reload(struct target_dir *dir, struct error *out_error)
{
    int state = dir->home.state;
    bool is_noted =
        unlinkat(state, "reload", 0) == 0 ? fsync(state) == 0 : errno == ENOENT;
    return is_noted || fail(dir, errno, out_error);
}
