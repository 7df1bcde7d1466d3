/*
 * admission.h - limits the requests of one kind that all workers together have in progress. Further
 * ones wait in their worker's line, in order. A line yields to another whose first request has
 * waited clearly longer, so no worker can keep all places.
 *
 * Thread: any; a line and its places belong to one worker.
 */
#ifndef CONSENS_NET_HTTP_ADMISSION_H
#define CONSENS_NET_HTTP_ADMISSION_H

#include "base/limits/resources.h"

#include <stdatomic.h>
#include <stdint.h>

#include <bsd/sys/queue.h>

enum {
    ADMISSION_LINES_MAX = 8,
    ADMISSION_RETRY_MS = 2,  // while requests wait: other workers free places silently
    ADMISSION_GATHER_MS = 8, // for which free places may stay empty, to batch requests
    ADMISSION_LEAD_MS = 20,  // by which a request may overtake one in another line
};

struct admission { // starts zeroed, except the first two
    uint32_t size;
    uint32_t line_count;
    atomic_uint count;                               // of admitted requests
    atomic_uint reserve_count;                       // of those beyond `size`
    _Atomic uint64_t oldest_ms[ADMISSION_LINES_MAX]; // of each line; 0: it is empty
};

struct place {                    // a request's; starts zeroed
    struct admission_queue *line; // NULL: neither admitted nor waiting
    bool is_waiting;
    bool is_in_reserve;
    uint64_t since_ms;
    TAILQ_ENTRY(place) links;
};

struct admission_queue {
    struct admission *admission;
    uint32_t index;
    uint32_t count;  // of its places, admitted or waiting
    uint64_t due_ms; // see admission_is_due()
    TAILQ_HEAD(place_list, place) waiting;
};

void admission_init_line(struct admission_queue *line,
                         struct admission *admission,
                         uint32_t index);
/* False: there is no room, or others are first. */
bool admission_enter(struct admission_queue *line, struct place *place, uint64_t now_ms);
/* About `size` further places are a reserve for callers that hold few (B5). Completes the claim. */
bool admission_enter_reserve(struct admission_queue *line,
                             struct place *place,
                             struct limit_claim *claim);
void admission_await(struct admission_queue *line, struct place *place, uint64_t now_ms);
/*
 * Whether to admit waiting requests now: half of the places are free, or the last time is long ago.
 * Requests that reach the engine together share a round of messages and a sync.
 */
bool admission_is_due(struct admission_queue *line, uint64_t now_ms);
/* Admits the first waiting request. NULL: there is none, or no room for it. */
struct place *admission_next(struct admission_queue *line);
/* Ends the admission or the wait, if there is one. */
void admission_leave(struct place *place);

#endif
