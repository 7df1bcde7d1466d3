/*
 * streams.h - one thread sends all streamed replies (struct http_stream), using epoll. A stream
 * occupies no worker, so it cannot lock out other requests however long it lasts.
 *
 * A stream is read only as fast as its client reads (back-pressure), and is destroyed as soon as
 * the client disconnects.
 *
 * Thread: any; one thread starts and stops.
 */
#ifndef CONSENS_NET_HTTP_STREAMS_H
#define CONSENS_NET_HTTP_STREAMS_H

#include "net/http/listener.h"

enum stream_framing {
    STREAM_UNTIL_CLOSE, // for HTTP/1.0
    STREAM_CHUNKED,
    STREAM_KEEP_ALIVE, // chunked; after a whole reply, the listener takes over
};

/* Returns NULL if no thread or descriptor is available. */
struct streams *streams_start(struct listener *listener);
/* Ends all streams. No stream may be added concurrently. */
void streams_stop(struct streams **streams);

/*
 * Takes over `source` and the connection's TLS, and duplicates its descriptor, which the caller
 * must close without writing. False: open files or memory are used up; nothing is taken.
 */
bool streams_add(struct streams *streams,
                 struct connection *connection,
                 struct http_stream *source,
                 enum stream_framing framing,
                 struct refusal *refusal);

#endif
