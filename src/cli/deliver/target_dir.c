#include "cli/deliver/target_dir.h"

#include "base/clock.h"
#include "base/text.h"
#include "cli/deliver/version.h"
#include "cli/output.h"
#include "fs/files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define STORE_SUFFIX ".consens"
#define MANIFEST     ".manifest"

enum {
    MANIFEST_BYTES_MAX = 64 * 1024 * 1024,
    LOCK_TRIES = 20, // a killed predecessor may still be exiting
    LOCK_PAUSE_MS = 50,
    ANYONE =
        0644, // may pass the directories above a version, whose own mode then decides
};

struct name {
    char text[40];
};

static struct name name_of(uint64_t number, const char *suffix)
{
    struct name name;
    (void)snprintf(name.text, sizeof name.text, "v%llu%s", (unsigned long long)number,
                   suffix);
    return name;
}

/* The inverse of name_of(). 0: the text is no such name. */
static uint64_t number_of(const char *text, const char *suffix)
{
    uint64_t number = 0;
    bool is_name =
        text[0] == 'v' &&
        text_parse_u64(view_of(text + 1, strspn(text + 1, "0123456789")), &number) &&
        number < INT64_MAX && strcmp(name_of(number, suffix).text, text) == 0;
    return is_name ? number : 0;
}

static bool fail(const struct target_dir *dir, int error, struct error *out_error)
{
    (void)error_set(out_error, "cannot write %s%s: %s", dir->parent_path, dir->name,
                    files_strerror(error).text);
    if (error == EBUSY || error == EACCES || error == EROFS) {
        error_add(out_error, "; DIR is replaced as a whole, so choose one inside a "
                             "writable directory or volume");
    }
    return false;
}

static bool refuse(struct target_dir *dir, const char *reason, struct error *out_error)
{
    dir->is_refused = true;
    return error_set(out_error, "%s%s %s", dir->parent_path, dir->name, reason);
}

/* Calls `visit` with each name in the directory. False: it cannot be listed. */
static bool list_names(int parent,
                       const char *name,
                       void (*visit)(void *context, const char *name),
                       void *context)
{
    int directory = version_open(parent, name);
    DIR *listing = directory >= 0 ? fdopendir(directory) : NULL;
    if (listing == NULL) {
        (void)close(directory);
        return false;
    }
    const struct dirent *entry = NULL;
    // No other thread uses this DIR, so readdir() is safe.
    // cppcheck-suppress readdirCalled
    while ((entry = readdir(listing)) != NULL) { // NOLINT(concurrency-mt-unsafe)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
            visit(context, entry->d_name);
        }
    }
    (void)closedir(listing);
    return true;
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
        errno = version_make_directory(AT_FDCWD, path, ANYONE);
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
        if (list_names(dir->parent, dir->name, count_name, &count) && count == 0) {
            return true;
        }
    } else if (strncmp(link, dir->store_name, bytes) == 0 && link[bytes] == '/') {
        *out_number = number_of(link + bytes + 1, "");
    }
    return *out_number != 0 ||
           refuse(dir,
                  "exists, and was not written by this command; move it away, or choose "
                  "a new or empty directory",
                  out_error);
}

/* A lock of fcntl() is not inherited by the guard of a reload. */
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
    int error = version_make_directory(dir->parent, dir->store_name, ANYONE);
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
    dir->store = version_open(dir->parent, dir->store_name);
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

/* ---- old versions ------------------------------------------------------------------- */

static void
read_manifest(const struct target_dir *dir, uint64_t number, struct cs_buffer *out)
{
    (void)version_read_file(dir->store, name_of(number, MANIFEST).text,
                            MANIFEST_BYTES_MAX, out);
}

/* Skips a version that a reader has locked. Leaves the files that others have written. */
static void remove_version(const struct target_dir *dir, uint64_t number)
{
    struct name name = name_of(number, "");
    int root = version_open(dir->store, name.text);
    if (root < 0 || flock(root, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) {
        struct cs_buffer manifest = {0};
        read_manifest(dir, number, &manifest);
        version_remove(root, view_of_buffer(&manifest));
        buffer_fini(&manifest);
        if (unlinkat(dir->store, name.text, AT_REMOVEDIR) != 0 && errno != ENOENT) {
            report_line("sync",
                        "%s%s/%s has local changes; delete it if you do not need them",
                        dir->parent_path, dir->store_name, name.text);
        }
        (void)unlinkat(dir->store, name_of(number, MANIFEST).text, 0);
    }
    (void)close(root);
}

struct pruning {
    const struct target_dir *dir;
    uint64_t current;
    int64_t keep_s;
};

static void prune_name(void *context, const char *name)
{
    const struct pruning *pruning = context;
    uint64_t number = number_of(name, MANIFEST);
    struct stat status;
    if (number != 0 && number != pruning->current &&
        fstatat(pruning->dir->store, name, &status, AT_SYMLINK_NOFOLLOW) == 0 &&
        (number + TARGET_DIR_VERSIONS_MAX <= pruning->current ||
         llabs(clock_wall_s() - status.st_mtime) >= pruning->keep_s)) {
        remove_version(pruning->dir, number);
    }
}

/* Until the link is durable, a crash could make it point to an older version again. */
static int prune(struct target_dir *dir, uint64_t current, int64_t keep_s)
{
    struct pruning pruning = {.dir = dir, .current = current, .keep_s = keep_s};
    if (!dir->is_durable && fsync(dir->parent) != 0) {
        return errno;
    }
    dir->is_durable = true;
    (void)list_names(dir->store, ".", prune_name, &pruning);
    return 0;
}

/* ---- a new version ------------------------------------------------------------------ */

static void discard_unfinished(const struct target_dir *dir)
{
    int root = version_open(dir->store, "new");
    if (root >= 0) {
        version_discard(root);
        (void)close(root);
        (void)unlinkat(dir->store, "new", AT_REMOVEDIR);
    }
    (void)unlinkat(dir->store, "link", 0);
}

static void raise_number(void *context, const char *name)
{
    uint64_t *highest = context;
    uint64_t number = number_of(name, "");
    *highest = number > *highest ? number : *highest;
}

static int
write_note(const struct target_dir *dir, const char *name, struct cs_view content)
{
    int file = openat(dir->store, name,
                      O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (file < 0) {
        return errno;
    }
    int error = output_write_all(file, content.data, content.bytes);
    error = error == 0 && fsync(file) != 0 ? errno : error;
    (void)close(file);
    return error;
}

/* Writes the version, its manifest, and `link`. */
static int write_version(const struct target_dir *dir,
                         uint64_t number,
                         const struct tree *tree,
                         const struct version_base *base)
{
    char link[NAME_MAX + 1 + sizeof(struct name)];
    struct name name = name_of(number, "");
    (void)snprintf(link, sizeof link, "%s/%s", dir->store_name, name.text);
    int error = version_make_directory(dir->store, "new", dir->file_mode);
    int root = error == 0 ? version_open(dir->store, "new") : -1;
    if (root < 0) {
        return error != 0 ? error : errno;
    }
    error = version_write(root, tree, dir->file_mode, base);
    (void)close(root);
    if (error == 0) {
        error = write_note(dir, name_of(number, MANIFEST).text,
                           view_of_buffer(&tree->manifest));
    }
    if (error == 0 && (symlinkat(link, dir->store, "link") != 0 ||
                       renameat(dir->store, "new", dir->store, name.text) != 0)) {
        error = errno;
    }
    return error;
}

static int switch_link(struct target_dir *dir, uint64_t current)
{
    if (fsync(dir->store) != 0) {
        return errno;
    }
    if (current != 0) {
        (void)utimensat(dir->store, name_of(current, MANIFEST).text, NULL, 0);
    } else if (unlinkat(dir->parent, dir->name, AT_REMOVEDIR) != 0 && errno != ENOENT) {
        return errno; // DIR is no longer empty, or is a mount point
    }
    dir->is_durable = false;
    return renameat(dir->store, "link", dir->parent, dir->name) == 0 ? 0 : errno;
}

/* Replaces the version *number by a new one. */
static int publish(struct target_dir *dir,
                   const struct tree *tree,
                   const struct version_base *base,
                   bool is_changed,
                   uint64_t *number)
{
    uint64_t next = *number;
    (void)list_names(dir->store, ".", raise_number, &next);
    next++;
    int error = write_version(dir, next, tree, base);
    if (error == 0 && is_changed && dir->has_reload) {
        error = write_note(dir, "reload", view_of_text(""));
    }
    error = error == 0 ? switch_link(dir, *number) : error;
    if (error != 0) {
        discard_unfinished(dir);
        remove_version(dir, next);
        return error;
    }
    *number = next;
    return 0;
}

static void
report_repair(const struct target_dir *dir, uint64_t number, struct version_survey survey)
{
    if (survey.has_foreign) {
        report_line("sync",
                    "%s%s was changed locally, and is restored; the changed and "
                    "added files stay in %s%s/%s",
                    dir->parent_path, dir->name, dir->parent_path, dir->store_name,
                    name_of(number, "").text);
    } else if (!survey.is_intact || survey.has_other_mode) {
        report_line("sync", "%s%s had missing files or other modes, and is written anew",
                    dir->parent_path, dir->name);
    }
}

/* Publishes a version, unless that of *number equals the tree. */
static int make_equal(struct target_dir *dir,
                      const struct tree *tree,
                      uint64_t *number,
                      bool *out_is_changed)
{
    uint64_t old = *number;
    struct cs_buffer manifest = {0};
    struct version_base base = {.root = version_open(dir->store, name_of(old, "").text)};
    read_manifest(dir, old, &manifest);
    struct version_survey survey =
        version_inspect(base.root, view_of_buffer(&manifest), dir->file_mode);
    if (survey.is_intact && !survey.has_other_mode) {
        base.manifest = view_of_buffer(&manifest);
    }
    // An added file causes no reload, because the reload itself may have added it.
    *out_is_changed =
        !survey.is_intact ||
        view_compare(view_of_buffer(&manifest), view_of_buffer(&tree->manifest)) != 0;
    int error = 0;
    if (*out_is_changed || survey.has_foreign || survey.has_other_mode) {
        error = publish(dir, tree, &base, *out_is_changed, number);
    }
    if (error == 0 && old != 0) {
        report_repair(dir, old, survey);
    }
    (void)close(base.root);
    buffer_fini(&manifest);
    return error;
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
    if ((error == ENOSPC || error == EDQUOT) && prune(dir, number, 0) == 0) {
        error = make_equal(dir, tree, &number, out_is_changed);
    }
    error = error == 0 ? prune(dir, number, TARGET_DIR_KEEP_S) : error;
    return error == 0 || fail(dir, error, out_error);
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
