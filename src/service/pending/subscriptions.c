#include "service/pending/subscriptions.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/digest.h"

#include <stdlib.h>

enum { BUCKETS_MIN = 1024, BUCKETS_PER_TOPIC_MAX = 2 };

struct topic {
    struct subscription_list list; // first, for subscription_list_number()
    uint64_t number;
    struct topic *next; // in its bucket
    uint32_t hash;
    uint32_t key_bytes;
    bool is_prefix;
    uint8_t key[];
};

void subscriptions_init(struct subscriptions *subscriptions)
{
    *subscriptions = (struct subscriptions){
        .buckets = alloc_zeroed(BUCKETS_MIN, sizeof(struct topic *)),
        .bucket_count = BUCKETS_MIN,
        .mask = BUCKETS_MIN - 1};
}

void subscriptions_fini(struct subscriptions *subscriptions)
{
    CHECK(subscriptions->count == 0);
    free(subscriptions->buckets);
    free(subscriptions->prefixes);
    *subscriptions = (struct subscriptions){0};
}

static uint32_t hash_of(struct cs_view key, bool is_prefix)
{
    return (uint32_t)digest_64(key.data, key.bytes, is_prefix ? 1 : 0);
}

static struct topic **bucket_of(const struct subscriptions *subscriptions, uint32_t hash)
{
    uint32_t index = hash & subscriptions->mask;
    bool exists = index < subscriptions->bucket_count;
    return &subscriptions->buckets[exists ? index : index & subscriptions->mask / 2];
}

static void set_mask(struct subscriptions *subscriptions, uint32_t mask)
{
    struct topic **buckets = (struct topic **)alloc_resize(
        (void *)subscriptions->buckets, ((size_t)mask + 1) * sizeof(struct topic *));
    subscriptions->buckets = buckets;
    subscriptions->mask = mask;
}

/* Moves each topic of the bucket to where its hash now belongs. */
static void redistribute(struct subscriptions *subscriptions, uint32_t index)
{
    struct topic *topic = subscriptions->buckets[index];
    subscriptions->buckets[index] = NULL;
    while (topic != NULL) {
        struct topic *next = topic->next;
        struct topic **bucket = bucket_of(subscriptions, topic->hash);
        topic->next = *bucket;
        *bucket = topic;
        topic = next;
    }
}

static void add_bucket(struct subscriptions *subscriptions)
{
    if (subscriptions->bucket_count > subscriptions->mask) {
        set_mask(subscriptions, 2 * subscriptions->mask + 1);
    }
    uint32_t index = subscriptions->bucket_count++;
    subscriptions->buckets[index] = NULL;
    redistribute(subscriptions, index & subscriptions->mask / 2);
}

static void remove_bucket(struct subscriptions *subscriptions)
{
    subscriptions->bucket_count--;
    redistribute(subscriptions, subscriptions->bucket_count);
    if (subscriptions->bucket_count == subscriptions->mask / 2 + 1) {
        set_mask(subscriptions, subscriptions->mask / 2);
    }
}

static struct topic **
find_place(const struct subscriptions *subscriptions, struct cs_view key, bool is_prefix)
{
    uint32_t hash = hash_of(key, is_prefix);
    struct topic **at = bucket_of(subscriptions, hash);
    while (*at != NULL) {
        const struct topic *topic = *at;
        if (topic->hash == hash && topic->is_prefix == is_prefix &&
            topic->key_bytes == key.bytes &&
            (key.bytes == 0 || memcmp(topic->key, key.data, key.bytes) == 0)) {
            break;
        }
        at = &(*at)->next;
    }
    return at;
}

static struct topic *make_topic(struct cs_view key, bool is_prefix)
{
    struct topic *topic = alloc_bytes(sizeof *topic + key.bytes);
    *topic = (struct topic){.hash = hash_of(key, is_prefix),
                            .is_prefix = is_prefix,
                            .key_bytes = (uint32_t)key.bytes};
    TAILQ_INIT(&topic->list);
    store_view(topic->key, key);
    return topic;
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
    struct topic **place = find_place(subscriptions, key, is_prefix);
    CHECK(subscription->topic == NULL);
    if (*place == NULL) {
        *place = make_topic(key, is_prefix);
        if (is_prefix) {
            count_prefix(subscriptions, (uint32_t)key.bytes);
        }
        subscriptions->topic_count++;
    }
    subscription->topic = *place;
    TAILQ_INSERT_HEAD(&subscription->topic->list, subscription, links);
    subscriptions->count++;
    if (subscriptions->topic_count > subscriptions->bucket_count) {
        add_bucket(subscriptions);
    }
}

void subscriptions_remove(struct subscriptions *subscriptions,
                          struct subscription *subscription)
{
    struct topic *topic = subscription->topic;
    if (topic == NULL) {
        return;
    }
    TAILQ_REMOVE(&topic->list, subscription, links);
    subscription->topic = NULL;
    subscriptions->count--;
    if (TAILQ_EMPTY(&topic->list)) {
        struct cs_view key = view_of(topic->key, topic->key_bytes);
        struct topic **place = find_place(subscriptions, key, topic->is_prefix);
        if (topic->is_prefix) {
            subscriptions->prefixes[key.bytes]--;
        }
        *place = topic->next;
        free(topic);
        subscriptions->topic_count--;
    }
    while (subscriptions->bucket_count > BUCKETS_MIN &&
           subscriptions->bucket_count >
               BUCKETS_PER_TOPIC_MAX * subscriptions->topic_count) {
        remove_bucket(subscriptions);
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
    struct topic *topic = *find_place(subscriptions, key, is_prefix);
    return topic == NULL ? NULL : &topic->list;
}

void *subscriptions_oldest(const struct subscriptions *subscriptions,
                           struct cs_view key,
                           bool is_prefix)
{
    const struct subscription_list *list =
        subscriptions_of(subscriptions, key, is_prefix);
    return list != NULL ? TAILQ_LAST(list, subscription_list)->owner : NULL;
}

struct subscription_list *subscriptions_find(const struct subscriptions *subscriptions,
                                             struct cs_view key,
                                             uint32_t *length)
{
    while (subscriptions->count > 0 && *length > 0) {
        bool is_prefix = *length != SUBSCRIPTION_KEY;
        uint32_t bytes = is_prefix ? *length - 1 : (uint32_t)key.bytes;
        *length = is_prefix ? *length - 1 : (uint32_t)key.bytes + 1;
        *length =
            *length < subscriptions->length_count ? *length : subscriptions->length_count;
        if (is_prefix && subscriptions->prefixes[bytes] == 0) {
            continue;
        }
        struct subscription_list *list =
            subscriptions_of(subscriptions, view_of(key.data, bytes), is_prefix);
        if (list != NULL) {
            return list;
        }
    }
    return NULL;
}
