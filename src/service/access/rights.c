#include "service/access/rights.h"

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

static bool has_right_of_row(const struct user *user,
                             uint32_t number,
                             struct missing_right *out_missing)
{
    switch (op_row_of(number)->right) {
    case NEEDS_NOTHING:
    case NEEDS_USER:
    case NEEDS_READ:
    case NEEDS_WRITE:
    case NEEDS_BRANCHES:
        return true;
    case NEEDS_MONITOR:
        *out_missing = (struct missing_right){.right = "monitor"};
        return user->is_monitor;
    case NEEDS_ADMIN:
    case NEEDS_TOKENS:
        break;
    }
    *out_missing = (struct missing_right){.right = "admin"};
    return false;
}

bool rights_suffice(const struct user *user,
                    const struct command *command,
                    const struct branches *branches,
                    struct missing_right *out_missing)
{
    if (user->account != NULL) {
        return account_may_run(user->account, command, branches, out_missing);
    }
    if (user->is_admin) {
        return true;
    }
    const struct key_policy policy = {token_allows, user, out_missing};
    return has_right_of_row(user, command->op.number, out_missing) &&
           key_uses_are_allowed(&policy, command, branches);
}
