/*
 * watch_events.h - collects the native changes of one watch, and sends them as etcd's events.
 *
 * Clients resume after the last revision that they have seen, so a response holds whole revisions,
 * unless the client has asked for fragments, or the revision is too large to be collected.
 *
 * Thread: that of the call's link.
 */
#ifndef CONSENS_ETCD_API_WATCH_EVENTS_H
#define CONSENS_ETCD_API_WATCH_EVENTS_H

#include "etcd/api/call.h"

struct watch_events { // starts zeroed, apart from the options
    bool omits_puts;
    bool omits_deletes;
    bool may_fragment;
    bool is_fragmented;     // a part of the current revision has been sent
    struct cs_buffer items; // packed, of one or more revisions
    uint64_t revision;      // the last of those
    size_t item_count;
};

static inline Pb__WatchResponse watch_response_empty(void)
{
    Pb__WatchResponse response;
    pb__watch_response__init(&response);
    return response;
}

/* Adds a `changes` event. Returns the bytes by which `items` has grown. */
size_t watch_events_add(struct watch_events *events, const struct response *response);
/*
 * Sends and frees the events, in fragments if allowed. `has_more`: the last revision goes on, and
 * its latest event stays in `items`. Returns that revision, or 0 if nothing was sent.
 */
uint64_t watch_events_send(struct watch_events *events,
                           struct etcd_call *call,
                           int64_t id,
                           bool has_more);
void watch_events_fini(struct watch_events *events);

#endif
