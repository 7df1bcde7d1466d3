/*
 * rest.h - the REST API (config/docs/http.md), as a handler for the HTTP server.
 *
 * Thread: main creates and destroys it; the server's threads call the handler.
 */
#ifndef CONSENS_FRONT_REST_REST_H
#define CONSENS_FRONT_REST_REST_H

#include "base/progress.h"
#include "net/http/http.h"

/* Its context is the result of rest_new(). */
extern const struct http_handler rest_handler;

/*
 * The arguments must outlive the result, and the result must outlive the server. Until `progress`
 * is over, requests that need the engine are 503.
 */
struct rest *rest_new(void *zmq_context,
                      const struct settings *settings,
                      const char *version,
                      const struct progress *progress);
void rest_destroy(struct rest **rest);

#endif
