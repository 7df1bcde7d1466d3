/*
 * state.h - the state of a gRPC thread, which the files of this folder share. The thread has
 * sessions (HTTP/2 connections), and a session has streams (calls).
 *
 * Callbacks of nghttp2 and of etcd's calls only store their data and queue the stream. The work is
 * done later in the turn, so a call is never entered from its own callback.
 *
 * Thread: gRPC.
 */
#ifndef CONSENS_ETCD_GRPC_STATE_H
#define CONSENS_ETCD_GRPC_STATE_H

#include "base/limits.h"
#include "base/limits/memory.h"
#include "base/limits/socket_memory.h"
#include "etcd/grpc/fields.h"
#include "net/http/sessions.h"

#include <nghttp2/nghttp2.h>

#include <bsd/sys/queue.h>

enum {
    PREFIX_BYTES =
        5, // of a message: a flag for compression, and the length in big-endian
    // A stream may always have this much input buffered. It is HTTP/2's initial window.
    STREAM_WINDOW_BYTES = 65535,
    // nghttp2's buffers and header tables, and the socket.
    SESSION_BYTES = 32 * 1024 + SOCKET_MEMORY_IDLE_BYTES,
    SESSION_TLS_BYTES = 16 * 1024,
    FRAME_HEAD_BYTES = 9,
    FRAME_NUMBER_BYTES = 4,
    // Frames that do no work cost credit (filter.c), and a connection without credit is closed.
    CREDIT_MAX = 4 * LIMIT_GRPC_CALLS,
    CREDIT_PER_TICK = 500,
    CREDIT_PER_RESPONSE_FRAME = 4, // clients react to them
};

#define REASON_STOPPING "the node is stopping" // of GOAWAY
#define REASON_CUT_OFF  "the node cannot follow the leader"

TAILQ_HEAD(stream_queue, stream);
TAILQ_HEAD(grpc_session_queue, grpc_session);

enum sum { SUM_MEMORY, SUM_STRANGERS, SUM_LASTING, SUMS }; // of the threads' bytes

enum quota {
    QUOTA_RESERVED, // bytes for large requests
    QUOTA_ASKING,   // running requests of strangers that are not gRPC
    QUOTAS
};

struct node_quotas { // of all threads (node_quotas.h)
    uint32_t thread_count;
    _Atomic uint64_t sums[SUMS];
    _Atomic uint64_t taken[QUOTAS];
    const struct thread_state *_Atomic next[QUOTAS]; // or NULL
    atomic_bool has_waiter;
    _Atomic uint64_t log_period_end_ms;
    atomic_uint goaway_count;   // in this period
    atomic_uint unlogged_count; // since the last line
};

struct thread_state {
    struct etcd *etcd;
    struct node_quotas *quotas;
    _Atomic uint64_t published[SUMS]; // the other threads compare theirs with it
    uint64_t taken[QUOTAS];
    bool has_changed_quota; // in this turn
    int poll;
    uint64_t now_ms;               // at the start of the turn
    struct etcd_link *link;        // shared by the calls that do not last
    bool may_have_responses;       // on that link
    uint32_t part_count;           // of large ranges, in the current read of that link
    struct mux_socket mux;         // each lasting call has a mux stream on it
    struct http_sessions sessions; // for requests that are not gRPC
    uint32_t asking_max;
    atomic_bool is_stopping;
    uint32_t stream_count;
    struct stream_queue ready;   // these have work to do
    struct stream_queue lasting; // likewise, but they share a slice of each turn (Q6)
    uint64_t slice_end_ms;
    struct stream_queue
        waiting;             // for a state without an event; tried again in every turn
    struct stream_queue due; // in this turn
    bool has_released;       // something that a waiting stream may need
    struct grpc_session_queue dirty; // these may have output
    size_t lasting_bytes;            // unsent output of lasting calls
    // Beyond this, such a call reads its link only when it has no output left.
    uint64_t lasting_bytes_max;
    // during a tick: a watcher waits for memory (base/limits/starvation.h)
    bool is_starved;
    size_t memory_bytes;    // for MEMORY_TRANSFERS
    size_t strangers_bytes; // the part of that in sessions that are not trusted
    uint64_t counted_bytes; // in MEMORY_TRANSFERS
};

struct filter {
    uint8_t start[FRAME_HEAD_BYTES + FRAME_NUMBER_BYTES]; // of the next frame
    size_t start_bytes;
    size_t rest_bytes;      // of the current frame, or of the preface
    bool is_ignored;        // that frame
    int32_t data_bytes;     // since the last update of the connection's window
    uint32_t continuations; // frames of that type in a row
};

struct grpc_session {
    struct thread_state *thread_state;
    const char *address;
    int descriptor; // only to ask for its local address
    // Of the latest head. A connection's requests rarely differ in it, and streams must be small.
    uint8_t authority[SETTINGS_TEXT_BYTES];
    size_t authority_bytes;
    struct cs_view client_name;
    bool is_tls;
    nghttp2_session *http2;
    struct filter filter;
    struct cs_buffer kept; // arriving fields, until the path shows that it is a gRPC call
    struct stream_queue streams;
    int32_t served_id;       // once it drains: no later stream has run
    const char *owed_reason; // of the GOAWAY that nghttp2 is sending; or NULL
    TAILQ_ENTRY(grpc_session) dirty_links;
    bool is_dirty;
    bool is_trusted;
    bool is_draining;   // GOAWAY has been queued
    bool is_withheld;   // it gets no frame and runs no call yet (N4, N5)
    bool has_refused;   // a call has ended with ETCD_UNAVAILABLE
    bool is_asking;     // one of its requests counts in QUOTA_ASKING
    bool is_broken;     // it closes after one more attempt to send
    bool is_distrusted; // its certificate is no longer valid
    bool may_reconnect; // ... but its client may have renewed it
    bool has_sent_data; // since the last tick
    bool has_drained;   // likewise: its full socket has taken more
    int32_t credit;
    uint32_t open_ended_count; // of its streams
    uint64_t open_ended_bytes;
    struct share pin;     // while it has any
    uint32_t streams_max; // as last announced
    // Once it is trusted: its own memory and that of those streams, in MEMORY_CONNECTIONS.
    uint64_t standing_bytes;
    uint64_t opened_ms;
    uint64_t active_ms;   // the last stream closed
    uint64_t received_ms; // the last DATA arrived
    size_t reserved_bytes;
    size_t unsent_bytes;  // of the calls that have one response
    size_t lasting_bytes; // unsent output of lasting calls
    size_t memory_bytes;  // with its streams
    size_t counted_bytes; // without them
};

struct stream {
    struct etcd_sink sink; // must come first
    struct grpc_session *session;
    int32_t id;
    TAILQ_ENTRY(stream) siblings;
    TAILQ_ENTRY(stream) links;
    struct stream_queue *queue; // of the thread; or NULL
    // The request:
    struct header_fields fields;
    bool has_fields; // all of them
    struct cs_buffer input;
    bool has_input_ended;     // on the wire
    bool is_input_closed;     // the call takes no more
    size_t reserved_bytes;    // for the large message that is arriving
    struct share reservation; // the same, as its caller's share
    size_t request_bytes;     // that the call holds
    uint64_t awaited_ms;      // since when the client owes input; 0: it does not
    uint64_t deadline_ms;     // 0: none
    // The call:
    uint64_t began_us;           // while the metrics count it as open; else 0
    bool is_json;                // or anything else but gRPC
    struct plain_request *plain; // then, instead of `call`
    struct etcd_call *call;
    bool is_probe; // it only checks the credential, or refuses it
    bool is_authenticating;
    struct etcd_link *link;       // of a lasting call
    struct mux_stream mux_stream; // likewise
    bool is_lasting;              // it has a mux stream
    struct share share;           // its memory, if it is open-ended
    bool awaits_output;           // its link is read again once its output has been sent
    uint32_t unread_ticks;        // for which its client has taken none of that output
    // The response:
    struct cs_buffer output;
    size_t sent_bytes; // of `output`
    bool is_in_parts;
    size_t owed_bytes; // of a message in parts: those that are in no frame yet
    bool has_response; // its header has been submitted
    bool has_ended;    // only `output` and the status are left to send
    bool is_unserved;  // the node stops, and has not applied the request
    bool is_cut_off;   // likewise, because the node cannot follow the leader (H4)
    bool is_complete;  // its last frame has been submitted
    enum etcd_code code;
    struct cs_buffer message; // encoded; with `is_json`, the head of HTTP/1.1
    // Its part of the session's sums:
    size_t counted_bytes;
    size_t counted_unsent_bytes;
};

/* Changes a part of the session's memory from *counted_bytes to `bytes`. */
static inline void
state_count(struct grpc_session *session, size_t *counted_bytes, size_t bytes)
{
    struct thread_state *thread_state = session->thread_state;
    session->memory_bytes = session->memory_bytes - *counted_bytes + bytes;
    thread_state->memory_bytes = thread_state->memory_bytes - *counted_bytes + bytes;
    if (!session->is_trusted) {
        thread_state->strangers_bytes =
            thread_state->strangers_bytes - *counted_bytes + bytes;
    }
    *counted_bytes = bytes;
}

/* The limit of large requests that are arriving. */
static inline uint64_t state_share_bytes(void)
{
    return memory_for_clients() / LIMIT_GRPC_SHARES;
}

static inline size_t state_session_bytes(bool is_tls)
{
    return SESSION_BYTES + (is_tls ? SESSION_TLS_BYTES : 0);
}

/* A stranger's memory has its own limit, and must not displace the watches of others. */
static inline void state_count_standing(struct grpc_session *session)
{
    uint64_t bytes = state_session_bytes(session->is_tls) + session->open_ended_bytes;
    memory_count(MEMORY_CONNECTIONS, &session->standing_bytes,
                 session->is_trusted ? bytes : 0);
}

static inline void state_mark_dirty(struct grpc_session *session)
{
    if (!session->is_dirty) {
        session->is_dirty = true;
        TAILQ_INSERT_TAIL(&session->thread_state->dirty, session, dirty_links);
    }
}

static inline void state_mark_clean(struct grpc_session *session)
{
    if (session->is_dirty) {
        session->is_dirty = false;
        TAILQ_REMOVE(&session->thread_state->dirty, session, dirty_links);
    }
}

/* Such a stream does not count against LIMIT_GRPC_CALLS. */
static inline bool state_is_open_ended(const struct stream *stream)
{
    return stream->share.amount > 0;
}

static inline void state_earn(struct grpc_session *session, int32_t credit)
{
    credit += session->credit;
    session->credit = credit < CREDIT_MAX ? credit : CREDIT_MAX;
}

/* Reads four bytes in big-endian. */
static inline uint32_t state_load_number(const uint8_t *from)
{
    return (uint32_t)from[0] << 24 | (uint32_t)from[1] << 16 | (uint32_t)from[2] << 8 |
           from[3];
}

/* Moves the stream into a queue of the thread, or with NULL out of its queue. */
static inline void state_queue(struct stream *stream, struct stream_queue *queue)
{
    if (stream->queue == queue) {
        return;
    }
    if (stream->queue != nullptr) {
        TAILQ_REMOVE(stream->queue, stream, links);
    }
    if (queue != nullptr) {
        TAILQ_INSERT_TAIL(queue, stream, links);
    }
    stream->queue = queue;
}

static inline void state_wake(struct stream *stream)
{
    struct thread_state *thread_state = stream->session->thread_state;
    state_queue(stream,
                stream->is_lasting ? &thread_state->lasting : &thread_state->ready);
}

/* Ends the withholding of a session. */
static inline void state_greet(struct grpc_session *session)
{
    struct stream *stream = nullptr;
    if (session->is_withheld) {
        session->is_withheld = false;
        session->opened_ms = session->thread_state->now_ms;
        TAILQ_FOREACH(stream, &session->streams, siblings)
        {
            stream->awaited_ms = session->thread_state->now_ms;
            state_wake(stream);
        }
        state_mark_dirty(session);
    }
}

#endif
