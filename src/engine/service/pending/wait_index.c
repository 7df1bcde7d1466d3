/*
 * Requests wait in several modules (places). This index covers them all, so that a cancel finds its
 * request by name, and the engine finds the next deadline, with one lookup each.
 */
#include "engine/service/pending/wait_index.h"

void wait_index_add(struct wait_index *index,
                    struct wait_entry *entry,
                    enum wait_place place,
                    void *record,
                    struct request_name name)
{
    entry->place = place;
    entry->name.owner = record;
    subscriptions_add(&index->names, &entry->name, view_of(&name, sizeof name), false);
}

void wait_index_schedule(struct wait_index *index, struct wait_entry *entry, uint64_t ms)
{
    number_tree_remove(&index->deadlines, &entry->deadline_ms);
    if (ms != 0) {
        number_tree_add(&index->deadlines, &entry->deadline_ms, ms);
    }
}

void wait_index_remove(struct wait_index *index, struct wait_entry *entry)
{
    wait_index_schedule(index, entry, 0);
    subscriptions_remove(&index->names, &entry->name);
}

/* The cast is valid because an entry begins with its subscription. */
struct wait_entry *wait_index_find(struct wait_index *index, struct request_name name)
{
    const struct subscription_list *list =
        subscriptions_of(&index->names, view_of(&name, sizeof name), false);
    return list != nullptr ? (struct wait_entry *)TAILQ_LAST(list, subscription_list)
                           : nullptr;
}

struct wait_entry *wait_index_next(const struct wait_index *index, struct wait_entry *at)
{
    uint8_t *node = (uint8_t *)number_tree_next(
        index->deadlines, at != nullptr ? &at->deadline_ms : nullptr);
    return node != nullptr ? (void *)(node - offsetof(struct wait_entry, deadline_ms))
                           : nullptr;
}
