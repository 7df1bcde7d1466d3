/*
 * fanout.h - sends the watch events of a turn to the other fronts, in one message for each thread.
 *
 * Watchers with the same event share its bytes (base/stream_mux.h). Each still counts them as
 * unread, because its front will copy them.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_FRONT_ZMQ_FANOUT_H
#define CONSENS_FRONT_ZMQ_FANOUT_H

#include "base/poll_set.h"
#include "base/stream_mux.h"
#include "front/zmq/clients.h"
#include "protocol/api/response.h"

enum {
    FANOUT_MUXES = 32,  // with more, a turn sends several messages to each
    FANOUT_EVENTS = 64, // a watcher that is behind gets several revisions in a row
};

struct fanout_mux {
    struct cs_buffer routing_id;
    struct cs_buffer events; // struct mux_stream_event
};

struct fanout {
    uint32_t mux_count;
    struct fanout_mux muxes[FANOUT_MUXES];
    struct shared *events[FANOUT_EVENTS]; // by revision; NULL: none
};

/* Queues the event for a client that is a mux stream. */
void fanout_add(struct fanout *fanout,
                struct polled_socket *socket,
                struct client *client,
                const struct response *event);
/* Sends all, and frees its memory. It must precede any other message to a mux stream. */
void fanout_flush(struct fanout *fanout, struct polled_socket *socket);

#endif
