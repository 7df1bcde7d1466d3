/*
 * thread_state.c - schedules the streams of one gRPC thread. Short calls share one link to the
 * engine. Lasting calls share a slice of each turn, so that watch events do not delay a renewal.
 */
#include "etcd/grpc/thread_state.h"

#include "base/clock.h"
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

bool thread_state_init(struct thread_state *hub,
                       const struct grpc_setup *setup,
                       struct node_quotas *totals)
{
    *hub = (struct thread_state){.etcd = setup->etcd,
                                 .totals = totals,
                                 .poll = epoll_create1(EPOLL_CLOEXEC),
                                 .polled = {SOURCE_SHARED_LINK, hub},
                                 .trunk_polled = {SOURCE_TRUNK, hub},
                                 .handler = setup->handler,
                                 .gateway_polled = {SOURCE_GATEWAY, hub},
                                 .pooled_max = setup->requests_max};
    hub->link = etcd_link_open(setup->etcd, hub->poll, &hub->polled);
    hub->gateway =
        hub->handler->open(setup->handler_context, hub->poll, &hub->gateway_polled);
    mux_socket_init(&hub->trunk, hub->poll, &hub->trunk_polled);
    TAILQ_INIT(&hub->ready);
    TAILQ_INIT(&hub->lasting);
    TAILQ_INIT(&hub->due);
    TAILQ_INIT(&hub->waiting);
    TAILQ_INIT(&hub->dirty);
    return hub->poll >= 0 && hub->link != NULL;
}

void thread_state_fini(struct thread_state *hub)
{
    etcd_link_close(&hub->link);
    hub->handler->close(hub->gateway);
    mux_socket_fini(&hub->trunk);
    if (hub->poll >= 0) {
        (void)close(hub->poll);
    }
}

// These events are edge-triggered, so a flag keeps each until its source is drained.
void thread_state_notice(struct thread_state *hub, const struct polled *polled)
{
    if (polled->source == SOURCE_SHARED_LINK) {
        hub->may_have_responses = true;
    } else if (polled->source == SOURCE_TRUNK) {
        hub->trunk.may_have_input = true;
    } else if (polled->source == SOURCE_GATEWAY) {
        hub->has_gateway_event = true;
    }
}

// Takes responses from the shared link, bounded in number, bytes and time, so that they are sent
// before more pile up. True if there was one.
static bool read_link(struct thread_state *hub)
{
    size_t memory_bytes_max = hub->memory_bytes + RESPONSE_BYTES_MAX;
    const uint64_t end_ms = clock_now_ms() + SLICE_MS;
    const uint32_t sharing_count = memory_is_ample() ? 1 : hub->totals->thread_count;
    uint32_t count = 0;
    hub->part_count = 0;
    hub->may_have_responses = true;
    while (hub->may_have_responses && count < RESPONSES_MAX &&
           hub->memory_bytes < memory_bytes_max &&
           hub->part_count * sharing_count < PARTS_MAX &&
           (count % TIMED_RESPONSES != TIMED_RESPONSES - 1 || clock_now_ms() < end_ms)) {
        hub->may_have_responses = etcd_link_receive(hub->link);
        count += hub->may_have_responses ? 1 : 0;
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
static uint64_t find_lasting_bytes_max(const struct thread_state *hub)
{
    uint64_t half = memory_room(MEMORY_TRANSFERS) / 2 +
                    (hub->lasting_bytes + node_quotas_of_others(hub, SUM_LASTING)) / 2;
    uint64_t ample =
        state_share_bytes() > AMPLE_BYTES ? state_share_bytes() : AMPLE_BYTES;
    half = half > RESPONSE_BYTES_MAX ? half : RESPONSE_BYTES_MAX;
    return half < ample ? half : ample;
}

void thread_state_advance(struct thread_state *hub)
{
    hub->lasting_bytes_max = find_lasting_bytes_max(hub);
    if (hub->may_have_responses) {
        (void)read_link(hub);
    }
    mux_socket_receive(&hub->trunk);
    (void)hub->handler->advance(hub->gateway, hub->has_gateway_event);
    hub->has_gateway_event = false;
    hub->has_released = false;
    // The waiting streams are older, so they go first. One that is queued again gets the next turn.
    move_streams(&hub->waiting, &hub->due);
    move_streams(&hub->ready, &hub->due);
    node_quotas_withdraw(hub);
    while (!TAILQ_EMPTY(&hub->due)) {
        struct stream *stream = TAILQ_FIRST(&hub->due);
        state_queue(stream, NULL);
        stream_advance(stream);
    }
    const struct stream *last = TAILQ_LAST(&hub->lasting, stream_queue);
    hub->slice_end_ms = last != NULL ? clock_now_ms() + SLICE_MS : 0;
    for (bool is_over = false; !is_over && !TAILQ_EMPTY(&hub->lasting);) {
        struct stream *stream = TAILQ_FIRST(&hub->lasting);
        state_queue(stream, NULL);
        stream_advance(stream);
        is_over = stream == last || clock_now_ms() >= hub->slice_end_ms;
    }
}

// True if the next turn must not sleep. Any use of a call may have consumed the link's edge, so the
// link is read last.
bool thread_state_has_work(struct thread_state *hub)
{
    return hub->handler->advance(hub->gateway, false) || hub->may_have_responses ||
           read_link(hub) || hub->trunk.may_have_input || !TAILQ_EMPTY(&hub->ready) ||
           !TAILQ_EMPTY(&hub->lasting) || !TAILQ_EMPTY(&hub->dirty) ||
           (hub->has_released && !TAILQ_EMPTY(&hub->waiting));
}
