#include "net/waits.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/tsan.h"

#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum { EVENTS_MAX = 64, TICK_MS = 250 };

enum state { WAITING, OVER };

struct waits {
    struct http *http;
    int poll;
    int ender; // eventfd
    pthread_t thread;
    pthread_mutex_t lock;
    struct connection_list waiting; // under the lock
    struct connection_list over;    // kept until no epoll event can refer to them
};

// If this fails, the tick still ends the wait.
static void poll_for(const struct waits *all,
                     int operation,
                     int descriptor,
                     uint32_t events,
                     struct connection *connection)
{
    struct epoll_event event = {.events = events | EPOLLET, .data.ptr = connection};
    (void)epoll_ctl(all->poll, operation, descriptor, &event);
}

static void check(struct waits *all, struct connection *connection, bool has_client_gone)
{
    struct http_wait *wait = connection->wait;
    if (connection->state == WAITING && wait->is_over(wait, has_client_gone)) {
        poll_for(all, EPOLL_CTL_DEL, connection->descriptor, 0, NULL);
        poll_for(all, EPOLL_CTL_DEL, wait->descriptor, 0, NULL);
        TSAN_HAND_OVER(TSAN_DESCRIPTORS);
        connection->state = OVER;
        TAILQ_REMOVE(&all->waiting, connection, links);
        TAILQ_INSERT_TAIL(&all->over, connection, links);
    }
}

// If the client has ended TLS, reading causes another event, now with EPOLLRDHUP.
static void take_event(struct waits *all, struct connection *connection, uint32_t events)
{
    bool has_client_gone = (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0;
    if (!has_client_gone) {
        connection_notice_end(connection);
    }
    check(all, connection, has_client_gone);
}

static void expire_pools(struct http *http)
{
    uint64_t patience_ms = atomic_load(&http->is_stopping) ? 0 : LIMIT_HTTP_QUEUE_MS;
    pool_expire(&http->regular, patience_ms);
    pool_expire(&http->long_polls, patience_ms);
}

static void tick(struct waits *all)
{
    struct connection *connection = NULL;
    struct connection *next = NULL;
    struct refusal ignored;
    TAILQ_FOREACH_SAFE(connection, &all->waiting, links, next)
    {
        check(all, connection, !tls_check_client(connection->tls, &ignored));
    }
    expire_pools(all->http);
}

static void requeue(struct connection_list *list, struct queue *queue)
{
    struct connection *connection = NULL;
    while ((connection = TAILQ_FIRST(list)) != NULL) {
        TAILQ_REMOVE(list, connection, links);
        queue_put(queue, connection);
    }
}

static void *run(void *context)
{
    struct waits *all = context;
    struct epoll_event events[EVENTS_MAX];
    uint64_t ticked_ms = 0;
    bool is_ending = false;
    while (!is_ending) {
        int count = epoll_wait(all->poll, events, EVENTS_MAX, TICK_MS);
        CHECK(pthread_mutex_lock(&all->lock) == 0);
        for (int i = 0; i < count; i++) {
            if (events[i].data.ptr == NULL) {
                is_ending = true;
            } else {
                take_event(all, events[i].data.ptr, events[i].events);
            }
        }
        uint64_t now_ms = clock_now_ms();
        if (now_ms >= ticked_ms + TICK_MS) {
            ticked_ms = now_ms;
            tick(all);
        }
        CHECK(pthread_mutex_unlock(&all->lock) == 0);
        requeue(&all->over, &all->http->queue);
    }
    return NULL;
}

static void destroy(struct waits *all)
{
    (void)close(all->poll);
    (void)close(all->ender);
    free(all);
}

struct waits *waits_start(struct http *http)
{
    struct waits *all = alloc_bytes(sizeof *all);
    *all = (struct waits){.http = http,
                          .poll = epoll_create1(EPOLL_CLOEXEC),
                          .ender = eventfd(0, EFD_CLOEXEC),
                          .lock = PTHREAD_MUTEX_INITIALIZER};
    TAILQ_INIT(&all->waiting);
    TAILQ_INIT(&all->over);
    struct epoll_event ended = {.events = EPOLLIN}; // data.ptr is NULL
    if (epoll_ctl(all->poll, EPOLL_CTL_ADD, all->ender, &ended) != 0 ||
        pthread_create(&all->thread, NULL, run, all) != 0) {
        destroy(all);
        return NULL;
    }
    return all;
}

void waits_stop(struct waits **waits)
{
    struct waits *all = *waits;
    *waits = NULL;
    if (all == NULL) {
        return;
    }
    CHECK(eventfd_write(all->ender, 1) == 0);
    CHECK(pthread_join(all->thread, NULL) == 0);
    requeue(&all->waiting, &all->http->queue);
    expire_pools(all->http);
    destroy(all);
}

void waits_add(struct waits *waits, struct connection *connection)
{
    struct http_wait *wait = connection->wait;
    // This also prepares the descriptor, which reports only what arrives after such a call.
    if (wait->is_over(wait, false)) {
        queue_put(&waits->http->queue, connection);
        return;
    }
    CHECK(pthread_mutex_lock(&waits->lock) == 0);
    connection->state = WAITING;
    TAILQ_INSERT_TAIL(&waits->waiting, connection, links);
    poll_for(waits, EPOLL_CTL_ADD, connection->descriptor,
             connection->tls != NULL ? EPOLLRDHUP | EPOLLIN : EPOLLRDHUP, connection);
    poll_for(waits, EPOLL_CTL_ADD, wait->descriptor, EPOLLIN, connection);
    CHECK(pthread_mutex_unlock(&waits->lock) == 0);
}
