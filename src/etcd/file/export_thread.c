/*
 * export_thread.c - converting a snapshot blocks on the disk, so it cannot run on an event loop. A
 * detached thread does it, and passes parts through three buffers: `filled`, `ready` and `taken`.
 * An eventfd wakes the owner, which never waits.
 */
#include "etcd/file/export_thread.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/limits/resources.h"
#include "base/spare.h"
#include "engine/kv/records/record.h"
#include "engine/snapshot/file.h"
#include "engine/wal/snapshot_files.h"
#include "etcd/file/writer.h"

#include <limits.h>
#include <openssl/crypto.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

enum {
    // A transfer ends if the client reads nothing for this long, ...
    LIMIT_BACKUP_UNREAD_MS = 30 * 1000,
    // ... or after this time, once a newer snapshot has replaced its file.
    LIMIT_BACKUP_MS = 3600 * 1000,
};

enum { PART_BYTES = 128 * 1024, MS_PER_S = 1000 };

struct export_thread {
    struct etcd_output output; // must come first
    char path[PATH_MAX];
    uint64_t slot;
    int signal; // the eventfd; -1: the thread has not started
    atomic_bool is_cancelled;
    struct share place;     // the thread returns it, if that has started
    struct cs_buffer taken; // the owner's

    // The thread's, until it has set a final state:
    struct cs_buffer filled;
    uint64_t written_bytes;
    uint64_t started_ms;
    struct error error;

    // Under the lock:
    pthread_mutex_t lock;
    pthread_cond_t was_taken;
    struct cs_buffer ready;
    uint64_t remaining_bytes; // after `ready`
    enum export_thread_state state;
    uint32_t user_count; // the owner and the thread
};

static struct {
    pthread_mutex_t lock;
    pthread_cond_t has_ended;
    uint32_t count;
} threads = {PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, 0};

static void lock(struct export_thread *exporter)
{
    CHECK(pthread_mutex_lock(&exporter->lock) == 0);
}

static void unlock(struct export_thread *exporter)
{
    CHECK(pthread_mutex_unlock(&exporter->lock) == 0);
}

static void count_threads(int change)
{
    CHECK(pthread_mutex_lock(&threads.lock) == 0);
    threads.count += (uint32_t)change;
    CHECK(pthread_cond_broadcast(&threads.has_ended) == 0);
    CHECK(pthread_mutex_unlock(&threads.lock) == 0);
}

/*
 * Drops a reference. The owner cannot wait for the thread, so the last of the two frees the state.
 */
static void leave(struct export_thread *exporter)
{
    lock(exporter);
    bool is_last = --exporter->user_count == 0;
    CHECK(pthread_cond_signal(&exporter->was_taken) == 0);
    unlock(exporter);
    if (is_last) {
        if (exporter->signal >= 0) {
            (void)close(exporter->signal);
        }
        buffer_fini(&exporter->taken);
        buffer_fini(&exporter->filled);
        buffer_fini(&exporter->ready);
        (void)pthread_cond_destroy(&exporter->was_taken);
        (void)pthread_mutex_destroy(&exporter->lock);
        free(exporter);
    }
}

static void exchange(struct cs_buffer *left, struct cs_buffer *right)
{
    struct cs_buffer kept = *left;
    *left = *right;
    *right = kept;
}

/* ---- the thread ---- */

static void set_state(struct export_thread *exporter, enum export_thread_state state)
{
    lock(exporter);
    exporter->state = state;
    unlock(exporter);
    (void)eventfd_write(exporter->signal, 1);
}

/*
 * Hands over the filled part once the previous one is taken. The wait is limited: a client that
 * does not read would keep the memory, and one of the places for backups.
 */
static bool pass_part(struct export_thread *exporter)
{
    struct timespec deadline;
    CHECK(clock_gettime(CLOCK_MONOTONIC, &deadline) == 0);
    deadline.tv_sec += LIMIT_BACKUP_UNREAD_MS / MS_PER_S;
    lock(exporter);
    while (exporter->ready.bytes > 0 && !atomic_load(&exporter->is_cancelled) &&
           pthread_cond_timedwait(&exporter->was_taken, &exporter->lock, &deadline) ==
               0) {
    }
    bool is_passed = exporter->ready.bytes == 0 && !atomic_load(&exporter->is_cancelled);
    if (is_passed) {
        exchange(&exporter->ready, &exporter->filled);
        exporter->remaining_bytes = exporter->output.bytes - exporter->written_bytes;
    }
    unlock(exporter);
    (void)eventfd_write(exporter->signal, 1);
    return is_passed ||
           error_set(
               &exporter->error,
               "the client has read nothing of the snapshot for %d s. Save it again",
               LIMIT_BACKUP_UNREAD_MS / MS_PER_S);
}

static bool
write_bytes(struct etcd_output *output, struct cs_view bytes, struct error *error)
{
    struct export_thread *exporter = (struct export_thread *)output;
    // An open file keeps its disk space.
    if (clock_now_ms() - exporter->started_ms > LIMIT_BACKUP_MS &&
        access(exporter->path, F_OK) != 0) {
        return error_set(error,
                         "the transfer has taken over an hour, and a newer snapshot "
                         "has replaced this one. Save it over a faster connection");
    }
    while (bytes.bytes > 0) {
        size_t count = PART_BYTES - exporter->filled.bytes;
        count = count < bytes.bytes ? count : bytes.bytes;
        buffer_append(&exporter->filled, bytes.data, count);
        exporter->written_bytes += count;
        bytes = view_of(bytes.data + count, bytes.bytes - count);
        if ((exporter->filled.bytes == PART_BYTES ||
             exporter->written_bytes == output->bytes) &&
            !pass_part(exporter)) {
            return false;
        }
    }
    return true;
}

static enum export_thread_state convert(struct export_thread *exporter,
                                        struct snapshot_reader *reader)
{
    set_state(exporter, EXPORT_THREAD_RUNNING);
    if (!etcd_write(reader, &exporter->output, &exporter->error)) {
        return EXPORT_THREAD_FAILED;
    }
    buffer_append(&exporter->filled, exporter->output.hash, sizeof exporter->output.hash);
    return pass_part(exporter) ? EXPORT_THREAD_DONE : EXPORT_THREAD_FAILED;
}

static void *run(void *context)
{
    thread_set_name("export");
    struct export_thread *exporter = context;
    struct snapshot_file file;
    struct snapshot_reader reader;
    enum export_thread_state state = EXPORT_THREAD_UNREADABLE;
    snapshot_file_init(&file, exporter->path);
    if (snapshot_reader_open(&reader, &file.files, exporter->slot, KV_RECORD_NEWEST) ==
        WAL_OK) {
        state = convert(exporter, &reader);
    } else {
        (void)error_set(&exporter->error, "%s", reader.error);
    }
    snapshot_reader_close(&reader);
    limit_return(
        &exporter->place); // before the client sees the end, and begins its next backup
    set_state(exporter, state);
    leave(exporter);
    OPENSSL_thread_stop(); // the process may exit before this thread does
    count_threads(-1);
    return nullptr;
}

/* ---- the owner ---- */

struct export_thread *export_thread_new(void)
{
    struct share place;
    if (!limit_take(&(struct limit_claim){.resource = RESOURCE_BACKUPS}, &place)) {
        return nullptr;
    }
    struct export_thread *exporter = alloc_zeroed(1, sizeof *exporter);
    pthread_condattr_t attributes;
    CHECK(pthread_condattr_init(&attributes) == 0);
    CHECK(pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC) == 0);
    CHECK(pthread_cond_init(&exporter->was_taken, &attributes) == 0);
    (void)pthread_condattr_destroy(&attributes);
    CHECK(pthread_mutex_init(&exporter->lock, nullptr) == 0);
    exporter->output.write = write_bytes;
    exporter->output.is_cancelled = &exporter->is_cancelled;
    exporter->signal = -1;
    exporter->user_count = 1;
    exporter->place = place;
    return exporter;
}

void export_thread_destroy(struct export_thread **exporter_slot)
{
    struct export_thread *exporter = *exporter_slot;
    *exporter_slot = nullptr;
    if (exporter == nullptr) {
        return;
    }
    if (exporter->signal < 0) {
        limit_return(&exporter->place);
    }
    atomic_store(&exporter->is_cancelled, true);
    leave(exporter);
}

/* For the node's shutdown: detached threads cannot be joined. */
void export_thread_await_all(void)
{
    CHECK(pthread_mutex_lock(&threads.lock) == 0);
    while (threads.count > 0) {
        CHECK(pthread_cond_wait(&threads.has_ended, &threads.lock) == 0);
    }
    CHECK(pthread_mutex_unlock(&threads.lock) == 0);
}

int export_thread_start(struct export_thread *exporter,
                        const char *directory,
                        uint64_t slot)
{
    char name[FILES_NAME_BYTES];
    pthread_t thread;
    snapshot_name(name, SNAPSHOT_FINISHED, slot);
    (void)snprintf(exporter->path, sizeof exporter->path, "%s/%s", directory, name);
    exporter->slot = slot;
    exporter->started_ms = clock_now_ms();
    exporter->signal = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (exporter->signal < 0) {
        return -1;
    }
    exporter->user_count = 2;
    count_threads(1);
    if (pthread_create(&thread, nullptr, run, exporter) == 0) {
        (void)pthread_detach(thread);
    } else {
        count_threads(-1);
        exporter->user_count = 1;
        (void)close(exporter->signal);
        exporter->signal = -1;
    }
    return exporter->signal;
}

bool export_thread_take(struct export_thread *exporter,
                        struct export_thread_part *out_part)
{
    exporter->taken.bytes = 0;
    lock(exporter);
    if (exporter->ready.bytes > 0) {
        exchange(&exporter->taken, &exporter->ready);
        *out_part =
            (struct export_thread_part){.bytes = view_of_buffer(&exporter->taken),
                                        .remaining_bytes = exporter->remaining_bytes,
                                        .revision = exporter->output.revision};
        CHECK(pthread_cond_signal(&exporter->was_taken) == 0);
    }
    unlock(exporter);
    return exporter->taken.bytes > 0;
}

/* Reports the end only after the owner has taken the last part, which is the hash. */
enum export_thread_state export_thread_state(struct export_thread *exporter)
{
    lock(exporter);
    bool has_hash = exporter->state == EXPORT_THREAD_DONE && exporter->ready.bytes > 0;
    enum export_thread_state state = has_hash ? EXPORT_THREAD_RUNNING : exporter->state;
    unlock(exporter);
    return state;
}

const char *export_thread_error(const struct export_thread *exporter)
{
    return exporter->error.text;
}
