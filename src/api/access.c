#include "api/access.h"

bool user_is_granted(const struct user *user, struct cs_view key, bool is_write)
{
    for (uint32_t i = 0; i < user->grant_count; i++) {
        const struct grant *grant = &user->grants[i];
        if ((grant->may_write || !is_write) && view_begins_with(key, grant->prefix)) {
            return true;
        }
    }
    return false;
}
