/*
 * sessions.h - one event loop's sessions with the fronts, and the choice of the front for a
 * request.
 *
 * The native front serves the HTTP port, and /-/ on etcd's client URLs. The web page is an
 * exception, because it also needs the paths of keys. etcd's front serves the rest.
 *
 * Thread: that of the event loop.
 */
#ifndef CONSENS_NET_HTTP_SESSIONS_H
#define CONSENS_NET_HTTP_SESSIONS_H

#include "net/http/http.h"

struct http_session {
    const struct http_handler *handler; // NULL: the node lacks that front
    void *state;
    bool has_event;
};

struct http_sessions { // must not move while it is open
    struct http_session items[2];
};

/* An event on `poll` has a pointer into `sessions` as its data: a flag, which the loop must set. */
void http_sessions_open(struct http_sessions *sessions,
                        const struct http_fronts *fronts,
                        int poll);
/* As http_handler.advance(), for all of them. */
bool http_sessions_advance(struct http_sessions *sessions);
void http_sessions_close(struct http_sessions *sessions);

const struct http_session *http_sessions_choose(const struct http_sessions *sessions,
                                                const struct http_request *request);

#endif
