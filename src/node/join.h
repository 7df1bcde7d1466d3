/*
 * join.h - the first step of --join=URL: asks a member for the names and addresses of all. The rest
 * is the peer protocol (Z6).
 *
 * Thread: the engine thread, before it serves. join_ask() blocks.
 */
#ifndef CONSENS_NODE_JOIN_H
#define CONSENS_NODE_JOIN_H

#include "config/settings.h"
#include "node/fetch.h"
#include "wire/card.h"

enum { JOIN_PATIENCE_MS = 10 * 1000 }; // a new node tries this long to pass each obstacle

struct join_listing {           // from /-/members
    struct paxos_id cluster_id; // none: it has not formed
    uint64_t level;             // 0: its release cannot change members
    bool is_restored;
    struct address_book book; // only `cards`
};

/* The error is a clause about the server. */
enum fetch_outcome join_read_listing(const struct fetch_response *response,
                                     struct join_listing *out,
                                     struct error *out_error);

/* Asks settings->join_url once. */
enum fetch_outcome join_ask(const struct settings *settings,
                            struct join_listing *out,
                            struct error *out_error);

/*
 * Puts the card of a new node at the seat of its name, or else at the lowest vacant one. Fails if
 * the listing shows that it cannot join.
 */
enum fetch_outcome join_take_seat(const struct card *own,
                                  struct join_listing *listing,
                                  struct error *out_error);

#endif
