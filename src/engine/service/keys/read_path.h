/*
 * read_path.h - schedules reads, including transactions that only read. A linearizable read passes
 * a barrier first. A local read is served immediately, unless it waits for a minimum revision.
 *
 * Reads that arrive after the turn's work budget is spent wait in lanes, by a hash of their
 * connection. Lanes are served round-robin, so a thousand lists from one client delay another
 * client by only one list (Q1).
 *
 * A count, an owner's keys and a past revision need a scan (engine/kv/store/list_page.h), which
 * runs in slices. Only READ_SCANS_MAX scans last beyond their first slice; further reads wait
 * without holding a page.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_KEYS_READ_PATH_H
#define CONSENS_ENGINE_SERVICE_KEYS_READ_PATH_H

#include "engine/service/keys/revision_pins.h"
#include "engine/service/keys/write_path.h"
#include "engine/service/times/timekeeper.h"

enum { READ_SCANS_MAX = 8 }; // each holds up to two pages, and sees every change

struct read_path {
    const struct replica *replica;
    struct responder *responder;
    struct long_polls *polls;
    struct barrier *barrier;
    struct write_path *writes; // explains the outcome of a transaction
    struct revision_pins *pins;
    struct timekeeper times;
    int64_t work;              // budget left in this turn
    struct waiter_lanes ready; // waiting only for budget, or for their front (Q6)
    struct waiter_list scanning;
    struct waiter_list unplaced; // waiting for a place among the scans
    struct read_memory memory;
    struct branches_storage *storage; // scratch
    uint64_t answered_count;
};

/* True if the request is a transaction that is served as a read, and stays out of the log (V3). */
bool read_path_takes_txn(struct read_path *reads, const struct request *request);
void read_path_add(struct read_path *reads,
                   const struct requester *from,
                   const struct request *request);
/* The read has passed its barrier. */
void read_path_confirm(struct read_path *reads, struct waiter *waiter);
/* Serves the reads whose minimum revision has been applied. */
void read_path_serve_reached(struct read_path *reads);
/* The state is recent enough for this read: responds, holds it, or defers it to a later turn. */
void read_path_serve(struct read_path *reads, struct waiter *waiter);
/* Likewise, but begins now even if the budget is spent. */
void read_path_finish(struct read_path *reads, struct waiter *waiter);
/* True if read_path_resume() has something to do, other than to wait for a front. */
bool read_path_has_work(const struct read_path *reads);
/* End of a turn: resets the work budget and serves the deferred reads. */
void read_path_resume(struct read_path *reads);

#endif
