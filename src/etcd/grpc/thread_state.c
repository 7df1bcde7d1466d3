/*
 * thread_state.c - schedules the streams of one gRPC thread. Short calls share one link to the
 * engine. Lasting calls share a slice of each turn, so that watch events do not delay a renewal.
 */
#include "etcd/grpc/thread_state.h"

#include "base/clock.h"
#include "base/extremes.h"
#include "base/limits/memo.h"
#include "etcd/grpc/node_quotas.h"
#include "etcd/grpc/stream.h"

#include <sys/epoll.h>
#include <unistd.h>

enum { // of the shared link, in one turn
    RESPONSES_MAX = 4096,
    RESPONSE_BYTES_MAX = 1024 * 1024,
    // Parts are counted only when their streams advance. Until then the engine sees free
    // memory, and replaces each page that is read.
    PARTS_MAX = 4,
    TIMED_RESPONSES = 4, // between looks at the clock
};

enum { AMPLE_BYTES = 128 * 1024 * 1024 }; // of unsent events
enum { SLICE_MS = 3 }; // of a turn, for the shared link and for the lasting calls

bool thread_state_init(struct thread_state *thread,
                       const struct grpc_setup *setup,
                       struct node_quotas *quotas)
{
    *thread = (struct thread_state){.etcd = setup->etcd,
                                    .quotas = quotas,
                                    .poll = epoll_create1(EPOLL_CLOEXEC),
                                    .asking_max = setup->asking_max};
    // These events are edge-triggered, so each sets a flag that stays until its source is drained.
    thread->link = etcd_link_open(setup->etcd, thread->poll, &thread->may_have_responses);
    http_sessions_open(&thread->sessions, setup->fronts, thread->poll);
    mux_socket_init(&thread->mux, thread->poll, &thread->mux.may_have_input);
    TAILQ_INIT(&thread->ready);
    TAILQ_INIT(&thread->lasting);
    TAILQ_INIT(&thread->due);
    TAILQ_INIT(&thread->waiting);
    TAILQ_INIT(&thread->dirty);
    return thread->poll >= 0 && thread->link != nullptr;
}

void thread_state_fini(struct thread_state *thread)
{
    etcd_link_close(&thread->link);
    http_sessions_close(&thread->sessions);
    mux_socket_fini(&thread->mux);
    if (thread->poll >= 0) {
        (void)close(thread->poll);
    }
}

// Takes responses from the shared link, bounded in number, bytes and time, so that they are sent
// before more pile up. True if there was one.
static bool read_link(struct thread_state *thread)
{
    size_t memory_bytes_max = thread->memory_bytes + RESPONSE_BYTES_MAX;
    const uint64_t end_ms = clock_now_ms() + SLICE_MS;
    const uint32_t sharing_count = memory_is_ample() ? 1 : thread->quotas->thread_count;
    uint32_t count = 0;
    thread->part_count = 0;
    thread->may_have_responses = true;
    while (thread->may_have_responses && count < RESPONSES_MAX &&
           thread->memory_bytes < memory_bytes_max &&
           thread->part_count * sharing_count < PARTS_MAX &&
           (count % TIMED_RESPONSES != TIMED_RESPONSES - 1 || clock_now_ms() < end_ms)) {
        thread->may_have_responses = etcd_link_receive(thread->link);
        count += thread->may_have_responses ? 1 : 0;
    }
    return count > 0;
}

static void move_streams(struct stream_queue *from, struct stream_queue *to)
{
    while (!TAILQ_EMPTY(from)) {
        state_queue(TAILQ_FIRST(from), to);
    }
}

// The limit for the unsent output of lasting calls: half of the memory that other transfers leave,
// but no more than pacing needs.
static uint64_t find_lasting_bytes_max(const struct thread_state *thread)
{
    uint64_t half =
        memory_room(MEMORY_TRANSFERS) / 2 +
        (thread->lasting_bytes + node_quotas_of_others(thread, SUM_LASTING)) / 2;
    uint64_t ample = larger(state_share_bytes(), AMPLE_BYTES);
    half = larger(half, RESPONSE_BYTES_MAX);
    return smaller(half, ample);
}

void thread_state_advance(struct thread_state *thread)
{
    struct memo memo = {};
    thread->mux.memo = &memo;
    thread->lasting_bytes_max = find_lasting_bytes_max(thread);
    if (thread->may_have_responses) {
        (void)read_link(thread);
    }
    mux_socket_receive(&thread->mux);
    (void)http_sessions_advance(&thread->sessions);
    thread->has_released = false;
    // The waiting streams are older, so they go first. One that is queued again gets the next turn.
    move_streams(&thread->waiting, &thread->due);
    move_streams(&thread->ready, &thread->due);
    node_quotas_withdraw(thread);
    while (!TAILQ_EMPTY(&thread->due)) {
        struct stream *stream = TAILQ_FIRST(&thread->due);
        state_queue(stream, nullptr);
        stream_advance(stream);
    }
    const struct stream *last = TAILQ_LAST(&thread->lasting, stream_queue);
    thread->slice_end_ms = last != nullptr ? clock_now_ms() + SLICE_MS : 0;
    for (bool is_over = false; !is_over && !TAILQ_EMPTY(&thread->lasting);) {
        struct stream *stream = TAILQ_FIRST(&thread->lasting);
        state_queue(stream, nullptr);
        stream_advance(stream);
        is_over = stream == last || clock_now_ms() >= thread->slice_end_ms;
    }
    thread->mux.memo = nullptr;
    memo_clear(&memo);
}

// True if the next turn must not sleep. Any use of a call may have consumed the link's edge, so the
// link is read last.
bool thread_state_has_work(struct thread_state *thread)
{
    return http_sessions_advance(&thread->sessions) || thread->may_have_responses ||
           read_link(thread) || thread->mux.may_have_input ||
           !TAILQ_EMPTY(&thread->ready) || !TAILQ_EMPTY(&thread->lasting) ||
           !TAILQ_EMPTY(&thread->dirty) ||
           (thread->has_released && !TAILQ_EMPTY(&thread->waiting));
}
