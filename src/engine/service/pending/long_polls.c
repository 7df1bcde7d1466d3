#include "engine/service/pending/long_polls.h"

#include "base/digest.h"
#include "base/extremes.h"
#include "engine/service/members/member_set.h"

enum {
    YIELD_MS = 5,   // enough for a follower to learn a decision (A6) and forward
    BRIEF_MS = 100, // beside a longer hold, a yield costs nothing
    RIVAL_MS = 100 * BRIEF_MS, // after another node's failed write
};

void long_polls_init(struct long_polls *polls,
                     const struct replica *replica,
                     struct waiters *waiters)
{
    *polls = (struct long_polls){.replica = replica, .waiters = waiters};
    queues_init(&polls->queues);
    subscriptions_init(&polls->reads);
    subscriptions_init(&polls->idempotency_keys);
    TAILQ_INIT(&polls->due);
    TAILQ_INIT(&polls->yielding);
}

void long_polls_fini(struct long_polls *polls)
{
    queues_fini(&polls->queues);
    subscriptions_fini(&polls->reads);
    subscriptions_fini(&polls->idempotency_keys);
}

static void hold(struct long_polls *polls, struct waiter *waiter)
{
    waiter->state = WAITER_HELD;
    waiters_set_deadline(polls->waiters, waiter, waiter->wait_until_ms);
}

static void leave(struct long_polls *polls, struct waiter *waiter)
{
    queues_remove(&polls->queues, waiter);
    subscriptions_remove(&polls->reads, &waiter->subscription);
    subscriptions_remove(&polls->idempotency_keys, &waiter->idempotency_key);
    waiter_list_remove(waiter);
}

void long_polls_hold_read(struct long_polls *polls,
                          struct waiter *waiter,
                          struct cs_view key,
                          bool is_prefix)
{
    leave(polls, waiter);
    waiter->subscription.owner = waiter;
    subscriptions_add(&polls->reads, &waiter->subscription, key, is_prefix);
    hold(polls, waiter);
}

void long_polls_resume(struct long_polls *polls,
                       struct waiter *waiter,
                       enum waiter_state state)
{
    uint64_t from_ms = smaller(replica_now_ms(polls->replica), waiter->wait_until_ms);
    leave(polls, waiter);
    waiter->state = state;
    waiters_set_deadline(polls->waiters, waiter, from_ms + waiter->timeout_ms);
}

/* Wakes the first request of the list. The list is freed with its last one. */
static void wake_first(struct long_polls *polls, const struct subscription_list *list)
{
    struct waiter *waiter = TAILQ_FIRST(list)->owner;
    leave(polls, waiter);
    waiter_list_push(&polls->woken, waiter);
}

void long_polls_wake_queue(struct long_polls *polls, struct queue *queue)
{
    if (queue != nullptr && queue->list != &polls->due) {
        queue_move(queue, &polls->due);
    }
}

/*
 * A node with waiters tries whenever it is picked, and loses to one that does not yield. So many
 * brief holds without such a failure show that there is nobody to yield to.
 */
static bool is_unrivalled(const struct long_polls *polls, const struct queue *queue)
{
    uint64_t now_ms = replica_now_ms(polls->replica);
    return now_ms < queue->changed_ms + BRIEF_MS && now_ms >= polls->rival_until_ms;
}

void long_polls_note_rival(struct long_polls *polls)
{
    polls->rival_until_ms = replica_now_ms(polls->replica) + RIVAL_MS;
}

/*
 * Picks the node that tries first. It hashes the revision, because the revisions that release a
 * lock may rise in steps of the node count.
 */
static void plan_yield(const struct long_polls *polls, struct queue *queue)
{
    uint32_t own = 1u << replica_settings_of(polls->replica)->core.member_index;
    uint32_t members = replica_view(polls->replica)->members | own;
    uint64_t revision = kv_revision(replica_state(polls->replica));
    if (is_unrivalled(polls, queue) ||
        digest_words(&revision, 1).low % mask_count(members) ==
            mask_count(members & (own - 1))) {
        queue->yield_until_ms = 0;
    } else if (queue->yield_until_ms == 0) {
        queue->yield_until_ms = replica_now_ms(polls->replica) + YIELD_MS;
    }
}

void long_polls_note_change(struct long_polls *polls, struct cs_view key)
{
    uint32_t length = SUBSCRIPTION_KEY;
    const struct subscription_list *list = nullptr;
    while ((list = subscriptions_find(&polls->queues.keys, key, &length)) != nullptr) {
        struct queue *queue = TAILQ_FIRST(list)->owner;
        plan_yield(polls, queue);
        queue->changed_ms = replica_now_ms(polls->replica);
        queue_note_change(queue);
        long_polls_wake_queue(polls, queue);
    }
    length = SUBSCRIPTION_KEY;
    while (polls->reads.count > 0 &&
           (list = subscriptions_find(&polls->reads, key, &length)) != nullptr) {
        for (bool is_last = false; !is_last;) {
            is_last = TAILQ_NEXT(TAILQ_FIRST(list), links) == nullptr;
            wake_first(polls, list);
        }
    }
}

struct own_key { // each user has its own idempotency keys
    uint8_t bytes[sizeof(uint64_t) + LIMIT_ONCE_KEY_BYTES];
};

static struct cs_view own_key_of(uint64_t user, struct cs_view key, struct own_key *out)
{
    store_u64(out->bytes, user);
    store_view(out->bytes + sizeof user, key);
    return view_of(out->bytes, sizeof user + key.bytes);
}

void long_polls_note_applied(struct long_polls *polls, const struct command *command)
{
    const struct subscription_list *copies = nullptr;
    if (polls->idempotency_keys.count == 0 ||
        !kv_has_stored_response(replica_state(polls->replica), command)) {
        return;
    }
    struct own_key storage;
    struct cs_view key = own_key_of(command->user, command->once, &storage);
    while ((copies = subscriptions_of(&polls->idempotency_keys, key, false)) != nullptr) {
        wake_first(polls, copies);
    }
}

/* The change that took this write out of its queue may also satisfy the next one. */
static void pass_turn(struct long_polls *polls, struct waiter *waiter)
{
    if (waiter->has_turn) {
        waiter->has_turn = false;
        long_polls_wake_queue(polls,
                              queues_find(&polls->queues, view_of_buffer(&waiter->key),
                                          waiter->waits_for_prefix));
    }
}

void long_polls_hold_write(struct long_polls *polls,
                           struct waiter *waiter,
                           struct cs_view idempotency_key,
                           const struct kv_obstacle *obstacle)
{
    leave(polls, waiter);
    pass_turn(polls, waiter);
    hold(polls, waiter);
    struct queue *queue = queues_add(&polls->queues, waiter, obstacle);
    if (queue->changed_ms == 0) {
        queue->changed_ms = replica_now_ms(polls->replica);
    }
    if (idempotency_key.bytes > 0) {
        struct own_key storage;
        waiter->idempotency_key.owner = waiter;
        subscriptions_add(&polls->idempotency_keys, &waiter->idempotency_key,
                          own_key_of(waiter->identity.user, idempotency_key, &storage),
                          false);
    }
}

uint64_t long_polls_next_ms(const struct long_polls *polls)
{
    const struct queue *first = TAILQ_FIRST(&polls->yielding);
    if (polls->woken.first != nullptr || !TAILQ_EMPTY(&polls->due)) {
        return replica_now_ms(polls->replica);
    }
    return first == nullptr ? UINT64_MAX : first->yield_until_ms;
}

void long_polls_end(struct long_polls *polls, struct waiter *waiter)
{
    leave(polls, waiter);
    limit_return(&waiter->share);
    pass_turn(polls, waiter);
}
