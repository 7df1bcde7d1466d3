/*
 * target_dir.c - updates DIR for `consens sync`. DIR is a symbolic link to a numbered version in a
 * hidden sibling directory, the store, so that one rename() switches all files at once.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): realpath

#include "cli/deliver/target_dir.h"

#include "cli/deliver/permissions.h"
#include "cli/deliver/version_store.h"
#include "fs/files.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define STORE_SUFFIX ".consens"

enum {
    LOCK_TRIES = 20, // a killed predecessor may still be exiting
    LOCK_PAUSE_MS = 50,
    ANYONE =
        0755, // may pass the directories above a version, whose own mode then decides
};

static bool fail(const struct target_dir *dir, int error, struct error *out_error)
{
    (void)error_set(out_error, "cannot write %s%s: %s", dir->parent_path, dir->name,
                    files_strerror(error).text);
    if (error == EBUSY || error == EACCES || error == EROFS) {
        error_add(out_error, "; DIR is replaced as a whole, so choose one inside a "
                             "writable directory or volume");
    } else if (error == EPERM) {
        error_add(out_error,
                  "; DIR is replaced by a directory with the same permissions, so "
                  "run as root, or as its owner and a member of its group");
    }
    return false;
}

static bool refuse(struct target_dir *dir, const char *reason, struct error *out_error)
{
    dir->is_refused = true;
    return error_set(out_error, "%s%s %s", dir->parent_path, dir->name, reason);
}

/* ---- claiming ----------------------------------------------------------------------- */

bool target_dir_init(struct target_dir *dir, const char *path, struct error *out_error)
{
    *dir = (struct target_dir){.parent = -1, .store = -1, .lock = -1};
    size_t end = strlen(path);
    while (end > 0 && path[end - 1] == '/') {
        end--;
    }
    size_t start = end;
    while (start > 0 && path[start - 1] != '/') {
        start--;
    }
    struct cs_view name = view_of(path + start, end - start);
    if (name.bytes == 0 || view_is_text(name, ".") || view_is_text(name, "..")) {
        return error_set(out_error,
                         "\"%s\" cannot be replaced; name a directory inside it", path);
    }
    if (name.bytes + sizeof STORE_SUFFIX > NAME_MAX || start >= PATH_MAX) {
        return error_set(out_error, "the name of the directory is too long");
    }
    memcpy(dir->parent_path, path, start);
    memcpy(dir->name, name.data, name.bytes);
    dir->store_name[0] = '.';
    memcpy(dir->store_name + 1, name.data, name.bytes);
    memcpy(dir->store_name + 1 + name.bytes, STORE_SUFFIX, sizeof STORE_SUFFIX);
    return true;
}

void target_dir_fini(struct target_dir *dir)
{
    (void)close(dir->lock);
    (void)close(dir->store);
    (void)close(dir->parent);
    dir->lock = dir->store = dir->parent = -1;
    dir->is_durable = false;
}

/* Opens the parent, and creates it durably like mkdir -p. */
static int open_parent(const struct target_dir *dir)
{
    const int flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC;
    char path[PATH_MAX + sizeof ".."] = ".";
    for (size_t i = 0; dir->parent_path[i] != '\0'; i++) {
        path[i] = dir->parent_path[i];
        path[i + 1] = '\0';
        if (path[i] != '/' || access(path, F_OK) == 0) {
            continue;
        }
        errno = disk_tree_make_directory(AT_FDCWD, path, ANYONE);
        if (errno != 0 && errno != EEXIST) {
            return -1;
        }
        memcpy(path + i + 1, "..", sizeof "..");
        int above = open(path, flags);
        (void)fsync(above);
        (void)close(above);
        path[i + 1] = '\0';
    }
    return open(path, flags);
}

static void count_name(void *context, const char *name)
{
    (void)name;
    ++*(size_t *)context;
}

/* *out_number is the version to which DIR points, or 0 if DIR is missing or an empty directory. */
static bool
find_current(struct target_dir *dir, uint64_t *out_number, struct error *out_error)
{
    char link[PATH_MAX] = "";
    size_t bytes = strlen(dir->store_name);
    size_t count = 0;
    *out_number = 0;
    if (readlinkat(dir->parent, dir->name, link, sizeof link - 1) < 0) {
        if (errno != EINVAL) {
            return errno == ENOENT || fail(dir, errno, out_error);
        }
        if (version_store_list_names(dir->parent, dir->name, count_name, &count) &&
            count == 0) {
            return true;
        }
    } else if (strncmp(link, dir->store_name, bytes) == 0 && link[bytes] == '/') {
        *out_number = version_store_number_of(link + bytes + 1, "");
    }
    return *out_number != 0 ||
           refuse(dir,
                  "exists, and was not written by this command; move it away, or choose "
                  "a new or empty directory",
                  out_error);
}

/* A lock of fcntl() is not inherited by the subreaper of a reload. */
static bool lock_store(struct target_dir *dir, struct error *out_error)
{
    const struct flock all = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    dir->lock =
        openat(dir->store, "lock", O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (dir->lock < 0) {
        return fail(dir, errno, out_error);
    }
    for (int i = 0; i < LOCK_TRIES; i++) {
        if (fcntl(dir->lock, F_SETLK, &all) == 0) {
            return true;
        }
        if (errno != EAGAIN && errno != EACCES) {
            return fail(dir, errno, out_error);
        }
        (void)poll(NULL, 0, LOCK_PAUSE_MS);
    }
    return refuse(dir, "is in use by another \"consens sync\"; stop that one first",
                  out_error);
}

static bool open_store(struct target_dir *dir, struct error *out_error)
{
    uint64_t current = 0;
    struct stat status;
    dir->parent = open_parent(dir);
    if (dir->parent < 0) {
        return fail(dir, errno, out_error);
    }
    if (!find_current(dir, &current, out_error)) {
        return false;
    }
    int error = disk_tree_make_directory(dir->parent, dir->store_name, ANYONE);
    if (error != 0 && error != EEXIST) {
        return fail(dir, error, out_error);
    }
    if (fstatat(dir->parent, dir->store_name, &status, AT_SYMLINK_NOFOLLOW) == 0 &&
        (!S_ISDIR(status.st_mode) || status.st_uid != geteuid())) {
        (void)refuse(dir, "needs the directory ", out_error);
        error_add(out_error,
                  "%s beside it, which is another user's or no directory; run as its "
                  "owner, or move it away",
                  dir->store_name);
        return false;
    }
    dir->store = disk_tree_open(dir->parent, dir->store_name);
    if (dir->store >= 0 && error == 0 &&
        faccessat(dir->parent, dir->name, F_OK, 0) == 0) {
        permissions_admit_all(dir->store); // the permissions of DIR decide
    }
    return dir->store >= 0 ? lock_store(dir, out_error) : fail(dir, errno, out_error);
}

/* False also if the lock's file was deleted or moved, perhaps with its directories. */
static bool is_locked(const struct target_dir *dir)
{
    char path[PATH_MAX + NAME_MAX + sizeof "/lock"];
    struct stat held;
    struct stat named;
    (void)snprintf(path, sizeof path, "%s%s/lock", dir->parent_path, dir->store_name);
    return dir->lock >= 0 && fstat(dir->lock, &held) == 0 && stat(path, &named) == 0 &&
           held.st_dev == named.st_dev && held.st_ino == named.st_ino;
}

bool target_dir_claim(struct target_dir *dir, struct error *out_error)
{
    dir->is_refused = false;
    if (is_locked(dir)) {
        return true;
    }
    target_dir_fini(dir);
    bool is_open = open_store(dir, out_error);
    if (!is_open) {
        target_dir_fini(dir);
    }
    return is_open;
}

/* ---- a new version ------------------------------------------------------------------ */

static void discard_unfinished(const struct target_dir *dir)
{
    disk_tree_discard_stage(dir->store);
    disk_tree_discard(dir->store, "check");
    (void)unlinkat(dir->store, "link", 0);
}

/* Writes the version, its notes, and `link`. */
static int write_version(const struct target_dir *dir,
                         uint64_t number,
                         const struct tree *tree,
                         const struct disk_tree_base *base)
{
    char link[NAME_MAX + 1 + sizeof(struct version_store_name)];
    struct version_store_name name = version_store_name_of(number, "");
    (void)snprintf(link, sizeof link, "%s/%s", dir->store_name, name.text);
    int error = disk_tree_stage(dir->store, tree, dir->file_mode, base);
    if (error == 0) {
        error = version_store_write_note(
            dir, version_store_name_of(number, VERSION_STORE_MANIFEST).text,
            view_of_buffer(&tree->manifest));
    }
    int root = disk_tree_open(dir->store, DISK_TREE_STAGED);
    error = error == 0 ? version_store_write_origin(dir, number, root, base->is_model)
                       : error;
    (void)close(root);
    if (error == 0 &&
        (symlinkat(link, dir->store, "link") != 0 ||
         renameat(dir->store, DISK_TREE_STAGED, dir->store, name.text) != 0)) {
        error = errno;
    }
    return error;
}

/*
 * Makes the new version durable before the link points to it. Stamps the old version's manifest,
 * from which its expiry counts, or removes an empty DIR, which a link cannot replace. EAGAIN: the
 * switch would undo a change of permissions that was made meanwhile.
 */
static int prepare_switch(const struct target_dir *dir,
                          const struct version_store_present *present)
{
    uint64_t permissions = 0;
    if (fsync(dir->store) != 0) {
        return errno;
    }
    if (permissions_digest(present->base.root, &permissions) == 0 &&
        permissions != present->permissions) {
        return EAGAIN;
    }
    if (present->number != 0) {
        (void)utimensat(
            dir->store,
            version_store_name_of(present->number, VERSION_STORE_MANIFEST).text, NULL, 0);
    } else if (unlinkat(dir->parent, dir->name, AT_REMOVEDIR) != 0 && errno != ENOENT) {
        return errno; // DIR is no longer empty, or is a mount point
    }
    return 0;
}

/* Replaces the present version by the one after the highest. */
static int publish(struct target_dir *dir,
                   const struct tree *tree,
                   const struct version_store_present *present)
{
    uint64_t next = present->highest + 1;
    bool is_needed = false;
    int error = write_version(dir, next, tree, &present->base);
    if (error == 0 && present->is_changed && dir->has_reload) {
        error = version_store_write_note(dir, "reload", view_of_text(""));
    }
    error = error == 0 ? prepare_switch(dir, present) : error;
    if (error == 0) {
        dir->is_durable = false;
        error = renameat(dir->store, "link", dir->parent, dir->name) == 0 ? 0 : errno;
        // Without DIR, only the first version still has the administrator's permissions.
        is_needed = error == 0 || present->highest == 0;
    }
    discard_unfinished(dir);
    if (!is_needed) {
        version_store_remove_version(dir, next);
    }
    return error;
}

static void report_repair(const struct target_dir *dir,
                          uint64_t number,
                          struct disk_tree_survey survey)
{
    if (survey.has_foreign) {
        report_line("sync",
                    "%s%s was changed locally, and is restored; the changed and "
                    "added files stay in %s%s/%s",
                    dir->parent_path, dir->name, dir->parent_path, dir->store_name,
                    version_store_name_of(number, "").text);
    } else if (!survey.is_intact || survey.has_other_mode) {
        report_line("sync", "%s%s had missing files or other modes, and is written anew",
                    dir->parent_path, dir->name);
    }
}

/* The administrator's permissions of DIR prevail, and may exclude readers that --mode admits. */
static void warn_of_excluded(const struct target_dir *dir)
{
    struct stat own;
    struct stat parent;
    if (fstatat(dir->parent, dir->name, &own, 0) != 0 ||
        fstat(dir->parent, &parent) != 0) {
        return;
    }
    mode_t wanted = disk_tree_directory_mode(dir->file_mode);
    mode_t missing = wanted & ~own.st_mode & (S_IXGRP | S_IXOTH);
    if (missing != 0) {
        report_line("sync",
                    "warning: %s%s keeps its mode %o, which excludes readers that --mode "
                    "%o admits; to admit them, run chmod %s+rx on it",
                    dir->parent_path, dir->name, (unsigned)own.st_mode & 0777u,
                    (unsigned)dir->file_mode,
                    missing == S_IXGRP   ? "g"
                    : missing == S_IXOTH ? "o"
                                         : "go");
    }
    // Without a setgid parent, a group other than root's was probably chosen on purpose.
    bool is_inherited = (parent.st_mode & S_ISGID) != 0;
    gid_t group = is_inherited ? parent.st_gid : getegid();
    if ((dir->file_mode & (S_IRGRP | S_IROTH)) == S_IRGRP && own.st_gid != group &&
        (is_inherited || own.st_gid == 0)) {
        report_line("sync",
                    "warning: %s%s keeps its group %u, so --mode %o does not admit the "
                    "group %u of %s; to admit it, run chgrp %u on the directory",
                    dir->parent_path, dir->name, (unsigned)own.st_gid,
                    (unsigned)dir->file_mode, (unsigned)group,
                    is_inherited ? "the parent" : "this command", (unsigned)group);
    }
}

/* Publishes a version, unless that of *number equals the tree. */
static int make_equal(struct target_dir *dir,
                      const struct tree *tree,
                      uint64_t *number,
                      bool *out_is_changed)
{
    struct version_store_present present;
    int error = version_store_open_present(dir, *number, tree, &present);
    bool is_outdated = present.survey.has_other_mode || present.has_other_permissions;
    if (present.survey.is_intact && !is_outdated) {
        present.base.manifest = view_of_buffer(&present.manifest);
    }
    *out_is_changed = present.is_changed;
    if (error == 0 && (present.is_changed || present.survey.has_foreign || is_outdated)) {
        error = publish(dir, tree, &present);
        *number = error == 0 ? present.highest + 1 : *number;
    }
    if (error == 0 && present.number != 0) {
        report_repair(dir, present.number, present.survey);
    }
    if (error == 0 && is_outdated && present.base.is_model) {
        warn_of_excluded(dir);
    }
    version_store_close_present(&present);
    return error;
}

/* If `error` means a full disk, removes the old versions before they expire. True: try again. */
static bool make_room(struct target_dir *dir, uint64_t current, int error)
{
    return (error == ENOSPC || error == EDQUOT) &&
           version_store_prune(dir, current, 0) == 0;
}

bool target_dir_update(struct target_dir *dir,
                       const struct tree *tree,
                       bool *out_is_changed,
                       struct error *out_error)
{
    uint64_t number = 0;
    if (!target_dir_claim(dir, out_error) || !find_current(dir, &number, out_error)) {
        return false;
    }
    discard_unfinished(dir);
    int error = make_equal(dir, tree, &number, out_is_changed);
    if (error == EAGAIN || make_room(dir, number, error)) {
        error = make_equal(dir, tree, &number, out_is_changed);
    }
    error = error == 0 ? version_store_prune(dir, number, TARGET_DIR_KEEP_S) : error;
    return error == 0 || fail(dir, error, out_error);
}

/*
 * Writes a disposable copy of the tree for --check; `out_path` stays empty if DIR has these files.
 * The copy shares no file with DIR, so a check that writes to it does no harm.
 */
static int write_check(const struct target_dir *dir,
                       uint64_t current,
                       const struct tree *tree,
                       char out_path[PATH_MAX])
{
    char path[PATH_MAX + NAME_MAX + sizeof "/check"];
    struct version_store_present present;
    (void)snprintf(path, sizeof path, "%s%s/check", dir->parent_path, dir->store_name);
    discard_unfinished(dir);
    out_path[0] = '\0';
    int error = version_store_open_present(dir, current, tree, &present);
    if (error == 0 && present.is_changed) {
        error = disk_tree_stage(dir->store, tree, dir->file_mode, &present.base);
        if (error == 0 &&
            (renameat(dir->store, DISK_TREE_STAGED, dir->store, "check") != 0 ||
             realpath(path, out_path) == NULL)) {
            error = errno;
        }
        disk_tree_discard_stage(dir->store);
    }
    version_store_close_present(&present);
    return error;
}

/* Lets the command of --check inspect the new files at `out_path` while DIR stays unchanged. */
bool target_dir_begin_check(struct target_dir *dir,
                            const struct tree *tree,
                            char out_path[PATH_MAX],
                            struct error *out_error)
{
    uint64_t number = 0;
    if (!target_dir_claim(dir, out_error) || !find_current(dir, &number, out_error)) {
        return false;
    }
    (void)version_store_prune(dir, number,
                              TARGET_DIR_KEEP_S); // no update does it while checks fail
    int error = write_check(dir, number, tree, out_path);
    if (make_room(dir, number, error)) {
        error = write_check(dir, number, tree, out_path);
    }
    return error == 0 || fail(dir, error, out_error);
}

/* Removes the trial copy of the files once the user's check command has seen it. */
void target_dir_end_check(const struct target_dir *dir)
{
    discard_unfinished(dir);
}

bool target_dir_needs_reload(const struct target_dir *dir)
{
    return dir->has_reload && faccessat(dir->store, "reload", F_OK, 0) == 0;
}

bool target_dir_note_reload(const struct target_dir *dir, struct error *out_error)
{
    bool is_noted =
        unlinkat(dir->store, "reload", 0) == 0 ? fsync(dir->store) == 0 : errno == ENOENT;
    return is_noted || fail(dir, errno, out_error);
}
