/*
 * client.h - creates and destroys a client, runs its I/O thread and passes requests to it.
 * <consens/client.h> declares the public functions. This header declares the steps of the thread's
 * loop, so that a simulation can run them with its own clock.
 *
 * Thread: the client's I/O thread.
 */
#ifndef CONSENS_CLIENT_CLIENT_H
#define CONSENS_CLIENT_CLIENT_H

#include "client/calls.h"

/* Like consens_client_new(), with any credential. Both are copied. Thread: any. */
consens_client_t *client_new(const struct endpoints *endpoints,
                             const struct client_credential *credential,
                             struct error *out_error);
/* Once a bound client has had a result, it never moves to a new cluster: all requests that would
 * go there end with CONSENS_NEW_CLUSTER. Thread: any. */
void client_bind(consens_client_t *client, bool is_bound);
/* The key that a node proved last; zeros if no secure connection was made. Thread: any. */
void client_copy_server_key(struct consens_client *client, uint8_t out[CURVE_KEY_BYTES]);
/* False if the last connection was not one of a transport. Otherwise `out` is its address. */
bool client_copy_transport_address(struct consens_client *client,
                                   char out[HOST_ADDRESS_BYTES]);

/* Turns the submitted requests into calls. Returns false if the client is closing. */
bool client_take_submitted(struct consens_client *client);
/* Reads the links, scans the calls and runs callbacks. Returns true if a callback ran: it may have
 * sent a request, so the next iteration must follow at once. */
bool client_serve(struct consens_client *client, uint64_t now_ms);
/* When the next iteration is due if no message, connection event or request arrives. */
uint64_t client_next_ms(const struct consens_client *client);
/* After the last iteration: completes all calls, and runs the remaining callbacks. */
void client_finish(struct consens_client *client);

#endif
