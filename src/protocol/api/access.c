#include "protocol/api/access.h"

const struct grant *
user_find_grant(const struct user *user, struct cs_view key, bool is_write)
{
    for (uint32_t i = 0; i < user->grant_count; i++) {
        const struct grant *grant = &user->grants[i];
        if ((grant->may_write || !is_write) && view_begins_with(key, grant->prefix)) {
            return grant;
        }
    }
    return nullptr;
}

bool user_includes(const struct user *user, const struct user *other)
{
    bool includes = !other->is_admin && (user->is_monitor || !other->is_monitor);
    for (uint32_t i = 0; includes && i < other->grant_count; i++) {
        const struct grant *grant = &other->grants[i];
        includes = user_find_grant(user, grant->prefix, grant->may_write) != nullptr;
    }
    return includes || user->is_admin;
}

/* The user's parent if that limits its rights, else NULL. */
static const struct user *limit_of(const struct user *user)
{
    return user->parent != nullptr && !user->parent->is_admin ? user->parent : nullptr;
}

bool user_is_granted(const struct user *user, struct cs_view key, bool is_write)
{
    const struct user *limit = limit_of(user);
    return user_find_grant(user, key, is_write) != nullptr &&
           (limit == nullptr || user_find_grant(limit, key, is_write) != nullptr);
}

bool user_may_monitor(const struct user *user)
{
    const struct user *limit = limit_of(user);
    return user->is_admin ||
           (user->is_monitor && (limit == nullptr || limit->is_monitor));
}

bool user_is_suspended(const struct user *user)
{
    return user->is_suspended || (user->parent != nullptr && user->parent->is_suspended);
}

uint64_t user_expires_ms(const struct user *user)
{
    uint64_t limit_ms = user->parent != nullptr ? user->parent->expires_ms : 0;
    return limit_ms != 0 && (user->expires_ms == 0 || limit_ms < user->expires_ms)
               ? limit_ms
               : user->expires_ms;
}

bool user_has_expired(const struct user *user, uint64_t unix_ms)
{
    uint64_t expires_ms = user_expires_ms(user);
    return expires_ms != 0 && unix_ms >= expires_ms;
}

const char *user_find_lapse(struct cs_view message)
{
    return view_is_text(message, USER_SUSPENDED) ? USER_SUSPENDED
           : view_is_text(message, USER_EXPIRED) ? USER_EXPIRED
                                                 : nullptr;
}

struct cs_view user_parent_name(struct cs_view name)
{
    const uint8_t *slash = name.bytes > 0 ? memchr(name.data, '/', name.bytes) : nullptr;
    return view_of(name.data, slash != nullptr ? (size_t)(slash - name.data) : 0);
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
           left->may_delegate == right->may_delegate && left->ttl_ms == right->ttl_ms &&
           left->quota_bytes == right->quota_bytes &&
           left->is_https_only == right->is_https_only && has_grants_of(left, right) &&
           has_grants_of(right, left);
}
