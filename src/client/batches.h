/*
 * batches.h - merges the tries that one scan sends into batch messages, and splits the responses.
 *
 * A node responds to a batch when all its requests are complete, so a batch holds only requests
 * that wait for the same thing and have the same timeout. Nothing waits for a batch to fill.
 *
 * Thread: the client's I/O thread.
 */
#ifndef CONSENS_CLIENT_BATCHES_H
#define CONSENS_CLIENT_BATCHES_H

#include "client/link.h"
#include "client/request.h"

enum {
    BATCH_TRIES = 64, // several batches keep the client and the node busy at once
    // Sessions bound the writes in flight, so small ones go together, and share a sync.
    BATCH_TRIES_MAX = 256,
    BATCH_SESSION_BYTES = 64 * 1024,
    BATCH_VALUE_BYTES = 4096, // a larger value gains little, and delays the others
};

enum batch_kind { // the requests of a batch wait for the same event
    BATCH_LOCAL_READS,
    BATCH_READS,
    BATCH_WRITES,
    BATCH_KINDS,
    BATCH_NONE = BATCH_KINDS,
};

struct try_batch {
    uint32_t link;
    uint64_t timeout_ms;
    uint32_t count;
    bool has_session; // its last try
    uint64_t ids[BATCH_TRIES_MAX];
    struct cs_buffer requests; // packed
};

/* BATCH_NONE: the request is always sent alone. */
enum batch_kind batches_kind_of(const struct consens_request *request);
/* False if the batch must be sent before it can take this try. */
bool batches_admits(const struct try_batch *batch, uint32_t link, uint64_t timeout_ms);
void batches_add(struct try_batch *batch, uint32_t link, const struct request *request);
/*
 * Sends the tries; a lone one goes as a plain request. Returns false, having sent nothing, if the
 * queue is full. Call batches_clear() afterwards.
 */
bool batches_send(const struct try_batch *batch,
                  struct link *link,
                  struct cs_buffer *scratch);
void batches_clear(struct try_batch *batch);
void batches_fini(struct try_batch *batch);

/* Takes the header off a received batch and returns its count; 1 for a plain response. */
uint32_t batches_take_header(struct cs_view *message);

#endif
