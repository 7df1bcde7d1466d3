/*
 * teams.h - a team is a user with its child tokens. It has one share of each table (B7).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_STORE_TEAMS_H
#define CONSENS_ENGINE_KV_STORE_TEAMS_H

#include "engine/kv/auth/users.h"

enum { TEAMS_RESERVE_PART = 16 }; // of the state's limit: kept for all teams (S15)

/* The id of a child's parent. Any other id is that of its own team. */
static inline uint64_t users_team_of(const struct users *users, uint64_t id)
{
    const struct user *user = users_find_id(users, id);
    return user != nullptr && user->parent != nullptr ? user->parent->id : id;
}

/* False: all callers are one team, which may then use whole tables. */
bool kv_has_teams(const struct kv *kv);
uint64_t kv_team_of_user(const struct kv *kv, uint64_t id);

#endif
