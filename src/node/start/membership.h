/*
 * membership.h - this node's own place in its cluster: finds it at a start, watches a join, and
 * says why a node cannot join.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_START_MEMBERSHIP_H
#define CONSENS_NODE_START_MEMBERSHIP_H

#include "node/run/engine.h"
#include "node/start/decision/peer_facts.h"

struct membership {
    struct member_index_sources sources;
    struct member_layout layout;
    uint64_t started_ms; // of the first turn
    enum paxos_obstacle logged_obstacle;
};

/* Waits for the members at the URL of --join. */
enum engine_exit membership_ask_to_join(struct member_index_sources *sources,
                                        struct error *out_error);
/* For a directory with a Config: finds the facts URL_*. */
void membership_ask_url(struct member_index_sources *sources,
                        struct peer_facts *peer_facts);
void membership_warn_of_other_list(const struct settings *settings,
                                   const struct member_layout *layout);

/* Call it after each turn. Anything but ENGINE_EXIT_OK: a new node gives up, and has said why. */
enum engine_exit membership_watch(struct engine *engine, uint64_t now_ms);

#endif
