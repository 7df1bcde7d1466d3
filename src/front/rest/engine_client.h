/*
 * engine_client.h - the connection to the engine: a DEALER socket that speaks the client protocol
 * (include/consens/protocol.md) over inproc. Each worker and long poll has one, a watch a lane.
 *
 * Ids match responses to calls, so a late response to a timed-out call is dropped. Each such call
 * leaves a message in a queue; after ENGINE_UNANSWERED_MAX of them, calls fail until a response
 * arrives.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_FRONT_REST_ENGINE_CLIENT_H
#define CONSENS_FRONT_REST_ENGINE_CLIENT_H

#include "net/http.h"
#include "wire/client_request.h"
#include "wire/client_response.h"

enum {
    ENGINE_UNANSWERED_MAX = 64, // calls whose response may still arrive
    ENGINE_SLICE_MS = 250,      // how often a waiting call checks *is_stopping
};

/* The first request connects. Returns NULL if the context is out of sockets or terminating. */
struct engine_client *engine_client_open(void *zmq_context);
/* A client without a socket, for send and take. The lane's owner closes it after the client. */
struct engine_client *engine_client_open_lane(void *zmq_context, struct lane *lane);
void engine_client_close(struct engine_client **client);
/*
 * Once *is_stopping is true, calls time out within ENGINE_SLICE_MS, so that the process can exit
 * even if the engine is stuck. `is_stopping` must outlive the client.
 */
void engine_client_stop_with(struct engine_client *client,
                             const atomic_bool *is_stopping);
/*
 * Cancels the next call if `caller` disconnects while it waits. `descriptor` is the result of
 * http_client_watch(). NULL and -1 turn this off.
 */
void engine_client_watch(struct engine_client *client,
                         struct http_client *caller,
                         int descriptor);
/*
 * Assigns the request's id, sends it, and waits at most wait_ms. False: no response, so the outcome
 * of a write is unknown. The response's views are valid until the next call.
 */
bool engine_client_call(struct engine_client *client,
                        struct request *request,
                        uint64_t wait_ms,
                        struct response *out_response);
/* Sends without waiting. False: too many calls are unanswered, or the context is terminating. */
bool engine_client_send(struct engine_client *client, struct request *request);
/* Takes the next response, if one has arrived. */
bool engine_client_take(struct engine_client *client, struct response *out_response);
/* Cancels the last request if it is still pending. */
void engine_client_cancel(struct engine_client *client);
/* Edge-triggered: once it is readable, call engine_client_take() until that returns false. */
int engine_client_descriptor(const struct engine_client *client);
/* Frees the last response early, invalidating its views. */
void engine_client_release(struct engine_client *client);

#endif
