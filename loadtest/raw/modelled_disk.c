/*
 * modelled-disk.so: with LD_PRELOAD, gives a node a disk of its own, with a fixed speed.
 *
 *   DISK_MB_PER_S  writes share this speed, first come, first served [no limit]
 *   DISK_SYNC_US   a sync ends this long after the writes before it [0]
 *   DISK_SPREAD_US ... plus or minus a random time up to this [0]
 *   DISK_WHILE     a file: the disk is slow only while it exists [always]
 *
 * The real call runs within the modelled time, so keep the data in memory. The model covers the
 * calls that consens makes. It does not reach those of Go, for which there is slow_sync.c.
 *
 * Thread: any.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): syscall, pwritev2
#include "program.h"
#include "stats.h"

#include <stdatomic.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>

#define EXPORTED __attribute__((visibility("default")))

enum { NS_PER_US = 1000, NS_PER_SECOND = 1000000000 };

static uint64_t bytes_per_us; // equals MB/s
static uint64_t sync_ns;
static uint64_t spread_ns;
static const char *switch_path;
static _Atomic uint64_t busy_until_ns;

static const char *find_variable(const char *name)
{
    return getenv(name); // NOLINT(concurrency-mt-unsafe): there are no threads yet
}

static uint64_t read_number(const char *name)
{
    const char *text = find_variable(name);
    int number = 0;
    if (text != nullptr &&
        !program_set_flag(&(struct program_flag){.number = &number}, text)) {
        program_fail(name, "expected a whole number, 0 or more");
    }
    return (uint64_t)number;
}

__attribute__((constructor)) static void read_settings(void)
{
    bytes_per_us = read_number("DISK_MB_PER_S");
    sync_ns = read_number("DISK_SYNC_US") * NS_PER_US;
    spread_ns = read_number("DISK_SPREAD_US") * NS_PER_US;
    if (spread_ns > sync_ns) {
        program_fail("DISK_SPREAD_US", "expected at most DISK_SYNC_US");
    }
    switch_path = find_variable("DISK_WHILE");
}

/* The clock's nanoseconds are the source of chance, and the golden ratio scatters them. */
static uint64_t draw_sync_ns(void)
{
    const uint64_t chance = stats_now_ns() * 0x9e3779b97f4a7c15 >> 32;
    return sync_ns - spread_ns + chance % (2 * spread_ns + 1);
}

/* Queues the bytes behind all earlier ones. Returns when the call may end, or 0 for at once. */
static uint64_t enqueue(uint64_t bytes, uint64_t latency_ns)
{
    if (switch_path != nullptr && access(switch_path, F_OK) != 0) {
        return 0;
    }
    const uint64_t now_ns = stats_now_ns();
    const uint64_t transfer_ns = bytes_per_us == 0 ? 0 : bytes * NS_PER_US / bytes_per_us;
    uint64_t before_ns = atomic_load(&busy_until_ns);
    uint64_t after_ns = 0;
    do {
        after_ns = (before_ns > now_ns ? before_ns : now_ns) + transfer_ns;
    } while (!atomic_compare_exchange_weak(&busy_until_ns, &before_ns, after_ns));
    return after_ns + latency_ns;
}

/* Keeps errno. */
static void sleep_until(uint64_t end_ns)
{
    const struct timespec end = {.tv_sec = (time_t)(end_ns / NS_PER_SECOND),
                                 .tv_nsec = (long)(end_ns % NS_PER_SECOND)};
    while (stats_now_ns() < end_ns) {
        (void)clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, nullptr);
    }
}

static int sync_slowly(long call, int file)
{
    const uint64_t end_ns = enqueue(0, draw_sync_ns());
    const long result = syscall(call, file);
    sleep_until(end_ns);
    return (int)result;
}

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): libc's names are reserved
EXPORTED int fsync(int file)
{
    return sync_slowly(SYS_fsync, file);
}

EXPORTED int fdatasync(int file)
{
    return sync_slowly(SYS_fdatasync, file);
}

EXPORTED ssize_t
pwritev2(int file, const struct iovec *parts, int count, off_t offset, int flags)
{
    uint64_t bytes = 0;
    for (int i = 0; i < count; i++) {
        bytes += parts[i].iov_len;
    }
    const uint64_t end_ns = enqueue(bytes, (flags & RWF_DSYNC) != 0 ? draw_sync_ns() : 0);
    const long written = syscall(SYS_pwritev2, file, parts, count, (long)offset,
                                 (long)((uint64_t)offset >> 32), flags);
    sleep_until(end_ns);
    return written;
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
