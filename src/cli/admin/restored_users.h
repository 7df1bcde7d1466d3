/*
 * restored_users.h - tells an administrator who has access after a restore (U16).
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ADMIN_RESTORED_USERS_H
#define CONSENS_CLI_ADMIN_RESTORED_USERS_H

#include "engine/kv/kv.h"

#include <stdio.h>

/*
 * Lists the access tokens that a restore of this state suspends, with the commands that confirm
 * them, and etcd's users. Prints nothing if there are neither. The output is the same before and
 * after kv_suspend_tokens().
 */
void restored_users_print(const struct kv *kv, FILE *stream);

#endif
