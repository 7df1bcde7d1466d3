#include "front/etcd/link.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/descriptors.h"
#include "base/socket.h"
#include "base/tsan.h"
#include "wire/caller.h"
#include "wire/client_request.h"
#include "wire/client_response.h"

#include <errno.h>
#include <stdlib.h>
#include <zmq.h>

enum { ENTRIES_MIN = 8, KEPT_BYTES_MAX = 16 * 1024 };

// In the list of its call, or in that of the free entries. A ticket of 0 ends a list.
struct entry {
    struct pending pending;
    uint32_t previous;
    uint32_t next;
};

struct etcd_link {
    struct etcd *etcd;
    struct lane *lane;
    void *socket; // if it has no lane
    zmq_msg_t received;
    struct cs_buffer packed;
    struct entry *entries; // by ticket, which is reused only after its final response
    uint32_t entry_count;
    uint32_t first_free;
    struct etcd_call *last_call;
};

static void *open_socket(void *zmq_context)
{
    void *socket = zmq_socket(zmq_context, ZMQ_DEALER);
    if (socket == NULL) {
        return NULL;
    }
    socket_set(socket, ZMQ_LINGER,
               0); // inproc still delivers the messages that were sent
    socket_set(socket, ZMQ_SNDHWM, 0); // unlimited, as at the other end
    socket_set(socket, ZMQ_RCVHWM, 0);
    if (zmq_connect(socket, CLIENT_INNER_ENDPOINT) != 0) {
        (void)zmq_close(socket);
        return NULL;
    }
    return socket;
}

struct etcd_link *etcd_link_open(struct etcd *etcd, struct lane *lane)
{
    if (lane == NULL && !descriptors_take(DESCRIPTORS_WORKERS)) {
        return NULL;
    }
    void *socket = lane == NULL ? open_socket(etcd->zmq_context) : NULL;
    if (lane == NULL && socket == NULL) {
        descriptors_count(DESCRIPTORS_WORKERS, -1);
        return NULL;
    }
    struct etcd_link *link = alloc_bytes(sizeof *link);
    *link = (struct etcd_link){.etcd = etcd, .lane = lane, .socket = socket};
    (void)zmq_msg_init(&link->received);
    return link;
}

void etcd_link_close(struct etcd_link **link)
{
    struct etcd_link *closing = *link;
    *link = NULL;
    if (closing == NULL) {
        return;
    }
    (void)zmq_msg_close(&closing->received);
    if (closing->socket != NULL) {
        (void)zmq_close(closing->socket);
        descriptors_count(DESCRIPTORS_WORKERS, -1);
    }
    buffer_fini(&closing->packed);
    free(closing->entries);
    free(closing);
}

int etcd_link_descriptor(const struct etcd_link *link)
{
    int descriptor = -1;
    size_t bytes = sizeof descriptor;
    int got = zmq_getsockopt(link->socket, ZMQ_FD, &descriptor, &bytes);
    CHECK(got == 0);
    return descriptor;
}

struct etcd *etcd_link_front(const struct etcd_link *link)
{
    return link->etcd;
}

static void add_free(struct etcd_link *link, uint32_t ticket)
{
    link->entries[ticket] = (struct entry){.next = link->first_free};
    link->first_free = ticket;
}

static void grow(struct etcd_link *link)
{
    uint32_t first = link->entry_count == 0 ? 1 : link->entry_count;
    link->entry_count = link->entry_count == 0 ? ENTRIES_MIN : 2 * link->entry_count;
    struct entry *entries =
        alloc_resize(link->entries, link->entry_count * sizeof *entries);
    link->entries = entries;
    for (uint32_t ticket = link->entry_count - 1; ticket >= first; ticket--) {
        add_free(link, ticket);
    }
}

static bool send_bytes(const struct etcd_link *link, struct cs_view bytes)
{
    if (link->lane != NULL) {
        return lane_send(link->lane, link->etcd->zmq_context, CLIENT_INNER_ENDPOINT,
                         bytes);
    }
    int sent = 0;
    do {
        sent = zmq_send(link->socket, bytes.data, bytes.bytes, ZMQ_DONTWAIT);
    } while (sent < 0 && errno == EINTR);
    return sent >= 0;
}

bool etcd_link_transmit(struct etcd_link *link, const struct request *request)
{
    struct cs_buffer *packed = &link->packed;
    packed->bytes = 0;
    caller_pack(packed, &request->caller);
    client_request_pack(packed, request);
    bool is_sent = send_bytes(link, view_of_buffer(packed));
    if (packed->capacity_bytes > KEPT_BYTES_MAX || link->lane != NULL) {
        buffer_fini(packed);
    }
    return is_sent;
}

uint32_t
etcd_link_send(struct etcd_link *link, struct request *request, struct pending pending)
{
    if (link->first_free == 0) {
        grow(link);
    }
    uint32_t ticket = link->first_free;
    request->ticket = ticket;
    if (!etcd_link_transmit(link, request)) {
        return 0;
    }
    struct entry *entry = &link->entries[ticket];
    link->first_free = entry->next;
    *entry = (struct entry){.pending = pending};
    if (pending.call != NULL) {
        entry->next = pending.call->first_ticket;
        pending.call->first_ticket = ticket;
    }
    if (entry->next != 0) {
        link->entries[entry->next].previous = ticket;
    }
    return ticket;
}

static void detach(struct etcd_link *link, uint32_t ticket)
{
    struct entry *entry = &link->entries[ticket];
    if (entry->previous != 0) {
        link->entries[entry->previous].next = entry->next;
    } else if (entry->pending.call != NULL) {
        entry->pending.call->first_ticket = entry->next;
    }
    if (entry->next != 0) {
        link->entries[entry->next].previous = entry->previous;
    }
    *entry = (struct entry){0};
}

void etcd_link_cancel(struct etcd_link *link, uint32_t ticket)
{
    const struct request cancel = {.ticket = ticket,
                                   .command = {.op.number = OP_CANCEL},
                                   .timeout_ms = 1};
    (void)etcd_link_transmit(link,
                             &cancel); // an engine that has stopped has ended the request
}

void etcd_link_abandon(struct etcd_link *link, struct etcd_call *call)
{
    link->last_call = link->last_call == call ? NULL : link->last_call;
    while (call->first_ticket != 0) {
        // The end of a lane cancels all its watches with one message.
        if (link->lane == NULL ||
            link->entries[call->first_ticket].pending.operation != OP_WATCH) {
            etcd_link_cancel(link, call->first_ticket);
        }
        detach(link, call->first_ticket);
    }
}

static bool receive(struct etcd_link *link)
{
    if (link->lane != NULL) {
        return lane_take(link->lane, &link->received);
    }
    while (zmq_msg_recv(&link->received, link->socket, ZMQ_DONTWAIT) < 0) {
        if (errno != EINTR) {
            return false;
        }
    }
    return true;
}

bool etcd_link_take(struct etcd_link *link,
                    struct response *out_response,
                    struct pending *out_pending)
{
    zmq_msg_t *message = &link->received;
    if (!receive(link)) {
        return false;
    }
    TSAN_TAKE_OVER(zmq_msg_data(message));
    bool is_unpacked = response_unpack(
        view_of(zmq_msg_data(message), zmq_msg_size(message)), out_response);
    CHECK(is_unpacked);
    CHECK(out_response->id >= 1); // 0: the engine could not parse the request
    CHECK(out_response->id < link->entry_count);
    uint32_t ticket = (uint32_t)out_response->id;
    *out_pending = link->entries[ticket].pending;
    link->last_call = out_pending->call != NULL ? out_pending->call : link->last_call;
    if (out_response->event == WATCH_EVENT_NONE) {
        detach(link, ticket);
        add_free(link, ticket);
    }
    return true;
}

struct etcd_call *etcd_link_take_last(struct etcd_link *link)
{
    struct etcd_call *call = link->last_call;
    link->last_call = NULL;
    return call;
}
