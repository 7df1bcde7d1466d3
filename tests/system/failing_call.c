/*
 * failing_call.c - for LD_PRELOAD: numbers the calls that change or sync files, over all threads.
 * The call FAIL_AT appends its name to the file FAIL_LOG. It then fails with the errno FAIL_WITH,
 * or kills the process if that is 0. With FAIL_FROM, the count begins at the first path with this
 * text. With NO_EXCHANGE, the file system cannot exchange two names. With STOP_AT_EACH, the process
 * stops before each call, so its files are those that a kill would leave there.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): syscall, renameat2
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { FIRST_BYTES = 64 * 1024 };

// NOLINTBEGIN(concurrency-mt-unsafe,readability-inconsistent-declaration-parameter-name)
static long number_of(const char *variable)
{
    const char *text = getenv(variable);
    return text != NULL ? strtol(text, NULL, 10) : 0;
}

static bool fails(const char *call, const char *path)
{
    static atomic_long count;
    const char *from = getenv("FAIL_FROM");
    if (getenv("STOP_AT_EACH") != NULL) {
        (void)raise(SIGSTOP);
    }
    if ((count == 0 && from != NULL && strstr(path, from) == NULL) ||
        ++count != number_of("FAIL_AT")) {
        return false;
    }
    int log = (int)syscall(SYS_openat, AT_FDCWD, getenv("FAIL_LOG"),
                           O_WRONLY | O_CREAT | O_APPEND, S_IRWXU);
    (void)dprintf(log, "%s %s\n", call, path);
    if (number_of("FAIL_WITH") == 0) {
        (void)kill(getpid(), SIGKILL);
    }
    errno = (int)number_of("FAIL_WITH");
    return true;
}

#define CALL(path, name, ...)                                                            \
    (fails(#name, path) ? -1 : (int)syscall(SYS_##name, __VA_ARGS__))

static int open_in(int directory, const char *path, int flags, va_list rest)
{
    return (flags & O_CREAT) != 0
               ? CALL(path, openat, directory, path, flags, va_arg(rest, int))
               : (int)syscall(SYS_openat, directory, path, flags, 0);
}

int open(const char *path, int flags, ...)
{
    va_list rest;
    va_start(rest, flags);
    int result = open_in(AT_FDCWD, path, flags, rest);
    va_end(rest);
    return result;
}

int openat(int directory, const char *path, int flags, ...)
{
    va_list rest;
    va_start(rest, flags);
    int result = open_in(directory, path, flags, rest);
    va_end(rest);
    return result;
}

int mkdir(const char *path, mode_t mode)
{
    return CALL(path, mkdirat, AT_FDCWD, path, mode);
}

int mkdirat(int directory, const char *path, mode_t mode)
{
    return CALL(path, mkdirat, directory, path, mode);
}

int renameat2(int from_in, const char *from, int to_in, const char *to, unsigned flags)
{
    if (flags != 0 && getenv("NO_EXCHANGE") != NULL) {
        errno = EINVAL;
        return -1;
    }
    return CALL(from, renameat2, from_in, from, to_in, to, flags);
}

int renameat(int from_in, const char *from, int to_in, const char *to)
{
    return renameat2(from_in, from, to_in, to, 0);
}

int rename(const char *from, const char *to)
{
    return renameat2(AT_FDCWD, from, AT_FDCWD, to, 0);
}

int unlinkat(int directory, const char *path, int flags)
{
    return CALL(path, unlinkat, directory, path, flags);
}

int unlink(const char *path)
{
    return unlinkat(AT_FDCWD, path, 0);
}

int fsync(int handle)
{
    return CALL("", fsync, handle);
}

int fdatasync(int handle)
{
    return CALL("", fdatasync, handle);
}

int fallocate(int handle, int mode, off_t offset, off_t bytes)
{
    return CALL("", fallocate, handle, mode, offset, bytes);
}

ssize_t
pwritev2(int handle, const struct iovec *parts, int count, off_t offset, int flags)
{
    if (offset >
        FIRST_BYTES) { // the zeros of a new segment would be hundreds of equal calls
        return syscall(SYS_pwritev2, handle, parts, count, offset, 0, flags);
    }
    return CALL("", pwritev2, handle, parts, count, offset, 0, flags);
}
// NOLINTEND(concurrency-mt-unsafe,readability-inconsistent-declaration-parameter-name)
