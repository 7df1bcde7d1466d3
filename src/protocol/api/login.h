/*
 * login.h - the login token of an account, and the job of checking or hashing its password.
 *
 *    0   8  the account's id; numbers are little endian
 *    8   4  the generation of its password
 *   12   8  the Unix time (ms) until which the token is valid on every node
 *   20  24  the start of their HMAC-SHA-256 (engine/service/access/login_tokens.h)
 *
 * Its text is LOGIN_PREFIX and these bytes in hexadecimal.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_API_LOGIN_H
#define CONSENS_PROTOCOL_API_LOGIN_H

#include "base/limits.h"
#include "protocol/api/accounts.h"

#define LOGIN_PREFIX "csl1_"

enum {
    LOGIN_CLAIM_BYTES = 20,
    LOGIN_BYTES = LOGIN_CLAIM_BYTES + 24,
    LOGIN_TEXT_BYTES = 5 + 2 * LOGIN_BYTES + 1, // with the terminating NUL
};

bool login_parse(struct cs_view text, uint8_t out_token[LOGIN_BYTES]);
void login_format(const uint8_t token[LOGIN_BYTES], char out_text[LOGIN_TEXT_BYTES]);

enum {
    PASSWORD_BYTES_MAX = 72, // bcrypt ignores further ones
    PASSWORD_CREDENTIAL_BYTES_MAX = LIMIT_USER_NAME_BYTES + 1 + PASSWORD_BYTES_MAX,
    PASSWORD_HASH_BYTES = 60,
    PASSWORD_COST_MIN = 4,
    PASSWORD_COST_DEFAULT =
        10,                 // etcd's: about 70 ms. Each further step doubles the time.
    PASSWORD_COST_MAX = 14, // unless the node's own cost is higher
    PASSWORD_COST_LAST = 31,
};

struct password_job {
    char password[PASSWORD_BYTES_MAX + 1];
    // To compare it with; password_cost_of() is not 0. "": the job stores a new hash here.
    char hash[PASSWORD_HASH_BYTES + 1];
    uint32_t cost;      // of a new hash
    uint32_t index;     // differs among the jobs that run at once
    bool has_succeeded; // the result: the password is right, or the hash is made
};

/* 0: it is no hash of bcrypt. */
uint32_t password_cost_of(struct cs_view hash);

#endif
