/*
 * inproc.h - the client of the engine that the fronts share: a DEALER socket or a mux stream that
 * speaks the client protocol (config/docs/protocol.md), and the table of its pending requests.
 *
 * Nothing here blocks. The engine responds to each request exactly once, and a ticket is reused
 * only after that response. So a late response never reaches a later request.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_FRONT_INPROC_INPROC_H
#define CONSENS_FRONT_INPROC_INPROC_H

#include "base/stream_mux.h"
#include "protocol/api/request.h"
#include "protocol/api/response.h"

struct inproc;
struct inproc_message;

struct inproc_pending { // the sender's note about a request
    void *owner;        // NULL: nobody waits for the response
    uint32_t *tickets;  // in the owner: the first of its pending tickets, or 0
    void (*callback)(void);
    void *context;
    enum op operation;
    // The valid message that the request was unpacked from, which the engine then gets; or empty.
    struct cs_view verbatim;
};

/*
 * Opens a socket, whose input is an event of the epoll instance `poll`: see socket_dealer_open().
 * NULL: no socket is left. The engine need not run yet.
 */
struct inproc *inproc_open(void *zmq_context, int poll, void *event_data);
/* The mux stream must be open before the first request, and its owner closes it afterwards. */
struct inproc *inproc_open_stream(void *zmq_context, struct mux_stream *mux_stream);
/* Sends what is queued. Accepts NULL. */
void inproc_close(struct inproc **inproc);

/*
 * Queues a request, and returns its ticket. With a `request->descriptor`, the engine checks that
 * connection before it proposes the write, so it must stay open until the response.
 */
uint32_t inproc_ask(struct inproc *inproc,
                    struct request *request,
                    const struct inproc_pending *pending);
/* Queues a request that has no response. */
void inproc_tell(struct inproc *inproc, const struct request *request);
/* Queues the cancellation of a pending watch or blocking request. Its response still comes. */
void inproc_cancel(struct inproc *inproc, uint32_t ticket);
/* Sends the queued messages together, so that the engine wakes once. False: it has stopped. */
bool inproc_flush(struct inproc *inproc);

/* The note of a pending request, until the next one is queued. */
const struct inproc_pending *inproc_find(const struct inproc *inproc, uint32_t ticket);
/* Removes a pending ticket from its owner. Its responses will have none. */
void inproc_abandon(struct inproc *inproc, uint32_t ticket);
/* The abandoned requests that the engine has not responded to yet. */
uint32_t inproc_count_abandoned(const struct inproc *inproc);

/* Takes the next response, if one has arrived. Its views last until the next call. */
bool inproc_take(struct inproc *inproc,
                 struct response *out_response,
                 struct inproc_pending *out_pending);
/* The bytes of the last response, which last as its views do. A mux stream's event has none. */
struct cs_view inproc_packed(const struct inproc *inproc);
/* Makes the views of the last response last until the result is freed. Not for etcd's API. */
struct inproc_message *inproc_keep(struct inproc *inproc);
/* Accepts NULL. Until now, the engine has counted a large message in the memory budget. */
void inproc_free(struct inproc_message **message);

#endif
