/*
 * rest_session.h - the REST API on one event loop: its exchanges, and their calls to the engine
 * over one socket. The requests of a turn are sent together, and a response wakes its exchange.
 *
 * Thread: a worker.
 */
#ifndef CONSENS_FRONT_REST_REST_SESSION_H
#define CONSENS_FRONT_REST_REST_SESSION_H

#include "front/rest/serve.h"

enum {
    REST_SESSION_UNANSWERED_MAX = 1024
}; // calls that have timed out; further ones then fail

struct rest_session {
    struct rest *shared;
    int poll;
    void *event_data;
    struct inproc *inproc; // NULL until the first call
    bool may_have_input;
    struct exchange *surveying; // waits for the disk usage; or NULL
    struct exchange *spare;
    uint32_t spare_count;
};

/* These three are those of struct http_handler. */
void *rest_session_open(void *rest, int poll, void *event_data);
bool rest_session_advance(void *state, bool has_event);
void rest_session_close(void *state);

struct exchange *rest_session_begin(struct rest_session *session,
                                    const struct http_request *request);
/* Opens exchange->call. False: nothing was sent, and exchange->refusal says why. */
bool rest_session_send(struct exchange *exchange, struct request *request);
/*
 * Call before each step. False: the call is still pending. It is cancelled when its client goes,
 * and ends without a response at its deadline or when the server stops.
 */
bool rest_session_resume(struct exchange *exchange);
/* Cancels a pending call, and takes the exchange. */
void rest_session_end(struct exchange *exchange);

#endif
