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

enum restored_suspension { // the users that the restored cluster refuses
    RESTORED_NONE,         // it has no secret
    RESTORED_AS_STORED,    // those that the state has as suspended
    RESTORED_ALL,
    RESTORED_SUSPENSIONS,
};

/*
 * Lists the suspended access tokens of a backup, with the commands that confirm them, and etcd's
 * users. Prints nothing if there are neither.
 */
void restored_users_print(const struct kv *kv,
                          enum restored_suspension suspension,
                          FILE *stream);

#endif
