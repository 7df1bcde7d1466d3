#include "protocol/api/access.h"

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

struct cs_view user_parent_name(struct cs_view name)
{
    const uint8_t *slash = name.bytes > 0 ? memchr(name.data, '/', name.bytes) : NULL;
    return view_of(name.data, slash != NULL ? (size_t)(slash - name.data) : 0);
}

bool user_has_same_token(const struct user *left, const struct user *right)
{
    return memcmp(left->digests.hash, right->digests.hash, CREDENTIAL_BYTES) == 0 &&
           (left->is_https_only || right->is_https_only ||
            memcmp(left->digests.key, right->digests.key, CREDENTIAL_BYTES) == 0);
}

static bool has_grant(const struct user *user, const struct grant *wanted)
{
    for (uint32_t i = 0; i < user->grant_count; i++) {
        if (user->grants[i].may_write == wanted->may_write &&
            view_compare(user->grants[i].prefix, wanted->prefix) == 0) {
            return true;
        }
    }
    return false;
}

static bool has_grants_of(const struct user *user, const struct user *other)
{
    for (uint32_t i = 0; i < other->grant_count; i++) {
        if (!has_grant(user, &other->grants[i])) {
            return false;
        }
    }
    return true;
}

bool user_has_same_rights(const struct user *left, const struct user *right)
{
    return left->is_admin == right->is_admin && left->is_monitor == right->is_monitor &&
           left->is_https_only == right->is_https_only && has_grants_of(left, right) &&
           has_grants_of(right, left);
}
