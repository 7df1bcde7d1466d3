/*
 * client_request.h - the request messages of the client protocol (config/docs/protocol.md).
 *
 * client_message_open() validates the whole message; client_message_take() then returns each
 * request. Decoding is lenient: it accepts any msgpack form that holds the value.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_CLIENT_REQUEST_H
#define CONSENS_PROTOCOL_WIRE_CLIENT_REQUEST_H

#include "protocol/api/request.h"
#include "protocol/wire/reader.h"

/* The endpoint for a node's own threads, which share its ZeroMQ context. */
#define CLIENT_INNER_ENDPOINT "inproc://consens-clients"
/* There, the bits of an id above these are the request's `descriptor`. */
#define CLIENT_INNER_ID_BITS 40

enum {
    CLIENT_BATCH_REQUESTS_MAX = 1024, // bounds the work that one message asks for
    CLIENT_REASON_BYTES = 448,
};

/* Appends one request, with its ticket as the id. */
void client_request_pack(struct cs_buffer *out, const struct request *request);

/* Keeps the decoded requests of one batch. It is large, but a batch touches only its share. */
struct client_storage {
    struct request requests[CLIENT_BATCH_REQUESTS_MAX];
    size_t ends[CLIENT_BATCH_REQUESTS_MAX]; // their offsets in the message
};

struct client_message {
    bool is_batch;
    uint32_t request_count; // 1 unless it is a batch
    uint32_t taken_count;
    struct request first;           // decoded already; most messages have no other
    struct client_storage *storage; // has the others, unless it is NULL
    struct reader rest; // the requests that were not taken yet, except the first
    char reason[CLIENT_REASON_BYTES]; // set only for an invalid message
};

/*
 * Returns false for an invalid message. *out_reason then points into *out_message. The message
 * borrows `storage`; if that is NULL, the requests of a batch are decoded twice.
 */
bool client_message_open(struct cs_view bytes,
                         struct client_storage *storage,
                         struct client_message *out_message,
                         const char **out_reason);
/* The id for an error about the whole message: that of its only request. 0 for a batch, or if
 * it is unreadable. */
uint64_t client_message_id(struct cs_view bytes);
/*
 * Returns the next request, which the caller may change and use until it takes another. Its key and
 * value may exceed their limits; views point into the message.
 */
struct request *client_message_take(struct client_message *message);
/*
 * Copies the requests that are left to `to`, which has reader_bytes_left(&message->rest) bytes. The
 * message then needs neither its bytes nor its storage. The first request must have been taken.
 */
void client_message_move(struct client_message *message, uint8_t *to);

#endif
