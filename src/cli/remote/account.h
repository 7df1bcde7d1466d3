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

struct account_text {
    char name[LIMIT_USER_NAME_BYTES + 1]; // "": none was given
    char password[PASSWORD_BYTES_MAX + 1];
};

/* `option` is NULL or points into argv, where its password is then overwritten. */
bool account_read(const char *option, struct account_text *out, struct error *out_error);
/* True if CONSENS_USER is a name, and no variable has a password. */
bool account_is_bare_variable(void);

#endif
