/*
 * pool.h - threads that compute jobs for an event loop, oldest first. They start on demand.
 *
 * Thread: one owner. It must not touch a job's data from pool_give() until it has the job back.
 */
#ifndef CONSENS_BASE_POOL_H
#define CONSENS_BASE_POOL_H

#include <stdint.h>

#include <bsd/sys/queue.h>

struct pool_job {
    void *data; // the rest is the pool's
    TAILQ_ENTRY(pool_job) links;
    struct pool_queue *queue; // NULL: it runs
};

/* `name` is that of its threads, of which it has up to LIMIT_THREADS. NULL: no file is left. */
struct pool *pool_new(const char *name, uint32_t threads_max, void (*run)(void *data));
/* Waits for the running jobs, and forgets all. Accepts NULL. */
void pool_destroy(struct pool **pool);
/* It is readable while pool_take() has a job. */
int pool_descriptor(const struct pool *pool);

/* False: no thread could start, and the job stays with the caller. */
bool pool_give(struct pool *pool, struct pool_job *job);
/* The data of a job that is done, or NULL. */
void *pool_take(struct pool *pool);
/* Takes a job back, done or not. If it runs, this waits for its end. */
void pool_recall(struct pool *pool, struct pool_job *job);

#endif
