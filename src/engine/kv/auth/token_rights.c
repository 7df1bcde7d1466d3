#include "engine/kv/auth/token_rights.h"

#include "base/text.h"
#include "engine/kv/state.h"

/*
 * A token's right to write includes reading. A range must lie within one grant, so it counts as the
 * prefix that all its keys have.
 */
static bool token_allows(const void *user, const struct key_use *use)
{
    struct cs_view extent = range_common_prefix(use->keys);
    return use->access == ACCESS_REVEAL ||
           user_is_granted(user, extent, use->access == ACCESS_WRITE);
}

/* The list then shows only the children. */
static bool may_manage(const struct user *user,
                       const struct operation *operation,
                       struct missing_right *out_missing)
{
    bool names_child = view_compare(user_parent_name(operation->key), user->name) == 0;
    *out_missing = (struct missing_right){.right = names_child ? "delegate" : "admin"};
    return user->may_delegate && (names_child || operation->number == OP_TOKENS);
}

static bool has_right_of_row(const struct user *user,
                             const struct operation *operation,
                             struct missing_right *out_missing)
{
    switch (op_row_of(operation->number)->right) {
    case NEEDS_NOTHING:
    case NEEDS_USER:
    case NEEDS_READ:
    case NEEDS_WRITE:
    case NEEDS_BRANCHES:
        return true;
    case NEEDS_MONITOR:
        *out_missing = (struct missing_right){.right = "monitor"};
        return user_may_monitor(user);
    case NEEDS_TOKENS:
        return may_manage(user, operation, out_missing);
    case NEEDS_ADMIN:
        break;
    }
    *out_missing = (struct missing_right){.right = "admin"};
    return false;
}

bool token_may_run(const struct user *user,
                   const struct command *command,
                   const struct branches *branches,
                   struct missing_right *out_missing)
{
    if (user->is_admin) {
        return true;
    }
    const struct key_policy policy = {token_allows, user, out_missing};
    return has_right_of_row(user, &command->op, out_missing) &&
           key_uses_are_allowed(&policy, command, branches);
}

/* ---- leases ---- */

/* The lease's first key after all keys with the prefix; NULL: there is none. */
static struct item *skip_prefix(const struct lease *lease, struct cs_view prefix)
{
    uint8_t end[LIMIT_USER_PREFIX_BYTES];
    store_view(end, prefix);
    size_t bytes = text_end_prefix(end, prefix.bytes);
    return bytes > 0 ? lease_find_key_from(lease, view_of(end, bytes)) : nullptr;
}

static bool own_grants_cover(const struct user *user, const struct lease *lease)
{
    struct item *item =
        user->is_admin ? nullptr : lease_find_key_from(lease, view_of(nullptr, 0));
    while (item != nullptr) {
        const struct grant *grant = user_find_grant(user, item_key(item), true);
        if (grant == nullptr && !item_is_marked(item)) {
            return false;
        }
        item =
            grant == nullptr ? lease_next_key(item) : skip_prefix(lease, grant->prefix);
    }
    return true;
}

bool token_covers_lease(const struct user *user, const struct lease *lease)
{
    return own_grants_cover(user, lease) &&
           (user->parent == nullptr || own_grants_cover(user->parent, lease));
}
