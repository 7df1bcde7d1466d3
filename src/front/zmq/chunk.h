/*
 * chunk.h - one allocation for several small responses to a client.
 *
 * The engine allocates a response and libzmq's I/O thread frees it. With one allocation for each,
 * the two threads often wait for the allocator's lock.
 *
 * Thread: engine; libzmq's threads release the messages.
 */
#ifndef CONSENS_FRONT_ZMQ_CHUNK_H
#define CONSENS_FRONT_ZMQ_CHUNK_H

#include "base/bytes.h"

enum {
    CHUNK_BYTES = 2048,
    CHUNK_MESSAGE_BYTES_MIN = 80, // glibc frees a smaller message without its lock
};

struct chunk;

/*
 * Copies at most CHUNK_BYTES into *chunk, and initializes a zmq_msg_t with them. A new chunk
 * replaces *chunk if that is NULL or full.
 */
void chunk_make_message(struct chunk **chunk, struct cs_view bytes, void *out_message);
/* The chunk is freed with its last message. Accepts a pointer to NULL. */
void chunk_release(struct chunk **chunk);

#endif
