/*
 * account.h - the name and the password of one of etcd's users, for a command.
 *
 *   name       --user NAME[:PASSWORD], or else CONSENS_USER in the same form
 *   password   that after the colon, or else CONSENS_PASSWORD, or else the terminal
 *
 * Thread: main only, before any other is started.
 */
#ifndef CONSENS_CLI_REMOTE_ACCOUNT_H
#define CONSENS_CLI_REMOTE_ACCOUNT_H

#include "base/error.h"
#include "protocol/wire/password.h"

#define ACCOUNT_HAS_COLON                                                                \
    "a user whose name has a colon cannot give commands a password; "                    \
    "use its client certificate"

struct account_text {
    char name[LIMIT_USER_NAME_BYTES + 1]; // "": none was given
    char password[PASSWORD_BYTES_MAX + 1];
};

/* The options are NULL or point into argv, where the password is then overwritten. */
bool account_read(const char *option,
                  const char *password_option,
                  struct account_text *out,
                  struct error *out_error);
/* True if CONSENS_USER is a name, and no variable has a password. */
bool account_is_bare_variable(void);

#endif
