#include "engine/service/pending/subscriptions.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/digest.h"
#include "base/extremes.h"
#include "base/tree.h"

#include <stdlib.h>

// Each bucket is a tree, so the table need not grow, and keys that collide cannot make it slow.
enum { BUCKETS = 16384 };

struct topic {
    struct subscription_list list; // first, for subscription_list_number()
    uint64_t number;
    RB_ENTRY(topic) links;
    uint32_t key_bytes;
    uint16_t bucket;
    bool is_prefix;
    uint8_t key[];
};

static struct cs_view key_of(const struct topic *topic)
{
    return view_of(topic->key, topic->key_bytes);
}

RB_HEAD(topic_tree, topic);
KEY_TREE_DEFINE(topic_tree, topic, key_of);

void subscriptions_init(struct subscriptions *subscriptions)
{
    *subscriptions = (struct subscriptions){
        .buckets = alloc_zeroed(BUCKETS, sizeof *subscriptions->buckets)};
}

void subscriptions_fini(struct subscriptions *subscriptions)
{
    CHECK(subscriptions->count == 0);
    free(subscriptions->buckets);
    free(subscriptions->prefixes);
    *subscriptions = (struct subscriptions){};
}

/* A key and the equal prefix get different buckets, so a tree compares only their bytes. */
static uint16_t bucket_of(struct cs_view key, bool is_prefix)
{
    return (uint16_t)((digest_64(key.data, key.bytes, 0) + is_prefix) % BUCKETS);
}

static void count_prefix(struct subscriptions *subscriptions, uint32_t bytes)
{
    uint32_t count = subscriptions->length_count;
    if (bytes >= count) {
        uint32_t *prefixes =
            alloc_resize(subscriptions->prefixes, (bytes + 1) * sizeof *prefixes);
        memset(prefixes + count, 0, (bytes + 1 - count) * sizeof *prefixes);
        subscriptions->prefixes = prefixes;
        subscriptions->length_count = bytes + 1;
    }
    subscriptions->prefixes[bytes]++;
}

void subscriptions_add(struct subscriptions *subscriptions,
                       struct subscription *subscription,
                       struct cs_view key,
                       bool is_prefix)
{
    const uint16_t bucket = bucket_of(key, is_prefix);
    struct topic *topic = topic_tree_find(&subscriptions->buckets[bucket], key);
    CHECK(subscription->topic == nullptr);
    if (topic == nullptr) {
        topic = alloc_bytes(sizeof *topic + key.bytes);
        *topic = (struct topic){.key_bytes = (uint32_t)key.bytes,
                                .bucket = bucket,
                                .is_prefix = is_prefix};
        TAILQ_INIT(&topic->list);
        store_view(topic->key, key);
        (void)RB_INSERT(topic_tree, &subscriptions->buckets[bucket], topic);
        if (is_prefix) {
            count_prefix(subscriptions, topic->key_bytes);
        }
    }
    subscription->topic = topic;
    TAILQ_INSERT_HEAD(&topic->list, subscription, links);
    subscriptions->count++;
}

void subscriptions_remove(struct subscriptions *subscriptions,
                          struct subscription *subscription)
{
    struct topic *topic = subscription->topic;
    if (topic == nullptr) {
        return;
    }
    TAILQ_REMOVE(&topic->list, subscription, links);
    subscription->topic = nullptr;
    subscriptions->count--;
    if (TAILQ_EMPTY(&topic->list)) {
        if (topic->is_prefix) {
            subscriptions->prefixes[topic->key_bytes]--;
        }
        (void)RB_REMOVE(topic_tree, &subscriptions->buckets[topic->bucket], topic);
        free(topic);
    }
}

struct subscription_list *subscription_list_of(const struct subscription *subscription)
{
    return &subscription->topic->list;
}

uint64_t *subscription_list_number(struct subscription_list *list)
{
    return &((struct topic *)list)->number;
}

struct subscription_list *subscriptions_of(const struct subscriptions *subscriptions,
                                           struct cs_view key,
                                           bool is_prefix)
{
    struct topic *topic =
        topic_tree_find(&subscriptions->buckets[bucket_of(key, is_prefix)], key);
    return topic == nullptr ? nullptr : &topic->list;
}

void *subscriptions_oldest(const struct subscriptions *subscriptions,
                           struct cs_view key,
                           bool is_prefix)
{
    const struct subscription_list *list =
        subscriptions_of(subscriptions, key, is_prefix);
    return list != nullptr ? TAILQ_LAST(list, subscription_list)->owner : nullptr;
}

struct subscription_list *subscriptions_find(const struct subscriptions *subscriptions,
                                             struct cs_view key,
                                             uint32_t *length)
{
    while (subscriptions->count > 0 && *length > 0) {
        bool is_prefix = *length != SUBSCRIPTION_KEY;
        uint32_t bytes = is_prefix ? *length - 1 : (uint32_t)key.bytes;
        *length = is_prefix ? *length - 1 : (uint32_t)key.bytes + 1;
        *length = (uint32_t)smaller(*length, subscriptions->length_count);
        if (is_prefix && subscriptions->prefixes[bytes] == 0) {
            continue;
        }
        struct subscription_list *list =
            subscriptions_of(subscriptions, view_of(key.data, bytes), is_prefix);
        if (list != nullptr) {
            return list;
        }
    }
    return nullptr;
}
