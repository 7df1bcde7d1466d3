#include "cli/jobs/watch_queue.h"

#include "base/alloc.h"
#include "base/check.h"

#include <search.h>
#include <stdlib.h>

struct watch_queue_key {
    TAILQ_ENTRY(watch_queue_key) links;
    struct cs_view key; // the bytes follow this struct
    bool is_waiting;
    bool is_listed; // put since the last reset
    uint64_t revision;
    uint64_t since; // `complete` when the key was queued
    enum change_reason reason;
    struct cs_buffer value; // followed by the user's name
    size_t user_bytes;
};

static int compare(const void *one, const void *other)
{
    const struct cs_view *a = &((const struct watch_queue_key *)one)->key;
    const struct cs_view *b = &((const struct watch_queue_key *)other)->key;
    return view_compare(*a, *b);
}

static size_t size_of(const struct watch_queue_key *key)
{
    return sizeof *key + key->key.bytes + key->value.bytes;
}

static struct watch_queue_key *find_or_add(struct watch_queue *queue, struct cs_view name)
{
    const struct watch_queue_key wanted = {.key = name};
    struct watch_queue_key *const *found = tfind(&wanted, &queue->tree, compare);
    if (found != nullptr) {
        return *found;
    }
    struct watch_queue_key *key = alloc_zeroed(1, sizeof *key + name.bytes);
    uint8_t *bytes = (uint8_t *)(key + 1);
    memcpy(bytes, name.data, name.bytes);
    key->key = view_of(bytes, name.bytes);
    struct watch_queue_key *const *added = tsearch(key, &queue->tree, compare);
    CHECK(added != nullptr);
    queue->key_count++;
    TAILQ_INSERT_TAIL(&queue->reported, key, links);
    return key;
}

/* The key must be in the `reported` list. */
static void drop(struct watch_queue *queue, struct watch_queue_key *key)
{
    (void)tdelete(key, &queue->tree, compare);
    TAILQ_REMOVE(&queue->reported, key, links);
    queue->key_count--;
    buffer_fini(&key->value);
    free(key);
}

/* The dequeued change has been reported: frees its value, and forgets the key if it was deleted. */
static void forget_taken(struct watch_queue *queue)
{
    struct watch_queue_key *key = queue->taken;
    queue->taken = nullptr;
    if (key != nullptr && key->reason != REASON_WRITTEN) {
        drop(queue, key);
    } else if (key != nullptr && queue->key_count > queue->keys_max) {
        queue->is_partial = true;
        drop(queue, key);
    } else if (key != nullptr) {
        buffer_fini(&key->value);
        key->value = (struct cs_buffer){};
    }
}

void watch_queue_init(struct watch_queue *queue)
{
    *queue = (struct watch_queue){.keys_max = SIZE_MAX};
    TAILQ_INIT(&queue->waiting);
    TAILQ_INIT(&queue->reported);
}

void watch_queue_fini(struct watch_queue *queue)
{
    TAILQ_CONCAT(&queue->reported, &queue->waiting, links);
    while (!TAILQ_EMPTY(&queue->reported)) {
        drop(queue, TAILQ_FIRST(&queue->reported));
    }
}

void watch_queue_remember(struct watch_queue *queue, struct cs_view key)
{
    (void)find_or_add(queue, key);
}

static void enqueue(struct watch_queue *queue, struct watch_queue_key *key)
{
    if (!key->is_waiting) {
        key->is_waiting = true;
        key->since = queue->complete;
        TAILQ_REMOVE(&queue->reported, key, links);
        TAILQ_INSERT_TAIL(&queue->waiting, key, links);
        queue->waiting_bytes += size_of(key);
    }
}

void watch_queue_put(struct watch_queue *queue, const struct change *change)
{
    forget_taken(queue);
    struct watch_queue_key *key = find_or_add(queue, change->key);
    enqueue(queue, key);
    queue->waiting_bytes -= size_of(key);
    key->is_listed = true;
    key->revision = change->revision;
    key->reason = change->reason;
    key->value.bytes = 0;
    buffer_append(&key->value, change->value.data, change->value.bytes);
    buffer_append(&key->value, change->user.data, change->user.bytes);
    key->user_bytes = change->user.bytes;
    queue->waiting_bytes += size_of(key);
}

bool watch_queue_reset(struct watch_queue *queue)
{
    struct watch_queue_key *key = nullptr;
    forget_taken(queue);
    if (queue->is_partial) {
        return false;
    }
    queue->is_reset = true;
    TAILQ_FOREACH(key, &queue->reported, links)
    {
        key->is_listed = false;
    }
    TAILQ_FOREACH(key, &queue->waiting, links)
    {
        key->is_listed = false;
    }
    return true;
}

static void
put_if_deleted(struct watch_queue *queue, struct watch_queue_key *key, uint64_t revision)
{
    if (!key->is_listed && key->reason == REASON_WRITTEN) {
        const struct change change = {.key = key->key,
                                      .revision = revision,
                                      .reason = REASON_DELETED};
        watch_queue_put(queue, &change);
    }
}

void watch_queue_sync(struct watch_queue *queue, uint64_t revision)
{
    struct watch_queue_key *key = nullptr;
    struct watch_queue_key *next = nullptr;
    forget_taken(queue);
    if (!queue->is_reset) {
        return;
    }
    queue->is_reset = false;
    TAILQ_FOREACH(key, &queue->waiting, links)
    {
        put_if_deleted(queue, key, revision);
    }
    TAILQ_FOREACH_SAFE(key, &queue->reported, links, next)
    {
        put_if_deleted(queue, key, revision);
    }
}

bool watch_queue_take(struct watch_queue *queue, struct change *out_change)
{
    forget_taken(queue);
    struct watch_queue_key *key = TAILQ_FIRST(&queue->waiting);
    // The last key of a resync waits for the sync, which brings the first revision to resume from.
    if (key == nullptr || (queue->is_reset && TAILQ_NEXT(key, links) == nullptr)) {
        return false;
    }
    queue->waiting_bytes -= size_of(key);
    TAILQ_REMOVE(&queue->waiting, key, links);
    TAILQ_INSERT_TAIL(&queue->reported, key, links);
    key->is_waiting = false;
    queue->taken = key;
    const struct watch_queue_key *next = TAILQ_FIRST(&queue->waiting);
    const size_t value_bytes = key->value.bytes - key->user_bytes;
    *out_change = (struct change){
        .key = key->key,
        .revision = key->revision,
        .reason = key->reason,
        .value = view_of(key->value.data, value_bytes),
        .user = key->user_bytes == 0
                    ? view_of(nullptr, 0)
                    : view_of(key->value.data + value_bytes, key->user_bytes),
        .since = next != nullptr ? next->since : queue->complete};
    return true;
}
