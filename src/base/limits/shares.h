/*
 * shares.h - counts exactly how much of each resource an address, a user at that address, and a
 * connection of that user hold. resources.h decides by these counts, and `consens top` shows them.
 *
 * A counter exists only while something is held, so the resources' own limits bound their number.
 * One lock covers them: a share is taken for something that lasts, never for a plain request.
 *
 * Thread: any; the counters are the process's. A struct share has one owner, who may move it.
 */
#ifndef CONSENS_BASE_LIMITS_SHARES_H
#define CONSENS_BASE_LIMITS_SHARES_H

#include "base/bytes.h"
#include "base/limits/descriptors.h"

enum resource : uint16_t; // resources.h

enum {
    SHARE_LEVELS = 3,      // address, user, connection
    SHARE_CONNECTIONS = 0, // the kind whose shares can pass to another user
    SHARE_KINDS = 32,
};

/* A caller, as callers_identify() names it. A front gets the user by asking the engine. */
struct caller_key {
    struct cs_view address;
    uint64_t user; // caller_user_of(); 0: anonymous, or not verified
    // Its descriptor. With 0, all such connections of the user count as one.
    uint32_t connection;
    struct cs_view name; // of the user; only the engine sets it
};

struct share { // one thing that a caller holds; all zero: nothing
    struct share_counter *counter;
    uint32_t amount;
    enum resource kind;
    bool is_file;
    uint8_t use; // of that open file
};

struct holdings { // each of the first four includes the next
    uint64_t total;
    uint64_t address;
    uint64_t user;
    uint64_t connection;
    uint64_t elsewhere; // by a verified user at other addresses; 0 for connections
};

/*
 * A user is its name up to the first slash, so that all its logins, certificates, tokens and child
 * tokens count together.
 */
uint64_t caller_user_of(struct cs_view name);

/* For resources.c; others use limit_take() and limit_return(). */
struct share share_open(uint32_t kind, const struct caller_key *caller, uint32_t amount);
void share_close(struct share *share);
/* Until it is closed, the share is one open file of this use, and no longer of an earlier one. */
void share_set_file(struct share *share, enum descriptor_use use);
/* Counts the caller's connection for its user from now on. Takes the lock only if that is news. */
void share_assign_connection(const struct caller_key *caller);

struct holdings share_held_by(uint32_t kind, const struct caller_key *caller);
/* The holdings of the share's holder. */
struct holdings share_holdings(const struct share *share);
/* Their sum, which orders the holders when a victim is needed. */
uint64_t share_weight(const struct share *share);
/* The weight of the largest holder of this kind; 0: it has none. */
uint64_t share_largest_weight(uint32_t kind);

/* Holders within a sixteenth of the largest one count as its equals. */
static inline bool share_is_near(uint64_t weight, uint64_t largest_weight)
{
    return weight >= largest_weight - largest_weight / 16;
}

#endif
