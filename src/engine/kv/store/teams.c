#include "engine/kv/store/teams.h"

#include "engine/kv/state.h"

bool kv_has_teams(const struct kv *kv)
{
    return kv->users.count > 0 || kv->accounts.is_enabled;
}

uint64_t kv_team_of_user(const struct kv *kv, uint64_t id)
{
    return users_team_of(&kv->users, id);
}
