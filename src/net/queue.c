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

static struct connection *take_first(struct queue *queue)
{
    struct connection *first = TAILQ_FIRST(&queue->ready);
    TAILQ_REMOVE(&queue->ready, first, links);
    (void)atomic_fetch_sub(&queue->count, 1);
    return first;
}

// NULL: no worker is idle.
static struct idle_list *find_idle(const struct queue *queue)
{
    struct idle_list *list = queue->lists;
    while (list != NULL && list->count == 0) {
        list = list->next;
    }
    return list;
}

static bool lacks_workers(const struct queue *queue)
{
    return !TAILQ_EMPTY(&queue->ready) && find_idle(queue) == NULL;
}

// Gives the first connection to an idle worker, whom the caller wakes. NULL: either is missing.
static struct idle_worker *assign(struct queue *queue)
{
    if (TAILQ_EMPTY(&queue->ready)) {
        return NULL;
    }
    struct idle_list *list = find_idle(queue);
    if (list == NULL) {
        CHECK(!queue->wants_backlog || pthread_cond_signal(&queue->changed) == 0);
        return NULL;
    }
    struct idle_worker *idle = claim(list);
    idle->connection = take_first(queue);
    return idle;
}

static void wake(struct idle_worker *idle)
{
    CHECK(idle == NULL || sem_post(&idle->woken) == 0);
}

void queue_put(struct queue *queue, struct connection *connection)
{
    CHECK(pthread_mutex_lock(&queue->lock) == 0);
    TAILQ_INSERT_TAIL(&queue->ready, connection, links);
    (void)atomic_fetch_add(&queue->count, 1);
    struct idle_worker *idle = queue->is_paced ? NULL : assign(queue);
    CHECK(pthread_mutex_unlock(&queue->lock) == 0);
    wake(idle);
}

bool queue_pace(struct queue *queue)
{
    bool is_paced = queue->is_congested != NULL && atomic_load(queue->is_congested);
    if (!is_paced && !queue->is_paced) { // only this thread writes it
        return false;
    }
    struct idle_worker *idle = NULL;
    do {
        CHECK(pthread_mutex_lock(&queue->lock) == 0);
        queue->is_paced = is_paced;
        idle = assign(queue);
        CHECK(pthread_mutex_unlock(&queue->lock) == 0);
        wake(idle);
    } while (idle != NULL && !is_paced);
    return is_paced;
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
        idle.connection = take_first(queue);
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
        wake(idle);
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

bool queue_has_backlog(struct queue *queue)
{
    CHECK(pthread_mutex_lock(&queue->lock) == 0);
    bool has_backlog = lacks_workers(queue);
    CHECK(pthread_mutex_unlock(&queue->lock) == 0);
    return has_backlog;
}

bool queue_watch(struct queue *queue, bool wants_backlog)
{
    struct timespec until;
    int error = 0;
    CHECK(clock_gettime(CLOCK_MONOTONIC, &until) == 0);
    until.tv_sec++;
    CHECK(pthread_mutex_lock(&queue->lock) == 0);
    queue->wants_backlog = wants_backlog;
    while (error == 0 && !queue->is_closed && !(wants_backlog && lacks_workers(queue))) {
        error = pthread_cond_timedwait(&queue->changed, &queue->lock, &until);
    }
    queue->wants_backlog = false;
    bool is_open = !queue->is_closed;
    CHECK(pthread_mutex_unlock(&queue->lock) == 0);
    return is_open;
}
