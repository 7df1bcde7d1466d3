/*
 * long_polls.h - requests that are held until a key changes: a read until its key exists or has
 * changed, a list until it has a key, a write until its conditions are true. This table finds and
 * wakes them. read_path.c and write_path.c decide which requests to hold, and serve the woken ones.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_PENDING_LONG_POLLS_H
#define CONSENS_ENGINE_SERVICE_PENDING_LONG_POLLS_H

#include "engine/replica/inspect.h"
#include "engine/service/pending/queues.h"

// Held requests fail after this time without a quorum. It lets them survive a peer's restart.
enum { LONG_POLLS_NO_QUORUM_MS = 5 * 1000 };

struct long_polls {
    const struct replica *replica;
    struct waiters *waiters;
    struct queues queues;                  // of held writes
    struct subscriptions reads;            // held reads, by key or prefix
    struct subscriptions idempotency_keys; // held writes
    struct waiter_list woken;              // reads, and retries whose response is stored
    struct queue_list due;                 // to be served at the end of the turn
    struct queue_list yielding;            // letting other nodes try first
    uint64_t rival_until_ms;               // other nodes may have waiters until then
};

void long_polls_init(struct long_polls *polls,
                     const struct replica *replica,
                     struct waiters *waiters);
/* All requests must have ended. */
void long_polls_fini(struct long_polls *polls);

/* Call when a cancellable request ends. */
void long_polls_end(struct long_polls *polls, struct waiter *waiter);

void long_polls_hold_read(struct long_polls *polls,
                          struct waiter *waiter,
                          struct cs_view key,
                          bool is_prefix);
/* Adds the write to the queue of the obstacle's key. */
void long_polls_hold_write(struct long_polls *polls,
                           struct waiter *waiter,
                           struct cs_view idempotency_key,
                           const struct kv_obstacle *obstacle);
/* Ends the hold and restarts the timeout, from the end of the wait at the latest. */
void long_polls_resume(struct long_polls *polls,
                       struct waiter *waiter,
                       enum waiter_state state);

static inline bool long_polls_has_held(const struct long_polls *polls)
{
    return polls->reads.count + polls->queues.keys.count > 0;
}

void long_polls_note_change(struct long_polls *polls, struct cs_view key);
/* Call when the condition of another node's write has failed: that write may now wait there. */
void long_polls_note_rival(struct long_polls *polls);
/*
 * Call after each command with an idempotency key. Wakes its held retries, wherever they are
 * queued, so that they get its stored response (K5).
 */
void long_polls_note_applied(struct long_polls *polls, const struct command *command);
/* Does nothing for NULL. */
void long_polls_wake_queue(struct long_polls *polls, struct queue *queue);
/* The time of the next scheduled work; UINT64_MAX: none until a key changes. */
uint64_t long_polls_next_ms(const struct long_polls *polls);

#endif
