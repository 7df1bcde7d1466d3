/*
 * Counts how much of each resource (a `kind`) every address, user and connection holds, so that a
 * shortage hits the largest holder first. A share is one thing that is held, such as a watch.
 */
#include "base/limits/shares.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/digest.h"
#include "base/extremes.h"
#include "base/limits.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum {
    DEPTH = 1 + SHARE_LEVELS,
    USER_LEVEL = 2,
    EVERYWHERE = DEPTH, // the index of one more id: the user's at all addresses; 0: none
    IDS,
    CHAINS = 1 << 16,
};

/* A node of a tree: a kind's total, its addresses, their users, and their connections. */
struct share_counter {
    uint64_t id;
    uint64_t held;
    struct share_counter *parent;
    struct share_counter *everywhere; // of a user: its sum over all addresses, or NULL
    struct share_counter *next;       // in its chain
    uint16_t kind;
    bool is_connection; // a leaf, to which shares point
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct share_counter *chains[CHAINS];
// The connection that had the largest weight when it was last compared.
static struct {
    uint64_t id;
    uint64_t weight;
} largest[SHARE_KINDS];
// By descriptor. It spares a request the lock while its connection keeps its user.
static _Atomic uint64_t assigned_users[LIMIT_OPEN_FILES];

/* The id comes from the name, so neither a new login nor a child gains a further share. */
uint64_t caller_user_of(struct cs_view name)
{
    if (name.bytes == 0) {
        return 0;
    }
    const uint8_t *slash = memchr(name.data + 1, '/', name.bytes - 1);
    return digest_64(name.data,
                     slash != nullptr ? (size_t)(slash - name.data) : name.bytes, 0);
}

/* The counter of a connection must be found again under another user, so its id omits that. */
static void find_ids(uint32_t kind, const struct caller_key *caller, uint64_t ids[IDS])
{
    ids[0] = digest_64(&kind, sizeof kind, 0);
    ids[1] = digest_64(caller->address.data, caller->address.bytes, ids[0]);
    ids[2] = digest_64(&caller->user, sizeof caller->user, ids[1]);
    ids[3] = digest_64(&caller->connection, sizeof caller->connection,
                       kind == SHARE_CONNECTIONS ? ids[1] : ids[2]);
    ids[EVERYWHERE] = caller->user != 0 && kind != SHARE_CONNECTIONS
                          ? digest_64(&caller->user, sizeof caller->user, ~ids[0])
                          : 0;
}

/* The link to that counter, or the end of its chain. */
static struct share_counter **find_link(uint64_t id)
{
    struct share_counter **link = &chains[id % CHAINS];
    while (*link != nullptr && (*link)->id != id) {
        link = &(*link)->next;
    }
    return link;
}

static uint64_t find_held(uint64_t id)
{
    const struct share_counter *counter = *find_link(id);
    return counter != nullptr ? counter->held : 0;
}

/* Frees a counter that reaches 0. A negated amount subtracts. */
static void add_to_one(struct share_counter *counter, uint64_t change)
{
    counter->held += change;
    if (counter->held == 0) {
        *find_link(counter->id) = counter->next;
        free(counter);
    }
}

/* The same for a counter and all that include it. */
static void add(struct share_counter *counter, uint64_t change)
{
    while (counter != nullptr && change != 0) {
        struct share_counter *parent = counter->parent;
        if (counter->everywhere != nullptr) {
            add_to_one(counter->everywhere, change);
        }
        add_to_one(counter, change);
        counter = parent;
    }
}

static struct share_counter *open_counter(uint64_t id)
{
    struct share_counter **link = find_link(id);
    if (*link == nullptr) {
        *link = alloc_zeroed(1, sizeof **link);
        (*link)->id = id;
    }
    return *link;
}

/* Creates the missing counters, and returns the last. One with another parent moves here. */
static struct share_counter *open_path(const uint64_t ids[IDS])
{
    struct share_counter *parent = nullptr;
    for (int i = 0; i < DEPTH; i++) {
        struct share_counter *counter = open_counter(ids[i]);
        if (i == USER_LEVEL && ids[EVERYWHERE] != 0) {
            counter->everywhere = open_counter(ids[EVERYWHERE]);
        }
        add(parent, counter->held);
        add(counter->parent, -counter->held);
        counter->parent = parent;
        parent = counter;
    }
    return parent;
}

static struct holdings holdings_from(const uint64_t held[IDS])
{
    return (struct holdings){held[0], held[1], held[USER_LEVEL], held[3],
                             minus(held[EVERYWHERE], held[USER_LEVEL])};
}

static struct holdings holdings_at(const struct share_counter *connection)
{
    uint64_t held[IDS] = {};
    int level = DEPTH;
    for (const struct share_counter *at = connection; at != nullptr; at = at->parent) {
        held[--level] = at->held;
        held[EVERYWHERE] += at->everywhere != nullptr ? at->everywhere->held : 0;
    }
    return holdings_from(held);
}

/* Connections compete with new ones, which have no user yet, so only their address counts. */
static uint64_t weigh(uint32_t kind, struct holdings held)
{
    return kind == SHARE_CONNECTIONS
               ? SHARE_LEVELS * held.address
               : held.address + held.user + held.connection + held.elsewhere;
}

static void compare_with_largest(const struct share_counter *connection)
{
    const uint64_t weight = weigh(connection->kind, holdings_at(connection));
    if (weight > largest[connection->kind].weight) {
        largest[connection->kind].id = connection->id;
        largest[connection->kind].weight = weight;
    }
}

/* Charges the amount to the connection, its user, its address and the total, until it closes. */
struct share share_open(uint32_t kind, const struct caller_key *caller, uint32_t amount)
{
    uint64_t ids[IDS];
    find_ids(kind, caller, ids);
    CHECK(amount > 0 && kind < SHARE_KINDS && pthread_mutex_lock(&lock) == 0);
    const struct share share = {open_path(ids), amount, .kind = (uint16_t)kind};
    share.counter->kind = share.kind;
    share.counter->is_connection = true;
    add(share.counter, amount);
    compare_with_largest(share.counter);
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
    *share = (struct share){};
}

/*
 * A connection is accepted before its user is known. This moves it to the user of its latest
 * request, so that `consens top` shows it there.
 */
void share_assign_connection(const struct caller_key *caller)
{
    _Atomic uint64_t *assigned = &assigned_users[caller->connection % LIMIT_OPEN_FILES];
    if (*assigned != caller->user) {
        uint64_t ids[IDS];
        find_ids(SHARE_CONNECTIONS, caller, ids);
        CHECK(pthread_mutex_lock(&lock) == 0);
        if (*find_link(ids[DEPTH - 1]) !=
            nullptr) { // it may have closed since its request
            (void)open_path(ids);
            *assigned = caller->user;
        }
        CHECK(pthread_mutex_unlock(&lock) == 0);
    }
}

/* Reads a caller's counts, by which resources.c admits it and `consens top` ranks it. */
struct holdings share_held_by(uint32_t kind, const struct caller_key *caller)
{
    uint64_t ids[IDS];
    uint64_t held[IDS];
    find_ids(kind, caller, ids);
    CHECK(pthread_mutex_lock(&lock) == 0);
    for (int i = 0; i < IDS; i++) {
        held[i] = find_held(ids[i]);
    }
    CHECK(pthread_mutex_unlock(&lock) == 0);
    return holdings_from(held);
}

/* The same counts for the holder of an existing share, to decide whether it must give that up. */
struct holdings share_holdings(const struct share *share)
{
    CHECK(pthread_mutex_lock(&lock) == 0);
    const struct holdings held = holdings_at(share->counter);
    CHECK(pthread_mutex_unlock(&lock) == 0);
    return held;
}

uint64_t share_weight(const struct share *share)
{
    return weigh(share->kind, share_holdings(share));
}

static void find_largest(uint32_t kind)
{
    largest[kind].weight = 0;
    for (size_t i = 0; i < CHAINS; i++) {
        for (const struct share_counter *at = chains[i]; at != nullptr; at = at->next) {
            if (at->is_connection && at->kind == kind) {
                compare_with_largest(at);
            }
        }
    }
}

/* A new share is compared as it opens, so a search is due only once the largest has shrunk. */
uint64_t share_largest_weight(uint32_t kind)
{
    CHECK(pthread_mutex_lock(&lock) == 0);
    uint64_t weight = weigh(kind, holdings_at(*find_link(largest[kind].id)));
    if (!share_is_near(weight, largest[kind].weight)) {
        find_largest(kind);
        weight = largest[kind].weight;
    }
    CHECK(pthread_mutex_unlock(&lock) == 0);
    return weight;
}
