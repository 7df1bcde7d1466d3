/*
 * shares.h - decides who is refused first when a resource runs out (B5).
 *
 * The last part of each resource is a reserve. A holder's address, its user at that address, and
 * its connection must each leave free twice as much as they hold, up to a third of the reserve.
 * So a connection that is alone gets everything but the reserve. Another connection of its user
 * then finds a third of the reserve, another user two thirds, and another address all of it.
 *
 * The counters are found by a hash, so they need no lock and no memory for each holder. A holder
 * that collides with a large one loses a part of the reserve.
 *
 * Thread: any; the counters are those of the process. A struct share has one owner.
 */
#ifndef CONSENS_LIMITS_SHARES_H
#define CONSENS_LIMITS_SHARES_H

#include "base/bytes.h"

enum {
    SHARE_LEVELS = 3,        // address, user, connection
    SHARE_RESERVE_PART = 16, // of a limit
    SHARE_CANDIDATES = 256,  // that an owner compares, to end one of the largest holder
};

enum share_kind {
    SHARE_WATCHES,  // bytes of watches, waiting locks and their streams
    SHARE_RENEWALS, // bytes of gRPC's keep-alive streams
    SHARE_HEARTBEATS,
    SHARE_CONNECTIONS,
    SHARE_HTTP_STREAMS,
    SHARE_PINNED, // gRPC connections that cannot be replaced, because a stream stays open
    SHARE_HTTP_POLLS,
    SHARE_ENGINE_POLLS,
    SHARE_HTTP_LOGINS,
    SHARE_ENGINE_LOGINS,
    SHARE_POSTPONED,
    SHARE_KINDS,
};

struct share { // one thing that a holder has; all zero: nothing
    uint16_t kind;
    uint16_t counters[SHARE_LEVELS];
    uint32_t amount;
};

/* A number for a user's name or credential, where the user's id is not known. */
uint64_t share_user_of(struct cs_view text);
/* An empty share. With `connection` 0, all such connections of the user count as one. */
struct share share_of(enum share_kind kind,
                      struct cs_view address,
                      uint64_t user,
                      uint32_t connection);

/* Whether the holder may take more, while `room` is left, including the reserve. */
bool share_fits(const struct share *share, uint64_t room, uint64_t reserve);
/* The same for `used` of `limit`, with the usual reserve. */
bool share_fits_limit(const struct share *share, uint64_t used, uint64_t limit);
/* The same in the memory budget. A connection is assumed to take `unit_bytes`; otherwise pass 1. */
bool share_fits_memory(const struct share *share, uint64_t unit_bytes);
/* The same while `room` open files are left. */
bool share_fits_files(const struct share *share, uint64_t room);
/* The reserve of memory_room_for_watches(). */
uint64_t share_memory_reserve(void);

/* Set it to 0 before its owner is freed. */
void share_set(struct share *share, uint64_t amount);
/* The sum of the holdings of the address, the user and the connection. It orders holders. */
uint64_t share_weight(const struct share *share);
uint64_t share_held_by(enum share_kind kind, struct cs_view address);
uint64_t share_total(enum share_kind kind);

struct share_text {
    char text[160];
};

/* A sentence for a refusal: what the holder has, and where to see the others. */
struct share_text share_explain(const struct share *share);

#endif
