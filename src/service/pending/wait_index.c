/*
 * Requests wait in several modules (places). This index covers them all, so that a cancel finds its
 * request by name, and the engine finds the next deadline, with one lookup each.
 */
#include "service/pending/wait_index.h"

/* Never 0, so the tree accepts equal deadlines, and keeps them in the order of arrival. */
static int compare(const struct wait_entry *added, const struct wait_entry *other)
{
    return added->deadline_ms < other->deadline_ms ? -1 : 1;
}

TREE_DEFINE(wait_deadlines, wait_entry, by_deadline, compare);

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
    if (entry->deadline_ms != 0) {
        (void)RB_REMOVE(wait_deadlines, &index->deadlines, entry);
    }
    entry->deadline_ms = ms;
    if (ms != 0) {
        (void)RB_INSERT(wait_deadlines, &index->deadlines, entry);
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
    return list != NULL ? (struct wait_entry *)TAILQ_LAST(list, subscription_list) : NULL;
}

struct wait_entry *wait_index_next(const struct wait_index *index, struct wait_entry *at)
{
    struct wait_deadlines tree = index->deadlines; // RB_MIN takes no pointer to const
    return at == NULL ? RB_MIN(wait_deadlines, &tree)
                      : RB_NEXT(wait_deadlines, &tree, at);
}
