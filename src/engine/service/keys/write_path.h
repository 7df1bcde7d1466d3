/*
 * write_path.h - client writes: submits them to the replica, holds them until their conditions are
 * true, and responds with their results.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_KEYS_WRITE_PATH_H
#define CONSENS_ENGINE_SERVICE_KEYS_WRITE_PATH_H

#include "base/error.h"
#include "engine/service/keys/deletion_check.h"
#include "engine/service/keys/queue_positions.h"
#include "engine/service/pending/barrier.h"

struct write_failure { // backs the views of the latest failed write's response
    struct error message;
    struct cs_buffer found;   // the values that a txn's conditions found
    struct cs_buffer results; // the part of `found` that the client may see
    struct branches_storage *storage;
};

struct write_path {
    struct replica *replica;
    struct responder *responder;
    struct long_polls *polls;
    struct barrier *barrier;
    struct queue_positions positions;
    struct deletion_check deletions;
    struct pacer pacer;
    struct waiter_list cancelled; // in flight when cancelled; they may come back
    struct write_failure failure;
};

/* Returns the request's id, or 0 if it was refused at once. */
uint64_t write_path_add(struct write_path *writes,
                        const struct requester *from,
                        const struct request *request);
/* The replica has applied the write: responds, or holds it. */
void write_path_finish(struct write_path *writes,
                       struct waiter *waiter,
                       struct response *response);
/* Completes the response of kv_read_txn() as that of a logged transaction. */
void write_path_explain_txn(struct write_path *writes,
                            struct cs_view branches,
                            struct response *response);
/* Submits a held write again, unless its client has disconnected. */
void write_path_retry(struct write_path *writes, struct waiter *waiter);
/* A held write's wait has timed out: it passes a barrier, or is submitted one last time. */
void write_path_expire(struct write_path *writes, struct waiter *waiter);
/* An expired write, or a new one that must be undoable, has passed its barrier. */
void write_path_conclude(struct write_path *writes, struct waiter *waiter);
void write_path_cancel(struct write_path *writes, struct waiter *waiter);

/* End of a turn: refuses cancelled writes that were returned; serves woken queues and deletions. */
void write_path_refuse_returned(struct write_path *writes);
void write_path_serve_queues(struct write_path *writes);

#endif
