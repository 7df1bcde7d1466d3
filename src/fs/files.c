/*
 * The real disk. Reads and writes bypass the page cache (O_DIRECT) where the file system supports
 * it: after a failed sync the cache may hold data that the device lacks (W5). write_through uses
 * RWF_DSYNC, which on most devices saves a flush compared with a write and a sync.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): O_DIRECT, pwritev2

#include "fs/files.h"

#include "base/alloc.h"
#include "fs/file_system.h"
#include "fs/owner.h"
#include "fs/syncs.h"

#include "base/check.h"
#include "base/tsan.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { PROBE_BYTES = FILES_ALIGN_BYTES, DIRECTORY_MODE = 0700, FILE_MODE = 0600 };

static const char PROBE_NAME[] = "prepare-probe";

struct real_disk {
    int directory; // holds the lock
    bool is_direct;
    bool is_read_only; // files_inspect_directory()
    struct file_system file_system;
    const struct fault_switch *faults; // or NULL
};

struct files_message files_strerror(int error)
{
    struct files_message message = {0};
    // GNU's strerror_r() returns the buffer or a constant string.
    const char *text = strerror_r(error, message.text, sizeof message.text);
    if (text != message.text) {
        (void)snprintf(message.text, sizeof message.text, "%s", text);
    }
    return message;
}

int files_write_error(int64_t written, size_t bytes)
{
    if (written < 0) {
        return (int)-written;
    }
    return (size_t)written < bytes ? ENOSPC : 0;
}

static struct real_disk *disk_of(void *context)
{
    return context;
}

/* The slow disk that `consens dev` can simulate. */
static void delay_sync(const struct real_disk *disk)
{
    uint32_t delay_ms =
        disk->faults == NULL ? 0 : atomic_load(&disk->faults->sync_delay_ms);
    struct timespec rest = {.tv_sec = delay_ms / 1000,
                            .tv_nsec = (long)(delay_ms % 1000) * 1000000};
    while (delay_ms > 0 && nanosleep(&rest, &rest) != 0 && errno == EINTR) {
    }
}

/* ---- files ------------------------------------------------------------------------- */

static int open_file(void *context, const char *name, bool is_new)
{
    const struct real_disk *disk = disk_of(context);
    if (disk->is_read_only && is_new) {
        return -EROFS;
    }
    int flags = O_CLOEXEC | (disk->is_direct ? O_DIRECT : 0);
    flags |= disk->is_read_only ? O_RDONLY : O_RDWR;
    flags |= is_new ? O_CREAT | O_EXCL : 0;
    int handle = -1;
    do {
        handle = openat(disk->directory, name, flags, FILE_MODE);
    } while (handle < 0 && errno == EINTR);
    TSAN_TAKE_OVER(TSAN_DESCRIPTORS);
    if (handle >= 0 && is_new) {
        owner_pass_on(disk->directory, handle);
    }
    return handle < 0 ? -errno : handle;
}

static int close_file(void *context, int handle)
{
    (void)context;
    // Linux closes the file even if a signal interrupts the call.
    return close(handle) == 0 || errno == EINTR ? 0 : -errno;
}

static int64_t
read_at(void *context, int handle, void *data, size_t bytes, uint64_t offset)
{
    (void)context;
    size_t done = 0;
    while (done < bytes) {
        ssize_t got =
            pread(handle, (uint8_t *)data + done, bytes - done, (off_t)(offset + done));
        if (got < 0 && errno != EINTR) {
            return -errno;
        }
        if (got == 0) {
            break;
        }
        done += got < 0 ? 0 : (size_t)got;
        // A direct read that ends within a page has reached the end of the file.
        if (done % FILES_ALIGN_BYTES != 0) {
            break;
        }
    }
    return (int64_t)done;
}

static int64_t
write_with_flags(int handle, const void *data, size_t bytes, uint64_t offset, int flags)
{
    struct iovec vector = {.iov_len = bytes};
    // A cast would warn: iov_base is not const, although a write changes no data.
    memcpy(&vector.iov_base, &data, sizeof data);
    ssize_t written = -1;
    do {
        written = pwritev2(handle, &vector, 1, (off_t)offset, flags);
    } while (written < 0 && errno == EINTR);
    return written < 0 ? -errno : written;
}

static int64_t
write_at(void *context, int handle, const void *data, size_t bytes, uint64_t offset)
{
    (void)context;
    return write_with_flags(handle, data, bytes, offset, 0);
}

static int64_t
write_through(void *context, int handle, const void *data, size_t bytes, uint64_t offset)
{
    syncs_announce();
    delay_sync(disk_of(context));
    return write_with_flags(handle, data, bytes, offset, RWF_DSYNC);
}

static int allocate(void *context, int handle, uint64_t bytes)
{
    if (!disk_of(context)->file_system.can_allocate) {
        return -EOPNOTSUPP;
    }
    int result = -1;
    do {
        result = fallocate(handle, 0, 0, (off_t)bytes);
    } while (result != 0 && errno == EINTR);
    if (result != 0 && (errno == EPERM || errno == ENOSYS)) {
        return -EOPNOTSUPP; // a system call filter
    }
    return result == 0 ? 0 : -errno;
}

/*
 * Linux grants a write lease only if nobody else has the file open. An open() during the lease
 * sends its holder a signal: SIGURG is ignored by default, whereas SIGIO would end the process.
 */
static bool is_only_user(int handle)
{
    struct stat status;
    return fstat(handle, &status) == 0 && status.st_nlink <= 1 &&
           fcntl(handle, F_SETSIG, SIGURG) == 0 &&
           fcntl(handle, F_SETLEASE, F_WRLCK) == 0 &&
           fcntl(handle, F_SETLEASE, F_UNLCK) == 0;
}

static int shrink(void *context, int handle, uint64_t bytes)
{
    (void)context;
    if (!is_only_user(handle)) {
        return -EBUSY;
    }
    int result = -1;
    do {
        result = ftruncate(handle, (off_t)bytes);
    } while (result != 0 && errno == EINTR);
    return result == 0 ? 0 : -errno;
}

static int sync_file(void *context, int handle)
{
    syncs_announce();
    delay_sync(disk_of(context));
    int result = -1;
    do {
        result = fdatasync(handle); // also syncs a changed size
    } while (result != 0 && errno == EINTR);
    return result == 0 ? 0 : -errno;
}

static int64_t size_of(void *context, int handle)
{
    (void)context;
    struct stat status;
    return fstat(handle, &status) == 0 ? (int64_t)status.st_size : -errno;
}

/*
 * The creation time survives a move within the file system, and each copy has its own. Inodes are
 * only the fallback: some file systems renumber them when mounted.
 */
static int identify(void *context, int handle, struct files_identity *out_identity)
{
    struct statx status;
    int descriptor = handle == FILES_DIRECTORY ? disk_of(context)->directory : handle;
    unsigned int wanted = STATX_BTIME | STATX_INO | STATX_NLINK;
    if (statx(descriptor, "", AT_EMPTY_PATH, wanted, &status) != 0) {
        return -errno;
    }
    bool has_birth = (status.stx_mask & STATX_BTIME) != 0 && status.stx_btime.tv_sec != 0;
    out_identity->id = has_birth ? (uint64_t)status.stx_btime.tv_sec * 1000000000u +
                                       status.stx_btime.tv_nsec
                                 : status.stx_ino;
    out_identity->link_count = status.stx_nlink;
    out_identity->is_copied_on_write = handle != FILES_DIRECTORY &&
                                       disk_of(context)->file_system.is_no_copy &&
                                       !file_system_is_no_copy(handle);
    return 0;
}

/* ---- the directory ----------------------------------------------------------------- */

static int rename_file(void *context, const char *from, const char *to)
{
    int directory = disk_of(context)->directory;
    if (disk_of(context)->is_read_only) {
        return -EROFS;
    }
    return renameat(directory, from, directory, to) == 0 ? 0 : -errno;
}

static int remove_file(void *context, const char *name)
{
    if (disk_of(context)->is_read_only) {
        return -EROFS;
    }
    return unlinkat(disk_of(context)->directory, name, 0) == 0 ? 0 : -errno;
}

static int sync_directory(void *context)
{
    syncs_announce();
    int result = -1;
    do {
        result = fsync(disk_of(context)->directory);
    } while (result != 0 && errno == EINTR);
    return result == 0 ? 0 : -errno;
}

static int list_names(DIR *stream, const struct files_listing *listing)
{
    while (true) {
        errno = 0;
        // No other thread uses this stream, so readdir() is safe.
        // cppcheck-suppress readdirCalled
        const struct dirent *item = readdir(stream); // NOLINT(concurrency-mt-unsafe)
        if (item == NULL) {
            return -errno;
        }
        if (strlen(item->d_name) < FILES_NAME_BYTES) {
            listing->on_name(listing->context, item->d_name);
        }
    }
}

static int list(void *context, const struct files_listing *listing)
{
    int handle =
        openat(disk_of(context)->directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (handle < 0) {
        return -errno;
    }
    TSAN_TAKE_OVER(TSAN_DESCRIPTORS);
    DIR *stream = fdopendir(handle);
    if (stream == NULL) {
        int error = errno;
        (void)close(handle);
        return -error;
    }
    int result = list_names(stream, listing);
    (void)closedir(stream);
    return result;
}

/* Ignores quotas. Blocks reserved for the superuser count only for root. */
static uint64_t free_bytes(void *context)
{
    struct statvfs status;
    if (fstatvfs(disk_of(context)->directory, &status) != 0 || status.f_blocks == 0) {
        return UINT64_MAX; // ramfs has no sizes
    }
    return (uint64_t)(geteuid() == 0 ? status.f_bfree : status.f_bavail) *
           status.f_frsize;
}

static bool is_direct(void *context)
{
    return disk_of(context)->is_direct;
}

/* ---- opening ----------------------------------------------------------------------- */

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

/* `action` ("opened") failed, and only the errno is known. */
static int fail_errno(const struct report *report, int error, const char *action)
{
    return fail(report, error,
                "cannot be %s: %s. Check the disk and the permissions of this user.",
                action, files_strerror(error).text);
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
    return fail(
        report, error,
        "cannot be created: %s. Make its parent writable for this user, or set `data` "
        "to another path.",
        files_strerror(error).text);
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
    if (slash != NULL) {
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

static int lock_directory(int directory, const struct report *report)
{
    // A node nearby takes the lock for a moment, to see whether this directory is in use.
    enum { ATTEMPTS = 25, PAUSE_MS = 10 };
    int result = flock(directory, LOCK_EX | LOCK_NB);
    for (int i = 1;
         i < ATTEMPTS && result != 0 && (errno == EWOULDBLOCK || errno == EINTR); i++) {
        (void)poll(NULL, 0, PAUSE_MS);
        result = flock(directory, LOCK_EX | LOCK_NB);
    }
    if (result == 0) {
        return 0;
    }
    int error = errno;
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
    if (disk->file_system.network != NULL) {
        return fail(
            report, EOPNOTSUPP,
            "is on a network file system (%s), where locks and syncs are unreliable. "
            "Set `data` to a local disk.",
            disk->file_system.network);
    }
    return 0;
}

/* Tries a direct write and read of one page. Returns 0 or an errno. */
static int try_direct(const struct real_disk *disk)
{
    int handle = openat(disk->directory, PROBE_NAME,
                        O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC | O_DIRECT, FILE_MODE);
    if (handle < 0) {
        return errno;
    }
    uint8_t *page = alloc_aligned(FILES_ALIGN_BYTES, PROBE_BYTES);
    memset(page, 0, PROBE_BYTES);
    int64_t done = write_with_flags(handle, page, PROBE_BYTES, 0, RWF_DSYNC);
    if (done == PROBE_BYTES) {
        done = read_at(NULL, handle, page, PROBE_BYTES, 0);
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
    if (is_unwritable || error == EIO) {
        return fail(
            report, error,
            "cannot be written: %s. Make it writable for this user, or set `data` to "
            "another path.",
            files_strerror(error).text);
    }
    return 0;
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
    *out_files = (struct files){0};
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
    *out_files = (struct files){
        .context = disk,
        .open_file = open_file,
        .close_file = close_file,
        .read_at = read_at,
        .write_at = write_at,
        .write_through = write_through,
        .allocate = allocate,
        .shrink = shrink,
        .sync_file = sync_file,
        .size_of = size_of,
        .identify = identify,
        .rename_file = rename_file,
        .remove_file = remove_file,
        .sync_directory = sync_directory,
        .list = list,
        .free_bytes = free_bytes,
        .is_direct = is_direct,
    };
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
    return disk_of(files->context)->file_system.warning;
}

void files_inject_faults(struct files *files, const struct fault_switch *faults)
{
    disk_of(files->context)->faults = faults;
}

void files_close_directory(struct files *files)
{
    struct real_disk *disk = files->context;
    if (disk == NULL) {
        return;
    }
    (void)close(disk->directory); // also releases the lock
    free(disk);
    *files = (struct files){0};
}
