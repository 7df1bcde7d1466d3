#include "net/http/streams.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/limits/descriptors.h"
#include "base/limits/memo.h"
#include "base/limits/memory.h"
#include "base/limits/socket_memory.h"
#include "base/limits/starvation.h"
#include "base/spare.h"
#include "base/text.h"
#include "net/http/refusal.h"
#include "net/http/render.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <bsd/sys/queue.h>

// A chunk's size is known only at its end, so it is filled in later, with leading zeros.
#define CHUNK_HEAD "00000000\r\n"

enum {
    CHUNK_DIGITS = 8,
    TICK_MS = 250,
    EVENTS_MAX = 64,
    STREAM_BYTES = 1024, // its state, and the engine's record of its mux stream
    UNSENT_SHARES = 4,   // of the memory for clients
    SHED_STREAMS = 64,   // in one turn
    PROBE_S = 10,        // between TCP keepalive probes
};

LIST_HEAD(stream_list, stream);

struct streams {
    struct listener *listener;
    atomic_bool is_ending;
    int poll;
    int waker; // eventfd
    pthread_t thread;
    pthread_mutex_t lock;
    struct stream_list arrived; // under the lock
    // Private to the thread:
    struct stream_list running;
    struct stream_list ended; // kept until no epoll event can refer to them
    struct mux_socket mux;
    struct memo memo;
    uint64_t unsent_bytes; // of all streams, in MEMORY_TRANSFERS
    uint64_t starvation;   // a cursor
};

struct stream {
    LIST_ENTRY(stream) links;
    struct streams *all;
    struct http_stream *source;
    int connection;
    struct tls *tls; // or NULL
    struct port_role role;
    char address[INET6_ADDRSTRLEN];
    bool is_chunked;
    bool is_keep_alive;
    bool has_head;    // in `unsent`, or sent
    bool is_complete; // nothing follows `unsent`
    bool has_ended;
    bool polls_output;
    struct cs_buffer unsent;
    size_t sent_bytes;    // of `unsent`
    size_t counted_bytes; // in all->unsent_bytes
    struct share memory;  // also in MEMORY_CONNECTIONS
    struct share file;
    uint64_t active_ms; // time of the last send; initially of the start
};

/* ---- filling the buffer ------------------------------------------------------------ */

// Returns the offset for close_chunk().
static size_t open_chunk(struct stream *stream)
{
    size_t start = stream->unsent.bytes;
    text_append(&stream->unsent, stream->is_chunked ? CHUNK_HEAD : "");
    return start;
}

static void close_chunk(struct stream *stream, size_t start)
{
    struct cs_buffer *out = &stream->unsent;
    if (!stream->is_chunked) {
        return;
    }
    size_t bytes = out->bytes - start - strlen(CHUNK_HEAD);
    if (bytes == 0) { // an empty chunk would end the body
        out->bytes = start;
        return;
    }
    for (size_t i = 0; i < CHUNK_DIGITS; i++) {
        out->data[start + CHUNK_DIGITS - 1 - i] =
            (uint8_t)"0123456789abcdef"[bytes >> 4 * i & 15];
    }
    text_append(out, "\r\n");
}

static void put_chunk(struct stream *stream, struct cs_view bytes)
{
    size_t start = open_chunk(stream);
    buffer_append(&stream->unsent, bytes.data, bytes.bytes);
    close_chunk(stream, start);
}

static void maybe_put_head(struct stream *stream)
{
    const struct http_reply *reply =
        stream->source->begin(stream->source, clock_now_ms() - stream->active_ms);
    if (reply == nullptr) {
        return;
    }
    stream->is_keep_alive = stream->is_keep_alive && !reply->must_close;
    const struct render_options options = {.now_s = clock_wall_s(),
                                           .is_keep_alive = stream->is_keep_alive,
                                           .is_chunked = stream->is_chunked};
    render_reply(&stream->unsent, reply, &options);
    stream->has_head = true;
    stream->is_complete = reply->stream == nullptr;
    if (!stream->is_complete) {
        put_chunk(stream, reply->body);
    }
}

static void put_end(struct stream *stream)
{
    text_append(&stream->unsent, stream->is_chunked ? "0\r\n\r\n" : "");
    stream->is_complete = true;
}

// Returns whether the source has more data ready.
static bool put_part(struct stream *stream)
{
    size_t start = open_chunk(stream);
    enum http_flow flow = stream->source->read(stream->source, &stream->unsent);
    close_chunk(stream, start);
    if (flow == HTTP_FLOW_END) {
        put_end(stream);
    }
    return flow == HTTP_FLOW_MORE;
}

/* ---- sending ----------------------------------------------------------------------- */

static size_t count_unsent(const struct stream *stream)
{
    return stream->unsent.bytes - stream->sent_bytes;
}

// False: the client has disconnected.
static bool send_unsent(struct stream *stream)
{
    struct cs_buffer *unsent = &stream->unsent;
    ssize_t sent = 0;
    while (sent >= 0 && count_unsent(stream) > 0) {
        sent = connection_send(
            stream->connection, stream->tls,
            view_of(unsent->data + stream->sent_bytes, count_unsent(stream)));
        if (sent > 0) {
            stream->sent_bytes += (size_t)sent;
            stream->active_ms = clock_now_ms();
        }
    }
    if (count_unsent(stream) == 0) {
        stream->sent_bytes = 0;
        buffer_fini(unsent);
    }
    return sent >= 0 || errno == EAGAIN || errno == EINTR;
}

static bool exceeds_share(const struct streams *all)
{
    return all->unsent_bytes > LIMIT_HTTP_STREAM_BYTES ||
           all->unsent_bytes > memory_for_clients() / UNSENT_SHARES;
}

// False: the memory budget is exceeded, and this stream would add to it.
static bool account_unsent(struct stream *stream)
{
    struct streams *all = stream->all;
    size_t bytes = stream->unsent.bytes;
    bool is_more = bytes > stream->counted_bytes;
    memory_count(MEMORY_TRANSFERS, &all->unsent_bytes,
                 all->unsent_bytes + bytes - stream->counted_bytes);
    stream->counted_bytes = bytes;
    return !is_more || !exceeds_share(all) || memory_excess() == 0;
}

static bool
poll_for(struct stream *stream, int operation, int descriptor, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.ptr = stream};
    return epoll_ctl(stream->all->poll, operation, descriptor, &event) == 0;
}

// A client can end TLS without closing the socket, which only reading shows.
static uint32_t events_of_leaving(const struct stream *stream)
{
    return stream->tls != nullptr ? EPOLLRDHUP | EPOLLIN : EPOLLRDHUP;
}

// A pipelined request is lost here. Its client repeats it once the connection has closed.
static void discard_input(struct stream *stream)
{
    struct cs_buffer ignored = {};
    if (tls_receive(stream->tls, &ignored) > 0) {
        stream->is_keep_alive = false;
    }
    buffer_fini(&ignored);
}

static void update_polls(struct stream *stream, bool has_output)
{
    if (stream->polls_output != has_output) {
        CHECK(poll_for(stream, EPOLL_CTL_MOD, stream->connection,
                       events_of_leaving(stream) | (has_output ? EPOLLOUT : 0)));
        stream->polls_output = has_output;
    }
}

static void end(struct stream *stream)
{
    stream->has_ended = true;
    LIST_REMOVE(stream, links);
    LIST_INSERT_HEAD(&stream->all->ended, stream, links);
}

// Sends as much as the client accepts.
static void advance(struct stream *stream)
{
    if (!stream->has_head) {
        maybe_put_head(stream);
    }
    bool is_connected = send_unsent(stream);
    bool has_more = count_unsent(stream) > 0;
    if (is_connected && !has_more && stream->has_head && !stream->is_complete) {
        has_more = put_part(stream);
        is_connected = send_unsent(stream);
        has_more = has_more || count_unsent(stream) > 0;
    }
    if (!is_connected || !account_unsent(stream) ||
        (stream->is_complete && count_unsent(stream) == 0)) {
        end(stream);
    } else {
        update_polls(stream, has_more);
    }
}

/* ---- the thread -------------------------------------------------------------------- */

// While the client does not read, messages stay in the mux stream.
static void wake(void *owner)
{
    struct stream *stream = owner;
    if (!stream->has_ended && !stream->polls_output) {
        advance(stream);
    }
}

static void begin(struct stream *stream)
{
    mux_stream_open(&stream->source->mux_stream, &stream->all->mux, wake, stream);
    connection_keep_alive(stream->connection, PROBE_S, TCP_USER_TIMEOUT,
                          LIMIT_HTTP_STREAM_UNREAD_MS);
    LIST_INSERT_HEAD(&stream->all->running, stream, links);
    stream->active_ms = clock_now_ms();
    if (poll_for(stream, EPOLL_CTL_ADD, stream->connection, events_of_leaving(stream))) {
        advance(stream);
    } else {
        end(stream);
    }
}

static void begin_arrived(struct streams *all)
{
    eventfd_t ignored = 0;
    struct stream_list arrived = {};
    (void)eventfd_read(all->waker, &ignored);
    CHECK(pthread_mutex_lock(&all->lock) == 0);
    LIST_SWAP(&arrived, &all->arrived, stream, links);
    CHECK(pthread_mutex_unlock(&all->lock) == 0);
    struct stream *stream = nullptr;
    while ((stream = LIST_FIRST(&arrived)) != nullptr) {
        LIST_REMOVE(stream, links);
        begin(stream);
    }
}

// A client that does not read misses the error.
static void end_with(struct stream *stream, const struct refusal *refusal)
{
    stream->is_keep_alive = false;
    stream->source->refuse(stream->source, refusal);
    advance(stream);
    if (!stream->has_ended) {
        end(stream);
    }
}

static bool is_stalled(const struct stream *stream, uint64_t now_ms)
{
    return count_unsent(stream) > 0 && now_ms >= stream->active_ms + STARVATION_STALL_MS;
}

// epoll reports a socket only when much of its buffer is free, so each gets another attempt.
static void end_stalled(struct streams *all, uint64_t now_ms)
{
    struct stream *stream = nullptr;
    struct stream *next = nullptr;
    LIST_FOREACH_SAFE(stream, &all->running, links, next)
    {
        if (is_stalled(stream, now_ms)) {
            advance(stream);
        }
        if (!stream->has_ended && is_stalled(stream, now_ms)) {
            starvation_log_ended("http");
            end(stream);
        }
    }
}

static void tick(struct streams *all, uint64_t now_ms)
{
    if (starvation_poll(&all->starvation) || exceeds_share(all)) {
        end_stalled(all, now_ms);
    }
    struct stream *next = nullptr;
    struct refusal refusal;
    for (struct stream *stream = LIST_FIRST(&all->running); stream != nullptr;
         stream = next) {
        const char *heartbeat = stream->source->heartbeat;
        bool is_silent = heartbeat != nullptr && stream->has_head &&
                         count_unsent(stream) == 0 &&
                         now_ms >= stream->active_ms + HTTP_HEARTBEAT_MS;
        next = LIST_NEXT(stream, links);
        if (!tls_check_client(stream->tls, &refusal)) {
            end_with(stream, &refusal);
            continue;
        }
        if (is_silent) {
            put_chunk(stream, view_of_text(heartbeat));
        }
        const uint32_t idle_ms = stream->source->idle_ms;
        const bool is_idle = idle_ms > 0 && now_ms >= stream->active_ms + idle_ms;
        if (is_silent || is_idle || !stream->has_head ||
            !stream->source->mux_stream.has_sent) {
            advance(stream);
        }
    }
}

// The newest streams go first. Their clients may resume on another node.
static void maybe_shed(struct streams *all)
{
    struct stream *stream = memory_must_shed() ? LIST_FIRST(&all->running) : nullptr;
    for (int count = 0; stream != nullptr && count < SHED_STREAMS;) {
        struct stream *next = LIST_NEXT(stream, links);
        if (limit_must_shed(&stream->memory)) {
            struct refusal refusal = {};
            (void)refuse_claim(&refusal, (struct limit_claim){RESOURCE_HTTP_STREAM_MEMORY,
                                                              .held = &stream->memory});
            end_with(stream, &refusal);
            count++;
        }
        stream = next;
    }
}

// After an incomplete reply, the client would take the next one for its remainder.
static void release_connection(const struct stream *stream)
{
    if (stream->is_keep_alive && stream->is_complete && count_unsent(stream) == 0) {
        struct connection *connection =
            connection_new(stream->connection, stream->role, stream->address);
        connection->tls = stream->tls;
        connection->may_skip_line = true;
        listener_keep(stream->all->listener, connection);
    } else {
        tls_destroy(stream->tls);
        socket_memory_close(stream->connection);
    }
}

static void destroy_ended(struct streams *all)
{
    struct stream *stream = nullptr;
    while ((stream = LIST_FIRST(&all->ended)) != nullptr) {
        LIST_REMOVE(stream, links);
        memory_count(MEMORY_TRANSFERS, &all->unsent_bytes,
                     all->unsent_bytes - stream->counted_bytes);
        uint64_t counted_bytes = stream->memory.amount;
        memory_count(MEMORY_CONNECTIONS, &counted_bytes, 0);
        limit_return(&stream->memory);
        // close() is not enough: the worker may still have the connection's first descriptor.
        (void)poll_for(stream, EPOLL_CTL_DEL, stream->connection, 0);
        stream->source->destroy(stream->source);
        release_connection(stream);
        limit_return(&stream->file);
        buffer_fini(&stream->unsent);
        free(stream);
    }
}

static void end_all(struct streams *all)
{
    struct stream *stream = nullptr;
    begin_arrived(all);
    while ((stream = LIST_FIRST(&all->running)) != nullptr) {
        stream->is_keep_alive = false;
        if (!stream->has_head) {
            maybe_put_head(stream);
        } else if (!stream->is_complete) {
            put_end(stream);
        }
        (void)send_unsent(stream);
        end(stream);
    }
    destroy_ended(all);
}

static void take_event(struct stream *stream, uint32_t events)
{
    if ((events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0) {
        end(stream);
        return;
    }
    if (stream->tls != nullptr && (events & EPOLLIN) != 0) {
        discard_input(stream);
    }
    advance(stream);
}

static void *run(void *context)
{
    thread_set_name("http-streams");
    struct streams *all = context;
    struct epoll_event events[EVENTS_MAX];
    uint64_t ticked_ms = 0;
    while (!atomic_load(&all->is_ending)) {
        int wait_ms = memory_must_shed() ? LIMIT_SHED_MS : TICK_MS;
        wait_ms = LIST_EMPTY(&all->running) ? -1 : wait_ms;
        int count = epoll_wait(all->poll, events, EVENTS_MAX,
                               all->mux.may_have_input ? 0 : wait_ms);
        for (int i = 0; i < count; i++) {
            struct stream *stream = events[i].data.ptr;
            if (stream == nullptr) {
                begin_arrived(all);
            } else if (events[i].data.ptr == &all->mux) {
                all->mux.may_have_input = true;
            } else if (!stream->has_ended) { // an earlier event may have ended it
                take_event(stream, events[i].events);
            }
        }
        mux_socket_receive(&all->mux);
        maybe_shed(all);
        uint64_t now_ms = clock_now_ms();
        if (now_ms >= ticked_ms + TICK_MS) {
            ticked_ms = now_ms;
            tick(all, now_ms);
        }
        destroy_ended(all);
        memo_clear(&all->memo);
    }
    all->mux.memo = nullptr;
    end_all(all);
    mux_socket_fini(&all->mux);
    return nullptr;
}

/* ---- other threads ----------------------------------------------------------------- */

struct streams *streams_start(struct listener *listener)
{
    struct streams *all = alloc_zeroed(1, sizeof *all);
    all->listener = listener;
    all->poll = epoll_create1(EPOLL_CLOEXEC);
    mux_socket_init(&all->mux, all->poll, &all->mux);
    all->mux.memo = &all->memo;
    all->waker = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    CHECK(pthread_mutex_init(&all->lock, nullptr) == 0);
    struct epoll_event woken = {.events = EPOLLIN}; // data.ptr is NULL
    if (all->poll < 0 || all->waker < 0 ||
        epoll_ctl(all->poll, EPOLL_CTL_ADD, all->waker, &woken) != 0 ||
        pthread_create(&all->thread, nullptr, run, all) != 0) {
        (void)close(all->poll);
        (void)close(all->waker);
        free(all);
        return nullptr;
    }
    return all;
}

void streams_stop(struct streams **streams)
{
    struct streams *all = *streams;
    *streams = nullptr;
    if (all == nullptr) {
        return;
    }
    atomic_store(&all->is_ending, true);
    CHECK(eventfd_write(all->waker, 1) == 0);
    CHECK(pthread_join(all->thread, nullptr) == 0);
    (void)close(all->poll);
    (void)close(all->waker);
    (void)pthread_mutex_destroy(&all->lock);
    free(all);
}

bool streams_add(struct streams *streams,
                 struct connection *connection,
                 struct http_stream *source,
                 enum stream_framing framing,
                 struct refusal *refusal)
{
    const struct cs_view address = view_of_text(connection->address);
    const struct limit_claim memory = {
        RESOURCE_HTTP_STREAM_MEMORY,
        {address, source->user, .connection = source->is_large},
        .amount = STREAM_BYTES + SOCKET_MEMORY_IDLE_BYTES + source->bytes +
                  (connection->tls != nullptr ? TLS_STATE_BYTES : 0)};
    const struct limit_claim file = {RESOURCE_HTTP_STREAMS,
                                     {address, .user = source->user},
                                     .use = DESCRIPTORS_STREAMS,
                                     .used = descriptors_used(DESCRIPTORS_STREAMS)};
    if (!limit_allows(&memory)) {
        return refuse_claim(refusal, memory);
    }
    struct share place;
    int descriptor = limit_take(&file, &place)
                         ? fcntl(connection->descriptor, F_DUPFD_CLOEXEC, 0)
                         : -1;
    if (descriptor < 0) {
        limit_return(&place);
        return refuse_claim(refusal, file);
    }
    socket_memory_remove(connection->descriptor);
    socket_memory_add(descriptor);
    struct stream *stream = alloc_bytes(sizeof *stream);
    *stream = (struct stream){.all = streams,
                              .source = source,
                              .memory = limit_hold(&memory),
                              .file = place,
                              .connection = descriptor,
                              .tls = connection->tls,
                              .role = connection->role,
                              .is_chunked = framing != STREAM_UNTIL_CLOSE,
                              .is_keep_alive = framing == STREAM_KEEP_ALIVE};
    memcpy(stream->address, connection->address, sizeof stream->address);
    connection->tls = nullptr;
    uint64_t counted_bytes = 0;
    memory_count(MEMORY_CONNECTIONS, &counted_bytes, memory.amount);
    if (stream->tls != nullptr) {
        tls_move(stream->tls, descriptor);
    }
    CHECK(pthread_mutex_lock(&streams->lock) == 0);
    LIST_INSERT_HEAD(&streams->arrived, stream, links);
    CHECK(pthread_mutex_unlock(&streams->lock) == 0);
    CHECK(eventfd_write(streams->waker, 1) == 0);
    return true;
}
