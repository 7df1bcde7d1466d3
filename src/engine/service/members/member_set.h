/*
 * member_set.h - the present members, as this node knows them. Sets of members are bit masks of
 * member indexes, which have gaps once a member has been removed.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_MEMBERS_MEMBER_SET_H
#define CONSENS_ENGINE_SERVICE_MEMBERS_MEMBER_SET_H

#include "engine/paxos/member.h"
#include "engine/replica/inspect.h"

enum member_kind { MEMBER_KIND_VOTER, MEMBER_KIND_LEARNER, MEMBER_KIND_REPLICA };

/* The lowest of the members from `member` on, or NO_MEMBER. */
static inline uint32_t member_set_next(uint32_t members, uint32_t member)
{
    while (member < NO_MEMBER && !mask_has(members, member)) {
        member++;
    }
    return member;
}

/* Declares `member`. Evaluates `members` in each round. */
#define MEMBER_SET_FOREACH(member, members)                                              \
    for (uint32_t member = member_set_next(members, 0); (member) < NO_MEMBER;            \
         (member) = member_set_next(members, (member) + 1))

/* The members whose names are known. A joining node may lack some until a member responds. */
uint32_t member_set_of_members(const struct replica *replica);
/* The same without this node. */
uint32_t member_set_of_peers(const struct replica *replica);
/* The members that are unreachable from this node. */
uint32_t member_set_of_unheard(const struct replica *replica);
/* NO_MEMBER: no member has this name. */
uint32_t member_set_find(const struct replica *replica, struct cs_view name);

/* A node on an empty or stale directory is a learner, even at the index of a voter (M1). */
enum member_kind member_kind_of(const struct replica *replica, uint32_t member);
/* "voter", "learner" or "replica". */
const char *member_kind_word(const struct replica *replica, uint32_t member);

#endif
