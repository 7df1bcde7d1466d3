/*
 * promise_keys.c - judges locks (I27) and undo (I28, I29) by what happens to the shared keys.
 */
#include "sim/promise_state.h"

#include "base/extremes.h"

#include <inttypes.h>

static const char *name_of(enum shared_key key)
{
    return (const char *)promise_key(key).data;
}

static bool is_unchanged(const struct promise_step *step, enum shared_key key)
{
    return step->before.keys[key].modified == step->after.keys[key].modified;
}

/* ---- locks ---- */

/* True if the command has the key's fencing token, or is an administrator's break of the key. */
static bool may_end(const struct promise_step *step, enum shared_key key)
{
    for (uint32_t i = 0; i < step->branches.total.condition_count; i++) {
        const struct condition *condition = &step->branches.conditions[i];
        if (condition->what == CONDITION_CREATED &&
            condition->relation == RELATION_EQUAL &&
            condition->number == step->before.keys[key].created &&
            promise_find_key(condition->key) == key) {
            return true;
        }
    }
    const struct operation *first = step->branches.operations;
    return step->command != nullptr && step->command->user == 0 &&
           (first->flags & OPERATION_BREAKS_LOCK) != 0 &&
           promise_find_key(first->key) == key;
}

static bool aims_at_lock(const struct promise_step *step)
{
    const struct operation *first = step->branches.operations;
    return step->command != nullptr && step->branches.total.condition_count == 0 &&
           op_effect(first->number) != EFFECT_NONE &&
           view_begins_with(promise_key(KEY_MARKER), first->key);
}

/* The log time at which the lock ends unless somebody renews it, or its owner. */
static uint64_t find_deadline_ms(const struct picture *picture)
{
    const enum shared_key keys[] = {KEY_LOCK, KEY_MARKER, picture->keys[KEY_LOCK].owner};
    uint64_t least_ms = NEVER;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        const uint64_t deadline_ms = picture->keys[keys[i]].deadline_ms;
        least_ms = deadline_ms != 0 ? smaller(least_ms, deadline_ms) : least_ms;
    }
    return least_ms;
}

static void judge_held_lock(struct world *world, const struct promise_step *step)
{
    struct promises *promises = world->promises;
    const enum shared_key owner = step->before.keys[KEY_LOCK].owner;
    const uint64_t deadline_ms = find_deadline_ms(&step->before);
    const bool is_intact = is_unchanged(step, KEY_LOCK) &&
                           is_unchanged(step, KEY_MARKER) &&
                           find_deadline_ms(&step->after) >= deadline_ms;
    if (is_intact) {
        world->stats->promises[PROMISE_SAW_DEFENDED] += aims_at_lock(step);
        return;
    }
    if (step->command == nullptr && step->time_ms >= deadline_ms) {
        PROMISE_SAW(world, EXPIRED);
    } else if (!may_end(step, KEY_LOCK) && (owner == KEY_NONE || !may_end(step, owner))) {
        PROMISE_FAIL(world, "I27", nullptr,
                     "the lock of token %" PRIu64
                     " is ended, changed or shortened %" PRIu64
                     " ms before its time, without that token",
                     promises->lock_token, deadline_ms - step->time_ms);
    } else if (step->after.keys[KEY_LOCK].created == promises->lock_token) {
        if (step->after.keys[KEY_LOCK].ttl_ms == 0) {
            PROMISE_FAIL(world, "I27", nullptr,
                         "the lock of token %" PRIu64 " has lost its TTL",
                         promises->lock_token);
        }
        return; // its holder has written it, or its owner has less time now
    } else if ((step->branches.operations[0].flags & OPERATION_BREAKS_LOCK) != 0) {
        PROMISE_SAW(world, BROKEN);
    } else {
        PROMISE_SAW(world, RELEASED);
    }
    promises->lock_token = 0;
}

static void judge_lock(struct world *world, struct promise_step *step)
{
    struct promises *promises = world->promises;
    const struct picture_key *lock = &step->after.keys[KEY_LOCK];
    if (promises->lock_token != 0) {
        judge_held_lock(world, step);
    }
    if (step->call != nullptr && step->call->purpose == FOR_GRANT &&
        !is_unchanged(step, KEY_LOCK)) {
        promises->lock_token = lock->created;
        promises->lock_ttl_ms = step->branches.operations[0].ttl_ms;
        PROMISE_SAW(world, GRANTED);
    }
    step->after.keys[KEY_LOCK].is_lock = promises->lock_token != 0;
    step->after.keys[KEY_MARKER].is_lock = promises->lock_token != 0;
}

/* ---- the transaction of an undo ---- */

/* True if the key ends when some process stops renewing it, its owner or its lease. */
static bool is_held(const struct picture *picture, enum shared_key key)
{
    const struct picture_key *own = &picture->keys[key];
    const struct picture_key *owner = &picture->keys[own->owner];
    return own->ttl_ms != 0 || own->lease != 0 || owner->ttl_ms != 0 || owner->lease != 0;
}

/* True if the key stays as it is, except that it lives longer. */
static bool takes_touch_back(const struct promise_step *step, enum shared_key key)
{
    const struct picture_key *old = &step->before.keys[key];
    const struct picture_key *now = &step->after.keys[key];
    return now->created == old->created && now->value == old->value &&
           now->owner == old->owner && now->lease == old->lease && old->ttl_ms != 0 &&
           (now->ttl_ms == 0 || now->deadline_ms >= old->deadline_ms);
}

/* True if the key's owner is the one that it had then, or has come back from that time too. */
static bool has_former_owner(const struct world *world,
                             const struct promise_step *step,
                             const struct picture *then,
                             enum shared_key key)
{
    const enum shared_key owner = step->after.keys[key].owner;
    const struct picture_key *now = &step->after.keys[owner];
    return now->created == then->keys[owner].created ||
           promise_picture_at(world, now->created)->keys[owner].value ==
               then->keys[owner].value ||
           now->created == step->after.revision;
}

static void judge_undo(struct world *world, const struct promise_step *step)
{
    const struct picture *then = promise_picture_at(world, step->call->since);
    const uint32_t number = promise_number(world, step->call);
    for (enum shared_key key = KEY_A; key < SHARED_KEYS; key++) {
        const struct picture_key *now = &step->after.keys[key];
        if (is_unchanged(step, key)) {
            continue;
        }
        if (is_held(&step->before, key) && !takes_touch_back(step, key)) {
            PROMISE_FAIL(world, "I28-held", nullptr,
                         "the undo of call %u changes %s, which a TTL or a lease holds",
                         number, name_of(key));
        } else if (now->created != 0 && then->keys[key].is_lock) {
            PROMISE_FAIL(world, "I28-lock", nullptr,
                         "the undo of call %u brings back the lock's key %s", number,
                         name_of(key));
        } else if (now->owner != KEY_NONE && is_held(&step->before, now->owner) &&
                   !has_former_owner(world, step, then, key)) {
            PROMISE_FAIL(world, "I28-owner", nullptr,
                         "the undo of call %u gives %s to a later holder of %s", number,
                         name_of(key), name_of(now->owner));
        }
        world->stats->promises[PROMISE_SAW_REOWNED] += now->owner != KEY_NONE;
    }
    world->stats->promises[PROMISE_SAW_UNDONE] +=
        step->after.revision != step->before.revision;
}

void promise_keys_judge_step(struct world *world, struct promise_step *step)
{
    if (step->call != nullptr && step->call->purpose == FOR_PAGE) {
        judge_undo(world, step);
    }
    judge_lock(world, step);
}

/* ---- previews ---- */

static bool is_put(enum undo_action action)
{
    return action == UNDO_CREATE || action == UNDO_UPDATE;
}

/* Its action is UNDO_ACTIONS if the page lacks the key. */
static struct undo_change find_change(const struct undo_page *page, struct cs_view key)
{
    struct undo_change change;
    for (struct cs_view rest = page->changes; undo_change_take(&rest, &change);) {
        if (view_compare(change.write.key, key) == 0) {
            return change;
        }
    }
    return (struct undo_change){.action = UNDO_ACTIONS};
}

/* Both keys are missing, and differ only in whether their unreadable owner exists. */
static void judge_twins(struct world *world,
                        const struct node *node,
                        const struct undo_page *page,
                        const struct picture *now)
{
    const enum undo_action left = find_change(page, view_of_text("s/twin1")).action;
    const enum undo_action right = find_change(page, view_of_text("s/twin2")).action;
    if (left != right) {
        PROMISE_FAIL(
            world, "I29-preview", node,
            "a preview shows whether an owner exists that its caller may not read");
    }
    world->stats->promises[PROMISE_SAW_BLIND] += now->keys[KEY_HIDDEN].created != 0;
}

/* True if the key was last seen with a TTL and its value of that time. */
static bool
was_touched(const struct picture *then, const struct picture *now, enum shared_key key)
{
    const struct picture *last = now;
    while (last > then && last->keys[key].created == 0) {
        last--;
    }
    return last->keys[key].ttl_ms != 0 && last->keys[key].value == then->keys[key].value;
}

/* A rollback brings back each permanent key that is missing, unless its value is erased. */
static void judge_rollback(struct world *world,
                           const struct node *node,
                           const struct promise_call *call,
                           const struct undo_page *page,
                           const struct picture *now)
{
    const struct picture *then = promise_picture_at(world, call->since);
    for (enum shared_key key = KEY_A; key < KEY_HIDDEN; key++) {
        const struct picture_key *old = &then->keys[key];
        struct undo_change change = find_change(page, promise_key(key));
        const bool is_permanent =
            old->created != 0 && old->owner == KEY_NONE && !is_held(then, key);
        world->stats->promises[PROMISE_SAW_SPARED] += is_held(now, key) &&
                                                      change.action != UNDO_ACTIONS &&
                                                      undo_is_skip(change.action);
        if (!is_permanent || now->keys[key].created != 0 ||
            (change.action == UNDO_SKIP_ERASED &&
             world->promises->calls[old->value].value.was_erased)) {
            continue;
        }
        if (!is_put(change.action) || change.write.ttl_ms != 0 ||
            promise_values_take_mark(&change.write.value) != old->value) {
            PROMISE_FAIL(
                world, "I29-touch", node,
                "the rollback of call %u does not bring back the permanent key %s "
                "of revision %" PRIu64 ": action %d",
                promise_number(world, call), name_of(key), call->since, change.action);
        }
        world->stats->promises[PROMISE_SAW_UNTOUCHED] += was_touched(then, now, key);
    }
}

void promise_keys_judge_page(struct world *world,
                             const struct node *node,
                             const struct promise_call *call,
                             const struct response *response)
{
    const struct picture *now = promise_picture_at(world, response->revision);
    const struct undoing *undoing = &call->request.undoing;
    struct undo_page page;
    if (!undo_page_unpack(response->result.value, &page)) {
        PROMISE_FAIL(world, "answer", node, "the page of an undo is malformed");
    } else if (page.has_more) {
        return;
    } else if (call->purpose == FOR_TWINS) {
        judge_twins(world, node, &page, now);
    } else if (undoing->has_back_to && !undoing->has_as_of) {
        judge_rollback(world, node, call, &page, now);
    }
}
