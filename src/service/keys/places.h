/*
 * places.h - keeps the queue position of a blocking write that has timed out. One wait lasts at
 * most a minute. A client that needs longer sends the write again and regains its position (K4).
 *
 * Two writes are equal if they differ only in idempotency key, session and time limits.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_PLACES_H
#define CONSENS_SERVICE_PLACES_H

#include "service/pending/subscriptions.h"
#include "wire/command.h"

enum {
    PLACE_KEPT_MS = 5 * 1000, // enough for a script on a busy machine to rerun curl
    PLACES_MAX = LIMIT_REQUESTS_WAITING, // beyond it, the oldest is dropped
};

TAILQ_HEAD(kept_places, kept_place);

struct places {
    struct subscriptions writes; // by the digest of the write
    struct kept_places kept;     // oldest first
};

void places_init(struct places *places);
void places_fini(struct places *places);

void places_keep(struct places *places,
                 const struct command *command,
                 uint64_t place,
                 uint64_t now_ms);
/* Removes the oldest position kept for this write. Returns false if there is none. */
bool places_take(struct places *places,
                 const struct command *command,
                 uint64_t now_ms,
                 uint64_t *out_place);

#endif
