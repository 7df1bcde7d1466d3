/*
 * key_uses.h - finds each key and range that a command names, for the rights of tokens (U1) and of
 * accounts (U8). An option that names a key is added here, and both then check it.
 *
 * The state machine checks accounts too (U9), so a new use in an existing command needs a new
 * cluster level.
 *
 * Thread: any.
 */
#ifndef CONSENS_ENGINE_KV_AUTH_KEY_USES_H
#define CONSENS_ENGINE_KV_AUTH_KEY_USES_H

#include "protocol/api/range.h"
#include "protocol/api/txn.h"

enum key_access {
    ACCESS_READ,
    ACCESS_WRITE,
    ACCESS_REVEAL, // an operation also returns or tests what its own keys have stored
};

struct key_use {
    enum key_access access;
    bool is_range;
    const char *role;      // in the request: "key", "prefix", "owner" or "fence"
    struct key_range keys; // points into the command
};

struct missing_right {
    const char *right; // "read", "write", "monitor" or "admin"
    const char *role; // of the key in the request, such as "owner"; NULL: there is no key
    struct cs_view key; // points into the command
    struct cs_view end; // of a range; empty: none
};

struct key_policy {
    bool (*allows)(const void *holder, const struct key_use *use);
    const void *holder;
    struct missing_right *out_missing; // the first use that is refused
};

/* `branches` are those of a transaction. The caller checks the rights that concern no key. */
bool key_uses_are_allowed(const struct key_policy *policy,
                          const struct command *command,
                          const struct branches *branches);

#endif
