/*
 * waits.c - requests that wait until they can be done: a write until its conditions hold, a read
 * until its key exists or has changed.
 *
 * A write is proposed at once. If a condition fails, it waits for a change of that condition's key,
 * and is proposed again once all hold here. The writes that wait for one key are a queue. Only the
 * oldest one whose conditions hold is proposed, and the next one when that has been applied. So
 * thousands that wait for one lock cost one proposal a node when it is released (K4). A new
 * write that finds a queue joins it untried: it could overtake the others on its way to the log.
 *
 * The leader learns of a release first, so its clients would always win. The revision of the change
 * therefore picks one node, and the others yield to it for a moment.
 *
 * A client that has gone cancels its request: it must not be given what it waited for.
 */
#include "base/check.h"
#include "base/digest.h"
#include "engine/parts.h"

enum {
    OBSTACLES_DIFFER = 1, // as the number of a queue, which else is its only obstacle
    YIELD_MS = 5, // a follower learns of a decision (A6) and forwards a write sooner
};

void waits_init(struct waits *waits)
{
    interests_init(&waits->interests);
    interests_init(&waits->names);
    interests_init(&waits->onces);
}

void waits_fini(struct waits *waits)
{
    interests_fini(&waits->interests);
    interests_fini(&waits->names);
    interests_fini(&waits->onces);
}

static bool is_write(const struct waiter *waiter)
{
    return waiter->item != NULL;
}

static void
enter(struct replica *replica, struct waiter *waiter, struct cs_view key, bool is_prefix)
{
    waiter->state = WAITER_HELD;
    waiter->interest.owner = waiter;
    waiter->interest.age = is_write(waiter) ? waiter->id : 0; // reads stand before writes
    interests_add(&replica->waits.interests, &waiter->interest, key, is_prefix);
    waiters_set_deadline(&replica->waiters, waiter, waiter->wait_until_ms);
}

static void leave(struct waits *waits, struct waiter *waiter)
{
    interests_remove(&waits->interests, &waiter->interest);
    interests_remove(&waits->onces, &waiter->once);
    waiter_list_remove(waiter);
    waiter->yield_until_ms = 0;
}

static void wake(struct waits *waits, struct waiter *waiter)
{
    leave(waits, waiter);
    waiter_list_push(&waits->woken, waiter);
}

/* NULL: there is no list, or only reads wait. */
static struct waiter *find_oldest_write(const struct interest_list *list)
{
    struct interest *interest = list == NULL ? NULL : TAILQ_FIRST(list);
    while (interest != NULL && !is_write(interest->owner)) {
        interest = TAILQ_NEXT(interest, links);
    }
    return interest == NULL ? NULL : interest->owner;
}

/* The oldest write stays in its queue, and stands for all of it among the woken ones. */
static void wake_queue(struct waits *waits, struct waiter *oldest)
{
    if (oldest != NULL && oldest->list != &waits->woken) {
        waiter_list_remove(oldest);
        waiter_list_push(&waits->woken, oldest);
    }
}

/* By a digest, as the revisions of releases may rise in steps of the number of nodes. */
static void plan_yield(const struct replica *replica, struct waiter *oldest)
{
    const struct paxos_settings *self = &replica->settings.core;
    uint64_t revision = kv_revision(replica->kv);
    if (digest_words(&revision, 1).low % self->member_count == self->seat) {
        oldest->yield_until_ms = 0;
    } else if (oldest->yield_until_ms == 0) {
        oldest->yield_until_ms = replica->now_ms + YIELD_MS;
    }
}

static void wake_reads(struct waits *waits, const struct interest_list *list)
{
    struct interest *interest = TAILQ_FIRST(list);
    while (interest != NULL && !is_write(interest->owner)) {
        struct waiter *waiter = interest->owner;
        interest = TAILQ_NEXT(interest, links);
        wake(waits, waiter); // frees the list if it is the last one
    }
}

void waits_note_change(struct replica *replica, struct cs_view key)
{
    uint32_t length = INTEREST_KEY;
    struct interest_list *list = NULL;
    while ((list = interests_find(&replica->waits.interests, key, &length)) != NULL) {
        struct waiter *oldest = find_oldest_write(list);
        if (oldest != NULL) {
            plan_yield(replica, oldest);
            wake_queue(&replica->waits, oldest);
        }
        wake_reads(&replica->waits, list);
    }
}

void waits_note_applied(struct replica *replica, const struct command *command)
{
    struct waits *waits = &replica->waits;
    const struct interest_list *copies = NULL;
    if (waits->onces.count == 0 || !kv_is_answered(replica->kv, command)) {
        return;
    }
    while ((copies = interests_of(&waits->onces, command->once, false)) != NULL) {
        wake(waits, TAILQ_FIRST(copies)->owner);
    }
}

/* ---- writes ---- */

/* A retry of a request that has its answer gets that, and must not wait for its own lock. */
static bool is_held_up(const struct replica *replica,
                       const struct command *command,
                       struct kv_obstacle *out_obstacle)
{
    return !kv_is_answered(replica->kv, command) &&
           kv_find_obstacle(replica->kv, command, out_obstacle);
}

/* The change that has taken this write out of its queue may serve the next one, too. */
static void pass_turn(struct waits *waits, const struct waiter *waiter)
{
    if (!waiter->has_queue) {
        return;
    }
    const struct interest_list *list = interests_of(
        &waits->interests, view_of_buffer(&waiter->key), waiter->waits_for_prefix);
    wake_queue(waits, find_oldest_write(list));
}

static void enqueue(struct replica *replica,
                    struct waiter *waiter,
                    struct cs_view once,
                    const struct kv_obstacle *obstacle)
{
    pass_turn(&replica->waits, waiter);
    settle_forget(&replica->settling, waiter);
    waiter->has_queue = true;
    waiter->key.bytes = 0;
    buffer_append(&waiter->key, obstacle->key.data, obstacle->key.bytes);
    waiter->waits_for_prefix = obstacle->is_prefix;
    waiter->obstacle = obstacle->digest;
    enter(replica, waiter, obstacle->key, obstacle->is_prefix);
    uint64_t *common = interest_list_number(interest_list_of(&waiter->interest));
    *common =
        *common == 0 || *common == obstacle->digest ? obstacle->digest : OBSTACLES_DIFFER;
    if (once.bytes > 0) {
        waiter->once.owner = waiter;
        interests_add(&replica->waits.onces, &waiter->once, once, false);
    }
}

bool waits_join_queue(struct replica *replica, struct waiter *waiter)
{
    const struct command command = write_item_command(waiter->item);
    struct kv_obstacle obstacle;
    bool is_free = !kv_find_obstacle(replica->kv, &command, &obstacle);
    if (obstacle.is_final || kv_is_answered(replica->kv, &command) ||
        !answers_hear_quorum(replica)) {
        return false;
    }
    struct waiter *oldest = find_oldest_write(
        interests_of(&replica->waits.interests, obstacle.key, obstacle.is_prefix));
    if (oldest == NULL) {
        return false;
    }
    waiter->is_untried = true;
    enqueue(replica, waiter, command.once, &obstacle);
    if (is_free) {
        wake_queue(&replica->waits, oldest);
    }
    return true;
}

bool waits_hold_write(struct replica *replica, struct waiter *waiter)
{
    if (replica->now_ms >= waiter->wait_until_ms || replica->is_stopping) {
        return false;
    }
    const struct command command = write_item_command(waiter->item);
    struct kv_obstacle obstacle;
    // The write was applied just now. Without an obstacle its refusal is one that was kept for an
    // earlier try, and another try would only get that again.
    if (!is_held_up(replica, &command, &obstacle) || obstacle.is_final) {
        return false;
    }
    enqueue(replica, waiter, command.once, &obstacle);
    return true;
}

static void propose(struct replica *replica, struct waiter *waiter)
{
    leave(&replica->waits, waiter);
    waiter->state = WAITER_PENDING;
    waiter->is_untried = false;
    waiters_set_deadline(&replica->waiters, waiter, replica->now_ms + waiter->timeout_ms);
    write_queue_push(&replica->writes, waiter->item);
}

/*
 * The oldest write that can be done, or NULL. Older ones that need another key now go to its queue.
 * An untried write is never refused here: this node's state may be older than the request.
 */
static struct waiter *find_next(struct replica *replica, struct interest_list *list)
{
    uint64_t common = *interest_list_number(list);
    uint64_t standing = 0; // an obstacle that is still there
    struct interest *next = TAILQ_FIRST(list);
    while (next != NULL && standing != common) {
        struct waiter *waiter = next->owner;
        next = TAILQ_NEXT(next, links);
        if (!is_write(waiter) || waiter->obstacle == standing) {
            continue;
        }
        const struct command command = write_item_command(waiter->item);
        struct kv_obstacle obstacle;
        if (!is_held_up(replica, &command, &obstacle) ||
            (obstacle.is_final && waiter->is_untried)) {
            return waiter;
        }
        if (!obstacle.is_final && obstacle.digest == waiter->obstacle) {
            standing = obstacle.digest;
            continue;
        }
        leave(&replica->waits, waiter);
        waiter->has_queue = false; // this loop goes on to the next one
        if (obstacle.is_final) {
            answers_finish_held(replica, waiter);
        } else {
            enqueue(replica, waiter, command.once, &obstacle);
        }
    }
    return NULL;
}

/* `woken` stands for its queue. */
static void serve_queue(struct replica *replica, struct waiter *woken)
{
    uint64_t yield_until_ms = woken->yield_until_ms;
    woken->yield_until_ms = 0;
    struct waiter *next = find_next(replica, interest_list_of(&woken->interest));
    if (next != NULL && replica->now_ms >= yield_until_ms) {
        propose(replica, next);
    } else if (next != NULL) {
        struct waiter *oldest = find_oldest_write(interest_list_of(&next->interest));
        CHECK(oldest != NULL);
        oldest->yield_until_ms = yield_until_ms;
        waiter_list_remove(oldest);
        waiter_list_push(&replica->waits.yielding, oldest);
    }
}

/* ---- reads ---- */

bool waits_hold_read(struct replica *replica, struct waiter *waiter)
{
    struct kv_item item = {0};
    struct cs_view key = view_of(waiter->key.data, waiter->key_bytes);
    bool is_there = kv_get(replica->kv, key, &item) == CS_OK;
    bool is_same = waiter->has_unless_revision && is_there &&
                   item.modified_revision == waiter->unless_revision;
    bool is_awaited = waiter->has_unless_revision ? is_same : !is_there;
    if (waiter->operation == OP_LIST || !is_awaited ||
        replica->now_ms >= waiter->wait_until_ms || replica->is_stopping) {
        return false;
    }
    waiter_list_remove(waiter);
    enter(replica, waiter, key, false);
    return true;
}

/* ---- end of a turn ---- */

void waits_flush(struct replica *replica)
{
    struct waiter *waiter = NULL;
    // The list is in order of time, give or take YIELD_MS.
    while ((waiter = replica->waits.yielding.first) != NULL &&
           replica->now_ms >= waiter->yield_until_ms) {
        wake_queue(&replica->waits, waiter);
    }
    while ((waiter = replica->waits.woken.first) != NULL) {
        waiter_list_remove(waiter);
        if (waiter->interest.topic != NULL) {
            serve_queue(replica, waiter);
        } else if (is_write(waiter)) {
            propose(replica, waiter); // gets the answer to its copy (K5)
        } else if (!waits_hold_read(replica, waiter)) {
            answers_finish_item(replica, waiter);
        }
    }
}

uint64_t waits_next_ms(const struct replica *replica)
{
    const struct waiter *first = replica->waits.yielding.first;
    if (replica->waits.woken.first != NULL) {
        return replica->now_ms;
    }
    return first == NULL ? UINT64_MAX : first->yield_until_ms;
}

/* ---- clients that wait no longer ---- */

struct name { // of a request
    uint64_t client;
    uint64_t ticket;
};

void waits_begin(struct replica *replica, struct waiter *waiter)
{
    const struct name name = {waiter->client, waiter->ticket};
    waiter->name.owner = waiter;
    waiter->name.age = waiter->id;
    interests_add(&replica->waits.names, &waiter->name, view_of(&name, sizeof name),
                  false);
}

void waits_end(struct replica *replica, struct waiter *waiter)
{
    bool has_turn = waiter->interest.topic == NULL || waiter->list != NULL;
    leave(&replica->waits, waiter);
    interests_remove(&replica->waits.names, &waiter->name);
    if (has_turn) {
        pass_turn(&replica->waits, waiter);
    }
}

/* True if this node can tell by itself that the held request has waited in vain. */
static bool is_in_vain(const struct replica *replica, const struct waiter *waiter)
{
    if (!is_write(waiter)) {
        return true;
    }
    const struct command command = write_item_command(waiter->item);
    struct kv_obstacle obstacle;
    return !waiter->is_untried && is_held_up(replica, &command, &obstacle);
}

void waits_expire(struct replica *replica, struct waiter *waiter)
{
    if (is_in_vain(replica, waiter)) {
        answers_finish_held(replica, waiter);
    } else {
        propose(replica, waiter);
    }
}

void waits_cancel(struct replica *replica, uint64_t client, uint64_t ticket)
{
    const struct name name = {client, ticket};
    const struct interest_list *list =
        interests_of(&replica->waits.names, view_of(&name, sizeof name), false);
    if (list == NULL) {
        return;
    }
    struct waiter *waiter = TAILQ_FIRST(list)->owner;
    waiter->wait_until_ms = 0; // if it was handed on, and comes back
    if (waiter->state == WAITER_HELD && is_in_vain(replica, waiter)) {
        answers_finish_held(replica, waiter);
    } else if (waiter->state == WAITER_HELD || waiter->state == WAITER_PENDING) {
        answers_finish_error(replica, waiter, CS_TIMED_OUT);
    }
}

void waits_stop(struct replica *replica)
{
    for (uint32_t i = 0; i < replica->waiters.used; i++) {
        struct waiter *waiter = &replica->waiters.table[i];
        if (waiter->state == WAITER_HELD) {
            answers_finish_error(replica, waiter, CS_STOPPING);
        }
    }
}
