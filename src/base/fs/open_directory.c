/* open_directory.c - creates, locks and tests a directory on the real disk. */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): O_DIRECT

#include "base/alloc.h"
#include "base/fs/owner.h"
#include "base/fs/real_disk.h"
#include "base/fs/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PROBE_BYTES = FILES_ALIGN_BYTES };

static const char PROBE_NAME[] = "prepare-probe";

struct report {
    char *text;
    size_t bytes;
    const char *path;
};

/* Formats the error message and returns -error. */
__attribute__((format(printf, 3, 4))) static int
fail(const struct report *report, int error, const char *format, ...)
{
    int written =
        snprintf(report->text, report->bytes, "the data directory %s ", report->path);
    if (written > 0 && (size_t)written < report->bytes) {
        va_list arguments;
        va_start(arguments, format);
        (void)vsnprintf(report->text + written, report->bytes - (size_t)written, format,
                        arguments);
        va_end(arguments);
    }
    return -error;
}

/* `action` ("opened") failed. The user's ID is also valid outside a container. */
static int fail_errno(const struct report *report, int error, const char *action)
{
    if (error == EIO) {
        return fail(report, error, "cannot be %s: %s. Repair or replace its disk.",
                    action, files_strerror(error).text);
    }
    return fail(report, error,
                "cannot be %s: %s. Check the disk, and let user ID %u write there; or "
                "set `data` to another path.",
                action, files_strerror(error).text, geteuid());
}

static int make_directory(const struct report *report)
{
    if (mkdir(report->path, DIRECTORY_MODE) == 0 || errno == EEXIST) {
        return 0;
    }
    int error = errno;
    if (error == ENOENT) {
        return fail(
            report, error,
            "cannot be created: its parent directory does not exist. Create the parent "
            "first, or set `data` to another path.");
    }
    return fail_errno(report, error, "created");
}

int files_sync_parent(const char *path)
{
    char *copy = alloc_text(path);
    size_t length = strlen(copy);
    while (length > 1 && copy[length - 1] == '/') {
        copy[--length] = '\0';
    }
    char *slash = strrchr(copy, '/');
    const char *parent = ".";
    if (slash != nullptr) {
        slash[slash == copy ? 1 : 0] = '\0';
        parent = copy;
    }
    int handle = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int error = handle < 0 || fsync(handle) != 0 ? errno : 0;
    if (handle >= 0) {
        (void)close(handle);
    }
    free(copy);
    // These errors are harmless: the parent belongs to another user (EACCES), or it is read-only or
    // cannot be synced, in which case the directory was not created just now.
    return error == EACCES || error == EROFS || error == EINVAL ? 0 : error;
}

/* Returns 0 or an errno. */
static int try_lock(int directory, int kind)
{
    return flock(directory, kind | LOCK_NB) == 0 ? 0 : errno;
}

/* A reader leaves soon: a node that starts nearby reads this directory to see if it has data. */
static int find_wait_ms(int directory)
{
    enum { OWNER_WAIT_MS = 250, READER_WAIT_MS = 10 * 1000 };
    if (try_lock(directory, LOCK_SH) != 0) {
        return OWNER_WAIT_MS;
    }
    (void)flock(directory, LOCK_UN);
    return READER_WAIT_MS;
}

static int lock_directory(int directory, const struct report *report)
{
    enum { PAUSE_MS = 10 };
    int error = try_lock(directory, LOCK_EX);
    for (int ms = 0;
         (error == EWOULDBLOCK || error == EINTR) && ms < find_wait_ms(directory);
         ms += PAUSE_MS) {
        (void)poll(nullptr, 0, PAUSE_MS);
        error = try_lock(directory, LOCK_EX);
    }
    if (error == 0) {
        return 0;
    }
    if (error == EWOULDBLOCK) {
        return fail(
            report, error,
            "is in use by another process: two nodes cannot share one. Stop the other "
            "process, or give this node its own directory.");
    }
    return fail_errno(report, error, "locked");
}

static int check_file_system(struct real_disk *disk, const struct report *report)
{
    int error = file_system_examine(disk->directory, &disk->file_system);
    if (error != 0) {
        return fail_errno(report, error, "examined");
    }
    if (disk->file_system.network != nullptr) {
        return fail(
            report, EOPNOTSUPP,
            "is on a network file system (%s), where locks and syncs are unreliable. "
            "Set `data` to a local disk.",
            disk->file_system.network);
    }
    return 0;
}

/* Tries a direct write and read of one page. Returns 0 or an errno. */
static int try_direct(struct real_disk *disk)
{
    const struct files files = real_disk_files(disk);
    int handle = openat(disk->directory, PROBE_NAME,
                        O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC | O_DIRECT, FILE_MODE);
    if (handle < 0) {
        return errno;
    }
    uint8_t *page = alloc_aligned(FILES_ALIGN_BYTES, PROBE_BYTES);
    memset(page, 0, PROBE_BYTES);
    int64_t done = files.write_through(disk, handle, page, PROBE_BYTES, 0);
    if (done == PROBE_BYTES) {
        done = files.read_at(disk, handle, page, PROBE_BYTES, 0);
    }
    free(page);
    (void)close(handle);
    if (done < 0) {
        return (int)-done;
    }
    return done == PROBE_BYTES ? 0 : ENOSPC;
}

/* Tests whether files can be created here, and whether O_DIRECT works. */
static int probe(struct real_disk *disk, const struct report *report)
{
    int error = try_direct(disk);
    (void)unlinkat(disk->directory, PROBE_NAME, 0);
    // On a full disk the test is inconclusive. The log reports the full disk later.
    disk->is_direct = !disk->file_system.is_memory &&
                      (error == 0 || error == ENOSPC || error == EDQUOT);
    bool is_unwritable = error == EACCES || error == EPERM || error == EROFS;
    return is_unwritable || error == EIO ? fail_errno(report, error, "written") : 0;
}

static int open_directory(struct real_disk *disk, const struct report *report)
{
    char advice[OWNER_ADVICE_BYTES];
    if (owner_find_foreign(report->path, advice)) {
        return fail(report, EACCES, "%s", advice);
    }
    int result = make_directory(report);
    if (result != 0) {
        return result;
    }
    disk->directory = open(report->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (disk->directory < 0) {
        return fail_errno(report, errno, "opened");
    }
    result = lock_directory(disk->directory, report);
    if (result == 0) {
        result = check_file_system(disk, report);
    }
    if (result == 0) {
        int error = files_sync_parent(report->path);
        result = error == 0 ? 0 : fail_errno(report, error, "made durable");
    }
    return result == 0 ? probe(disk, report) : result;
}

static int inspect_directory(struct real_disk *disk, const struct report *report)
{
    disk->is_read_only = true;
    disk->directory = open(report->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (disk->directory < 0) {
        int error = errno;
        return fail(report, error,
                    "cannot be opened: %s. Check --data, --node and the permissions "
                    "of this user.",
                    files_strerror(error).text);
    }
    // Other errors come from file systems without locks, where no node runs.
    if (flock(disk->directory, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        return fail(report, EWOULDBLOCK,
                    "is in use by a running node. Stop that node first.");
    }
    return 0;
}

static int open_by(int (*steps)(struct real_disk *, const struct report *),
                   struct files *out_files,
                   const char *path,
                   char *out_error,
                   size_t error_bytes)
{
    *out_files = (struct files){};
    out_error[0] = '\0';
    struct real_disk *disk = alloc_zeroed(1, sizeof *disk);
    disk->directory = -1;
    const struct report report = {.text = out_error, .bytes = error_bytes, .path = path};
    int result = steps(disk, &report);
    if (result != 0) {
        if (disk->directory >= 0) {
            (void)close(disk->directory);
        }
        free(disk);
        return result;
    }
    *out_files = real_disk_files(disk);
    return 0;
}

int files_open_directory(struct files *out_files,
                         const char *path,
                         char *out_error,
                         size_t error_bytes)
{
    return open_by(open_directory, out_files, path, out_error, error_bytes);
}

int files_inspect_directory(struct files *out_files,
                            const char *path,
                            char *out_error,
                            size_t error_bytes)
{
    return open_by(inspect_directory, out_files, path, out_error, error_bytes);
}

const char *files_warning(const struct files *files)
{
    return ((struct real_disk *)files->context)->file_system.warning;
}

void files_add_ballast(struct files *files)
{
    struct real_disk *disk = files->context;
    disk->has_ballast = volume_needs_ballast(disk->directory);
}

void files_inject_faults(struct files *files, const struct fault_switch *faults)
{
    ((struct real_disk *)files->context)->faults = faults;
}

void files_close_directory(struct files *files)
{
    struct real_disk *disk = files->context;
    if (disk == nullptr) {
        return;
    }
    files->close_inside(disk); // also releases the lock
    *files = (struct files){};
}
