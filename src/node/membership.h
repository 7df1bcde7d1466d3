/*
 * membership.h - this node's own place in its cluster: finds it at a start, watches a join, and
 * says why a node cannot join.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_MEMBERSHIP_H
#define CONSENS_NODE_MEMBERSHIP_H

#include "node/engine.h"
#include "node/seating.h"

struct membership {
    struct seating_sources sources;
    struct seating seating;
    uint64_t started_ms;      // of the first turn
    uint32_t logged_obstacle; // enum paxos_obstacle
};

/* Fills in the seating once the log is open. With --join=URL this may block for a while. */
enum engine_exit membership_find_seat(struct engine *engine, struct error *out_error);

/* Call it after each turn. Anything but ENGINE_EXIT_OK: a new node gives up, and has said why. */
enum engine_exit membership_watch(struct engine *engine, uint64_t now_ms);

/* Appends the names on the cards of these seats: "n1, n2 and n3". */
void membership_add_names(const struct address_book *book,
                          uint32_t seats,
                          struct error *out);

#endif
