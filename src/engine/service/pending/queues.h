/*
 * queues.h - held writes, by the key that they wait for (write_path.c).
 *
 * A queue holds the writes that wait for one key or prefix. Writes with the same failed condition
 * form a group, so the condition is evaluated once for all of them. A group is blocked while its
 * condition is known to fail, and ready otherwise. Blocked groups are sorted by operand, so a
 * change finds the groups that it satisfies without visiting the others. Each step takes
 * logarithmic time.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_PENDING_QUEUES_H
#define CONSENS_ENGINE_SERVICE_PENDING_QUEUES_H

#include "engine/kv/kv.h"
#include "engine/service/pending/waiters.h"
#include "protocol/wire/branches.h"

RB_HEAD(blocked_groups, group);
RB_HEAD(ready_groups, group);
TAILQ_HEAD(queue_list, queue);
TAILQ_HEAD(queued_writes, waiter);

struct queue {
    struct subscription subscription; // to its key
    struct blocked_groups blocked[CONDITION_WHATS][RELATIONS];
    struct blocked_groups ranges; // blocked by a condition with an end
    struct ready_groups ready;    // by the place of their first write
    struct queued_writes writes;  // of all groups, for waiter_report.h
    uint32_t write_count;
    bool is_changed;         // blocked groups may be satisfied
    uint64_t changed_ms;     // of its key, or the arrival of its first write
    uint64_t yield_until_ms; // other nodes try first until then; 0: not yielding
    struct queue_list *list; // NULL: idle
    TAILQ_ENTRY(queue) links;
    bool is_prefix;
    size_t key_bytes;
    uint8_t key[];
};

struct queues {
    struct subscriptions keys;   // of the queues
    struct subscriptions groups; // by the digest of their condition
};

void queues_init(struct queues *queues);
/* All writes must have been removed. */
void queues_fini(struct queues *queues);

/* The queue of this key or prefix; NULL: no write waits for it. */
struct queue *
queues_find(const struct queues *queues, struct cs_view key, bool is_prefix);
/* Adds the write at its `place`. Copies the obstacle. Returns the write's queue. */
struct queue *queues_add(struct queues *queues,
                         struct waiter *waiter,
                         const struct kv_obstacle *obstacle);
/* Does nothing if the write is in no queue. A queue is freed with its last write. */
void queues_remove(struct queues *queues, struct waiter *waiter);

/* Moves the queue to the end of `list`, or out of its list if that is NULL. */
void queue_move(struct queue *queue, struct queue_list *list);
/* The key has changed: queue_unblock() has work to do. */
void queue_note_change(struct queue *queue);
/* Makes one blocked group ready if its condition is true. Returns false if there is none. */
bool queue_unblock(struct queue *queue, const struct kv *kv);
/* The first write of the ready groups; NULL: all are blocked. */
struct waiter *queue_first_ready(struct queue *queue);
/*
 * Blocks the write's ready group if `obstacle` is the group's condition. Otherwise returns false.
 */
bool queue_block(struct waiter *waiter, const struct kv_obstacle *obstacle);

#endif
