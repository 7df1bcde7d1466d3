#include "front/etcd/link.h"

#include "base/alloc.h"
#include "front/inproc/inproc.h"

#include <stdlib.h>

struct etcd_link {
    struct etcd *etcd;
    struct inproc *inproc;
    bool has_lane;
    struct etcd_call *last_call;
};

struct etcd_link *etcd_link_open(struct etcd *etcd, struct lane *lane)
{
    struct inproc *inproc = inproc_open(etcd->zmq_context, lane);
    if (inproc == NULL) {
        return NULL;
    }
    struct etcd_link *link = alloc_bytes(sizeof *link);
    *link = (struct etcd_link){.etcd = etcd, .inproc = inproc, .has_lane = lane != NULL};
    return link;
}

void etcd_link_close(struct etcd_link **link)
{
    if (*link != NULL) {
        inproc_close(&(*link)->inproc);
        free(*link);
        *link = NULL;
    }
}

int etcd_link_descriptor(const struct etcd_link *link)
{
    return inproc_descriptor(link->inproc);
}

struct etcd *etcd_link_front(const struct etcd_link *link)
{
    return link->etcd;
}

// A shared link sends its requests together, when it is read next. Near the engine's end each goes
// at once, so that its call learns of a failure.
static bool maybe_flush(struct etcd_link *link)
{
    return (!link->has_lane && !atomic_load(&link->etcd->progress->is_ending)) ||
           inproc_flush(link->inproc);
}

bool etcd_link_transmit(struct etcd_link *link, const struct request *request)
{
    inproc_tell(link->inproc, request);
    return maybe_flush(link);
}

uint32_t
etcd_link_send(struct etcd_link *link, struct request *request, struct pending pending)
{
    const struct inproc_pending note = {
        .owner = pending.call,
        .tickets = pending.call != NULL ? &pending.call->first_ticket : NULL,
        .callback = (void (*)(void))pending.callback,
        .context = pending.context,
        .operation = pending.operation};
    uint32_t ticket = inproc_ask(link->inproc, request, &note);
    return maybe_flush(link) ? ticket : 0;
}

void etcd_link_cancel(struct etcd_link *link, uint32_t ticket)
{
    inproc_cancel(link->inproc, ticket);
    (void)maybe_flush(link); // an engine that has stopped has ended the request
}

void etcd_link_abandon(struct etcd_link *link, struct etcd_call *call)
{
    link->last_call = link->last_call == call ? NULL : link->last_call;
    while (call->first_ticket != 0) {
        // The end of a lane cancels all its watches with one message.
        if (!link->has_lane ||
            inproc_find(link->inproc, call->first_ticket)->operation != OP_WATCH) {
            etcd_link_cancel(link, call->first_ticket);
        }
        inproc_abandon(link->inproc, call->first_ticket);
    }
}

bool etcd_link_take(struct etcd_link *link,
                    struct response *out_response,
                    struct pending *out_pending)
{
    struct inproc_pending note;
    (void)inproc_flush(link->inproc);
    if (!inproc_take(link->inproc, out_response, &note)) {
        return false;
    }
    struct etcd_call *call = note.owner;
    *out_pending = (struct pending){.call = call,
                                    .callback = (call_callback *)note.callback,
                                    .context = note.context,
                                    .operation = note.operation};
    link->last_call = call != NULL ? call : link->last_call;
    if (call != NULL && call->sink->notice != NULL) {
        call->sink->notice(call->sink);
    }
    return true;
}

struct etcd_call *etcd_link_take_last(struct etcd_link *link)
{
    struct etcd_call *call = link->last_call;
    link->last_call = NULL;
    return call;
}
