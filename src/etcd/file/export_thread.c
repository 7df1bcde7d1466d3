/*
 * export_thread.c - converting a snapshot blocks on the disk, so it cannot run on an event loop. A
 * detached thread does it, and passes parts through three buffers: `filled`, `ready` and `taken`.
 * An eventfd wakes the owner, which never waits.
 */
#include "etcd/file/export_thread.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/limits.h"
#include "etcd/file/writer.h"
#include "kv/records/record.h"
#include "limits/resources.h"
#include "snapshot/file.h"
#include "wal/snapshot_files.h"

#include <limits.h>
#include <openssl/crypto.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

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

static void lock(struct export_thread *feed)
{
    CHECK(pthread_mutex_lock(&feed->lock) == 0);
}

static void unlock(struct export_thread *feed)
{
    CHECK(pthread_mutex_unlock(&feed->lock) == 0);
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
static void leave(struct export_thread *feed)
{
    lock(feed);
    bool is_last = --feed->user_count == 0;
    CHECK(pthread_cond_signal(&feed->was_taken) == 0);
    unlock(feed);
    if (is_last) {
        if (feed->signal >= 0) {
            (void)close(feed->signal);
        }
        buffer_fini(&feed->taken);
        buffer_fini(&feed->filled);
        buffer_fini(&feed->ready);
        (void)pthread_cond_destroy(&feed->was_taken);
        (void)pthread_mutex_destroy(&feed->lock);
        free(feed);
    }
}

static void exchange(struct cs_buffer *left, struct cs_buffer *right)
{
    struct cs_buffer kept = *left;
    *left = *right;
    *right = kept;
}

/* ---- the thread ---- */

static void set_state(struct export_thread *feed, enum export_thread_state state)
{
    lock(feed);
    feed->state = state;
    unlock(feed);
    (void)eventfd_write(feed->signal, 1);
}

/*
 * Hands over the filled part once the previous one is taken. The wait is limited: a client that
 * does not read would keep the memory, and one of the places for backups.
 */
static bool pass_part(struct export_thread *feed)
{
    struct timespec deadline;
    CHECK(clock_gettime(CLOCK_MONOTONIC, &deadline) == 0);
    deadline.tv_sec += LIMIT_BACKUP_UNREAD_MS / MS_PER_S;
    lock(feed);
    while (feed->ready.bytes > 0 && !atomic_load(&feed->is_cancelled) &&
           pthread_cond_timedwait(&feed->was_taken, &feed->lock, &deadline) == 0) {
    }
    bool is_passed = feed->ready.bytes == 0 && !atomic_load(&feed->is_cancelled);
    if (is_passed) {
        exchange(&feed->ready, &feed->filled);
        feed->remaining_bytes = feed->output.bytes - feed->written_bytes;
    }
    unlock(feed);
    (void)eventfd_write(feed->signal, 1);
    return is_passed ||
           error_set(
               &feed->error,
               "the client has read nothing of the snapshot for %d s. Save it again",
               LIMIT_BACKUP_UNREAD_MS / MS_PER_S);
}

static bool
write_bytes(struct etcd_output *output, struct cs_view bytes, struct error *error)
{
    struct export_thread *feed = (struct export_thread *)output;
    // An open file keeps its disk space.
    if (clock_now_ms() - feed->started_ms > LIMIT_BACKUP_MS &&
        access(feed->path, F_OK) != 0) {
        return error_set(error,
                         "the transfer has taken over an hour, and a newer snapshot "
                         "has replaced this one. Save it over a faster connection");
    }
    while (bytes.bytes > 0) {
        size_t count = PART_BYTES - feed->filled.bytes;
        count = count < bytes.bytes ? count : bytes.bytes;
        buffer_append(&feed->filled, bytes.data, count);
        feed->written_bytes += count;
        bytes = view_of(bytes.data + count, bytes.bytes - count);
        if ((feed->filled.bytes == PART_BYTES || feed->written_bytes == output->bytes) &&
            !pass_part(feed)) {
            return false;
        }
    }
    return true;
}

static enum export_thread_state convert(struct export_thread *feed,
                                        struct snapshot_reader *reader)
{
    set_state(feed, EXPORT_THREAD_RUNNING);
    if (!etcd_write(reader, &feed->output, &feed->error)) {
        return EXPORT_THREAD_FAILED;
    }
    buffer_append(&feed->filled, feed->output.hash, sizeof feed->output.hash);
    return pass_part(feed) ? EXPORT_THREAD_DONE : EXPORT_THREAD_FAILED;
}

static void *run(void *context)
{
    struct export_thread *feed = context;
    struct snapshot_file file;
    struct snapshot_reader reader;
    enum export_thread_state state = EXPORT_THREAD_UNREADABLE;
    snapshot_file_init(&file, feed->path);
    if (snapshot_reader_open(&reader, &file.files, feed->slot, KV_RECORD_NEWEST) ==
        WAL_OK) {
        state = convert(feed, &reader);
    } else {
        (void)error_set(&feed->error, "%s", reader.error);
    }
    snapshot_reader_close(&reader);
    limit_return(
        &feed->place); // before the client sees the end, and begins its next backup
    set_state(feed, state);
    leave(feed);
    OPENSSL_thread_stop(); // the process may exit before this thread does
    count_threads(-1);
    return NULL;
}

/* ---- the owner ---- */

struct export_thread *export_thread_new(void)
{
    struct share place;
    if (!limit_take(&(struct limit_claim){.resource = RESOURCE_BACKUPS}, &place)) {
        return NULL;
    }
    struct export_thread *feed = alloc_zeroed(1, sizeof *feed);
    pthread_condattr_t attributes;
    CHECK(pthread_condattr_init(&attributes) == 0);
    CHECK(pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC) == 0);
    CHECK(pthread_cond_init(&feed->was_taken, &attributes) == 0);
    (void)pthread_condattr_destroy(&attributes);
    CHECK(pthread_mutex_init(&feed->lock, NULL) == 0);
    feed->output.write = write_bytes;
    feed->output.is_cancelled = &feed->is_cancelled;
    feed->signal = -1;
    feed->user_count = 1;
    feed->place = place;
    return feed;
}

void export_thread_destroy(struct export_thread **feed_slot)
{
    struct export_thread *feed = *feed_slot;
    *feed_slot = NULL;
    if (feed == NULL) {
        return;
    }
    if (feed->signal < 0) {
        limit_return(&feed->place);
    }
    atomic_store(&feed->is_cancelled, true);
    leave(feed);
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

int export_thread_start(struct export_thread *feed, const char *directory, uint64_t slot)
{
    char name[FILES_NAME_BYTES];
    pthread_t thread;
    snapshot_name(name, SNAPSHOT_FINISHED, slot);
    (void)snprintf(feed->path, sizeof feed->path, "%s/%s", directory, name);
    feed->slot = slot;
    feed->started_ms = clock_now_ms();
    feed->signal = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (feed->signal < 0) {
        return -1;
    }
    feed->user_count = 2;
    count_threads(1);
    if (pthread_create(&thread, NULL, run, feed) == 0) {
        (void)pthread_detach(thread);
    } else {
        count_threads(-1);
        feed->user_count = 1;
        (void)close(feed->signal);
        feed->signal = -1;
    }
    return feed->signal;
}

bool export_thread_take(struct export_thread *feed, struct export_thread_part *out_part)
{
    feed->taken.bytes = 0;
    lock(feed);
    if (feed->ready.bytes > 0) {
        exchange(&feed->taken, &feed->ready);
        *out_part = (struct export_thread_part){.bytes = view_of_buffer(&feed->taken),
                                                .remaining_bytes = feed->remaining_bytes,
                                                .revision = feed->output.revision};
        CHECK(pthread_cond_signal(&feed->was_taken) == 0);
    }
    unlock(feed);
    return feed->taken.bytes > 0;
}

/* Reports the end only after the owner has taken the last part, which is the hash. */
enum export_thread_state export_thread_state(struct export_thread *feed)
{
    lock(feed);
    bool has_hash = feed->state == EXPORT_THREAD_DONE && feed->ready.bytes > 0;
    enum export_thread_state state = has_hash ? EXPORT_THREAD_RUNNING : feed->state;
    unlock(feed);
    return state;
}

const char *export_thread_error(const struct export_thread *feed)
{
    return feed->error.text;
}
