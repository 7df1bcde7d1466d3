/*
 * Moves slow computations, such as bcrypt and TLS handshakes, off an event loop. The loop polls an
 * eventfd, which is readable exactly while a finished job waits.
 */
#include "base/pool.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/limits.h"
#include "base/spare.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

TAILQ_HEAD(pool_queue, pool_job);

struct pool {
    const char *name;
    void (*run)(void *data);
    int descriptor;
    pthread_t threads[LIMIT_THREADS];
    uint32_t thread_count;
    uint32_t threads_max;
    uint32_t job_count;
    pthread_cond_t has_given;
    pthread_cond_t has_done;
    pthread_mutex_t lock;
    // Under the lock:
    struct pool_queue given;
    struct pool_queue done;
    bool is_ending;
};

/* Runs the oldest job or waits for one. The caller holds the lock, which is released meanwhile. */
static void run_or_wait(struct pool *pool)
{
    struct pool_job *job = TAILQ_FIRST(&pool->given);
    if (job == nullptr) {
        CHECK(pthread_cond_wait(&pool->has_given, &pool->lock) == 0);
        return;
    }
    TAILQ_REMOVE(&pool->given, job, links);
    job->queue = nullptr;
    CHECK(pthread_mutex_unlock(&pool->lock) == 0);
    pool->run(job->data);
    CHECK(pthread_mutex_lock(&pool->lock) == 0);
    CHECK(!TAILQ_EMPTY(&pool->done) || eventfd_write(pool->descriptor, 1) == 0);
    job->queue = &pool->done;
    TAILQ_INSERT_TAIL(job->queue, job, links);
    CHECK(pthread_cond_signal(&pool->has_done) == 0);
}

static void *work(void *context)
{
    struct pool *pool = context;
    thread_set_name(pool->name);
    CHECK(pthread_mutex_lock(&pool->lock) == 0);
    while (!pool->is_ending) {
        run_or_wait(pool);
    }
    CHECK(pthread_mutex_unlock(&pool->lock) == 0);
    return nullptr;
}

struct pool *pool_new(const char *name, uint32_t threads_max, void (*run)(void *data))
{
    CHECK(threads_max <= LIMIT_THREADS);
    int descriptor = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (descriptor < 0) {
        return nullptr;
    }
    struct pool *pool = alloc_bytes(sizeof *pool);
    *pool = (struct pool){.name = name,
                          .run = run,
                          .descriptor = descriptor,
                          .threads_max = threads_max,
                          .has_given = PTHREAD_COND_INITIALIZER,
                          .has_done = PTHREAD_COND_INITIALIZER,
                          .lock = PTHREAD_MUTEX_INITIALIZER};
    TAILQ_INIT(&pool->given);
    TAILQ_INIT(&pool->done);
    return pool;
}

void pool_destroy(struct pool **pool)
{
    struct pool *ending = *pool;
    *pool = nullptr;
    if (ending == nullptr) {
        return;
    }
    CHECK(pthread_mutex_lock(&ending->lock) == 0);
    ending->is_ending = true;
    CHECK(pthread_mutex_unlock(&ending->lock) == 0);
    CHECK(pthread_cond_broadcast(&ending->has_given) == 0);
    for (uint32_t i = 0; i < ending->thread_count; i++) {
        CHECK(pthread_join(ending->threads[i], nullptr) == 0);
    }
    (void)close(ending->descriptor);
    free(ending);
}

int pool_descriptor(const struct pool *pool)
{
    return pool->descriptor;
}

/* Threads start only when all are busy, so an unused pool has none. False: none could start. */
bool pool_give(struct pool *pool, struct pool_job *job)
{
    if (pool->thread_count <= pool->job_count && pool->thread_count < pool->threads_max &&
        pthread_create(&pool->threads[pool->thread_count], nullptr, work, pool) == 0) {
        pool->thread_count++;
    }
    if (pool->thread_count == 0) {
        return false;
    }
    pool->job_count++;
    CHECK(pthread_mutex_lock(&pool->lock) == 0);
    job->queue = &pool->given;
    TAILQ_INSERT_TAIL(job->queue, job, links);
    CHECK(pthread_mutex_unlock(&pool->lock) == 0);
    CHECK(pthread_cond_signal(&pool->has_given) == 0);
    return true;
}

/* The event loop collects each finished job here, and gets its data. NULL: none is finished. */
void *pool_take(struct pool *pool)
{
    CHECK(pthread_mutex_lock(&pool->lock) == 0);
    struct pool_job *job = TAILQ_FIRST(&pool->done);
    CHECK(pthread_mutex_unlock(&pool->lock) == 0);
    if (job == nullptr) {
        return nullptr;
    }
    pool_recall(pool, job);
    return job->data;
}

/* Takes a job back, done or not, so that its owner may free it. Waits if the job is running. */
void pool_recall(struct pool *pool, struct pool_job *job)
{
    eventfd_t ignored = 0;
    pool->job_count--;
    CHECK(pthread_mutex_lock(&pool->lock) == 0);
    while (job->queue == nullptr) {
        CHECK(pthread_cond_wait(&pool->has_done, &pool->lock) == 0);
    }
    TAILQ_REMOVE(job->queue, job, links);
    if (TAILQ_EMPTY(&pool->done)) {
        (void)eventfd_read(pool->descriptor, &ignored);
    }
    CHECK(pthread_mutex_unlock(&pool->lock) == 0);
}
