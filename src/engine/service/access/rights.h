/*
 * rights.h - compares a user's rights with those that a command needs (U1). The column `right` of
 * protocol/api/ops.h says which. The outcome depends on no stored key, so a refusal reveals none.
 *
 * Thread: any.
 */
#ifndef CONSENS_ENGINE_SERVICE_ACCESS_RIGHTS_H
#define CONSENS_ENGINE_SERVICE_ACCESS_RIGHTS_H

#include "base/error.h"
#include "engine/kv/auth/account_rights.h"

/* `branches` are those of a transaction, and empty otherwise. False: a right is missing. */
bool rights_suffice(const struct user *user,
                    const struct command *command,
                    const struct branches *branches,
                    struct missing_right *out_missing);
/* The message of the refusal. */
void rights_explain(const struct user *user,
                    uint32_t operation,
                    const struct missing_right *missing,
                    struct error *out);

#endif
