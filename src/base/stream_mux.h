/*
 * stream_mux.h - many streams share one inproc socket to the engine, and each keeps its own
 * back-pressure.
 *
 * In both directions, a frame with the stream's tag precedes each message:
 *
 *   0xc1, index (4 bytes), generation (4 bytes)
 *
 * An empty message ends the stream. The engine treats each stream as a client of its own, whose
 * events count as unread until their messages are closed (front/zmq/clients.h). So the socket is
 * always drained, and the messages of a slow stream wait in its queue.
 *
 * Watch events come together instead: a message of one frame is an array of struct
 * mux_stream_event.
 *
 * Thread: a socket and its streams belong to one thread.
 */
#ifndef CONSENS_BASE_STREAM_MUX_H
#define CONSENS_BASE_STREAM_MUX_H

#include "base/shared.h"

#include <bsd/sys/queue.h>

enum { MUX_STREAM_TAG_BYTES = 9, MUX_STREAM_TAG_MARK = 0xc1 };

static inline bool mux_stream_is_tag(struct cs_view frame)
{
    return frame.bytes == MUX_STREAM_TAG_BYTES && frame.data[0] == MUX_STREAM_TAG_MARK;
}

struct mux_stream_event {
    struct shared *bytes; // a struct response and its items; NULL: a stream has taken it
    uint64_t id;          // replaces that of the response
    // Called once, on any thread, when the event has been read or dropped.
    void (*on_read)(void *account, uint64_t weight);
    void *account;
    uint64_t weight;
    uint8_t tag[MUX_STREAM_TAG_BYTES];
};

/* For the engine's ROUTER. Takes the buffer, which holds the events of one socket. */
void stream_mux_send_events(void *socket,
                            struct cs_view routing_id,
                            struct cs_buffer *events);

struct mux_socket {
    int poll;
    void *event_data;
    void *socket;        // opened for the first message
    bool may_have_input; // its owner sets this on an event; sending does too
    struct memo *memo; // its owner's cache for the streams (base/limits/memo.h), or NULL
    struct mux_slot *slots;
    uint32_t slot_count;
    uint32_t first_free; // 0: none
    LIST_HEAD(signaled_streams, mux_stream) signaled;
};

struct mux_stream { // zeroed while it is closed
    struct mux_socket *mux;
    uint32_t index;
    bool has_sent;
    void (*wake)(void *owner);
    void *owner;
    STAILQ_HEAD(mux_messages, mux_message) messages;
    struct mux_message *taken; // or NULL
    bool has_signal;
    int signal;
    LIST_ENTRY(mux_stream) signaled_links;
};

/* The socket is added to the epoll instance `poll`, with `event_data`. -1: to none. */
void mux_socket_init(struct mux_socket *mux, int poll, void *event_data);
/* Its streams must have been closed. */
void mux_socket_fini(struct mux_socket *mux);
/* Moves some messages into their streams. Call it in each turn while `may_have_input` is true. */
void mux_socket_receive(struct mux_socket *mux);

/*
 * The stream must not move. mux_socket_receive() calls `wake` when the empty stream gets a message.
 */
void mux_stream_open(struct mux_stream *stream,
                     struct mux_socket *mux,
                     void (*wake)(void *owner),
                     void *owner);
/*
 * Makes mux_socket_receive() also call `wake` when another thread has written to this eventfd,
 * which must not block. -1 ends that, and must precede the closing of both. False: epoll has
 * failed.
 */
bool mux_stream_watch_signal(struct mux_stream *stream, int signal);
/* The engine cancels the stream's watches and blocking requests. Accepts a closed stream. */
void mux_stream_close(struct mux_stream *stream);
/*
 * All streams of a socket must name the same context and endpoint. False: the stream is closed, no
 * socket is available, or the context is terminating.
 */
bool mux_stream_send(struct mux_stream *stream,
                     void *zmq_context,
                     const char *endpoint,
                     struct cs_view bytes);
/* The next message, valid until the next call; or nothing. *out_id is that of an event, or 0. */
struct cs_view mux_stream_take(struct mux_stream *stream, uint64_t *out_id);

#endif
