/*
 * civetweb_threads.h - the one instance of civetweb, whose threads run the workers (worker.h).
 *
 * Thread: one thread starts and stops it.
 */
#ifndef CONSENS_NET_HTTP_CIVETWEB_THREADS_H
#define CONSENS_NET_HTTP_CIVETWEB_THREADS_H

#include "net/http/server.h"

/*
 * Starts a thread for each worker and civetweb's master thread, and tests that civetweb is fed and
 * parses as we expect. Even after a failure, the caller must stop http->threads unless it is NULL.
 */
bool civetweb_threads_start(struct http *http, struct error *out_error);

/*
 * Joins the threads; the server must be ending. False: civetweb has no master thread, without which
 * it cannot stop. The workers then stay idle until exit, and `http` must stay, too.
 */
bool civetweb_threads_stop(struct civetweb_threads **threads);

#endif
