#include "front/rest/disk_usage.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/spare.h"
#include "protocol/wire/exposition.h"

#include <dirent.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define LOG_PREFIX "log-" // of the log's files (engine/wal/segment.c)

enum {
    PATIENCE_MS = 1000,
    RUNNING_MAX = 8, // several scrapers may ask at once
};

struct disk_usage {
    atomic_uint holders; // the thread and the exchange
    atomic_bool is_done;
    int done; // eventfd
    int poll;
    uint64_t deadline_ms;
    struct cs_buffer metrics;
    char directory[];
};

static atomic_uint running_count;

static void write_log(struct cs_buffer *out, DIR *directory)
{
    uint64_t bytes = 0;
    const struct dirent *item = nullptr;
    // No other thread uses this stream, so readdir() is safe.
    // cppcheck-suppress readdirCalled
    while ((item = readdir(directory)) != nullptr) { // NOLINT(concurrency-mt-unsafe)
        struct stat file = {};
        bool is_log = strncmp(item->d_name, LOG_PREFIX, sizeof(LOG_PREFIX) - 1) == 0;
        if (is_log && fstatat(dirfd(directory), item->d_name, &file, 0) == 0) {
            bytes += (uint64_t)file.st_size;
        }
    }
    metric_write_gauge(out, "consens_log_bytes", "Size of the log's files.", bytes);
}

static void write_disk(struct cs_buffer *out, const char *directory)
{
    struct statvfs disk = {};
    if (statvfs(directory, &disk) == 0) {
        metric_write_gauge(out, "consens_disk_free_bytes",
                           "Free space on the disk of the data directory.",
                           (uint64_t)disk.f_bavail * disk.f_frsize);
    }
    DIR *stream = opendir(directory);
    if (stream != nullptr) {
        write_log(out, stream);
        (void)closedir(stream);
    }
}

static void let_go(struct disk_usage *usage)
{
    if (atomic_fetch_sub(&usage->holders, 1) == 1) {
        (void)close(usage->done);
        buffer_fini(&usage->metrics);
        free(usage);
    }
}

static void *run(void *context)
{
    struct disk_usage *usage = context;
    thread_set_name("disk-usage");
    write_disk(&usage->metrics, usage->directory);
    (void)atomic_fetch_sub(&running_count, 1);
    atomic_store(&usage->is_done, true);
    (void)eventfd_write(usage->done, 1);
    let_go(usage);
    return nullptr;
}

struct disk_usage *disk_usage_start(const char *directory, int poll, void *event_data)
{
    if (atomic_fetch_add(&running_count, 1) >= RUNNING_MAX || poll < 0) {
        (void)atomic_fetch_sub(&running_count, 1);
        return nullptr;
    }
    size_t bytes = strlen(directory) + 1;
    struct disk_usage *usage = alloc_zeroed(1, sizeof *usage + bytes);
    memcpy(usage->directory, directory, bytes);
    atomic_init(&usage->holders, 2);
    usage->done = eventfd(0, EFD_CLOEXEC);
    usage->poll = poll;
    usage->deadline_ms = clock_now_ms() + PATIENCE_MS;
    struct epoll_event event = {.events = EPOLLIN | EPOLLONESHOT, .data.ptr = event_data};
    pthread_t thread = {};
    if (epoll_ctl(poll, EPOLL_CTL_ADD, usage->done, &event) != 0 ||
        pthread_create(&thread, nullptr, run, usage) != 0) {
        (void)atomic_fetch_sub(&running_count, 1);
        (void)close(usage->done);
        free(usage);
        return nullptr;
    }
    (void)pthread_detach(thread);
    return usage;
}

bool disk_usage_take(const struct disk_usage *usage, struct cs_buffer *out)
{
    if (!atomic_load(&usage->is_done)) {
        return clock_now_ms() >= usage->deadline_ms;
    }
    buffer_append(out, usage->metrics.data, usage->metrics.bytes);
    return true;
}

void disk_usage_release(struct disk_usage **usage)
{
    if (*usage != nullptr) {
        (void)epoll_ctl((*usage)->poll, EPOLL_CTL_DEL, (*usage)->done, nullptr);
        let_go(*usage);
        *usage = nullptr;
    }
}
