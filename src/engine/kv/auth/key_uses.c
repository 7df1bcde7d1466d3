/*
 * key_uses.c - checks every key and range that a command names against a policy. Tokens and
 * accounts share this walk, so that neither check can overlook an option that names a key.
 */
#include "engine/kv/auth/key_uses.h"

/* Asks the policy, and records a refused use so that the error can name the missing right. */
static bool may_use(const struct key_policy *policy, const struct key_use *use)
{
    if (policy->allows(policy->holder, use)) {
        return true;
    }
    *policy->out_missing =
        (struct missing_right){use->access == ACCESS_WRITE ? "write" : "read", use->role,
                               use->keys.key, use->keys.end};
    return false;
}

/* Checks a single key, such as an owner or a fence. An empty key means that none was given. */
static bool may_name(const struct key_policy *policy,
                     enum key_access access,
                     struct cs_view key,
                     const char *role)
{
    return key.bytes == 0 ||
           may_use(policy, &(struct key_use){access, false, role, {.key = key}});
}

/*
 * Checks the key or range that the operation works on. A sequential key has no name yet, so
 * creating one needs the right on its whole prefix.
 */
static bool may_reach(const struct key_policy *policy,
                      enum key_access access,
                      const struct operation *operation)
{
    bool is_range = op_takes(operation->number, TAKES_PREFIX) ||
                    op_effect(operation->number) == EFFECT_CREATES;
    const struct key_range keys = {operation->key, operation->end};
    return may_use(
        policy, &(struct key_use){access, is_range, is_range ? "prefix" : "key", keys});
}

/* Naming an owner reveals whether that key exists. A write also keeps it from getting an owner. */
static bool may_apply(const struct key_policy *policy, const struct operation *operation)
{
    if (!op_is_write(operation->number)) {
        return may_reach(policy, ACCESS_READ, operation) &&
               may_name(policy, ACCESS_READ, operation->listing.owner, "owner");
    }
    // Only an admin breaks a lock (K20), and its commands never come here.
    if ((operation->flags & OPERATION_BREAKS_LOCK) != 0) {
        *policy->out_missing = (struct missing_right){.right = "admin"};
        return false;
    }
    bool reveals = operation->number == OP_INCR ||
                   (operation->flags & (OPERATION_PREV | OPERATION_PREV_ITEM)) != 0;
    return may_reach(policy, ACCESS_WRITE, operation) &&
           (!reveals || may_reach(policy, ACCESS_REVEAL, operation)) &&
           may_name(policy, ACCESS_WRITE, operation->owner, "owner");
}

/* The outcome of a condition reveals stored data, so it needs the right to read. */
static bool may_test(const struct key_policy *policy, const struct condition *condition)
{
    bool is_range = condition->what == CONDITION_COUNT || condition->end.bytes > 0;
    const struct key_range keys = {condition->key, condition->end};
    return may_use(policy, &(struct key_use){ACCESS_READ, is_range,
                                             is_range ? "prefix" : "key", keys});
}

/* Covers all branches: the one that runs depends on the state. */
static bool may_branch(const struct key_policy *policy, const struct branches *branches)
{
    for (uint32_t i = 0; i < branches->total.condition_count; i++) {
        if (!may_test(policy, &branches->conditions[i])) {
            return false;
        }
    }
    for (uint32_t i = 0; i < branches->total.operation_count; i++) {
        if (!may_apply(policy, &branches->operations[i])) {
            return false;
        }
    }
    return true;
}

bool key_uses_are_allowed(const struct key_policy *policy,
                          const struct command *command,
                          const struct branches *branches)
{
    enum op_right right = op_row_of(command->op.number)->right;
    bool is_allowed = true;
    if (right == NEEDS_READ || right == NEEDS_WRITE) {
        is_allowed = may_apply(policy, &command->op) &&
                     (command->condition == COMMAND_ALWAYS ||
                      may_name(policy, ACCESS_REVEAL, command->op.key, "key"));
    } else if (right == NEEDS_BRANCHES) {
        is_allowed = may_branch(policy, branches);
    }
    return is_allowed && may_name(policy, ACCESS_READ, command->fence, "fence");
}
