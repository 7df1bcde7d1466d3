#include "engine/service/pending/queues.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/extremes.h"

#include <stdlib.h>

RB_HEAD(group_writes, waiter);

struct group { // never empty
    struct queue *queue;
    struct subscription name;   // its digest
    struct condition condition; // its views point into the queue and into `text`
    uint64_t digest;
    struct group_writes writes;
    uint64_t place; // of its first write, while it is ready
    bool is_ready;
    bool is_range; // then `condition` is incomplete, and only its writes can be evaluated
    RB_ENTRY(group) by_operand;
    RB_ENTRY(group) by_place;
    uint8_t text[];
};

static int compare_writes(const struct waiter *left, const struct waiter *right)
{
    return compare_numbers(left->place, right->place);
}

static int compare_places(const struct group *left, const struct group *right)
{
    return compare_numbers(left->place, right->place);
}

/* A condition has either a number or a text; the other is 0 or empty. */
static int compare_operands(const struct group *left, const struct group *right)
{
    if (left->is_range) {
        return compare_numbers(left->digest, right->digest);
    }
    // Flipping the sign bit maps the signed order to the unsigned one.
    uint64_t sign = condition_is_signed(&left->condition) ? (uint64_t)1 << 63 : 0;
    int order =
        compare_numbers(left->condition.number ^ sign, right->condition.number ^ sign);
    return order != 0 ? order : view_compare(left->condition.text, right->condition.text);
}

TREE_DEFINE(group_writes, waiter, by_place, compare_writes);
TREE_DEFINE(ready_groups, group, by_place, compare_places);
TREE_DEFINE(blocked_groups, group, by_operand, compare_operands);

void queues_init(struct queues *queues)
{
    subscriptions_init(&queues->keys);
    subscriptions_init(&queues->groups);
}

void queues_fini(struct queues *queues)
{
    subscriptions_fini(&queues->keys);
    subscriptions_fini(&queues->groups);
}

/* ---- groups ---- */

static struct blocked_groups *blocked_of(const struct group *group)
{
    return group->is_range
               ? &group->queue->ranges
               : &group->queue->blocked[group->condition.what][group->condition.relation];
}

static void attach(struct group *group)
{
    const struct waiter *first = RB_MIN(group_writes, &group->writes);
    CHECK(first != nullptr);
    group->place = first->place;
    const struct group *duplicate =
        group->is_ready ? RB_INSERT(ready_groups, &group->queue->ready, group)
                        : RB_INSERT(blocked_groups, blocked_of(group), group);
    CHECK(duplicate == nullptr);
}

static void detach(struct group *group)
{
    if (group->is_ready) {
        (void)RB_REMOVE(ready_groups, &group->queue->ready, group);
    } else {
        (void)RB_REMOVE(blocked_groups, blocked_of(group), group);
    }
}

static void set_ready(struct group *group, bool is_ready)
{
    detach(group);
    group->is_ready = is_ready;
    attach(group);
}

/* ---- adding and removing writes ---- */

struct queue *queues_find(const struct queues *queues, struct cs_view key, bool is_prefix)
{
    return subscriptions_oldest(&queues->keys, key, is_prefix);
}

static struct queue *make_queue(struct queues *queues, struct cs_view key, bool is_prefix)
{
    struct queue *queue = alloc_zeroed(1, sizeof *queue + key.bytes);
    TAILQ_INIT(&queue->writes);
    queue->is_prefix = is_prefix;
    queue->key_bytes = key.bytes;
    store_view(queue->key, key);
    queue->subscription.owner = queue;
    subscriptions_add(&queues->keys, &queue->subscription, key, is_prefix);
    return queue;
}

static struct group *make_group(struct queues *queues, const struct kv_obstacle *obstacle)
{
    struct queue *queue = queues_find(queues, obstacle->key, obstacle->is_prefix);
    if (queue == nullptr) {
        queue = make_queue(queues, obstacle->key, obstacle->is_prefix);
    }
    struct group *group = alloc_zeroed(1, sizeof *group + obstacle->text.bytes);
    store_view(group->text, obstacle->text);
    group->condition = (struct condition){
        .what = obstacle->what,
        .relation = obstacle->relation,
        .key = view_of(queue->key, queue->key_bytes),
        .number = obstacle->number,
        .text = view_of(group->text, obstacle->text.bytes),
    };
    group->is_range = obstacle->is_range;
    group->queue = queue;
    group->digest = obstacle->digest;
    group->name.owner = group;
    subscriptions_add(&queues->groups, &group->name,
                      view_of(&group->digest, sizeof group->digest), false);
    return group;
}

struct queue *queues_add(struct queues *queues,
                         struct waiter *waiter,
                         const struct kv_obstacle *obstacle)
{
    struct group *group = subscriptions_oldest(
        &queues->groups, view_of(&obstacle->digest, sizeof obstacle->digest), false);
    if (group == nullptr) {
        group = make_group(queues, obstacle);
    } else {
        detach(group);
    }
    CHECK(waiter->group == nullptr);
    waiter->group = group;
    TAILQ_INSERT_TAIL(&group->queue->writes, waiter, in_queue);
    group->queue->write_count++;
    const struct waiter *duplicate = RB_INSERT(group_writes, &group->writes, waiter);
    CHECK(duplicate == nullptr);
    attach(group);
    return group->queue;
}

void queues_remove(struct queues *queues, struct waiter *waiter)
{
    struct group *group = waiter->group;
    if (group == nullptr) {
        return;
    }
    struct queue *queue = group->queue;
    detach(group);
    (void)RB_REMOVE(group_writes, &group->writes, waiter);
    TAILQ_REMOVE(&queue->writes, waiter, in_queue);
    queue->write_count--;
    waiter->group = nullptr;
    if (!RB_EMPTY(&group->writes)) {
        attach(group);
        return;
    }
    subscriptions_remove(&queues->groups, &group->name);
    free(group);
    if (queue->write_count == 0) {
        queue_move(queue, nullptr);
        subscriptions_remove(&queues->keys, &queue->subscription);
        free(queue);
    }
}

/* ---- one queue ---- */

void queue_move(struct queue *queue, struct queue_list *list)
{
    if (queue->list != nullptr) {
        TAILQ_REMOVE(queue->list, queue, links);
    }
    queue->list = list;
    if (list != nullptr) {
        TAILQ_INSERT_TAIL(list, queue, links);
    }
}

/*
 * One group of each kind becomes ready unconditionally. Most queues have only that group, whose
 * first write then detects an invalid fencing token although its condition still fails.
 */
void queue_note_change(struct queue *queue)
{
    if (queue->is_changed) {
        return;
    }
    queue->is_changed = true;
    for (uint32_t what = 0; what < CONDITION_WHATS; what++) {
        for (uint32_t relation = 0; relation < RELATIONS; relation++) {
            if (!RB_EMPTY(&queue->blocked[what][relation])) {
                set_ready(RB_ROOT(&queue->blocked[what][relation]), true);
            }
        }
    }
}

/* A binary search among conditions that differ only in their operands. */
static struct group *find_satisfied(const struct blocked_groups *blocked,
                                    const struct kv *kv)
{
    struct group *group = RB_ROOT(blocked);
    while (group != nullptr && !kv_holds(kv, &group->condition)) {
        struct condition exceeded = group->condition;
        exceeded.relation = RELATION_GREATER;
        struct group *left = RB_LEFT(group, by_operand);
        uint32_t relation = group->condition.relation;
        bool needs_larger = relation == RELATION_LESS ||
                            (relation == RELATION_UNEQUAL && left == nullptr) ||
                            (relation == RELATION_EQUAL && kv_holds(kv, &exceeded));
        group = needs_larger ? RB_RIGHT(group, by_operand) : left;
    }
    return group;
}

bool queue_unblock(struct queue *queue, const struct kv *kv)
{
    if (queue->is_changed &&
        !RB_EMPTY(&queue->ranges)) { // no order tells which ones hold
        set_ready(RB_ROOT(&queue->ranges), true);
        return true;
    }
    for (uint32_t what = 0; queue->is_changed && what < CONDITION_WHATS; what++) {
        for (uint32_t relation = 0; relation < RELATIONS; relation++) {
            struct group *group = find_satisfied(&queue->blocked[what][relation], kv);
            if (group != nullptr) {
                set_ready(group, true);
                return true;
            }
        }
    }
    queue->is_changed = false;
    return false;
}

struct waiter *queue_first_ready(struct queue *queue)
{
    struct group *group = RB_MIN(ready_groups, &queue->ready);
    return group == nullptr ? nullptr : RB_MIN(group_writes, &group->writes);
}

bool queue_block(struct waiter *waiter, const struct kv_obstacle *obstacle)
{
    if (waiter->group->digest != obstacle->digest) {
        return false;
    }
    set_ready(waiter->group, false);
    return true;
}
