/*
 * promises.h - the world of the store's promises (I27-I34). Its clients mix locks, undo, erase,
 * quotas, leases, idempotency keys and tokens on a few keys, under the faults of the first world
 * and beside wrong wall clocks.
 *
 * A witness applies the chosen log, as the disks hold it, to a state of its own. The judges see
 * that state before and after each command, and know from the clients what the command was for.
 * They predict no results: they look for changes and responses that a promise rules out.
 *
 *   promises.c         the sort of world, its clocks, and the way of a call
 *   promise_calls.c    what is sent
 *   promise_witness.c  the chosen log, one step at a time
 *   promise_keys.c     judges locks and undo
 *   promise_values.c   judges erased values and replays
 *   promise_limits.c   judges quotas and the store's limit
 *   promise_tokens.c   declares tokens, and judges their lifetimes
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_PROMISES_H
#define CONSENS_TESTS_SIM_PROMISES_H

#include "protocol/api/response.h"

struct node;
struct promises;
struct world;

/* The situations that a run must reach: X(NAME, name, meaning). */
#define PROMISE_SIGHTS(X)                                                                \
    X(GRANTED, "granted", "a lock")                                                      \
    X(RELEASED, "released", "by its fencing token")                                      \
    X(EXPIRED, "expired", "a lock")                                                      \
    X(BROKEN, "broken", "by an administrator")                                           \
    X(DEFENDED, "defended", "a lock outlived a stranger's write to its keys")            \
    X(UNDONE, "undone", "an undo changed keys")                                          \
    X(SPARED, "spared", "a preview skipped a live key with a TTL or a lease")            \
    X(REOWNED, "reowned", "an undo gave a key back to its owner")                        \
    X(UNTOUCHED, "untouched", "a preview restored a key that a touch made expire")       \
    X(BLIND, "blind", "a preview named an existing owner that its caller may not read")  \
    X(ERASED, "erased", "a value")                                                       \
    X(BACKUP, "backup", "one followed an erasure")                                       \
    X(DISK, "disk", "one was searched for erased values")                                \
    X(REPLAY, "replay", "with its values")                                               \
    X(LOST_REPLAY, "lost-replay", "one without them was an error")                       \
    X(QUOTA, "quota", "a write was refused for it")                                      \
    X(FULL, "full", "a write was refused for the store's limit")                         \
    X(MODEST, "modest", "a small team wrote while the store was in its reserve")         \
    X(CROWDED, "crowded", "a token took the place of expired children")                  \
    X(REDECLARED, "redeclared", "an expired token")                                      \
    X(LAPSED, "lapsed", "an expired token was refused")                                  \
    X(WRONG_CLOCK, "wrong-clock", "such a node was asked to change a token")

enum promise_sight : uint8_t {
#define X(NAME, ...) PROMISE_SAW_##NAME,
    PROMISE_SIGHTS(X)
#undef X
        PROMISE_SIGHT_COUNT
};

typedef uint64_t wall_clock(void);

/* Runs the first world once more, with these clients. False: see world->violation. */
bool promises_run(struct world *world, uint64_t seed, bool is_tracing);

/* Adapts the swarm, before the nodes are reset. In other worlds it does nothing. */
void promises_reset(struct world *world, uint64_t seed);
void promises_destroy(struct promises **promises);

uint64_t promises_state_limit(const struct world *world); // 0: none

/* ---- The rest needs world->promises. ---- */
wall_clock *promises_wall_clock(const struct node *node);
/* A node hands a record to its log. */
void promises_note_record(struct world *world, struct cs_view bytes);
/* Sends the call of this number, counted from 1. 0: draws new calls, and plans the next turn. */
void promises_act(struct world *world, uint64_t call);
bool promises_is_client(uint64_t client);
void promises_deliver(struct world *world, struct node *node, uint64_t client);
/* Takes a response, or an event of a watch. */
void promises_take(struct world *world,
                   struct node *node,
                   uint64_t client,
                   const struct response *response);
void promises_judge_turn(struct world *world, const struct node *node);
/* False: the disks need more time. */
bool promises_judge_end(struct world *world);

#endif
