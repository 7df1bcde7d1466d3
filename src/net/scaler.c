#include "net/scaler.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/spare.h"
#include "net/group.h"

#include <stdlib.h>
#include <time.h>

enum {
    BACKLOG_MS = 2,       // the running workers may clear a backlog in this time
    RETRY_MS = 10 * 1000, // after a group could not start
    PROBE_STACK_BYTES = 128 * 1024,
};

struct slot {
    struct group *group; // NULL: not running
    uint32_t size;
    struct idle_list idle_list;
};

struct scaler {
    struct http *http;
    pthread_t thread;
    bool has_thread;
    uint64_t retry_at_ms;
    uint32_t count;
    struct slot slots[];
};

static bool start(struct scaler *all, struct slot *slot)
{
    queue_activate(&all->http->queue, &slot->idle_list);
    return group_start(all->http, &slot->idle_list, slot->size, &slot->group);
}

// Probes first, because a group that starts only in part may keep its threads for ever.
static void grow(struct scaler *all, struct slot *slot)
{
    uint32_t count = 0;
    if (spare_threads(slot->size + 1, PROBE_STACK_BYTES, &count) != 0 ||
        !start(all, slot)) {
        all->retry_at_ms = clock_now_ms() + RETRY_MS;
        log_line(LOG_LEVEL_WARN,
                 "event=http_threads_short meaning=\"cannot start more HTTP threads, so "
                 "requests wait longer: raise the limits on threads and open files\"");
    }
}

// Gives way to a backlog, because stopping a group takes some time.
static void shrink(struct scaler *all)
{
    struct queue *queue = &all->http->queue;
    for (uint32_t i = 1; i < all->count && atomic_load(&queue->count) == 0; i++) {
        struct slot *slot = &all->slots[i];
        if (slot->group != NULL &&
            queue_maybe_dismiss(queue, &slot->idle_list, slot->size, SCALER_IDLE_MS)) {
            (void)group_stop(&slot->group); // it has a master, or no worker would be idle
        }
    }
}

// NULL: no group can be added now.
static struct slot *find_vacant(struct scaler *all)
{
    for (uint32_t i = 1; i < all->count; i++) {
        if (all->slots[i].group == NULL) {
            return clock_now_ms() >= all->retry_at_ms ? &all->slots[i] : NULL;
        }
    }
    return NULL;
}

static void *run(void *context)
{
    const struct timespec pause = {.tv_nsec = BACKLOG_MS * 1000000L};
    struct scaler *all = context;
    struct queue *queue = &all->http->queue;
    while (queue_watch(queue, find_vacant(all) != NULL)) {
        struct slot *vacant = find_vacant(all);
        (void)nanosleep(&pause, NULL);
        if (vacant != NULL && queue_has_backlog(queue)) {
            grow(all, vacant);
        } else {
            shrink(all);
        }
    }
    return NULL;
}

bool scaler_start(struct http *http, uint32_t workers_max)
{
    uint32_t count = (workers_max + SCALER_GROUP_WORKERS - 1) / SCALER_GROUP_WORKERS;
    struct scaler *all = alloc_zeroed(1, sizeof *all + count * sizeof all->slots[0]);
    all->http = http;
    all->count = count;
    for (uint32_t i = 0; i < count; i++) {
        all->slots[i].size =
            i + 1 < count ? SCALER_GROUP_WORKERS : workers_max - i * SCALER_GROUP_WORKERS;
    }
    http->scaler = all;
    all->has_thread =
        start(all, &all->slots[0]) && pthread_create(&all->thread, NULL, run, all) == 0;
    return all->has_thread;
}

bool scaler_stop(struct scaler **scaler)
{
    struct scaler *all = *scaler;
    bool is_stopped = true;
    if (all->has_thread) {
        CHECK(pthread_join(all->thread, NULL) == 0);
    }
    for (uint32_t i = 0; i < all->count; i++) {
        if (all->slots[i].group != NULL && !group_stop(&all->slots[i].group)) {
            is_stopped = false;
        }
    }
    if (is_stopped) {
        free(all);
        *scaler = NULL;
    }
    return is_stopped;
}
