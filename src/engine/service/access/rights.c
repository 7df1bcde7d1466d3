#include "engine/service/access/rights.h"

#include "engine/kv/auth/token_rights.h"
#include "engine/service/access/audit.h"
#include "protocol/api/range.h"

bool rights_suffice(const struct user *user,
                    const struct command *command,
                    const struct branches *branches,
                    struct missing_right *out_missing)
{
    if (user->account != nullptr) {
        return account_may_run(user->account, command, branches, out_missing);
    }
    return token_may_run(user, command, branches, out_missing);
}

/* ---- messages ---- */

static void explain_range(const struct missing_right *missing, struct error *out)
{
    struct cs_buffer range = {};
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
    if (missing->role == nullptr) {
        error_add(out, ", which %s needs. Use a user with the role root",
                  op_row_of(operation)->word);
        return;
    }
    struct cs_buffer key = {};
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
    // A write to keys lacks a right without a key only if it breaks a lock (K20).
    if (missing->role == nullptr && (operation == OP_DELETE || operation == OP_TXN)) {
        error_add(out, ", which breaking a lock needs. Send the lock's fencing token "
                       "instead, wait until it expires, or ask an administrator");
        return;
    }
    if (user->account != nullptr) {
        explain_permission(operation, missing, out);
        return;
    }
    if (user->may_delegate && op_row_of(operation)->right == NEEDS_TOKENS) {
        error_add(out, ", so it manages only its children, which are named %.*s/NAME",
                  (int)user->name.bytes, (const char *)user->name.data);
        return;
    }
    if (user->parent != nullptr && !user_includes(user->parent, user)) {
        (void)error_set(
            out,
            "the user %.*s lacks the right %s for this request. Its parent has "
            "lost rights, and a child has only those that both have",
            (int)user->name.bytes, (const char *)user->name.data, missing->right);
        return;
    }
    if (missing->role == nullptr) {
        error_add(out, ", which %s needs. Use a token that was created with --%s",
                  op_row_of(operation)->word, missing->right);
        return;
    }
    if (missing->end.bytes > 0) {
        explain_range(missing, out);
        return;
    }
    struct cs_buffer key = {};
    audit_quote(&key, missing->key);
    error_add(out,
              " on the %s %.*s. Stay within one of the prefixes that whoami shows, or "
              "use a token that was created with --%s for a prefix of it",
              missing->role, (int)key.bytes, (const char *)key.data, missing->right);
    buffer_fini(&key);
}
