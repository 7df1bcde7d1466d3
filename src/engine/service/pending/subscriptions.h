/*
 * subscriptions.h - a hash table that finds the subscribers of a changed key: long polls and
 * watchers. A subscription covers one key or a key prefix. The service also uses it as a multimap
 * for other byte strings, such as tickets and digests.
 *
 * A search takes one lookup for the key and one for each prefix length in use, so thousands of
 * subscriptions to other keys add no cost to a write.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_PENDING_SUBSCRIPTIONS_H
#define CONSENS_ENGINE_SERVICE_PENDING_SUBSCRIPTIONS_H

#include "base/bytes.h"
#include "base/limits.h"

#include <bsd/sys/queue.h>

struct topic; // a key or prefix with all its subscriptions

struct subscription {
    struct topic *topic; // NULL: not in a table
    TAILQ_ENTRY(subscription) links;
    void *owner;
};

TAILQ_HEAD(subscription_list, subscription);

struct subscriptions {
    uint32_t *prefixes;    // number of prefix topics, by length
    uint32_t length_count; // above the longest prefix so far
    struct topic_tree *buckets;
    uint64_t count;
};

void subscriptions_init(struct subscriptions *subscriptions);
/* All subscriptions must have been removed. */
void subscriptions_fini(struct subscriptions *subscriptions);

/* Copies the key. The new subscription is the first of its list. */
void subscriptions_add(struct subscriptions *subscriptions,
                       struct subscription *subscription,
                       struct cs_view key,
                       bool is_prefix);
/* Does nothing if the subscription is not in the table. */
void subscriptions_remove(struct subscriptions *subscriptions,
                          struct subscription *subscription);

/* The list that contains this subscription. The caller may reorder it. */
struct subscription_list *subscription_list_of(const struct subscription *subscription);
/* A per-list number for the caller's use, initially 0. */
uint64_t *subscription_list_number(struct subscription_list *list);

/* The subscriptions to this key or prefix, or NULL. */
struct subscription_list *subscriptions_of(const struct subscriptions *subscriptions,
                                           struct cs_view key,
                                           bool is_prefix);
/* The owner of the oldest of them, or NULL. */
void *subscriptions_oldest(const struct subscriptions *subscriptions,
                           struct cs_view key,
                           bool is_prefix);

/*
 * Iterates over the subscriptions to this key, then to each of its prefixes, longest first.
 * `*length` is the cursor; initialize it to SUBSCRIPTION_KEY. Returns NULL at the end.
 */
enum { SUBSCRIPTION_KEY = LIMIT_KEY_BYTES + 2 }; // above any length + 1
struct subscription_list *subscriptions_find(const struct subscriptions *subscriptions,
                                             struct cs_view key,
                                             uint32_t *length);

#endif
