/*
 * worker.h - the event loop of one of civetweb's worker threads. It owns the connections that have
 * a request (job.h) or have just had one, and a session of each front. It blocks only in epoll.
 *
 * Thread: the worker's own, unless a function says otherwise.
 */
#ifndef CONSENS_NET_HTTP_WORKER_H
#define CONSENS_NET_HTTP_WORKER_H

#include "net/http/job.h"

/* Main. NULL: no descriptor is available. */
struct worker *worker_new(struct http *http);
/* Main, once its thread has ended or if it never had one. Accepts NULL. */
void worker_destroy(struct worker **worker);

/* Any thread. Takes a connection whose head has arrived. */
void worker_give(struct worker *worker, struct connection *connection);
/* Any thread. Makes it notice at once that the server is stopping or ending. */
void worker_alert(struct worker *worker);
/* Any thread. Whether it has a request. */
bool worker_is_busy(struct worker *worker);

/* Opens the sessions of the fronts. */
void worker_begin(struct worker *worker);
/* Runs the loop until a head needs parsing, and returns its connection. NULL: the server ends. */
struct connection *worker_await_head(struct worker *worker);
/* One turn of that loop. */
void worker_turn(struct worker *worker);
/* Takes that connection back, and begins its request. */
void worker_serve(struct worker *worker,
                  struct connection *connection,
                  const struct job_head *head);
/* Takes it back, and closes it without a reply. */
void worker_close(struct worker *worker, struct connection *connection);
/* Gives each job a last chance to reply, and closes all connections and the sessions. */
void worker_end(struct worker *worker);

#endif
