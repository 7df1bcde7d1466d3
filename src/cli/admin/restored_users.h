/*
 * restored_users.h - tells an administrator who has access after a restore (U16).
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ADMIN_RESTORED_USERS_H
#define CONSENS_CLI_ADMIN_RESTORED_USERS_H

#include "engine/kv/kv.h"

#include <stdio.h>

// Follows a recovery that has suspended any credential.
#define RESTORED_USERS_SUSPENDED                                                         \
    "Access tokens, and on a secure cluster etcd's users, are suspended, because the "   \
    "lost writes may have revoked some. The root token works. Repeat those "             \
    "revocations, and then run `consens token confirm --all`\n"

/*
 * Lists the access tokens of a backup that its restore has suspended, with the commands that
 * confirm them, and etcd's users. Prints nothing if there are neither.
 */
void restored_users_print(const struct kv *kv,
                          enum kv_credentials suspended,
                          FILE *stream);

#endif
