/*
 * member_set.h - the present members, as this node knows them. Sets of members are bit masks by
 * seat, which have gaps once a member has been removed.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_MEMBERS_MEMBER_SET_H
#define CONSENS_SERVICE_MEMBERS_MEMBER_SET_H

#include "paxos/member.h"
#include "replica/inspect.h"

enum member_kind { MEMBER_KIND_VOTER, MEMBER_KIND_LEARNER, MEMBER_KIND_REPLICA };

/* The lowest of the seats from `seat` on, or NO_SEAT. */
static inline uint32_t member_set_next(uint32_t seats, uint32_t seat)
{
    while (seat < NO_SEAT && !mask_has(seats, seat)) {
        seat++;
    }
    return seat;
}

/* Declares `seat`. Evaluates `seats` in each round. */
#define MEMBER_SET_FOREACH(seat, seats)                                                  \
    for (uint32_t seat = member_set_next(seats, 0); (seat) < NO_SEAT;                    \
         (seat) = member_set_next(seats, (seat) + 1))

/* The members whose names are known. A joining node may lack some until a member responds. */
uint32_t member_set_of_members(const struct replica *replica);
/* The same without this node. */
uint32_t member_set_of_peers(const struct replica *replica);
/* The members that are unreachable from this node. */
uint32_t member_set_of_unheard(const struct replica *replica);
/* NO_SEAT: no member has this name. */
uint32_t member_set_find(const struct replica *replica, struct cs_view name);

/* A node on an empty or stale directory is a learner, even in the seat of a voter (M1). */
enum member_kind member_kind_of(const struct replica *replica, uint32_t seat);
/* "voter", "learner" or "replica". */
const char *member_kind_word(const struct replica *replica, uint32_t seat);

#endif
