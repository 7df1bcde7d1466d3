/*
 * taken.h - stands for the workers of a listener: it collects the connections whose head is whole.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_TAKEN_H
#define CONSENS_TESTS_UNIT_SUPPORT_TAKEN_H

#include "net/http/listener.h"

#include <pthread.h>

static struct {
    pthread_mutex_t lock;
    struct connection_list list;
    atomic_uint count;
} taken = {PTHREAD_MUTEX_INITIALIZER, TAILQ_HEAD_INITIALIZER(taken.list), 0};

static inline void taken_put(void *context, struct connection *connection)
{
    (void)context;
    (void)pthread_mutex_lock(&taken.lock);
    TAILQ_INSERT_TAIL(&taken.list, connection, links);
    taken.count++;
    (void)pthread_mutex_unlock(&taken.lock);
}

static const struct listener_workers TAKERS = {.take = taken_put};

/* There must be one. */
static inline struct connection *taken_pop(void)
{
    (void)pthread_mutex_lock(&taken.lock);
    struct connection *first = TAILQ_FIRST(&taken.list);
    TAILQ_REMOVE(&taken.list, first, links);
    taken.count--;
    (void)pthread_mutex_unlock(&taken.lock);
    return first;
}

static inline void taken_stop(struct listener **listener)
{
    listener_stop(*listener);
    while (taken.count > 0) {
        listener_drop(*listener, taken_pop());
    }
    listener_destroy(listener);
}

#endif
