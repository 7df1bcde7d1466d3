/*
 * login_tokens.h - signs and verifies the login tokens of accounts (protocol/api/login.h, U10).
 *
 * The HMAC's key is in the state, and the cluster's secret is a part of its input. So a token is
 * valid on every node and after a restart, until the time that it names. From then on, it stays
 * valid on the nodes where it is in use, as etcd's tokens do. Each node remembers that by itself.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ACCESS_LOGIN_TOKENS_H
#define CONSENS_ENGINE_SERVICE_ACCESS_LOGIN_TOKENS_H

#include "engine/service/access/majority_clock.h"
#include "protocol/api/login.h"

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>

enum {
    LOGIN_VALID_MS = 3600 * 1000, // on every node; auth-token-ttl replaces both
    LOGIN_IDLE_MS = 300 * 1000,   // after its last use on a node: etcd's default
    LOGIN_USES_MAX = 65536, // beyond it, a node forgets the least recently used token
    LOGIN_VERIFIED = 1024,  // tokens whose HMAC is not computed again
};

struct login_claim {
    uint64_t account;
    uint32_t generation;
};

struct verified_login {
    uint8_t token[LOGIN_BYTES];
    uint32_t signer;
};

struct login_tokens {
    const struct replica *replica;
    const struct majority_clock *clock;
    uint64_t valid_ms;
    uint64_t idle_ms;
    uint32_t secret_count; // a cluster without a secret has one of zeros
    uint8_t secrets[SERVICE_ROOTS_MAX][CREDENTIAL_BYTES];
    uint8_t verified_key[LOGIN_KEY_BYTES];
    struct verified_login verified[LOGIN_VERIFIED]; // by their digest
    RB_HEAD(login_use_tree, login_use) uses;
    TAILQ_HEAD(login_use_list, login_use) by_age;
    uint32_t use_count;
};

/* `ttl_s` is 0 for the defaults. */
void login_tokens_init(struct login_tokens *tokens,
                       const struct replica *replica,
                       const struct majority_clock *clock,
                       uint32_t ttl_s);
void login_tokens_fini(struct login_tokens *tokens);
/* The first one signs, and all verify. */
void login_tokens_set_secrets(struct login_tokens *tokens,
                              const struct token_digests *secrets,
                              uint32_t count);

/* The state must have a login key. */
void login_tokens_sign(const struct login_tokens *tokens,
                       struct login_claim claim,
                       uint8_t out_token[LOGIN_BYTES]);
/*
 * A fingerprint of the login key and the secret that signed the token; 0 unless this node has both.
 * The token may have expired.
 */
uint32_t login_tokens_find_signer(struct login_tokens *tokens, struct cs_view token);
/* False once that key has been replaced, or that secret dropped. */
bool login_tokens_has_signer(const struct login_tokens *tokens, uint32_t signer);
struct login_claim login_claim_of(struct cs_view signed_token);
/* Counts a use of a signed token, unless it has expired. A kept one does not expire. */
bool login_tokens_use(struct login_tokens *tokens, const struct caller *caller);

#endif
