/*
 * The real disk. Reads and writes bypass the page cache (O_DIRECT) where the file system supports
 * it: after a failed sync the cache may hold data that the device lacks (W5). write_through uses
 * RWF_DSYNC, which on most devices saves a flush compared with a write and a sync.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): O_DIRECT, pwritev2

#include "base/fs/files.h"

#include "base/alloc.h"
#include "base/extremes.h"
#include "base/fs/owner.h"
#include "base/fs/real_disk.h"
#include "base/fs/syncs.h"
#include "base/fs/volume.h"

#include "base/tsan.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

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
        disk->faults == nullptr ? 0 : atomic_load(&disk->faults->sync_delay_ms);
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
    int handle = (int)TEMP_FAILURE_RETRY(openat(disk->directory, name, flags, FILE_MODE));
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

int64_t
files_pread(int handle, void *data, size_t bytes, uint64_t offset, size_t align_bytes)
{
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
        if (done % align_bytes != 0) {
            break;
        }
    }
    return (int64_t)done;
}

static int64_t
read_at(void *context, int handle, void *data, size_t bytes, uint64_t offset)
{
    (void)context;
    return files_pread(handle, data, bytes, offset, FILES_ALIGN_BYTES);
}

static int64_t
write_with_flags(int handle, const void *data, size_t bytes, uint64_t offset, int flags)
{
    struct iovec vector = {.iov_len = bytes};
    // A cast would warn: iov_base is not const, although a write changes no data.
    memcpy(&vector.iov_base, &data, sizeof data);
    ssize_t written =
        TEMP_FAILURE_RETRY(pwritev2(handle, &vector, 1, (off_t)offset, flags));
    return written < 0 ? -errno : written;
}

static int64_t
write_at(void *context, int handle, const void *data, size_t bytes, uint64_t offset)
{
    (void)context;
    return write_with_flags(handle, data, bytes, offset, 0);
}

static int sync_file(void *context, int handle)
{
    syncs_announce();
    delay_sync(disk_of(context));
    // This also syncs a changed size.
    return TEMP_FAILURE_RETRY(fdatasync(handle)) == 0 ? 0 : -errno;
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
    return TEMP_FAILURE_RETRY(fallocate(handle, 0, 0, (off_t)bytes)) == 0 ? 0 : -errno;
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
    return TEMP_FAILURE_RETRY(ftruncate(handle, (off_t)bytes)) == 0 ? 0 : -errno;
}

static int64_t size_of(void *context, int handle)
{
    (void)context;
    struct stat status;
    return fstat(handle, &status) == 0 ? (int64_t)status.st_size : -errno;
}

/* Holes count only on file systems that are known to store written zeros. */
static bool
lacks_space(const struct file_system *system, int handle, const struct statx *status)
{
    bool stores_zeros = system->can_allocate || system->is_memory || system->is_no_copy;
    return (stores_zeros && status->stx_blocks * S_BLKSIZE < status->stx_size) ||
           (system->is_no_copy && !file_system_is_no_copy(handle));
}

/* ext4 and XFS report space as a hole until it is written, or read into the page cache. */
static uint64_t
count_unwritten(const struct file_system *system, int handle, uint64_t bytes)
{
    off_t hole = system->can_allocate ? lseek(handle, 0, SEEK_HOLE) : -1;
    return hole < 0 ? 0 : minus(bytes, (uint64_t)hole);
}

/*
 * The creation time survives a move within the file system, and each copy has its own. Inodes are
 * only the fallback: some file systems renumber them when mounted.
 */
static int identify(void *context, int handle, struct files_identity *out_identity)
{
    struct statx status;
    int descriptor = handle == FILES_DIRECTORY ? disk_of(context)->directory : handle;
    unsigned int wanted =
        STATX_BTIME | STATX_INO | STATX_NLINK | STATX_SIZE | STATX_BLOCKS;
    if (statx(descriptor, "", AT_EMPTY_PATH, wanted, &status) != 0) {
        return -errno;
    }
    bool has_birth = (status.stx_mask & STATX_BTIME) != 0 && status.stx_btime.tv_sec != 0;
    out_identity->id = has_birth ? (uint64_t)status.stx_btime.tv_sec * 1000000000u +
                                       status.stx_btime.tv_nsec
                                 : status.stx_ino;
    out_identity->link_count = status.stx_nlink;
    out_identity->lacks_space =
        handle != FILES_DIRECTORY &&
        lacks_space(&disk_of(context)->file_system, handle, &status);
    out_identity->used_bytes = handle == FILES_DIRECTORY ? volume_used_bytes(descriptor)
                                                         : status.stx_blocks * S_BLKSIZE;
    out_identity->unwritten_bytes =
        handle == FILES_DIRECTORY
            ? 0
            : count_unwritten(&disk_of(context)->file_system, handle, status.stx_size);
    return 0;
}

/* ---- the directory ----------------------------------------------------------------- */

static int rename_file(void *context, const char *from, const char *to)
{
    int directory = disk_of(context)->directory;
    if (disk_of(context)->is_read_only) {
        return -EROFS;
    }
    if (disk_of(context)->has_ballast) {
        return volume_rename_with_ballast(directory, from, to);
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
    return TEMP_FAILURE_RETRY(fsync(disk_of(context)->directory)) == 0 ? 0 : -errno;
}

static int list_names(DIR *stream, const struct files_listing *listing)
{
    while (true) {
        errno = 0;
        // No other thread uses this stream, so readdir() is safe.
        // cppcheck-suppress readdirCalled
        const struct dirent *item = readdir(stream); // NOLINT(concurrency-mt-unsafe)
        if (item == nullptr) {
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
    if (stream == nullptr) {
        int error = errno;
        (void)close(handle);
        return -error;
    }
    int result = list_names(stream, listing);
    (void)closedir(stream);
    return result;
}

static uint64_t free_bytes(void *context)
{
    return volume_free_bytes(disk_of(context)->directory);
}

static bool is_direct(void *context)
{
    return disk_of(context)->is_direct;
}

/* ---- subdirectories ---------------------------------------------------------------- */

/* "" opens the directory itself. A symbolic link is refused, as it could lead out of it. */
static int open_subdirectory(const struct real_disk *disk, const char *name)
{
    int handle = openat(disk->directory, name[0] != '\0' ? name : ".",
                        O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (handle < 0) {
        return -errno;
    }
    TSAN_TAKE_OVER(TSAN_DESCRIPTORS);
    return handle;
}

static int make_directory(void *context, const char *name)
{
    const struct real_disk *disk = disk_of(context);
    if (disk->is_read_only) {
        return -EROFS;
    }
    int handle = mkdirat(disk->directory, name, DIRECTORY_MODE) == 0
                     ? open_subdirectory(disk, name)
                     : -errno;
    if (handle < 0) {
        return handle;
    }
    owner_pass_on(disk->directory, handle);
    return close_file(context, handle);
}

static int remove_directory(void *context, const char *name)
{
    if (disk_of(context)->is_read_only) {
        return -EROFS;
    }
    return unlinkat(disk_of(context)->directory, name, AT_REMOVEDIR) == 0 ? 0 : -errno;
}

/* Gives a subdirectory its own table, so that the same code can work on staged or old files. */
static int open_inside(void *context, const char *name, struct files *out_files)
{
    int handle = open_subdirectory(disk_of(context), name);
    if (handle < 0) {
        return handle;
    }
    struct real_disk *inside = alloc_bytes(sizeof *inside);
    *inside = *disk_of(context);
    inside->directory = handle;
    inside->has_ballast = false;
    *out_files = real_disk_files(inside);
    return 0;
}

static void close_inside(void *context)
{
    (void)close(disk_of(context)->directory);
    free(context);
}

struct files real_disk_files(struct real_disk *disk)
{
    return (struct files){
        .context = disk,
        .open_file = open_file,
        .close_file = close_file,
        .read_at = read_at,
        .write_at = write_at,
        .write_through = write_through,
        .allocate = allocate,
        .shrink = shrink,
        .reserve = volume_reserve,
        .sync_file = sync_file,
        .size_of = size_of,
        .identify = identify,
        .rename_file = rename_file,
        .remove_file = remove_file,
        .sync_directory = sync_directory,
        .list = list,
        .free_bytes = free_bytes,
        .is_direct = is_direct,
        .make_directory = make_directory,
        .remove_directory = remove_directory,
        .open_inside = open_inside,
        .close_inside = close_inside,
    };
}
