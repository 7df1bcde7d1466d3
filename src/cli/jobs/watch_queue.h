/*
 * watch_queue.h - the changes that `consens watch` has not reported yet. Changes are coalesced: a
 * newer change of a key replaces the queued one and keeps its position.
 *
 * The queue also remembers the names of reported keys. A reset lists only existing keys, so the
 * remembered keys that it omits are reported as deleted.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_CLI_JOBS_WATCH_QUEUE_H
#define CONSENS_CLI_JOBS_WATCH_QUEUE_H

#include "protocol/wire/client_response.h"

#include <bsd/sys/queue.h>

struct watch_queue_key;
TAILQ_HEAD(watch_queue_keys, watch_queue_key);

struct watch_queue {
    void *tree;                      // of all keys
    struct watch_queue_keys waiting; // keys with an unreported change, oldest first
    struct watch_queue_keys reported;
    struct watch_queue_key *taken;
    size_t waiting_bytes;
    size_t key_count;
    size_t keys_max;   // limit on remembered names
    bool is_partial;   // names were forgotten
    bool is_reset;     // until the next watch_queue_sync()
    uint64_t complete; // all changes up to it were put; set by the caller
};

struct change {
    struct cs_view key;
    uint64_t revision;
    enum change_reason reason;
    struct cs_view value;
    struct cs_view user;
    uint64_t since; // output: resuming here misses no queued change
};

/* Initializes the queue without a limit on remembered names. */
void watch_queue_init(struct watch_queue *queue);
void watch_queue_fini(struct watch_queue *queue);

/* Remembers an existing key without queuing a change. */
void watch_queue_remember(struct watch_queue *queue, struct cs_view key);
void watch_queue_put(struct watch_queue *queue, const struct change *change);
/* Starts a resync: the caller puts every existing key, then calls watch_queue_sync(). False: some
 * names were forgotten, so their deletes could not be reported, and no resync has started. */
bool watch_queue_reset(struct watch_queue *queue);
/* Ends a resync: queues a delete at this revision for each remembered key that was not put. */
void watch_queue_sync(struct watch_queue *queue, uint64_t revision);

/* Dequeues the oldest change; its views are valid until the next call. False: the queue is empty,
 * or holds only the last change of a resync that has not ended. */
bool watch_queue_take(struct watch_queue *queue, struct change *out_change);

#endif
