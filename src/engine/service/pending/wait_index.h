/*
 * wait_index.h - finds a waiting request by its name or by its deadline, wherever it waits.
 *
 * Each place keeps its requests in its own order and within its own limits, and embeds an entry in
 * each. So endings.c needs one lookup for a cancel, and one for the next deadline.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_PENDING_WAIT_INDEX_H
#define CONSENS_ENGINE_SERVICE_PENDING_WAIT_INDEX_H

#include "engine/service/pending/number_tree.h"
#include "engine/service/pending/subscriptions.h"

enum wait_place { WAIT_POSTPONED, WAIT_LOGIN, WAIT_WAITER, WAIT_WATCHER, WAIT_TOP_QUERY };

struct request_name { // as given to service_on_request()
    uint64_t client;
    uint64_t ticket;
};

struct wait_entry {                 // starts zeroed
    struct subscription name;       // its owner is the place's record of the request
    struct number_node deadline_ms; // 0: none
    enum wait_place place;
};

struct wait_index {
    struct subscriptions names;
    struct number_tree deadlines;
};

/* `record` contains the entry, which has no deadline at first. */
void wait_index_add(struct wait_index *index,
                    struct wait_entry *entry,
                    enum wait_place place,
                    void *record,
                    struct request_name name);
/* Sets the deadline; 0 removes it. */
void wait_index_schedule(struct wait_index *index, struct wait_entry *entry, uint64_t ms);
void wait_index_remove(struct wait_index *index, struct wait_entry *entry);

/* NULL: the request has ended. */
struct wait_entry *wait_index_find(struct wait_index *index, struct request_name name);
/* The entry with the next deadline after that of `at`; for NULL, the earliest. NULL: none. */
struct wait_entry *wait_index_next(const struct wait_index *index, struct wait_entry *at);

#endif
