/*
 * etcd.h - the world of etcd's API: clients that use ranges, the past, transactions with reads,
 * leases and watches of every change. Each response must be that of the model (ledger.h).
 *
 *   etcd_calls.c    what is sent
 *   etcd_answers.c  what must hold of reads and writes
 *   etcd_watches.c  what must hold of watches and of `progress`
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_ETCD_H
#define CONSENS_TESTS_SIM_ETCD_H

#include "sim/ledger.h"
#include "sim/random.h"

enum {
    ETCD_CALLS_MAX = 800,
    ETCD_FIRST_CLIENT = 1 << 29, // no operation has such a number
    ETCD_WATCHES = 6,
    ETCD_LIFE_MAX_MS = 3000, // of keys and leases
};

/* The situations that a run must reach: X(NAME, name, meaning). */
#define ETCD_SIGHTS(X)                                                                   \
    X(PAST, "past", "a read showed an earlier revision")                                 \
    X(PAGE, "page", "a later page showed it after a write")                              \
    X(FALLBACK, "fallback", "a preferred revision was lost")                             \
    X(LOST, "lost", "the history lacked a revision")                                     \
    X(COMPACTED, "compacted", "a revision was below the mark")                           \
    X(FUTURE, "future", "a node lacked a revision")                                      \
    X(WOKEN, "woken", "an empty list got a key")                                         \
    X(TXN, "txn", "a transaction was applied")                                           \
    X(REFUSED, "txn-refused", "by one of its steps")                                     \
    X(READ_TXN, "read-txn", "one only read")                                             \
    X(RENEWED, "renewed", "a lease")                                                     \
    X(EVENT, "event", "a watch got a revision's changes")                                \
    X(RECOVERED, "recovered", "from behind the history's floor")                         \
    X(BARE, "bare", "an event at the mark lacked a previous item")                       \
    X(WATCH_LOST, "watch-lost", "a watch ended with changes_lost")                       \
    X(PROGRESS, "progress", "of a connection with a watch")

enum etcd_sight {
#define X(NAME, ...) ETCD_SAW_##NAME,
    ETCD_SIGHTS(X)
#undef X
        ETCD_SIGHT_COUNT
};

struct node;

struct sim_etcd_call {
    struct request request;
    bool is_logged;
    bool is_later_page;
    uint32_t node;
    uint64_t life; // of the node

    // When it was sent
    cs_slot chosen;
    uint64_t acked_revision;
    size_t acked_state;

    bool is_delivered;
    uint64_t delivered_ms; // by the node's clock
    bool is_answered;
    bool is_refused; // as certainly not applied

    // Of a watch
    bool has_start;
    uint64_t known; // it has all changes up to this revision
};

struct etcd_term {
    uint64_t life;
    uint64_t term;
    uint64_t revision; // of its state, in any life
};

struct sim_etcd {
    struct random random;
    struct ledger ledger;
    struct sim_etcd_call calls[ETCD_CALLS_MAX];
    uint32_t call_count;
    uint32_t watches[ETCD_WATCHES]; // the newest calls of their kind, plus 1
    struct request next_page;       // operation 0: none
    size_t acked_state;             // the newest that an acknowledged write has left
    struct cs_buffer got;           // descriptions of a response ...
    struct cs_buffer wanted;        // ... and of the model's
};

/* ---- etcd_calls.c ---- */
void etcd_reset(struct world *world, uint64_t seed);
void etcd_fini(struct sim_etcd *etcd);
/* Sends a call to some node, and plans the next. */
void etcd_act(struct world *world);
bool etcd_is_client(uint64_t client);
void etcd_deliver(struct world *world, struct node *node, uint64_t client);

/* ---- etcd_answers.c ---- */
void etcd_take_response(struct world *world,
                        struct node *node,
                        uint64_t client,
                        const struct response *response);
/* At the end of a seed: the log has no write that was refused, and none twice. */
void etcd_judge(struct world *world);
/* Reports `what`, with the two descriptions. */
void etcd_fail(struct world *world,
               const struct sim_etcd_call *call,
               const char *rule,
               const char *what);
/* False if the node must be able to serve what follows this revision. */
bool etcd_may_lack(const struct world *world,
                   const struct node *node,
                   uint64_t revision,
                   bool needs_old_values);
/* True if the log has erased a value that a key of this range had at the revision, or later. */
bool etcd_has_erased(struct world *world,
                     const struct operation *range,
                     uint64_t revision);

/* ---- etcd_watches.c ---- */
/* False: the client reads too slowly. */
bool etcd_take_event(struct world *world,
                     struct node *node,
                     uint64_t client,
                     const struct response *response);
void etcd_judge_watch_end(struct world *world,
                          const struct node *node,
                          const struct sim_etcd_call *watch,
                          const struct response *response);
void etcd_judge_progress(struct world *world,
                         const struct sim_etcd_call *progress,
                         const struct response *response);

#endif
