#include "service/access/rights.h"

#include "api/range.h"

struct inquiry {
    const struct user *user;
    struct missing_right *missing;
};

static bool may_read(const struct inquiry *inquiry, struct cs_view key, const char *role)
{
    *inquiry->missing = (struct missing_right){.right = "read", .role = role, .key = key};
    return user_is_granted(inquiry->user, key, false);
}

static bool may_write(const struct inquiry *inquiry, struct cs_view key, const char *role)
{
    *inquiry->missing =
        (struct missing_right){.right = "write", .role = role, .key = key};
    return user_is_granted(inquiry->user, key, true);
}

/* A range must lie within one grant, so it counts as the prefix that all its keys have. */
static struct cs_view extent_of(struct cs_view key, struct cs_view end)
{
    return range_common_prefix((struct key_range){key, end});
}

/* The refusal of a range names the range, because its common prefix may be far wider. */
static bool refuse(const struct inquiry *inquiry, struct cs_view key, struct cs_view end)
{
    inquiry->missing->key = key;
    inquiry->missing->end = end;
    return false;
}

static const char *role_of(const struct operation *operation)
{
    bool is_prefix = op_takes(operation->number, TAKES_PREFIX) ||
                     op_effect(operation->number) == EFFECT_CREATES;
    return is_prefix ? "prefix" : "key";
}

/* The keys of an owner reveal that it exists. */
static bool may_look(const struct inquiry *inquiry, const struct operation *operation)
{
    struct cs_view owner = operation->listing.owner;
    if (!may_read(inquiry, extent_of(operation->key, operation->end),
                  role_of(operation))) {
        return refuse(inquiry, operation->key, operation->end);
    }
    return owner.bytes == 0 || may_read(inquiry, owner, "owner");
}

/* Naming an owner reveals whether that key exists, and prevents it from getting an owner. */
static bool may_apply(const struct inquiry *inquiry, const struct operation *operation)
{
    if (!may_write(inquiry, extent_of(operation->key, operation->end),
                   role_of(operation))) {
        return refuse(inquiry, operation->key, operation->end);
    }
    return operation->owner.bytes == 0 || may_write(inquiry, operation->owner, "owner");
}

/* Covers all branches: the one that runs depends on the state. */
static bool may_branch(const struct inquiry *inquiry, const struct branches *branches)
{
    for (uint32_t i = 0; i < branches->total.condition_count; i++) {
        const struct condition *condition = &branches->conditions[i];
        bool is_prefix = condition->what == CONDITION_COUNT || condition->end.bytes > 0;
        if (!may_read(inquiry, extent_of(condition->key, condition->end),
                      is_prefix ? "prefix" : "key")) {
            return refuse(inquiry, condition->key, condition->end);
        }
    }
    for (uint32_t i = 0; i < branches->total.operation_count; i++) {
        const struct operation *step = &branches->operations[i];
        bool is_read = op_row_of(step->number)->right == NEEDS_READ;
        if (!(is_read ? may_look(inquiry, step) : may_apply(inquiry, step))) {
            return false;
        }
    }
    return true;
}

static bool has_right_of_row(const struct inquiry *inquiry,
                             const struct command *command,
                             const struct branches *branches)
{
    switch (op_row_of(command->op.number)->right) {
    case NEEDS_NOTHING:
    case NEEDS_USER:
        return true;
    case NEEDS_READ:
        return may_look(inquiry, &command->op);
    case NEEDS_WRITE:
        return may_apply(inquiry, &command->op);
    case NEEDS_BRANCHES:
        return may_branch(inquiry, branches);
    case NEEDS_MONITOR:
        *inquiry->missing = (struct missing_right){.right = "monitor"};
        return inquiry->user->is_monitor;
    case NEEDS_ADMIN:
    case NEEDS_TOKENS:
        break;
    }
    *inquiry->missing = (struct missing_right){.right = "admin"};
    return false;
}

bool rights_suffice(const struct user *user,
                    const struct command *command,
                    const struct branches *branches,
                    struct missing_right *out_missing)
{
    const struct inquiry inquiry = {user, out_missing};
    if (user->account != NULL) {
        return account_may_run(user->account, command, branches, out_missing);
    }
    if (user->is_admin) {
        return true;
    }
    return has_right_of_row(&inquiry, command, branches) &&
           (command->fence.bytes == 0 || may_read(&inquiry, command->fence, "fence"));
}
