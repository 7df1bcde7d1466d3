/*
 * lock_undo.h - removes the key of a Lock or Campaign call that ends without the lock (K12).
 *
 * The front marks the call's writes with one id (protocol/api/access.h), and later keeps or undoes
 * them. The engine does the undoing, because it outlives the call, and learns the revision of a
 * write even after the request has timed out. It deletes the key only at that revision, and repeats
 * the delete until one is applied: while there is no leader, and while the node stops.
 *
 * A write of this node whose request has ended is never applied after a later one (forward.c,
 * inflight.c). So once a delete is applied, no marked write can follow it.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_KEYS_LOCK_UNDO_H
#define CONSENS_ENGINE_SERVICE_KEYS_LOCK_UNDO_H

#include "engine/service/keys/write_path.h"

enum { UNDO_RETRY_MS = 100 }; // so that a refused removal is not repeated in each turn

RB_HEAD(undo_index, undo_id);
TAILQ_HEAD(undo_queue, undo_entry);

struct lock_undo {
    const struct replica *replica;
    struct responder *responder;
    struct write_path *write_path;
    struct undo_index entries; // by the id of their mark
    struct undo_index writes;  // those that may yet be applied, by request id
    struct undo_queue queue;   // the entries to undo, by the time of their next step
    uint32_t count;
    uint64_t counted_bytes; // in MEMORY_CONNECTIONS
};

void lock_undo_init(struct lock_undo *undo, struct write_path *writes);
void lock_undo_fini(struct lock_undo *undo);

/* Submits a put or a lease_grant with UNDO_NOTE, like write_path_add(). */
void lock_undo_add_write(struct lock_undo *undo,
                         const struct requester *from,
                         const struct request *request);
/*
 * Takes a request with UNDO_KEEP or UNDO_NOW. Unless it is a cancel, it gets CS_OK once nothing is
 * left of the writes, or CS_UNKNOWN after a failed attempt.
 */
void lock_undo_decide(struct lock_undo *undo,
                      uint64_t client,
                      const struct request *request);
/* Call for each write of this node that it or the leader applies, even after its request. */
void lock_undo_note_applied(struct lock_undo *undo,
                            uint64_t request_id,
                            const struct key_result *result);

/* End of a turn: submits the deletes that are due. */
void lock_undo_flush(struct lock_undo *undo);
/* The time of the next scheduled work; UINT64_MAX: none. */
uint64_t lock_undo_next_ms(const struct lock_undo *undo);

#endif
