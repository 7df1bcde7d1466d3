/*
 * Counts how much of each resource (a `kind`) every address, user and connection holds, so that a
 * shortage hits the largest holder first. A share is one thing that is held, such as a watch.
 */
#include "base/limits/shares.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/digest.h"
#include "base/limits.h"

#include <pthread.h>
#include <stdlib.h>

enum { DEPTH = 1 + SHARE_LEVELS, CHAINS = 1 << 16 };

/* A node of a tree: a kind's total, its addresses, their users, and their connections. */
struct share_counter {
    uint64_t id;
    uint64_t held;
    struct share_counter *parent;
    struct share_counter *next; // in its chain
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct share_counter *chains[CHAINS];
// By descriptor. It spares a request the lock while its connection keeps its user.
static _Atomic uint64_t assigned_users[LIMIT_OPEN_FILES];

/* The id comes from the name, so a user gains no further share by logging in again. */
uint64_t caller_user_of(struct cs_view name)
{
    return name.bytes > 0 ? digest_64(name.data, name.bytes, 0) : 0;
}

/* The counter of a connection must be found again under another user, so its id omits that. */
static void find_ids(uint32_t kind, const struct caller_key *caller, uint64_t ids[DEPTH])
{
    ids[0] = digest_64(&kind, sizeof kind, 0);
    ids[1] = digest_64(caller->address.data, caller->address.bytes, ids[0]);
    ids[2] = digest_64(&caller->user, sizeof caller->user, ids[1]);
    ids[3] = digest_64(&caller->connection, sizeof caller->connection,
                       kind == SHARE_CONNECTIONS ? ids[1] : ids[2]);
}

/* The link to that counter, or the end of its chain. */
static struct share_counter **find_link(uint64_t id)
{
    struct share_counter **link = &chains[id % CHAINS];
    while (*link != NULL && (*link)->id != id) {
        link = &(*link)->next;
    }
    return link;
}

/* Changes a counter and its ancestors, and frees those that reach 0. A negated amount subtracts. */
static void add(struct share_counter *counter, uint64_t change)
{
    while (counter != NULL && change != 0) {
        struct share_counter *parent = counter->parent;
        counter->held += change;
        if (counter->held == 0) {
            *find_link(counter->id) = counter->next;
            free(counter);
        }
        counter = parent;
    }
}

/* Creates the missing counters, and returns the last. One with another parent moves here. */
static struct share_counter *open_path(const uint64_t ids[DEPTH])
{
    struct share_counter *parent = NULL;
    for (int i = 0; i < DEPTH; i++) {
        struct share_counter **link = find_link(ids[i]);
        struct share_counter *counter =
            *link != NULL ? *link : alloc_zeroed(1, sizeof **link);
        *link = counter;
        counter->id = ids[i];
        add(parent, counter->held);
        add(counter->parent, -counter->held);
        counter->parent = parent;
        parent = counter;
    }
    return parent;
}

/* Charges the amount to the connection, its user, its address and the total, until it closes. */
struct share share_open(uint32_t kind, const struct caller_key *caller, uint32_t amount)
{
    uint64_t ids[DEPTH];
    find_ids(kind, caller, ids);
    CHECK(amount > 0 && pthread_mutex_lock(&lock) == 0);
    const struct share share = {open_path(ids), amount, .kind = (uint16_t)kind};
    add(share.counter, amount);
    if (kind == SHARE_CONNECTIONS) {
        assigned_users[caller->connection % LIMIT_OPEN_FILES] = caller->user;
    }
    CHECK(pthread_mutex_unlock(&lock) == 0);
    return share;
}

void share_set_file(struct share *share, enum descriptor_use use)
{
    descriptors_count(use, 1);
    descriptors_count(share->use, share->is_file ? -1 : 0);
    share->is_file = true;
    share->use = (uint8_t)use;
}

void share_close(struct share *share)
{
    descriptors_count(share->use, share->is_file ? -1 : 0);
    CHECK(pthread_mutex_lock(&lock) == 0);
    add(share->counter, -(uint64_t)share->amount);
    CHECK(pthread_mutex_unlock(&lock) == 0);
    *share = (struct share){0};
}

/*
 * A connection is accepted before its user is known. This moves it to the user of its latest
 * request, so that `consens top` shows it there.
 */
void share_assign_connection(const struct caller_key *caller)
{
    _Atomic uint64_t *assigned = &assigned_users[caller->connection % LIMIT_OPEN_FILES];
    if (*assigned != caller->user) {
        uint64_t ids[DEPTH];
        find_ids(SHARE_CONNECTIONS, caller, ids);
        CHECK(pthread_mutex_lock(&lock) == 0);
        if (*find_link(ids[DEPTH - 1]) != NULL) { // it may have closed since its request
            (void)open_path(ids);
            *assigned = caller->user;
        }
        CHECK(pthread_mutex_unlock(&lock) == 0);
    }
}

/* Reads a caller's counts, by which resources.c admits it and `consens top` ranks it. */
struct holdings share_held_by(uint32_t kind, const struct caller_key *caller)
{
    uint64_t ids[DEPTH];
    uint64_t held[DEPTH];
    find_ids(kind, caller, ids);
    CHECK(pthread_mutex_lock(&lock) == 0);
    for (int i = 0; i < DEPTH; i++) {
        const struct share_counter *counter = *find_link(ids[i]);
        held[i] = counter != NULL ? counter->held : 0;
    }
    CHECK(pthread_mutex_unlock(&lock) == 0);
    return (struct holdings){held[0], held[1], held[2], held[3]};
}

/* The same counts for the holder of an existing share, to decide whether it must give that up. */
struct holdings share_holdings(const struct share *share)
{
    uint64_t held[DEPTH] = {0};
    int level = DEPTH;
    CHECK(pthread_mutex_lock(&lock) == 0);
    for (const struct share_counter *at = share->counter; at != NULL; at = at->parent) {
        held[--level] = at->held;
    }
    CHECK(pthread_mutex_unlock(&lock) == 0);
    return (struct holdings){held[0], held[1], held[2], held[3]};
}

/*
 * Ranks the holders when one must be evicted. Connections compete with new ones, which have no user
 * yet, so only their address counts.
 */
uint64_t share_weight(const struct share *share)
{
    const struct holdings held = share_holdings(share);
    return share->kind == SHARE_CONNECTIONS ? SHARE_LEVELS * held.address
                                            : held.address + held.user + held.connection;
}
