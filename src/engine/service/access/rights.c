#include "engine/service/access/rights.h"

#include "engine/service/access/audit.h"
#include "protocol/api/range.h"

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

/* ---- messages ---- */

static void explain_range(const struct missing_right *missing, struct error *out)
{
    struct cs_buffer range = {0};
    audit_quote(&range, missing->key);
    if (range_is_endless((struct key_range){missing->key, missing->end})) {
        buffer_append(&range, " onwards", strlen(" onwards"));
    } else {
        buffer_append(&range, " to ", strlen(" to "));
        audit_quote(&range, missing->end);
    }
    error_add(out,
              " on the range from %.*s. A range must lie within one of the prefixes "
              "that whoami shows",
              (int)range.bytes, (const char *)range.data);
    buffer_fini(&range);
}

static void explain_permission(uint32_t operation,
                               const struct missing_right *missing,
                               struct error *out)
{
    if (missing->role == NULL) {
        error_add(out, ", which %s needs. Use a user with the role root",
                  op_row_of(operation)->word);
        return;
    }
    struct cs_buffer key = {0};
    audit_quote(&key, missing->key);
    error_add(out,
              " on the %s %.*s. An administrator grants it with etcdctl role "
              "grant-permission",
              missing->end.bytes > 0 ? "range from" : missing->role, (int)key.bytes,
              (const char *)key.data);
    buffer_fini(&key);
}

/* Words a refusal: the missing right, and how to get it, which differs for accounts and tokens. */
void rights_explain(const struct user *user,
                    uint32_t operation,
                    const struct missing_right *missing,
                    struct error *out)
{
    (void)error_set(out, "the user %.*s lacks the right %s", (int)user->name.bytes,
                    (const char *)user->name.data, missing->right);
    if (user->account != NULL) {
        explain_permission(operation, missing, out);
        return;
    }
    if (missing->role == NULL) {
        error_add(out, ", which %s needs. Use a token that was created with --%s",
                  op_row_of(operation)->word, missing->right);
        return;
    }
    if (missing->end.bytes > 0) {
        explain_range(missing, out);
        return;
    }
    struct cs_buffer key = {0};
    audit_quote(&key, missing->key);
    error_add(out,
              " on the %s %.*s. Stay within one of the prefixes that whoami shows, or "
              "use a token that was created with --%s for a prefix of it",
              missing->role, (int)key.bytes, (const char *)key.data, missing->right);
    buffer_fini(&key);
}
