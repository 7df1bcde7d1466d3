#define _GNU_SOURCE // explicit_bzero(), getpass()

#include "cli/remote/account.h"
#include "cli/terminal/terminal.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

// No other thread exists. NOLINTBEGIN(concurrency-mt-unsafe)
static bool ask_for_password(struct account_text *account, struct error *out_error)
{
    char *typed = terminal_is(stdin) ? getpass("Password: ") : nullptr;
    if (typed == nullptr) {
        return error_set(out_error, "the user has no password; set CONSENS_PASSWORD, or "
                                    "write --user NAME:PASSWORD");
    }
    (void)snprintf(account->password, sizeof account->password, "%s", typed);
    explicit_bzero(typed, strlen(typed));
    return true;
}

/* The variables are read verbatim, because a password may have any spaces and quotes. */
bool account_read(const char *option,
                  const char *password_option,
                  struct account_text *out,
                  struct error *out_error)
{
    const char *text = option != nullptr ? option : getenv("CONSENS_USER");
    if (option == nullptr && (text == nullptr || text[0] == '\0')) {
        return password_option == nullptr ||
               error_set(out_error, "--password needs --user");
    }
    if (password_option != nullptr && strchr(text, ':') != nullptr) {
        return error_set(out_error, ACCOUNT_HAS_COLON);
    }
    size_t name_bytes = strcspn(text, ":");
    if (name_bytes == 0 || name_bytes > LIMIT_USER_NAME_BYTES) {
        return error_set(
            out_error, "%s needs NAME or NAME:PASSWORD, with a name of 1 to %d bytes",
            option != nullptr ? "--user" : "CONSENS_USER", LIMIT_USER_NAME_BYTES);
    }
    (void)snprintf(out->name, sizeof out->name, "%.*s", (int)name_bytes, text);
    char *colon = (strchr)(text, ':'); // glibc's macro would return a const pointer
    const char *password = colon != nullptr             ? colon + 1
                           : password_option != nullptr ? password_option
                                                        : getenv("CONSENS_PASSWORD");
    if (password == nullptr) {
        return ask_for_password(out, out_error);
    }
    (void)snprintf(out->password, sizeof out->password, "%.*s", PASSWORD_BYTES_MAX,
                   password);
    if (password_option != nullptr || (option != nullptr && colon != nullptr)) {
        // This hides it from the list of processes.
        memset((strchr)(password, password[0]), 'x', strlen(password));
    }
    return true;
}

/*
 * True if CONSENS_USER has a name but no password is set. A script may use that variable for its
 * own purposes, so it does not prove that a login is wanted.
 */
bool account_is_bare_variable(void)
{
    const char *name = getenv("CONSENS_USER");
    return name != nullptr && name[0] != '\0' && strchr(name, ':') == nullptr &&
           getenv("CONSENS_PASSWORD") == nullptr;
}
// NOLINTEND(concurrency-mt-unsafe)
