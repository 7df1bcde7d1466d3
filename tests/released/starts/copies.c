/*
 * copies.c - for LD_PRELOAD: makes copies of a data directory cheap, and hides that they are
 * copies. A file's identity is its inode, or the number that the link $ORIGINALS/INODE holds.
 * Segments stay sparse.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): statx, RTLD_NEXT
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

// NOLINTBEGIN(concurrency-mt-unsafe,readability-inconsistent-declaration-parameter-name)
int statx(int directory, const char *path, int flags, unsigned mask, struct statx *out)
{
    char link[PATH_MAX];
    char number[NAME_MAX] = "";
    if (syscall(SYS_statx, directory, path, flags, mask, out) != 0) {
        return -1;
    }
    out->stx_mask &= ~STATX_BTIME;
    out->stx_blocks = out->stx_size / S_BLKSIZE + 1; // hides the holes
    (void)snprintf(link, sizeof link, "%s/%llu", getenv("ORIGINALS"), out->stx_ino);
    if (readlink(link, number, sizeof number - 1) > 0) {
        out->stx_ino = strtoull(number, NULL, 10);
    }
    return 0;
}

int fallocate(int handle, int mode, off_t offset, off_t bytes)
{
    (void)mode; // a node only grows empty files
    return ftruncate(handle, offset + bytes);
}

ssize_t
pwritev2(int handle, const struct iovec *parts, int count, off_t offset, int flags)
{
    const char *data = parts->iov_base;
    off_t end = offset + (off_t)parts->iov_len;
    if (count == 1 && end > offset && data[0] == 0 &&
        memcmp(data, data + 1, parts->iov_len - 1) == 0 &&
        lseek(handle, offset, SEEK_DATA) < 0 && errno == ENXIO) {
        return lseek(handle, 0, SEEK_END) >= end || ftruncate(handle, end) == 0
                   ? end - offset
                   : -1;
    }
    ssize_t (*next)(int, const struct iovec *, int, off_t, int) = NULL;
    *(void **)&next = dlsym(RTLD_NEXT, "pwritev2");
    return next(handle, parts, count, offset, flags);
}
// NOLINTEND(concurrency-mt-unsafe,readability-inconsistent-declaration-parameter-name)
