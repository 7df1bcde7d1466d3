/*
 * client_request.h - the request messages of the client protocol (include/consens/protocol.md).
 *
 * client_message_open() validates the whole message; client_message_take() then returns each
 * request. Decoding is lenient: it accepts any msgpack form that holds the value.
 *
 * Thread: any.
 */
#ifndef CONSENS_WIRE_CLIENT_REQUEST_H
#define CONSENS_WIRE_CLIENT_REQUEST_H

#include "api/request.h"
#include "wire/reader.h"

/* The endpoint for a node's own threads, which share its ZeroMQ context. */
#define CLIENT_INNER_ENDPOINT "inproc://consens-clients"
/* There, the bits of an id above these are the request's `descriptor`. */
#define CLIENT_INNER_ID_BITS 40

enum {
    CLIENT_BATCH_REQUESTS_MAX = 1024, // bounds the work that one message asks for
    CLIENT_REASON_BYTES = 384,
};

/* Appends one request, with its ticket as the id. */
void client_request_pack(struct cs_buffer *out, const struct request *request);

struct client_message {
    bool is_batch;
    uint32_t request_count; // 1 unless it is a batch
    uint32_t taken_count;
    struct request first; // decoded already; most messages have no other
    struct reader rest;
    char reason[CLIENT_REASON_BYTES]; // set only for an invalid message
};

/* Returns false for an invalid message. *out_reason then points into *out_message. */
bool client_message_open(struct cs_view bytes,
                         struct client_message *out_message,
                         const char **out_reason);
/* The id for an error about the whole message: that of its only request. 0 for a batch, or if
 * it is unreadable. */
uint64_t client_message_id(struct cs_view bytes);
/* Returns the next request. Its key and value may exceed their limits; views point into the
 * message. */
void client_message_take(struct client_message *message, struct request *out_request);

#endif
