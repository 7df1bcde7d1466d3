#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): fallocate

#include "base/fs/volume.h"

#include "base/check.h"
#include "base/extremes.h"
#include "base/fs/owner.h"
#include "base/fs/real_disk.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

enum {
    MARGIN_BYTES = 1024 * 1024, // exceeds the metadata among a file's blocks
    BALLAST_BYTES = 8 * 1024 * 1024,
    BALLAST_STEP_BYTES = 128 * 1024, // a rename needs about 600 KiB
};

// The long name keeps the directory out of its inode, so that a new entry needs no new block. Only
// XFS with parent pointers then still needs the ballast's space.
static const char BALLAST_NAME[] =
    ".ballast-for-renames-on-a-full-XFS-volume------------------------------------------"
    "-----------------------------------------------------------------------------------"
    "-----------------------------------------------------------------------------------";

/*
 * Reserved blocks never count. The user id does not show who may use them: root of a user namespace
 * may not, and Btrfs keeps them for metadata.
 */
uint64_t volume_free_bytes(int handle)
{
    struct statvfs status;
    if (fstatvfs(handle, &status) != 0 || status.f_blocks == 0) {
        return UINT64_MAX; // ramfs has no sizes
    }
    return status.f_bavail * status.f_frsize;
}

uint64_t volume_used_bytes(int handle)
{
    struct statvfs status;
    return fstatvfs(handle, &status) == 0
               ? minus(status.f_blocks, status.f_bfree) * status.f_frsize
               : 0;
}

static uint64_t find_owned_bytes(int handle)
{
    struct stat status;
    uint64_t bytes =
        fstat(handle, &status) == 0 ? (uint64_t)status.st_blocks * S_BLKSIZE : 0;
    return bytes / FILES_ALIGN_BYTES * FILES_ALIGN_BYTES;
}

static int reserve_range(int handle, uint64_t offset, uint64_t bytes)
{
    long result = TEMP_FAILURE_RETRY(
        fallocate(handle, FALLOC_FL_KEEP_SIZE, (off_t)offset, (off_t)bytes));
    return result == 0 ? 0 : -errno;
}

/* Asks only for the missing part: XFS needs free space for a range that the file already has. */
int volume_reserve(void *context, int handle, uint64_t bytes)
{
    (void)context;
    uint64_t offset = minus(find_owned_bytes(handle), MARGIN_BYTES);
    return offset < bytes ? reserve_range(handle, offset, bytes - offset) : 0;
}

/* Reserves as much as possible of the range from `offset` to `end`, and returns where that ends. */
static uint64_t reserve_most(int handle, uint64_t offset, uint64_t end)
{
    for (uint64_t step = minus(end, offset); step >= FILES_ALIGN_BYTES;) {
        bool has_fitted = reserve_range(handle, offset, step) == 0;
        offset += has_fitted ? step : 0;
        step =
            smaller(has_fitted ? step : step / 2 / FILES_ALIGN_BYTES * FILES_ALIGN_BYTES,
                    end - offset);
    }
    return offset;
}

/* ---- the ballast ---- */

bool volume_needs_ballast(int directory)
{
    struct statfs status;
    return fstatfs(directory, &status) == 0 && (uint32_t)status.f_type == XFS_SUPER_MAGIC;
}

/* The ballast's size is the space that it has. */
int volume_rename_with_ballast(int directory, const char *from, const char *to)
{
    // One thread's refill would undo another's cut.
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    CHECK(pthread_mutex_lock(&lock) == 0);
    int result = renameat(directory, from, directory, to) == 0 ? 0 : -errno;
    int handle = openat(directory, BALLAST_NAME, O_RDWR | O_CREAT | O_CLOEXEC, FILE_MODE);
    if (handle >= 0) {
        off_t size = lseek(handle, 0, SEEK_END);
        uint64_t bytes = size < 0 ? 0 : (uint64_t)size;
        while (result == -ENOSPC && bytes > 0) {
            bytes = minus(bytes, BALLAST_STEP_BYTES);
            (void)!ftruncate(handle, (off_t)bytes);
            result = renameat(directory, from, directory, to) == 0 ? 0 : -errno;
        }
        if (bytes < BALLAST_BYTES) {
            (void)!ftruncate(handle, (off_t)reserve_most(handle, bytes, BALLAST_BYTES));
            owner_pass_on(directory, handle);
        }
        (void)close(handle);
    }
    CHECK(pthread_mutex_unlock(&lock) == 0);
    return result;
}
