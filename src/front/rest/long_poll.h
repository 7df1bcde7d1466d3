/*
 * long_poll.h - a call to the engine that waits without a worker (struct http_wait). The endpoint
 * runs twice: first it sends the request, and later it gets the response.
 *
 * Each long poll has a connection to the engine, which the next one reuses.
 *
 * Thread: one at a time: a worker, or the server's thread for waits.
 */
#ifndef CONSENS_FRONT_REST_LONG_POLL_H
#define CONSENS_FRONT_REST_LONG_POLL_H

#include "front/rest/engine_client.h"

#include <pthread.h>

struct long_poll {
    struct http_wait wait; // must come first
    struct long_poll_store *store;
    struct long_poll *next; // in the store
    struct engine_client *client;
    const atomic_bool *is_stopping;
    uint64_t ticket;
    uint64_t condition_revision; // of the request
    uint64_t deadline_ms;
    bool is_cancelled;
    bool has_response;
    struct response response; // valid until the wait is destroyed
};

struct long_poll_store { // the unused ones
    pthread_mutex_t lock;
    struct long_poll *first;
};

/* Returns NULL if the context is out of sockets. wait.destroy() returns it to the store. */
struct long_poll *long_poll_open(struct long_poll_store *store, void *zmq_context);

/* Sends the request, whose response is awaited for wait_ms. False: as for engine_client_send(). */
bool long_poll_send(struct long_poll *poll,
                    struct request *request,
                    uint64_t wait_ms,
                    const atomic_bool *is_stopping);

/* Closes the store. No long poll may be in use. */
void long_poll_close_all(struct long_poll_store *store);

#endif
