/*
 * queue_positions.h - keeps the queue position of a blocking write that has timed out. One wait
 * lasts at most a minute. A client that needs longer sends the write again and regains its position
 * (K4).
 *
 * Two writes are equal if they differ only in idempotency key, session and time limits.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_KEYS_QUEUE_POSITIONS_H
#define CONSENS_ENGINE_SERVICE_KEYS_QUEUE_POSITIONS_H

#include "engine/service/pending/subscriptions.h"
#include "protocol/wire/command.h"

enum {
    PLACE_KEPT_MS = 5 * 1000, // enough for a script on a busy machine to rerun curl
    QUEUE_POSITIONS_MAX = LIMIT_REQUESTS_WAITING, // beyond it, the oldest is dropped
};

TAILQ_HEAD(kept_positions, kept_position);

struct queue_positions {
    struct subscriptions writes; // by the digest of the write
    struct kept_positions kept;  // oldest first
};

void queue_positions_init(struct queue_positions *positions);
void queue_positions_fini(struct queue_positions *positions);

void queue_positions_keep(struct queue_positions *positions,
                          const struct command *command,
                          uint64_t place,
                          uint64_t now_ms);
/* Removes the oldest position kept for this write. Returns false if there is none. */
bool queue_positions_take(struct queue_positions *positions,
                          const struct command *command,
                          uint64_t now_ms,
                          uint64_t *out_place);

#endif
