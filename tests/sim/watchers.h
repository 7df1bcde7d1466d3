/*
 * watchers.h - clients of the simulator that watch keys: each keeps a copy, which must be the state
 * of its node at every sync (K7). They move from node to node, with what they know. No node
 * may leave them waiting in silence, or take their copy from them without need (K9).
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_WATCHERS_H
#define CONSENS_TESTS_SIM_WATCHERS_H

#include "base/limits.h"
#include "sim/options.h"

#include <stddef.h>

enum { WATCHERS_MAX = 4 };

struct watched { // an item of the copy
    char key[LIMIT_KEY_BYTES];
    size_t key_bytes;
    uint64_t modified;
    uint64_t created;
    uint64_t version;
    uint64_t ttl_ms;
    uint64_t value; // a digest
    uint64_t owner; // likewise
    bool is_stale;  // not named since the reset
};

struct sim_watcher {
    bool is_watching;
    uint32_t node;
    uint64_t life;   // of the node
    uint64_t number; // of its watch; answers to earlier ones are late
    bool is_exact;
    bool is_every;
    bool is_latest;
    bool keys_only;
    char prefix[KEY_NAME_BYTES];
    uint64_t known;    // revision up to which it knows all
    uint64_t ahead;    // it may have changes up to here already
    bool is_level;     // no change was left out since the last sync
    bool is_void;      // its copy is of another cluster: the store never reaches `known`
    uint64_t asked_ms; // by its node's clock; 0: the node does not have the request
    bool is_answered;  // the node has tried to send a line
    uint32_t slow_permille;
    struct watched *items;
    uint32_t count;
    uint32_t capacity;
};

struct watched_node { // in its present life
    uint64_t life;
    uint64_t first_revision; // it has applied all later changes itself
    uint64_t cut_off_ms;     // by its clock: since then it lacks a quorum; 0: it has one
};

void watchers_reset(struct world *world);
void watchers_fini(struct world *world);
/* It looks for a node, or leaves the one it has. */
void watchers_act(struct world *world, uint32_t watcher);
/* Its node gets the request, or that for its end. */
void watchers_deliver(struct world *world, struct node *node, uint32_t watcher);
void watchers_cancel(struct world *world, struct node *node, uint32_t watcher);
void watchers_lose_node(struct world *world, const struct node *node);
/* After each turn of a node. */
void watchers_judge_turn(struct world *world, struct node *node);

/* Is this the client of a watch? */
bool watchers_is_one(uint64_t client);
/* A line. False: it has too many unread ones. */
bool watchers_take_line(struct world *world,
                        struct node *node,
                        uint64_t client,
                        const struct response *reply);
/* The last answer of a watch. */
void watchers_take_end(struct world *world,
                       struct node *node,
                       uint64_t client,
                       const struct response *reply);

#endif
