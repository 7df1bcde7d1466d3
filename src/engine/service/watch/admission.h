/*
 * admission.h - decides which watches a node serves (K9). watches.h serves them.
 *
 *   new --> pending --> served --> ended, if the node is stale for too long, stops, or lacks memory
 *              +--> refused
 *
 * A node is up to date while it reaches a quorum and follows the leader's log. A watch is pending
 * until the node is up to date and has the revision `since`, at most for the request's timeout.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_WATCH_ADMISSION_H
#define CONSENS_ENGINE_SERVICE_WATCH_ADMISSION_H

#include "engine/service/pending/barrier.h"

enum {
    // Lets watches survive a leader change or a short pause of the process.
    ADMISSION_GRACE_MS = 3000,
    // A large deletion delays every node, so watches wait this long for it instead.
    ADMISSION_DELETION_MS = 60 * 1000,
};

struct watcher;

struct watch_admission {
    const struct replica *replica;
    struct responder *responder;
    struct barrier *barrier;
    struct watches *watches;
    uint64_t check_ms; // next check of the pending watches
    uint64_t stale_ms; // since when the node has not been up to date, while end_ms is set
    uint64_t end_ms;   // when the served watches end; 0: the node is up to date
};

void admission_add(struct watch_admission *admission,
                   const struct requester *from,
                   const struct request *request);
/* Ends a pending watch or a `progress` request that can wait no longer, and says why. */
void admission_end_late(struct watch_admission *admission, struct watcher *watcher);
/* The node stops. Ends some watches now, and the others in the next turns. */
void admission_stop(struct watch_admission *admission);
/* End of a turn. */
void admission_flush(struct watch_admission *admission);
/* The time of the next scheduled work; UINT64_MAX: none. */
uint64_t admission_next_ms(const struct watch_admission *admission);

#endif
