#include "front/inproc/inproc.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/socket.h"
#include "base/tsan.h"
#include "protocol/wire/bundle.h"
#include "protocol/wire/caller.h"
#include "protocol/wire/client_request.h"
#include "protocol/wire/client_response.h"
#include "protocol/wire/message_id.h"

#include <errno.h>
#include <stdlib.h>
#include <zmq.h>

enum {
    ENTRIES_MIN = 4,
    // The engine serves a bundle without a pause. Smaller ones would each get a slot of the log.
    QUEUED_MAX = 128,
    QUEUED_BYTES_MAX = 64 * 1024, // more are sent at once, and their buffer is not kept
};

// In the list of its owner, or in that of the free entries. A ticket of 0 ends a list.
struct entry {
    struct inproc_pending pending;
    uint32_t previous;
    uint32_t next;
    uint32_t descriptor;
    bool is_abandoned;
};

struct inproc_message {
    zmq_msg_t content;
    uint32_t reference_count; // the responses of a bundle share their message
};

struct inproc {
    void *zmq_context;
    struct mux_stream *mux_stream;
    void *socket;                    // if it has no mux stream
    int poll;                        // has that socket
    struct inproc_message *received; // or NULL
    struct cs_buffer queued;         // a bundle
    uint32_t queued_count;
    struct cs_view bundled; // the rest of `received`
    struct cs_view packed;  // the last response
    bool has_failed;        // since the last inproc_flush()
    struct entry *entries;  // by ticket
    uint32_t entry_count;
    uint32_t first_free;
    uint32_t abandoned_count;
};

struct inproc *inproc_open(void *zmq_context, int poll, void *event_data)
{
    void *socket =
        socket_dealer_open(zmq_context, CLIENT_INNER_ENDPOINT, poll, event_data);
    if (socket == nullptr) {
        return nullptr;
    }
    struct inproc *inproc = alloc_bytes(sizeof *inproc);
    *inproc = (struct inproc){.socket = socket, .poll = poll};
    return inproc;
}

/* For watches and other streams, which share their thread's socket to the engine (the mux). */
struct inproc *inproc_open_stream(void *zmq_context, struct mux_stream *mux_stream)
{
    struct inproc *inproc = alloc_bytes(sizeof *inproc);
    *inproc = (struct inproc){.zmq_context = zmq_context, .mux_stream = mux_stream};
    return inproc;
}

void inproc_close(struct inproc **inproc)
{
    struct inproc *closing = *inproc;
    *inproc = nullptr;
    if (closing == nullptr) {
        return;
    }
    (void)inproc_flush(closing);
    inproc_free(&closing->received);
    socket_dealer_close(closing->socket, closing->poll);
    buffer_fini(&closing->queued);
    free(closing->entries);
    free(closing);
}

/* ---- tickets ----------------------------------------------------------------------- */

static void add_free(struct inproc *inproc, uint32_t ticket)
{
    inproc->entries[ticket] = (struct entry){.next = inproc->first_free};
    inproc->first_free = ticket;
}

static void grow(struct inproc *inproc)
{
    uint32_t first = inproc->entry_count == 0 ? 1 : inproc->entry_count;
    inproc->entry_count = first == 1 ? ENTRIES_MIN : 2 * first;
    struct entry *entries =
        alloc_resize(inproc->entries, inproc->entry_count * sizeof *entries);
    inproc->entries = entries;
    for (uint32_t ticket = inproc->entry_count - 1; ticket >= first; ticket--) {
        add_free(inproc, ticket);
    }
}

static uint32_t attach(struct inproc *inproc, const struct inproc_pending *pending)
{
    if (inproc->first_free == 0) {
        grow(inproc);
    }
    uint32_t ticket = inproc->first_free;
    struct entry *entry = &inproc->entries[ticket];
    inproc->first_free = entry->next;
    *entry = (struct entry){.pending = *pending};
    if (pending->tickets != nullptr) {
        entry->next = *pending->tickets;
        *pending->tickets = ticket;
    }
    if (entry->next != 0) {
        inproc->entries[entry->next].previous = ticket;
    }
    return ticket;
}

static void detach(struct inproc *inproc, uint32_t ticket)
{
    const struct entry *entry = &inproc->entries[ticket];
    if (entry->previous != 0) {
        inproc->entries[entry->previous].next = entry->next;
    } else if (entry->pending.tickets != nullptr) {
        *entry->pending.tickets = entry->next;
    }
    if (entry->next != 0) {
        inproc->entries[entry->next].previous = entry->previous;
    }
}

static uint64_t id_of(const struct inproc *inproc, uint32_t ticket)
{
    return (uint64_t)inproc->entries[ticket].descriptor << CLIENT_INNER_ID_BITS | ticket;
}

const struct inproc_pending *inproc_find(const struct inproc *inproc, uint32_t ticket)
{
    return &inproc->entries[ticket].pending;
}

void inproc_abandon(struct inproc *inproc, uint32_t ticket)
{
    detach(inproc, ticket);
    inproc->entries[ticket] = (struct entry){.is_abandoned = true};
    inproc->abandoned_count++;
}

uint32_t inproc_count_abandoned(const struct inproc *inproc)
{
    return inproc->abandoned_count;
}

/* ---- requests ---------------------------------------------------------------------- */

static bool send_bytes(const struct inproc *inproc, struct cs_view bytes)
{
    if (inproc->mux_stream != nullptr) {
        return mux_stream_send(inproc->mux_stream, inproc->zmq_context,
                               CLIENT_INNER_ENDPOINT, bytes);
    }
    int sent = 0;
    do {
        sent = zmq_send(inproc->socket, bytes.data, bytes.bytes, ZMQ_DONTWAIT);
    } while (sent < 0 && errno == EINTR);
    return sent >= 0;
}

static void send_queued(struct inproc *inproc)
{
    struct cs_buffer *queued = &inproc->queued;
    struct cs_view bytes = view_of_buffer(queued);
    if (inproc->queued_count == 1) {
        struct cs_view rest = bundle_open(bytes);
        bytes = bundle_take(&rest);
    }
    if (queued->bytes > QUEUED_BYTES_MAX && inproc->mux_stream == nullptr) {
        inproc->has_failed |= !socket_send_buffer(inproc->socket, queued);
    } else if (inproc->queued_count > 0 && !send_bytes(inproc, bytes)) {
        inproc->has_failed = true;
    }
    inproc->queued_count = 0;
    queued->bytes = 0;
    if (inproc->mux_stream != nullptr) {
        buffer_fini(queued);
    }
}

static void
queue(struct inproc *inproc, const struct request *request, struct cs_view verbatim)
{
    struct cs_buffer *queued = &inproc->queued;
    size_t start = bundle_begin_message(queued);
    caller_pack(queued, &request->caller);
    if (verbatim.bytes > 0) {
        message_put_with_id(queued, verbatim, request->ticket);
    } else {
        client_request_pack(queued, request);
    }
    bundle_end_message(queued, start);
    if (++inproc->queued_count >= QUEUED_MAX || queued->bytes > QUEUED_BYTES_MAX) {
        send_queued(inproc);
    }
}

void inproc_tell(struct inproc *inproc, const struct request *request)
{
    queue(inproc, request, view_of(nullptr, 0));
}

uint32_t inproc_ask(struct inproc *inproc,
                    struct request *request,
                    const struct inproc_pending *pending)
{
    uint32_t ticket = attach(inproc, pending);
    inproc->entries[ticket].descriptor =
        request->descriptor > 0 ? (uint32_t)request->descriptor : 0;
    request->ticket = id_of(inproc, ticket);
    queue(inproc, request, pending->verbatim);
    return ticket;
}

void inproc_cancel(struct inproc *inproc, uint32_t ticket)
{
    const struct request cancel = {.ticket = id_of(inproc, ticket),
                                   .command = {.op.number = OP_CANCEL},
                                   .timeout_ms = 1};
    inproc_tell(inproc, &cancel);
}

bool inproc_flush(struct inproc *inproc)
{
    send_queued(inproc);
    bool has_failed = inproc->has_failed;
    inproc->has_failed = false;
    return !has_failed;
}

/* ---- responses --------------------------------------------------------------------- */

/* The next message of the socket. Empty: there is none. */
static struct cs_view receive(struct inproc *inproc)
{
    if (inproc->received == nullptr || inproc->received->reference_count > 1) {
        inproc_free(&inproc->received);
        inproc->received = alloc_bytes(sizeof *inproc->received);
        inproc->received->reference_count = 1;
        (void)zmq_msg_init(&inproc->received->content);
    }
    zmq_msg_t *content = &inproc->received->content;
    while (zmq_msg_recv(content, inproc->socket, ZMQ_DONTWAIT) < 0) {
        if (errno != EINTR) {
            return view_of(nullptr, 0);
        }
    }
    TSAN_TAKE_OVER(zmq_msg_data(content));
    return view_of(zmq_msg_data(content), zmq_msg_size(content));
}

bool inproc_take(struct inproc *inproc,
                 struct response *out_response,
                 struct inproc_pending *out_pending)
{
    struct cs_view bytes = {};
    uint64_t id = 0;
    if (inproc->bundled.bytes == 0) {
        bytes = inproc->mux_stream != nullptr ? mux_stream_take(inproc->mux_stream, &id)
                                              : receive(inproc);
        if (bytes.bytes == 0) {
            return false;
        }
        inproc->bundled = id == 0 ? bundle_open(bytes) : view_of(nullptr, 0);
    }
    if (inproc->bundled.bytes > 0) {
        bytes = bundle_take(&inproc->bundled);
    }
    inproc->packed = id == 0 ? bytes : view_of(nullptr, 0);
    if (id != 0) { // an event is not packed (front/zmq/fanout.c)
        memcpy(out_response, bytes.data, sizeof *out_response);
        out_response->id = id;
    } else {
        bool is_unpacked = response_unpack(bytes, out_response);
        CHECK(is_unpacked);
    }
    uint32_t ticket = (uint32_t)out_response->id;
    CHECK(ticket >= 1); // 0: the engine could not parse the request
    CHECK(ticket < inproc->entry_count);
    *out_pending = inproc->entries[ticket].pending;
    if (out_response->event == WATCH_EVENT_NONE) { // otherwise more responses follow
        inproc->abandoned_count -= inproc->entries[ticket].is_abandoned ? 1 : 0;
        detach(inproc, ticket);
        add_free(inproc, ticket);
    }
    return true;
}

struct cs_view inproc_packed(const struct inproc *inproc)
{
    return inproc->packed;
}

struct inproc_message *inproc_keep(struct inproc *inproc)
{
    CHECK(inproc->mux_stream == nullptr);
    inproc->received->reference_count++;
    return inproc->received;
}

void inproc_free(struct inproc_message **message)
{
    if (*message != nullptr && --(*message)->reference_count == 0) {
        (void)zmq_msg_close(&(*message)->content);
        free(*message);
    }
    *message = nullptr;
}
