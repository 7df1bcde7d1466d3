#include "cli/admin/restored_users.h"

#include "base/escape.h"
#include "cli/terminal/terminal.h"
#include "engine/kv/auth/accounts.h"

static void print_name(struct cs_view name, FILE *stream)
{
    struct cs_buffer shown = {0};
    escape_append(&shown, name);
    (void)fprintf(stream, "  %.*s\n", (int)shown.bytes, (const char *)shown.data);
    buffer_fini(&shown);
}

static bool print_tokens(const struct kv *kv, FILE *stream)
{
    if (kv_user_count(kv) == 0) {
        return false;
    }
    terminal_say(stream, "These access tokens are suspended, because they may have been "
                         "revoked after the backup:\n");
    for (const struct user *user = kv_user_after(kv, view_of(NULL, 0)); user != NULL;
         user = kv_user_after(kv, user->name)) {
        print_name(user->name, stream);
    }
    return true;
}

static void print_accounts(const struct kv *kv, bool are_suspended, FILE *stream)
{
    terminal_say(stream,
                 "These users of etcd's API have the passwords and roles that they had "
                 "at the backup, and %s:\n",
                 are_suspended            ? "are suspended"
                 : kv_auth_is_enabled(kv) ? "work at once"
                                          : "auth is disabled");
    for (const struct account *account = kv_account_after(kv, view_of(NULL, 0));
         account != NULL; account = kv_account_after(kv, account->name)) {
        print_name(account->name, stream);
    }
    terminal_say(stream, "Repeat any later change of them with etcdctl\n");
}

void restored_users_print(const struct kv *kv,
                          enum kv_credentials suspended,
                          FILE *stream)
{
    const bool has_tokens = suspended != KV_NO_CREDENTIALS && print_tokens(kv, stream);
    if (kv_account_count(kv) > 0) {
        print_accounts(kv, suspended == KV_ALL_CREDENTIALS, stream);
    }
    if (kv_has_credentials(kv, suspended)) {
        terminal_say(
            stream,
            "The root token works. Once the cluster serves, %srun `consens token "
            "confirm --all`\n",
            has_tokens ? "remove the revoked ones with `consens token rm NAME`, and then "
                       : "");
    }
}
