#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): scandirat

#include "cli/deliver/disk_tree.h"

#include "cli/output.h"

#include <consens/client.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    WALK_DEPTH_MAX = 2 * TREE_DEPTH_MAX,
    LOCK_TRIES = 20, // a killed predecessor may still be exiting
    LOCK_PAUSE_MS = 50,
};

int disk_tree_open(int parent, const char *name)
{
    return openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

bool disk_tree_has(int parent, const char *name)
{
    struct stat status;
    return fstatat(parent, name, &status, AT_SYMLINK_NOFOLLOW) == 0;
}

/* A reader of the files may list and enter the directory. Only its owner may write to it. */
mode_t disk_tree_directory_mode(mode_t file_mode)
{
    mode_t readers = file_mode & (S_IRGRP | S_IROTH);
    return S_IRWXU | readers | readers >> 2;
}

/* A later chmod() would clear the setgid bit, unless the user is in the directory's group. */
int disk_tree_make_directory(int parent, const char *name, mode_t mode)
{
    mode_t mask = umask(0); // no other thread creates files
    int error = mkdirat(parent, name, mode) == 0 ? 0 : errno;
    (void)umask(mask);
    return error;
}

/* The umask or a default ACL may have narrowed the mode. Root's group is nobody's choice. */
int disk_tree_set_rights(int file, struct disk_tree_rights rights)
{
    struct stat status;
    if (fstat(file, &status) != 0 ||
        ((status.st_mode & ACCESSPERMS) != rights.mode &&
         fchmod(file, rights.mode | (status.st_mode & S_ISGID)) != 0)) {
        return errno;
    }
    bool has_group = (status.st_uid != rights.owner &&
                      fchown(file, rights.owner, rights.group) == 0) ||
                     status.st_gid == rights.group ||
                     fchown(file, (uid_t)-1, rights.group) == 0;
    bool needs_group =
        rights.group != 0 && ((rights.mode >> 3 ^ rights.mode) & S_IROTH) != 0;
    return has_group || !needs_group ? 0 : EPERM;
}

bool disk_tree_read_file(int parent,
                         const char *name,
                         size_t bytes_max,
                         struct cs_buffer *out)
{
    struct stat status;
    int file = openat(parent, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (file < 0) {
        return false;
    }
    bool is_read = fstat(file, &status) == 0 && S_ISREG(status.st_mode) &&
                   (uint64_t)status.st_size <= bytes_max;
    if (is_read) {
        size_t bytes = (size_t)status.st_size;
        is_read = read(file, buffer_reserve(out, bytes + 1), bytes + 1) == (ssize_t)bytes;
        out->bytes += is_read ? bytes : 0;
    }
    (void)close(file);
    return is_read;
}

struct tree_digest disk_tree_digest(int parent, const char *name, struct cs_view path)
{
    struct tree_digest digest = {};
    struct cs_buffer content = {};
    struct stat status;
    if (fstatat(parent, name, &status, AT_SYMLINK_NOFOLLOW) != 0) {
        return digest;
    }
    if (S_ISDIR(status.st_mode)) {
        digest = tree_digest_directory(path);
    } else if (S_ISREG(status.st_mode) &&
               disk_tree_read_file(parent, name, CONSENS_VALUE_BYTES_MAX, &content)) {
        digest = tree_digest_file(path, view_of_buffer(&content));
    }
    buffer_fini(&content);
    return digest;
}

int disk_tree_write_note(int parent, const char *name, struct cs_view content)
{
    int file =
        openat(parent, name, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (file < 0) {
        return errno;
    }
    int error = output_write_all(file, content.data, content.bytes);
    error = error == 0 && fsync(file) != 0 ? errno : error;
    (void)close(file);
    return error;
}

/* A lock of fcntl() is not inherited by the subreaper of a reload. */
int disk_tree_lock(int parent, int *out_lock)
{
    const struct flock all = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    *out_lock = openat(parent, "lock", O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (*out_lock < 0) {
        return errno;
    }
    for (int i = 0; i < LOCK_TRIES; i++) {
        if (fcntl(*out_lock, F_SETLK, &all) == 0) {
            return 0;
        }
        if (errno != EAGAIN && errno != EACCES) {
            return errno;
        }
        (void)poll(nullptr, 0, LOCK_PAUSE_MS);
    }
    return EWOULDBLOCK;
}

/* ---- walking ------------------------------------------------------------------------ */

struct walk {
    disk_tree_visit *enter;
    disk_tree_visit *leave;
    void *context;
    struct cs_buffer path;
    int depth;
};

static int walk_directory(struct walk *walk, int directory, int counterpart);

// NOLINTNEXTLINE(misc-no-recursion): at most WALK_DEPTH_MAX levels
static int descend(struct walk *walk, struct disk_tree_entry *entry)
{
    int directory = disk_tree_open(entry->parent, entry->name);
    if (directory < 0) {
        return errno;
    }
    int counterpart =
        entry->counterpart >= 0 ? disk_tree_open(entry->counterpart, entry->name) : -1;
    buffer_append(&walk->path, "/", 1);
    int error = ++walk->depth > WALK_DEPTH_MAX
                    ? ELOOP
                    : walk_directory(walk, directory, counterpart);
    walk->depth--;
    (void)close(counterpart);
    (void)close(directory);
    entry->path.data = walk->path.data; // the buffer may have moved
    return error == 0 && walk->leave != nullptr ? walk->leave(walk->context, entry)
                                                : error;
}

/* Reads all names first: readdir() may return a name again that the visitor has replaced. */
// NOLINTNEXTLINE(misc-no-recursion)
static int walk_directory(struct walk *walk, int directory, int counterpart)
{
    size_t path_bytes = walk->path.bytes;
    struct dirent **names = nullptr;
    int count = scandirat(directory, ".", &names, nullptr, nullptr);
    int error = count < 0 ? errno : 0;
    for (int i = 0; i < count; i++) {
        const char *name = names[i]->d_name;
        struct disk_tree_entry entry = {.parent = directory,
                                        .counterpart = counterpart,
                                        .name = name};
        const bool is_due =
            error == 0 && strcmp(name, ".") != 0 && strcmp(name, "..") != 0;
        if (is_due && fstatat(directory, name, &entry.status, AT_SYMLINK_NOFOLLOW) != 0) {
            error = errno == ENOENT ? 0 : errno;
        } else if (is_due) {
            walk->path.bytes = path_bytes;
            buffer_append(&walk->path, name, strlen(name));
            entry.path = view_of_buffer(&walk->path);
            error = walk->enter(walk->context, &entry);
            error = error == DISK_TREE_DESCEND ? descend(walk, &entry) : error;
        }
        free(names[i]);
    }
    free(names);
    return error;
}

int disk_tree_each(int root, disk_tree_visit *visit, void *context)
{
    return disk_tree_walk(root, -1, visit, nullptr, context);
}

int disk_tree_walk(int root,
                   int counterpart,
                   disk_tree_visit *enter,
                   disk_tree_visit *leave,
                   void *context)
{
    struct walk walk = {.enter = enter, .leave = leave, .context = context};
    int error = walk_directory(&walk, root, counterpart);
    buffer_fini(&walk.path);
    return error;
}

static int remove_entry(void *context, const struct disk_tree_entry *entry)
{
    (void)context;
    int flags = S_ISDIR(entry->status.st_mode) ? AT_REMOVEDIR : 0;
    return unlinkat(entry->parent, entry->name, flags) == 0 ? 0 : errno;
}

static int empty_or_remove(void *context, const struct disk_tree_entry *entry)
{
    return S_ISDIR(entry->status.st_mode) ? DISK_TREE_DESCEND
                                          : remove_entry(context, entry);
}

int disk_tree_discard(int parent, const char *name)
{
    int root = disk_tree_open(parent, name);
    if (root < 0) {
        return errno == ENOENT ? 0 : errno;
    }
    int error = disk_tree_walk(root, -1, empty_or_remove, remove_entry, nullptr);
    (void)close(root);
    return error == 0 && unlinkat(parent, name, AT_REMOVEDIR) != 0 ? errno : error;
}
