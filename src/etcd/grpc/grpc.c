/* grpc.c - starts and stops the threads, and gives each new connection to one of them. */
#include "etcd/grpc/grpc.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/extremes.h"
#include "base/limits/descriptors.h"
#include "base/spare.h"
#include "etcd/grpc/eviction.h"
#include "etcd/grpc/node_quotas.h"
#include "etcd/grpc/thread_state.h"

#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum {
    ARRIVALS_MAX = 64
}; // beyond the limit of connections, until others have made room

/* ---- the threads ---- */

static void wake_all(const struct grpc *grpc)
{
    for (uint32_t i = 0; i < grpc->started_count; i++) {
        CHECK(eventfd_write(grpc->loops[i].waker, 1) == 0);
    }
}

static void *run(void *context)
{
    struct loop *loop = context;
    struct grpc *grpc = loop->all;
    uint32_t stream_count = 0; // its part of the metric
    thread_set_name("grpc");
#ifndef __SANITIZE_ADDRESS__ // it must see every free()
    block_cache_use(&loop->block_cache);
#endif
    while (loop->phase != STOPPING ||
           (!TAILQ_EMPTY(&loop->clients) && loop->thread_state.now_ms < loop->stop_ms)) {
        loop_receive(loop);
        // Only now is a client whose first response has just come no longer a stranger.
        eviction_admit_taken(loop);
        loop_send(loop);
        const bool is_within_limits = eviction_limit_memory(loop);
        if (grpc->quotas.thread_count > 1 &&
            (node_quotas_must_wake(&loop->thread_state) || !is_within_limits)) {
            wake_all(grpc);
        }
        grpc->setup.progress->grpc_streams +=
            loop->thread_state.stream_count - stream_count;
        stream_count = loop->thread_state.stream_count;
    }
    while (!TAILQ_EMPTY(&loop->clients)) {
        loop_close(TAILQ_FIRST(&loop->clients));
    }
    block_cache_empty(&loop->block_cache);
    return nullptr;
}

/* ---- other threads ---- */

static bool init_loop(struct grpc *grpc, struct loop *loop)
{
    *loop = (struct loop){.all = grpc, .waker = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
    STAILQ_INIT(&loop->arrived);
    STAILQ_INIT(&loop->taken);
    TAILQ_INIT(&loop->clients);
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = &loop->is_woken};
    return thread_state_init(&loop->thread_state, &grpc->setup, &grpc->quotas) &&
           loop->waker >= 0 &&
           epoll_ctl(loop->thread_state.poll, EPOLL_CTL_ADD, loop->waker, &event) == 0;
}

struct grpc *grpc_start(const struct grpc_setup *setup)
{
    struct grpc *grpc = alloc_zeroed(1, sizeof *grpc);
    bool is_good = true;
    grpc->setup = *setup;
    CHECK(setup->thread_count <= LIMIT_THREADS &&
          pthread_mutex_init(&grpc->lock, nullptr) == 0);
    while (is_good && grpc->quotas.thread_count < larger(setup->thread_count, 1)) {
        is_good = init_loop(grpc, &grpc->loops[grpc->quotas.thread_count++]);
    }
    while (is_good && grpc->started_count < grpc->quotas.thread_count) {
        struct loop *loop = &grpc->loops[grpc->started_count];
        is_good = pthread_create(&loop->thread, nullptr, run, loop) == 0;
        grpc->started_count += is_good ? 1 : 0;
    }
    if (!is_good) {
        grpc_stop(grpc);
        grpc_destroy(&grpc);
    }
    return grpc;
}

// Picks the thread with the fewest connections; equal ones take turns. Call it with the lock.
static struct loop *choose_loop(struct grpc *grpc)
{
    const uint32_t count = grpc->quotas.thread_count;
    const uint32_t first = grpc->next_index++ % count;
    struct loop *best = &grpc->loops[first];
    for (uint32_t i = 1; i < count; i++) {
        struct loop *loop = &grpc->loops[(first + i) % count];
        best = loop->h2_count < best->h2_count ? loop : best;
    }
    return best;
}

// Runs on the listener's thread: queues a new connection for a gRPC thread, or closes it.
void grpc_take(void *grpc_pointer, struct h2_connection *h2)
{
    struct grpc *grpc = grpc_pointer;
    bool has_room = descriptors_used(DESCRIPTORS_GRPC) <=
                    descriptors_max(DESCRIPTORS_GRPC) + ARRIVALS_MAX;
    if (!has_room) {
        (void)limit_count_refusal(RESOURCE_CONNECTIONS);
    }
    CHECK(pthread_mutex_lock(&grpc->lock) == 0);
    struct loop *loop = choose_loop(grpc);
    loop->h2_count++;
    bool is_taken = has_room && grpc->wanted_phase == SERVING;
    if (is_taken) {
        STAILQ_INSERT_TAIL(&loop->arrived, h2, links);
    }
    CHECK(pthread_mutex_unlock(&grpc->lock) == 0);
    if (is_taken) {
        CHECK(eventfd_write(loop->waker, 1) == 0);
    } else {
        loop_drop(loop, h2);
    }
}

static void ask_phase(struct grpc *grpc, enum loop_phase phase)
{
    CHECK(pthread_mutex_lock(&grpc->lock) == 0);
    grpc->wanted_phase = phase;
    CHECK(pthread_mutex_unlock(&grpc->lock) == 0);
    wake_all(grpc);
}

void grpc_drain(struct grpc *grpc)
{
    ask_phase(grpc, DRAINING);
}

void grpc_stop(struct grpc *grpc)
{
    ask_phase(grpc, STOPPING);
    for (uint32_t i = 0; i < grpc->started_count; i++) {
        CHECK(pthread_join(grpc->loops[i].thread, nullptr) == 0);
    }
}

void grpc_destroy(struct grpc **grpc)
{
    struct grpc *ending = *grpc;
    *grpc = nullptr;
    for (uint32_t i = 0; i < ending->quotas.thread_count; i++) {
        struct loop *loop = &ending->loops[i];
        CHECK(STAILQ_EMPTY(&loop->arrived) && STAILQ_EMPTY(&loop->taken));
        thread_state_fini(&loop->thread_state);
        if (loop->waker >= 0) {
            (void)close(loop->waker);
        }
        buffer_fini(&loop->scratch);
    }
    free(ending);
}
