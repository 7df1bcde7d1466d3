#include "cli/admin/restored_users.h"

#include "base/error.h"
#include "base/escape.h"
#include "cli/terminal/terminal.h"
#include "engine/kv/auth/accounts.h"

static void print_name(struct cs_view name, FILE *stream)
{
    struct cs_buffer shown = {};
    escape_append(&shown, name);
    (void)fprintf(stream, "  %.*s\n", (int)shown.bytes, (const char *)shown.data);
    buffer_fini(&shown);
}

/* Prints the heading before the first name. Returns the number of names so far. */
static uint32_t
print_user(const struct user *user, const char *heading, uint32_t count, FILE *stream)
{
    if (count == 0) {
        terminal_say(stream, "%s:\n", heading);
    }
    print_name(user->name, stream);
    return count + 1;
}

static bool is_suspended(const struct user *user, enum restored_suspension suspension)
{
    return suspension == RESTORED_ALL ||
           (suspension == RESTORED_AS_STORED && user_is_suspended(user));
}

static uint32_t
print_tokens(const struct kv *kv, enum restored_suspension suspension, FILE *stream)
{
    uint32_t count = 0;
    for (const struct user *user = kv_user_after(kv, view_of(nullptr, 0));
         user != nullptr; user = kv_user_after(kv, user->name)) {
        if (is_suspended(user, suspension)) {
            count = print_user(
                user,
                "These access tokens are suspended, because they may have been "
                "revoked after the backup",
                count, stream);
        }
    }
    return count;
}

/* Prints those that are suspended, or the others. */
static uint32_t print_accounts(const struct kv *kv,
                               enum restored_suspension suspension,
                               bool are_suspended,
                               FILE *stream)
{
    struct error heading;
    uint32_t count = 0;
    (void)error_set(
        &heading,
        "These users of etcd's API have the passwords and roles that they had "
        "at the backup, and %s",
        are_suspended            ? "are suspended"
        : kv_auth_is_enabled(kv) ? "work at once"
                                 : "auth is disabled");
    for (const struct account *account = kv_account_after(kv, view_of(nullptr, 0));
         account != nullptr; account = kv_account_after(kv, account->name)) {
        if (is_suspended(account->user, suspension) == are_suspended) {
            count = print_user(account->user, heading.text, count, stream);
        }
    }
    return count;
}

void restored_users_print(const struct kv *kv,
                          enum restored_suspension suspension,
                          FILE *stream)
{
    const uint32_t tokens = print_tokens(kv, suspension, stream);
    const uint32_t accounts = print_accounts(kv, suspension, true, stream);
    if (print_accounts(kv, suspension, false, stream) + accounts > 0) {
        terminal_say(stream, "Repeat any later change of them with etcdctl\n");
    }
    if (tokens + accounts > 0) {
        terminal_say(
            stream,
            "The root token works. Once the cluster serves, %srun `consens token "
            "confirm --all`\n",
            tokens > 0 ? "remove the revoked ones with `consens token rm NAME`, and then "
                       : "");
    }
}
