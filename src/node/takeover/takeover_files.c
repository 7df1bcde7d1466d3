#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): renameat2
#include "node/takeover/takeover_files.h"

#include "base/fs/files.h"
#include "base/fs/owner.h"
#include "base/fs/path.h"
#include "etcd/file/directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define KEPT_SNAP TAKEOVER_KEPT_NAME "/snap"
#define KEPT_WAL  TAKEOVER_KEPT_NAME "/wal"

enum { FILE_MODE = 0600, EARLIER_MAX = 1000 };

static int error_of(int result)
{
    return result >= 0 ? 0 : errno;
}

/* ---- looking ---- */

/* The type of a file, or 0. Any error but its absence goes to *error: it may hide etcd's data. */
static mode_t type_of(const char *member, const char *name, int *error)
{
    struct stat status;
    if (stat(path_of(member, name).text, &status) == 0) {
        return status.st_mode & S_IFMT;
    }
    *error = errno == ENOENT || errno == ENOTDIR ? *error : errno;
    return 0;
}

static int is_named(const struct dirent *entry)
{
    return entry->d_name[0] != '.' && strcmp(entry->d_name, "lost+found") != 0;
}

static bool has_files(const char *member, const char *name, int *error)
{
    if (type_of(member, name, error) != S_IFDIR) {
        return false;
    }
    DIR *listing = opendir(path_of(member, name).text);
    if (listing == nullptr) {
        *error = errno;
        return false;
    }
    const struct dirent *entry = nullptr;
    do {
        errno = 0;
        // No other thread has this listing, so readdir() is safe.
        // cppcheck-suppress readdirCalled
        entry = readdir(listing); // NOLINT(concurrency-mt-unsafe)
    } while (entry != nullptr && !is_named(entry));
    *error = entry == nullptr && errno != 0 ? errno : *error;
    (void)closedir(listing);
    return entry != nullptr;
}

int takeover_files_look(const char *member, struct member_files *out_files)
{
    int error = 0;
    out_files->is_closed = type_of(member, "snap", &error) == S_IFREG;
    out_files->has_snap = has_files(member, "snap", &error);
    out_files->has_wal = has_files(member, "wal", &error);
    out_files->has_kept = type_of(member, KEPT_SNAP "/db", &error) != 0;
    out_files->has_nested = type_of(member, "member/snap/db", &error) != 0;
    return error;
}

bool takeover_files_check(const char *member, struct error *out_error)
{
    static const char *const NAMES[] = {".", "snap", "wal"};
    dev_t device = 0;
    for (size_t i = 0; i < sizeof NAMES / sizeof *NAMES; i++) {
        const struct path path = path_of(member, NAMES[i]);
        struct stat status;
        if (lstat(path.text, &status) != 0 || S_ISLNK(status.st_mode)) {
            continue;
        }
        device = i == 0 ? status.st_dev : device;
        if (status.st_dev != device) {
            return error_set(out_error,
                             "%s is a mount point, which cannot be moved aside. Mount it "
                             "elsewhere, and put a symbolic link in its place",
                             path.text);
        }
        if (faccessat(AT_FDCWD, path.text, W_OK, AT_EACCESS) != 0) {
            return error_set(out_error,
                             "%s cannot be written: %s. Make it writable, or run this "
                             "program as etcd's user",
                             i == 0 ? member : path.text, files_strerror(errno).text);
        }
    }
    return true;
}

/* ---- closing ---- */

static int sync_directory(const char *member, const char *name)
{
    int handle = open(path_of(member, name).text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (handle < 0) {
        return errno;
    }
    int error = error_of(fsync(handle));
    (void)close(handle);
    return error;
}

static int sync_both(const char *member)
{
    int error = sync_directory(member, TAKEOVER_KEPT_NAME);
    return error != 0 && error != ENOENT ? error : sync_directory(member, ".");
}

static int move(const char *member, const char *from, const char *to)
{
    return error_of(rename(path_of(member, from).text, path_of(member, to).text));
}

static int make_plain_file(const char *member, const char *name)
{
    static const char TEXT[] = "consens serves this directory. This file keeps etcd from "
                               "starting with outdated data.\n";
    int handle = open(path_of(member, name).text,
                      O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, FILE_MODE);
    if (handle < 0) {
        return errno;
    }
    ssize_t written = write(handle, TEXT, sizeof TEXT - 1);
    (void)written; // an empty file does as well
    int error = error_of(fsync(handle));
    (void)close(handle);
    return error;
}

/* The files of an earlier takeover are kept, too. */
static int make_room(const char *member)
{
    int error = 0;
    bool is_used = type_of(member, KEPT_SNAP, &error) == S_IFDIR ||
                   type_of(member, KEPT_WAL, &error) != 0;
    for (int number = 1; is_used && error == 0; number++) {
        char name[FILES_NAME_BYTES];
        (void)snprintf(name, sizeof name, TAKEOVER_KEPT_NAME ".%d", number);
        error = move(member, TAKEOVER_KEPT_NAME, name);
        is_used = (error == ENOTEMPTY || error == EEXIST) && number < EARLIER_MAX;
        error = is_used ? 0 : error;
    }
    if (error == 0) {
        const struct path kept = path_of(member, TAKEOVER_KEPT_NAME);
        owner_make_directory(member, kept.text);
        error = error_of(mkdir(kept.text, S_IRWXU)); // for the cause, if that has failed
    }
    return error == EEXIST ? 0 : error;
}

/* Without `snap`, etcd would rebuild an old state from its WAL. So one step replaces it. */
static int move_snap(const char *member)
{
    int error = make_room(member);
    error = error != 0 ? error : make_plain_file(member, KEPT_SNAP);
    error = error != 0 ? error : sync_both(member);
    if (error != 0) {
        return error;
    }
    error = error_of(renameat2(AT_FDCWD, path_of(member, "snap").text, AT_FDCWD,
                               path_of(member, KEPT_SNAP).text, RENAME_EXCHANGE));
    if (error == EINVAL || error == ENOSYS) { // the file system needs two
        error = error_of(unlink(path_of(member, KEPT_SNAP).text));
        error = error != 0 ? error : move(member, "snap", KEPT_SNAP);
    }
    return error;
}

int takeover_files_close(const char *member)
{
    struct member_files files;
    int error = takeover_files_look(member, &files);
    if (error == 0 && files.has_snap) {
        error = move_snap(member);
    } else if (error == 0 && !files.is_closed) {
        (void)rmdir(path_of(member, "snap").text);
    }
    if (error == 0 && !files.is_closed) {
        error = make_plain_file(member, "snap");
    }
    error = error != 0 ? error : sync_both(member);
    if (error == 0 && files.has_wal) {
        error = move(member, "wal", KEPT_WAL);
        error = error != 0 ? error : sync_both(member);
    }
    return error;
}
