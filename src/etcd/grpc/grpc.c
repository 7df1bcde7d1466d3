/*
 * grpc.c - starts the threads, and enforces the limits of all connections together.
 *
 * In a shortage, every thread pauses at the end of its turn. The last one to arrive then chooses
 * among all connections and closes them, so the result does not depend on the number of threads.
 */
#include "etcd/grpc/grpc.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/limits/descriptors.h"
#include "base/log.h"
#include "base/spare.h"
#include "etcd/grpc/loop.h"
#include "etcd/grpc/node_quotas.h"
#include "etcd/grpc/response.h"
#include "etcd/grpc/session.h"
#include "etcd/grpc/thread_state.h"

#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum {
    ARRIVALS_MAX = 64,   // beyond the limit of connections, until others have made room
    TURN_CLOSES = 16,    // for lack of memory
    STRANGERS_SHARE = 4, // of the open files
    STRANGERS_MIN = 16,
};

/* ---- limits ---- */

static void log_closing(struct grpc *grpc, const char *address, const char *meaning)
{
    if (limit_may_log(&grpc->logged_ms)) {
        log_line(LOG_LEVEL_WARN, "event=grpc_connection_closed address=%s meaning=\"%s\"",
                 address, meaning);
    }
}

static void close_largest(struct grpc *grpc, victim_weight *weigh, const char *meaning)
{
    struct grpc_client *largest = eviction_find_largest(&grpc->clients, weigh);
    log_closing(grpc, largest->h2->address, meaning);
    (void)limit_count_refusal(RESOURCE_TRANSFERS);
    loop_close(largest);
}

static void dismiss(struct grpc *grpc, struct grpc_client *client, const char *reason)
{
    log_closing(grpc, client->h2->address, reason);
    loop_dismiss(client, reason);
}

// True if unauthenticated connections hold too much memory, so that the largest must close.
static bool has_large_strangers(const struct grpc *grpc)
{
    return grpc->quotas.sums[SUM_STRANGERS] > memory_scale(LIMIT_GRPC_STRANGERS_BYTES);
}

// True if the data needs the memory that connections and their open streams hold.
static bool must_shed(const struct grpc *grpc)
{
    return memory_must_shed(grpc->quotas.sums[SUM_STANDING]);
}

// True if the budget is exceeded, and gRPC is above its share. Otherwise other fronts must shed.
static bool has_excess(const struct grpc *grpc)
{
    return grpc->quotas.sums[SUM_MEMORY] > state_share_bytes() && memory_excess() > 0;
}

// Runs while all threads pause: closes the largest holders until each limit of memory is met.
static void limit_memory(struct grpc *grpc)
{
    while (has_large_strangers(grpc)) {
        close_largest(grpc, eviction_weigh_stranger,
                      "connections without a credential use too much memory");
    }
    for (int i = 0; i < TURN_CLOSES && must_shed(grpc); i++) {
        (void)limit_count_refusal(RESOURCE_CONNECTION_MEMORY);
        dismiss(grpc, eviction_find_largest(&grpc->clients, eviction_weigh_standing),
                "the data needs the memory of connections, and this client holds most");
    }
    // Watches and connections are shed first, which takes a few turns.
    while (has_excess(grpc) && !must_shed(grpc)) {
        struct grpc_session *largest =
            &eviction_find_largest(&grpc->clients, eviction_weigh_transfers)->session;
        if (response_shed_reads(largest, memory_excess() + 1)) {
            node_quotas_publish(largest->thread_state);
        } else {
            close_largest(grpc, eviction_weigh_transfers,
                          "gRPC clients use too much memory, and this one uses the most");
        }
    }
}

// The resource for which a new connection must replace another; RESOURCES: none.
static enum resource find_shortage(const struct grpc *grpc,
                                   const struct h2_connection *h2)
{
    uint64_t strangers_bytes = grpc->quotas.sums[SUM_STRANGERS];
    const struct limit_claim file = {RESOURCE_CONNECTIONS, .held = &h2->share,
                                     .used = grpc->setup.progress->grpc_connections,
                                     .use = DESCRIPTORS_GRPC};
    if (!limit_allows(&file) ||
        strangers_bytes / SESSION_BYTES >=
            STRANGERS_MIN + descriptors_pool() / STRANGERS_SHARE) {
        return RESOURCE_CONNECTIONS;
    }
    size_t bytes = state_session_bytes(h2->tls != nullptr);
    if (memory_room(MEMORY_CONNECTIONS) < strangers_bytes + bytes ||
        !limit_allows(&(struct limit_claim){RESOURCE_CONNECTION_MEMORY, .held = file.held,
                                            .amount = bytes})) {
        return RESOURCE_CONNECTION_MEMORY;
    }
    return RESOURCES;
}

// Closes a stranger's or an idle connection in favor of a new one. False: none may be replaced.
static bool
make_room(struct grpc *grpc, const struct h2_connection *h2, enum resource shortage)
{
    uint64_t now_ms = clock_now_ms();
    struct grpc_client *victim = eviction_find_replaceable(&grpc->clients, now_ms);
    // An address does not displace one that holds far less.
    if (victim != nullptr &&
        (!victim->session.is_trusted ||
         2 * share_weight(&victim->h2->share) >= share_weight(&h2->share))) {
        dismiss(grpc, victim, limit_count_refusal(shortage));
        return true;
    }
    grpc->search_ms = now_ms + SESSION_TICK_MS;
    return false;
}

// Admits or drops new connections. Outside a pause it stops at one that must replace another,
// because the victim may belong to another thread.
static void adopt_taken(struct loop *loop, bool is_paused)
{
    struct grpc *grpc = loop->all;
    while (!STAILQ_EMPTY(&loop->taken)) {
        struct h2_connection *h2 = STAILQ_FIRST(&loop->taken);
        node_quotas_publish(&loop->thread_state);
        enum resource shortage =
            loop->phase == SERVING ? find_shortage(grpc, h2) : RESOURCES;
        // A search visits all connections, and refused clients come again and again.
        bool may_find = grpc->quotas.sums[SUM_STRANGERS] > 0 ||
                        loop->thread_state.now_ms >= grpc->search_ms;
        if (shortage != RESOURCES && may_find && !is_paused) {
            return;
        }
        STAILQ_REMOVE_HEAD(&loop->taken, links);
        if (loop->phase != SERVING) {
            loop_drop(loop, h2);
        } else if (shortage == RESOURCES || (may_find && make_room(grpc, h2, shortage))) {
            loop_adopt(loop, h2);
        } else {
            log_closing(grpc, h2->address, limit_count_refusal(shortage));
            loop_drop(loop, h2);
        }
    }
}

/* ---- the threads ---- */

static void wake_all(const struct grpc *grpc)
{
    for (uint32_t i = 0; i < grpc->started_count; i++) {
        CHECK(eventfd_write(grpc->loops[i].waker, 1) == 0);
    }
}

// Call it with the lock when a thread pauses or ends. The last one may touch all connections, so it
// resolves the shortage, and then resumes the others.
static void stop_running(struct grpc *grpc)
{
    if (--grpc->running_count > 0) {
        return;
    }
    CHECK(pthread_mutex_unlock(&grpc->lock) == 0);
    for (uint32_t i = 0; i < grpc->quotas.thread_count; i++) {
        adopt_taken(&grpc->loops[i], true);
        node_quotas_publish(&grpc->loops[i].thread_state);
    }
    limit_memory(grpc);
    CHECK(pthread_mutex_lock(&grpc->lock) == 0);
    grpc->wants_pause = false;
    grpc->running_count = grpc->paused_count;
    grpc->paused_count = 0;
    grpc->pause_number++;
    CHECK(pthread_cond_broadcast(&grpc->resumed) == 0);
}

// A barrier: asks all threads to pause, and returns when the shortage has been handled.
static void pause_all(struct grpc *grpc)
{
    CHECK(pthread_mutex_lock(&grpc->lock) == 0);
    if (!atomic_exchange(&grpc->wants_pause, true) && grpc->running_count > 1) {
        wake_all(grpc);
    }
    const uint64_t number = grpc->pause_number;
    grpc->paused_count++;
    stop_running(grpc);
    while (grpc->pause_number == number) {
        CHECK(pthread_cond_wait(&grpc->resumed, &grpc->lock) == 0);
    }
    CHECK(pthread_mutex_unlock(&grpc->lock) == 0);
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
        adopt_taken(loop, false);
        loop_send(loop);
        if (grpc->wants_pause || !STAILQ_EMPTY(&loop->taken) ||
            has_large_strangers(grpc) || must_shed(grpc) || has_excess(grpc)) {
            pause_all(grpc);
        }
        if (grpc->quotas.thread_count > 1 && node_quotas_must_wake(&loop->thread_state)) {
            wake_all(grpc);
        }
        grpc->setup.progress->grpc_streams +=
            loop->thread_state.stream_count - stream_count;
        stream_count = loop->thread_state.stream_count;
    }
    while (!TAILQ_EMPTY(&loop->clients)) {
        loop_close(TAILQ_FIRST(&loop->clients));
    }
    CHECK(pthread_mutex_lock(&grpc->lock) == 0);
    stop_running(grpc);
    CHECK(pthread_mutex_unlock(&grpc->lock) == 0);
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
          pthread_mutex_init(&grpc->lock, nullptr) == 0 &&
          pthread_cond_init(&grpc->resumed, nullptr) == 0);
    TAILQ_INIT(&grpc->clients);
    while (is_good && grpc->quotas.thread_count < larger(setup->thread_count, 1)) {
        is_good = init_loop(grpc, &grpc->loops[grpc->quotas.thread_count++]);
    }
    while (is_good && grpc->started_count < grpc->quotas.thread_count) {
        struct loop *loop = &grpc->loops[grpc->started_count];
        is_good = pthread_create(&loop->thread, nullptr, run, loop) == 0;
        grpc->started_count += is_good ? 1 : 0;
    }
    grpc->running_count = grpc->started_count; // no thread pauses before it has a client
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
