#include "base/stream_mux.h"

#include "base/alloc.h"
#include "base/block_cache.h"
#include "base/check.h"
#include "base/socket.h"
#include "base/tsan.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>

enum { SLOTS_MIN = 64, TURN_MESSAGES = 4096, INDEX_AT = 1, GENERATION_AT = 5 };

struct lane_slot { // index 0 is not used
    struct mux_stream *lane;
    uint32_t generation; // so that a late message reaches no later lane
    uint32_t next_free;
};

struct lane_message {
    bool is_event;
    union {
        struct mux_stream_event event;
        zmq_msg_t content;
    };
    STAILQ_ENTRY(lane_message) links;
};

void mux_socket_init(struct mux_socket *trunk, int poll, void *event_data)
{
    *trunk = (struct mux_socket){.poll = poll, .event_data = event_data};
}

void mux_socket_fini(struct mux_socket *trunk)
{
    socket_dealer_close(trunk->socket, trunk->poll);
    free(trunk->slots);
    *trunk = (struct mux_socket){.poll = -1};
}

/* ---- events ---- */

static void end_event(struct mux_stream_event *event)
{
    if (event->bytes != NULL) {
        shared_release(&event->bytes);
        event->on_read(event->account, event->weight);
    }
}

/* Ends the events of closed lanes, or all if the trunk has closed. */
// cppcheck-suppress constParameter ; the type is zmq_free_fn
static void free_events(void *first, void *end)
{
    TSAN_TAKE_OVER(first);
    for (struct mux_stream_event *event = first; event != end; event++) {
        end_event(event);
    }
    free(first);
}

void stream_mux_send_events(void *socket,
                            struct cs_view routing_id,
                            struct cs_buffer *events)
{
    zmq_msg_t message;
    TSAN_HAND_OVER(events->data);
    CHECK(zmq_msg_init_data(&message, events->data, events->bytes, free_events,
                            events->data + events->bytes) == 0);
    *events = (struct cs_buffer){0};
    if (zmq_send(socket, routing_id.data, routing_id.bytes, ZMQ_SNDMORE | ZMQ_DONTWAIT) <
            0 ||
        zmq_msg_send(&message, socket, ZMQ_DONTWAIT) < 0) {
        (void)zmq_msg_close(&message);
    }
}

/* ---- messages ---- */

static bool receive_frame(const struct mux_socket *trunk, zmq_msg_t *frame)
{
    while (zmq_msg_recv(frame, trunk->socket, ZMQ_DONTWAIT) < 0) {
        if (errno != EINTR) {
            return false;
        }
    }
    return true;
}

// NULL: the lane has been closed.
static struct mux_stream *find_lane(const struct mux_socket *trunk, struct cs_view tag)
{
    CHECK(mux_stream_is_tag(tag));
    uint32_t index = load_u32(tag.data + INDEX_AT);
    CHECK(index < trunk->slot_count);
    const struct lane_slot *slot = &trunk->slots[index];
    return slot->generation == load_u32(tag.data + GENERATION_AT) ? slot->lane : NULL;
}

static void deliver(struct mux_stream *lane, struct lane_message *message)
{
    bool was_empty = STAILQ_EMPTY(&lane->messages);
    STAILQ_INSERT_TAIL(&lane->messages, message, links);
    if (was_empty) {
        lane->wake(lane->owner);
    }
}

static size_t deliver_events(const struct mux_socket *trunk, zmq_msg_t *frame)
{
    struct mux_stream_event *events = zmq_msg_data(frame);
    const size_t count = zmq_msg_size(frame) / sizeof *events;
    TSAN_TAKE_OVER(events);
    for (size_t i = 0; i < count; i++) {
        struct mux_stream *lane =
            find_lane(trunk, view_of(events[i].tag, MUX_STREAM_TAG_BYTES));
        if (lane != NULL) {
            struct lane_message *message = block_cache_alloc(sizeof *message);
            message->is_event = true;
            message->event = events[i];
            events[i].bytes = NULL;
            deliver(lane, message);
        }
    }
    return count;
}

/* Returns the number of messages for lanes; 0: the trunk is empty. */
static size_t receive_message(const struct mux_socket *trunk, zmq_msg_t *frame)
{
    if (!receive_frame(trunk, frame)) {
        return 0;
    }
    if (!zmq_msg_more(frame)) {
        return deliver_events(trunk, frame);
    }
    struct mux_stream *lane =
        find_lane(trunk, view_of(zmq_msg_data(frame), zmq_msg_size(frame)));
    if (!receive_frame(trunk, frame)) {
        return 0;
    }
    if (lane != NULL) {
        struct lane_message *message = block_cache_alloc(sizeof *message);
        message->is_event = false;
        (void)zmq_msg_init(&message->content);
        (void)zmq_msg_move(&message->content, frame);
        deliver(lane, message);
    }
    return 1;
}

static void receive_signals(const struct mux_socket *trunk)
{
    struct mux_stream *lane = NULL;
    struct mux_stream *next = NULL;
    LIST_FOREACH_SAFE(lane, &trunk->signaled, signaled_links, next)
    {
        eventfd_t ignored = 0;
        if (eventfd_read(lane->signal, &ignored) == 0) {
            lane->wake(lane->owner);
        }
    }
}

void mux_socket_receive(struct mux_socket *trunk)
{
    zmq_msg_t frame;
    if (trunk->may_have_input) {
        receive_signals(trunk);
    }
    (void)zmq_msg_init(&frame);
    for (size_t total = 0; total < TURN_MESSAGES && trunk->may_have_input;) {
        size_t count = receive_message(trunk, &frame);
        trunk->may_have_input = count > 0;
        total += count;
    }
    (void)zmq_msg_close(&frame);
}

static bool send_frame(const struct mux_socket *trunk, struct cs_view frame, int flags)
{
    int sent = 0;
    do {
        sent = zmq_send(trunk->socket, frame.data, frame.bytes, flags | ZMQ_DONTWAIT);
    } while (sent < 0 && errno == EINTR);
    return sent >= 0;
}

static bool send_message(const struct mux_stream *lane, struct cs_view bytes)
{
    struct mux_socket *trunk = lane->trunk;
    uint8_t tag[MUX_STREAM_TAG_BYTES] = {MUX_STREAM_TAG_MARK};
    store_u32(tag + INDEX_AT, lane->index);
    store_u32(tag + GENERATION_AT, trunk->slots[lane->index].generation);
    trunk->may_have_input = true; // sending may consume the edge of the descriptor
    return send_frame(trunk, view_of(tag, sizeof tag), ZMQ_SNDMORE) &&
           send_frame(trunk, bytes, 0);
}

bool mux_stream_send(struct mux_stream *lane,
                     void *zmq_context,
                     const char *endpoint,
                     struct cs_view bytes)
{
    if (lane->trunk != NULL && lane->trunk->socket == NULL) {
        lane->trunk->socket = socket_dealer_open(zmq_context, endpoint, lane->trunk->poll,
                                                 lane->trunk->event_data);
    }
    if (lane->trunk == NULL || lane->trunk->socket == NULL) {
        return false;
    }
    lane->has_sent = true;
    return send_message(lane, bytes);
}

struct cs_view mux_stream_take(struct mux_stream *lane, uint64_t *out_id)
{
    struct lane_message *message = lane->taken;
    if (message != NULL) {
        if (message->is_event) {
            end_event(&message->event);
        } else {
            (void)zmq_msg_close(&message->content);
        }
        block_cache_free(message);
    }
    message = lane->taken = STAILQ_FIRST(&lane->messages);
    *out_id = 0;
    if (message == NULL) {
        return view_of(NULL, 0);
    }
    STAILQ_REMOVE_HEAD(&lane->messages, links);
    if (message->is_event) {
        *out_id = message->event.id;
        return shared_view(message->event.bytes);
    }
    TSAN_TAKE_OVER(zmq_msg_data(&message->content));
    return view_of(zmq_msg_data(&message->content), zmq_msg_size(&message->content));
}

/* ---- lanes ---- */

static void free_slot(struct mux_socket *trunk, uint32_t index, uint32_t generation)
{
    trunk->slots[index] =
        (struct lane_slot){.generation = generation, .next_free = trunk->first_free};
    trunk->first_free = index;
}

static void grow(struct mux_socket *trunk)
{
    uint32_t first = trunk->slot_count == 0 ? 1 : trunk->slot_count;
    trunk->slot_count = trunk->slot_count == 0 ? SLOTS_MIN : 2 * trunk->slot_count;
    struct lane_slot *slots =
        alloc_resize(trunk->slots, trunk->slot_count * sizeof *slots);
    trunk->slots = slots;
    for (uint32_t index = trunk->slot_count - 1; index >= first; index--) {
        free_slot(trunk, index, 0);
    }
}

void mux_stream_open(struct mux_stream *lane,
                     struct mux_socket *trunk,
                     void (*wake)(void *owner),
                     void *owner)
{
    if (trunk->first_free == 0) {
        grow(trunk);
    }
    *lane = (struct mux_stream){.trunk = trunk,
                                .index = trunk->first_free,
                                .wake = wake,
                                .owner = owner};
    STAILQ_INIT(&lane->messages);
    trunk->first_free = trunk->slots[lane->index].next_free;
    trunk->slots[lane->index].lane = lane;
}

bool mux_stream_watch_signal(struct mux_stream *lane, int signal)
{
    struct mux_socket *trunk = lane->trunk;
    if (lane->has_signal) {
        (void)epoll_ctl(trunk->poll, EPOLL_CTL_DEL, lane->signal, NULL);
        LIST_REMOVE(lane, signaled_links);
        lane->has_signal = false;
    }
    if (signal < 0) {
        return true;
    }
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = trunk->event_data};
    if (trunk->poll >= 0 && epoll_ctl(trunk->poll, EPOLL_CTL_ADD, signal, &event) != 0) {
        return false;
    }
    lane->has_signal = true;
    lane->signal = signal;
    LIST_INSERT_HEAD(&trunk->signaled, lane, signaled_links);
    return true;
}

void mux_stream_close(struct mux_stream *lane)
{
    struct mux_socket *trunk = lane->trunk;
    if (trunk == NULL) {
        return;
    }
    uint64_t ignored = 0;
    while (mux_stream_take(lane, &ignored).data != NULL) {
    }
    if (lane->has_sent) {
        (void)send_message(lane, view_of_text("")); // a stopped engine needs no message
    }
    free_slot(trunk, lane->index, trunk->slots[lane->index].generation + 1);
    *lane = (struct mux_stream){0};
}
