/*
 * Multiplexes the long-lived streams of one front thread, such as watches, over one socket to the
 * engine, so that a stream needs no ZeroMQ socket of its own. Each stream has its own queue, so a
 * slow client does not hold up the others.
 */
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

struct mux_slot { // index 0 is not used
    struct mux_stream *stream;
    uint32_t generation; // so that a late message reaches no later stream
    uint32_t next_free;
};

struct mux_message {
    bool is_event;
    union {
        struct mux_stream_event event;
        zmq_msg_t content;
    };
    STAILQ_ENTRY(mux_message) links;
};

void mux_socket_init(struct mux_socket *mux, int poll, void *event_data)
{
    *mux = (struct mux_socket){.poll = poll, .event_data = event_data};
}

void mux_socket_fini(struct mux_socket *mux)
{
    socket_dealer_close(mux->socket, mux->poll);
    free(mux->slots);
    *mux = (struct mux_socket){.poll = -1};
}

/* ---- events ---- */

/*
 * Releases an event that was read or dropped, and tells the engine, which counts each watcher's
 * unread bytes for back-pressure. An event without bytes has moved to a stream's queue.
 */
static void end_event(struct mux_stream_event *event)
{
    if (event->bytes != nullptr) {
        shared_release(&event->bytes);
        event->on_read(event->account, event->weight);
    }
}

/* Frees a batch, and ends the events that no stream took, which would count as unread forever. */
// cppcheck-suppress constParameter ; the type is zmq_free_fn
static void free_events(void *first, void *end)
{
    TSAN_TAKE_OVER(first);
    for (struct mux_stream_event *event = first; event != end; event++) {
        end_event(event);
    }
    free(first);
}

/*
 * The engine sends the watch events for one front thread as a single message of pointers, so a
 * change with many watchers needs neither a copy nor a message for each.
 */
void stream_mux_send_events(void *socket,
                            struct cs_view routing_id,
                            struct cs_buffer *events)
{
    zmq_msg_t message;
    TSAN_HAND_OVER(events->data);
    CHECK(zmq_msg_init_data(&message, events->data, events->bytes, free_events,
                            events->data + events->bytes) == 0);
    *events = (struct cs_buffer){};
    if (zmq_send(socket, routing_id.data, routing_id.bytes, ZMQ_SNDMORE | ZMQ_DONTWAIT) <
            0 ||
        zmq_msg_send(&message, socket, ZMQ_DONTWAIT) < 0) {
        (void)zmq_msg_close(&message);
    }
}

/* ---- messages ---- */

static bool receive_frame(const struct mux_socket *mux, zmq_msg_t *frame)
{
    while (zmq_msg_recv(frame, mux->socket, ZMQ_DONTWAIT) < 0) {
        if (errno != EINTR) {
            return false;
        }
    }
    return true;
}

// NULL: the stream has been closed.
static struct mux_stream *find_stream(const struct mux_socket *mux, struct cs_view tag)
{
    CHECK(mux_stream_is_tag(tag));
    uint32_t index = load_u32(tag.data + INDEX_AT);
    CHECK(index < mux->slot_count);
    const struct mux_slot *slot = &mux->slots[index];
    return slot->generation == load_u32(tag.data + GENERATION_AT) ? slot->stream
                                                                  : nullptr;
}

static void deliver(struct mux_stream *stream, struct mux_message *message)
{
    bool was_empty = STAILQ_EMPTY(&stream->messages);
    STAILQ_INSERT_TAIL(&stream->messages, message, links);
    if (was_empty) {
        stream->wake(stream->owner);
    }
}

/* Moves a batch's events to their streams. free_events() ends those of closed streams. */
static size_t deliver_events(const struct mux_socket *mux, zmq_msg_t *frame)
{
    struct mux_stream_event *events = zmq_msg_data(frame);
    const size_t count = zmq_msg_size(frame) / sizeof *events;
    TSAN_TAKE_OVER(events);
    for (size_t i = 0; i < count; i++) {
        struct mux_stream *stream =
            find_stream(mux, view_of(events[i].tag, MUX_STREAM_TAG_BYTES));
        if (stream != nullptr) {
            struct mux_message *message = block_cache_alloc(sizeof *message);
            message->is_event = true;
            message->event = events[i];
            events[i].bytes = nullptr;
            deliver(stream, message);
        }
    }
    return count;
}

/* Returns the number of messages for streams; 0: the socket is empty. */
static size_t receive_message(const struct mux_socket *mux, zmq_msg_t *frame)
{
    if (!receive_frame(mux, frame)) {
        return 0;
    }
    if (!zmq_msg_more(frame)) {
        return deliver_events(mux, frame);
    }
    struct mux_stream *stream =
        find_stream(mux, view_of(zmq_msg_data(frame), zmq_msg_size(frame)));
    if (!receive_frame(mux, frame)) {
        return 0;
    }
    if (stream != nullptr) {
        struct mux_message *message = block_cache_alloc(sizeof *message);
        message->is_event = false;
        (void)zmq_msg_init(&message->content);
        (void)zmq_msg_move(&message->content, frame);
        deliver(stream, message);
    }
    return 1;
}

static void receive_signals(const struct mux_socket *mux)
{
    struct mux_stream *stream = nullptr;
    struct mux_stream *next = nullptr;
    LIST_FOREACH_SAFE(stream, &mux->signaled, signaled_links, next)
    {
        eventfd_t ignored = 0;
        if (eventfd_read(stream->signal, &ignored) == 0) {
            stream->wake(stream->owner);
        }
    }
}

void mux_socket_receive(struct mux_socket *mux)
{
    zmq_msg_t frame;
    if (mux->may_have_input) {
        receive_signals(mux);
    }
    (void)zmq_msg_init(&frame);
    for (size_t total = 0; total < TURN_MESSAGES && mux->may_have_input;) {
        size_t count = receive_message(mux, &frame);
        mux->may_have_input = count > 0;
        total += count;
    }
    (void)zmq_msg_close(&frame);
}

static bool send_frame(const struct mux_socket *mux, struct cs_view frame, int flags)
{
    int sent = 0;
    do {
        sent = zmq_send(mux->socket, frame.data, frame.bytes, flags | ZMQ_DONTWAIT);
    } while (sent < 0 && errno == EINTR);
    return sent >= 0;
}

static bool send_message(const struct mux_stream *stream, struct cs_view bytes)
{
    struct mux_socket *mux = stream->mux;
    uint8_t tag[MUX_STREAM_TAG_BYTES] = {MUX_STREAM_TAG_MARK};
    store_u32(tag + INDEX_AT, stream->index);
    store_u32(tag + GENERATION_AT, mux->slots[stream->index].generation);
    mux->may_have_input = true; // sending may consume the edge of the descriptor
    return send_frame(mux, view_of(tag, sizeof tag), ZMQ_SNDMORE) &&
           send_frame(mux, bytes, 0);
}

bool mux_stream_send(struct mux_stream *stream,
                     void *zmq_context,
                     const char *endpoint,
                     struct cs_view bytes)
{
    if (stream->mux != nullptr && stream->mux->socket == nullptr) {
        stream->mux->socket = socket_dealer_open(zmq_context, endpoint, stream->mux->poll,
                                                 stream->mux->event_data);
    }
    if (stream->mux == nullptr || stream->mux->socket == nullptr) {
        return false;
    }
    stream->has_sent = true;
    return send_message(stream, bytes);
}

struct cs_view mux_stream_take(struct mux_stream *stream, uint64_t *out_id)
{
    struct mux_message *message = stream->taken;
    if (message != nullptr) {
        if (message->is_event) {
            end_event(&message->event);
        } else {
            (void)zmq_msg_close(&message->content);
        }
        block_cache_free(message);
    }
    message = stream->taken = STAILQ_FIRST(&stream->messages);
    *out_id = 0;
    if (message == nullptr) {
        return view_of(nullptr, 0);
    }
    STAILQ_REMOVE_HEAD(&stream->messages, links);
    if (message->is_event) {
        *out_id = message->event.id;
        return shared_view(message->event.bytes);
    }
    TSAN_TAKE_OVER(zmq_msg_data(&message->content));
    return view_of(zmq_msg_data(&message->content), zmq_msg_size(&message->content));
}

/* ---- streams ---- */

static void free_slot(struct mux_socket *mux, uint32_t index, uint32_t generation)
{
    mux->slots[index] =
        (struct mux_slot){.generation = generation, .next_free = mux->first_free};
    mux->first_free = index;
}

static void grow(struct mux_socket *mux)
{
    uint32_t first = mux->slot_count == 0 ? 1 : mux->slot_count;
    mux->slot_count = mux->slot_count == 0 ? SLOTS_MIN : 2 * mux->slot_count;
    struct mux_slot *slots = alloc_resize(mux->slots, mux->slot_count * sizeof *slots);
    mux->slots = slots;
    for (uint32_t index = mux->slot_count - 1; index >= first; index--) {
        free_slot(mux, index, 0);
    }
}

void mux_stream_open(struct mux_stream *stream,
                     struct mux_socket *mux,
                     void (*wake)(void *owner),
                     void *owner)
{
    if (mux->first_free == 0) {
        grow(mux);
    }
    *stream = (struct mux_stream){.mux = mux,
                                  .index = mux->first_free,
                                  .wake = wake,
                                  .owner = owner};
    STAILQ_INIT(&stream->messages);
    mux->first_free = mux->slots[stream->index].next_free;
    mux->slots[stream->index].stream = stream;
}

bool mux_stream_watch_signal(struct mux_stream *stream, int signal)
{
    struct mux_socket *mux = stream->mux;
    if (stream->has_signal) {
        (void)epoll_ctl(mux->poll, EPOLL_CTL_DEL, stream->signal, nullptr);
        LIST_REMOVE(stream, signaled_links);
        stream->has_signal = false;
    }
    if (signal < 0) {
        return true;
    }
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = mux->event_data};
    if (mux->poll >= 0 && epoll_ctl(mux->poll, EPOLL_CTL_ADD, signal, &event) != 0) {
        return false;
    }
    stream->has_signal = true;
    stream->signal = signal;
    LIST_INSERT_HEAD(&mux->signaled, stream, signaled_links);
    return true;
}

void mux_stream_close(struct mux_stream *stream)
{
    struct mux_socket *mux = stream->mux;
    if (mux == nullptr) {
        return;
    }
    uint64_t ignored = 0;
    while (mux_stream_take(stream, &ignored).data != nullptr) {
    }
    if (stream->has_sent) {
        (void)send_message(stream, view_of_text("")); // a stopped engine needs no message
    }
    free_slot(mux, stream->index, mux->slots[stream->index].generation + 1);
    *stream = (struct mux_stream){};
}
