/*
 * transport.h - a second way to a node, for a link whose address is no ZeroMQ port. The command
 * line has one for HTTP (cli/remote/tunnel.h), so that libconsens needs no TLS library.
 *
 * A transport carries each request by itself, and may lose one without failing. It takes no batch.
 *
 * Thread: the client's I/O thread. No function waits for the network.
 */
#ifndef CONSENS_CLIENT_TRANSPORT_H
#define CONSENS_CLIENT_TRANSPORT_H

#include "client/link.h"

enum transport_event_kind {
    TRANSPORT_READY, // with the response to `endpoints`, whose id is IDENTITY_ID
    TRANSPORT_RESPONSE,
    TRANSPORT_UNSENT, // the request has certainly had no effect
    TRANSPORT_LOST,   // no further response to it will come
};

struct transport_event { // its views are valid until the next take()
    enum transport_event_kind kind;
    struct cs_view response;
    // Of a request that is unsent or lost:
    uint64_t id;
    const char *reason;
    bool is_fatal; // the link fails
    enum link_denial denial;
};

struct transport {
    /* Begins to connect; TRANSPORT_READY or a fatal event follows. NULL: it lacks resources. */
    void *(*open)(const struct link *link);
    /* Cancels all requests. */
    void (*close)(void *channel);
    /* Returns false, having sent nothing, if too many requests are in flight. */
    bool (*send)(void *channel, struct cs_view request);
    bool (*take)(void *channel, struct transport_event *out_event);
    /* It is readable until take() has returned false. */
    int (*descriptor)(const void *channel);
};

#endif
