#include "net/queue.h"

#include "base/check.h"
#include "base/clock.h"

#include <semaphore.h>
#include <time.h>

struct idle_worker { // an idle worker
    LIST_ENTRY(idle_worker) links;
    sem_t woken;
    struct connection *connection;
};

void queue_init(struct queue *queue)
{
    pthread_condattr_t monotonic;
    *queue = (struct queue){.lock = PTHREAD_MUTEX_INITIALIZER};
    TAILQ_INIT(&queue->ready);
    CHECK(pthread_condattr_init(&monotonic) == 0);
    CHECK(pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC) == 0);
    CHECK(pthread_cond_init(&queue->changed, &monotonic) == 0);
    (void)pthread_condattr_destroy(&monotonic);
}

// NULL: no worker of the list is idle.
static struct idle_worker *claim(struct idle_list *list)
{
    struct idle_worker *idle = LIST_FIRST(&list->workers);
    if (idle != NULL) {
        LIST_REMOVE(idle, links);
        list->count--;
    }
    return idle;
}

void queue_put(struct queue *queue, struct connection *connection)
{
    struct idle_worker *idle = NULL;
    CHECK(pthread_mutex_lock(&queue->lock) == 0);
    for (struct idle_list *list = queue->lists; list != NULL && idle == NULL;
         list = list->next) {
        idle = claim(list);
    }
    if (idle == NULL) {
        TAILQ_INSERT_TAIL(&queue->ready, connection, links);
        (void)atomic_fetch_add(&queue->count, 1);
    }
    if (idle == NULL && queue->wants_backlog) {
        CHECK(pthread_cond_signal(&queue->changed) == 0);
    }
    CHECK(pthread_mutex_unlock(&queue->lock) == 0);
    if (idle != NULL) {
        idle->connection = connection;
        CHECK(sem_post(&idle->woken) == 0);
    }
}

struct connection *queue_take(struct queue *queue, struct idle_list *list)
{
    struct idle_worker idle = {0};
    CHECK(sem_init(&idle.woken, 0, 0) == 0);
    CHECK(pthread_mutex_lock(&queue->lock) == 0);
    bool must_wait = list->is_active && TAILQ_EMPTY(&queue->ready);
    if (must_wait) {
        LIST_INSERT_HEAD(&list->workers, &idle, links);
        list->count++;
        list->since_ms = clock_now_ms();
    } else if (list->is_active) {
        idle.connection = TAILQ_FIRST(&queue->ready);
        TAILQ_REMOVE(&queue->ready, idle.connection, links);
        (void)atomic_fetch_sub(&queue->count, 1);
    }
    CHECK(pthread_mutex_unlock(&queue->lock) == 0);
    while (must_wait) {
        must_wait = sem_wait(&idle.woken) != 0; // EINTR
    }
    (void)sem_destroy(&idle.woken);
    return idle.connection;
}

static void dismiss(struct idle_list *list)
{
    struct idle_worker *idle = NULL;
    list->is_active = false;
    while ((idle = claim(list)) != NULL) {
        CHECK(sem_post(&idle->woken) == 0);
    }
}

void queue_close(struct queue *queue)
{
    CHECK(pthread_mutex_lock(&queue->lock) == 0);
    queue->is_closed = true;
    for (struct idle_list *list = queue->lists; list != NULL; list = list->next) {
        dismiss(list);
    }
    queue->lists = NULL;
    CHECK(pthread_cond_signal(&queue->changed) == 0);
    CHECK(pthread_mutex_unlock(&queue->lock) == 0);
}

void queue_activate(struct queue *queue, struct idle_list *list)
{
    CHECK(pthread_mutex_lock(&queue->lock) == 0);
    struct idle_list **link = &queue->lists;
    while (*link != NULL && *link != list) {
        link = &(*link)->next;
    }
    if (!queue->is_closed) {
        *link = list;
        list->is_active = true;
    }
    CHECK(pthread_mutex_unlock(&queue->lock) == 0);
}

bool queue_maybe_dismiss(struct queue *queue,
                         struct idle_list *list,
                         uint32_t size,
                         uint64_t idle_ms)
{
    CHECK(pthread_mutex_lock(&queue->lock) == 0);
    bool is_unused = list->count == size && clock_now_ms() - list->since_ms >= idle_ms;
    if (is_unused) {
        dismiss(list);
    }
    CHECK(pthread_mutex_unlock(&queue->lock) == 0);
    return is_unused;
}

bool queue_watch(struct queue *queue, bool wants_backlog)
{
    struct timespec until;
    int error = 0;
    CHECK(clock_gettime(CLOCK_MONOTONIC, &until) == 0);
    until.tv_sec++;
    CHECK(pthread_mutex_lock(&queue->lock) == 0);
    queue->wants_backlog = wants_backlog;
    while (error == 0 && !queue->is_closed &&
           (!wants_backlog || TAILQ_EMPTY(&queue->ready))) {
        error = pthread_cond_timedwait(&queue->changed, &queue->lock, &until);
    }
    queue->wants_backlog = false;
    bool is_open = !queue->is_closed;
    CHECK(pthread_mutex_unlock(&queue->lock) == 0);
    return is_open;
}
