/*
 * read_path.h - GET, HEAD, LIST and TOKENS. A linearizable read passes a barrier first. A local
 * read is served immediately, unless it waits for a minimum revision.
 *
 * Reads that arrive after the turn's work budget is spent wait in lanes, by a hash of their
 * connection. Lanes are served round-robin, so a thousand lists from one client delay another
 * client by only one list (Q1).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_READ_PATH_H
#define CONSENS_SERVICE_READ_PATH_H

#include "service/barrier.h"

enum { READ_LANES = 1024 }; // connections rarely share a lane

struct read_path {
    const struct replica *replica;
    struct responder *responder;
    struct long_polls *polls;
    struct barrier *barrier;
    int64_t work;                         // budget left in this turn
    struct waiter_list ready[READ_LANES]; // waiting only for budget
    bool has_ready;                       // false: all lanes are empty
    uint32_t next_lane;
    struct cs_buffer page; // scratch
    uint64_t answered_count;
};

void read_path_add(struct read_path *reads,
                   uint64_t client,
                   const struct request *request);
/* The read has passed its barrier. */
void read_path_confirm(struct read_path *reads, struct waiter *waiter);
/* Serves the reads whose minimum revision has been applied. */
void read_path_serve_reached(struct read_path *reads);
/* The state is recent enough for this read: responds, holds it, or defers it to a later turn. */
void read_path_serve(struct read_path *reads, struct waiter *waiter);
/* Responds from the current state. */
void read_path_finish(struct read_path *reads, struct waiter *waiter);
/* End of a turn: resets the work budget and serves the deferred reads. */
void read_path_resume(struct read_path *reads);

#endif
