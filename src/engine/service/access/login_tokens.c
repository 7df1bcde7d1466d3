#include "engine/service/access/login_tokens.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/tree.h"
#include "engine/kv/auth/accounts.h"
#include "engine/replica/inspect.h"

#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <stdlib.h>

enum {
    GENERATION_AT = 8,
    EXPIRY_AT = 12,
    MAC_BYTES = LOGIN_BYTES - LOGIN_CLAIM_BYTES,
    // An account's logins within this time get the same token, which bounds its share of the uses.
    EXPIRY_STEP_MS = 1000,
};

struct login_use {
    RB_ENTRY(login_use) links;
    TAILQ_ENTRY(login_use) by_age;
    uint64_t used_ms;
    uint8_t claim[LOGIN_CLAIM_BYTES];
};

static struct cs_view claim_of(const struct login_use *use)
{
    return view_of(use->claim, sizeof use->claim);
}

KEY_TREE_DEFINE(login_use_tree, login_use, claim_of);

void login_tokens_init(struct login_tokens *tokens,
                       const struct replica *replica,
                       const struct majority_clock *clock,
                       uint32_t ttl_s)
{
    *tokens = (struct login_tokens){
        .replica = replica,
        .clock = clock,
        .secret_count = 1,
        .valid_ms = ttl_s != 0 ? ttl_s * UINT64_C(1000) : LOGIN_VALID_MS,
        .idle_ms = ttl_s != 0 ? ttl_s * UINT64_C(1000) : LOGIN_IDLE_MS};
    TAILQ_INIT(&tokens->by_age);
}

static void forget_oldest(struct login_tokens *tokens)
{
    struct login_use *use = TAILQ_FIRST(&tokens->by_age);
    TAILQ_REMOVE(&tokens->by_age, use, by_age);
    (void)RB_REMOVE(login_use_tree, &tokens->uses, use);
    tokens->use_count--;
    free(use);
}

void login_tokens_fini(struct login_tokens *tokens)
{
    while (tokens->use_count > 0) {
        forget_oldest(tokens);
    }
}

void login_tokens_set_secrets(struct login_tokens *tokens,
                              const struct token_digests *secrets,
                              uint32_t count)
{
    CHECK(count <= SERVICE_ROOTS_MAX);
    memset(tokens->secrets, 0, sizeof tokens->secrets);
    for (uint32_t i = 0; i < count; i++) {
        memcpy(tokens->secrets[i], secrets[i].hash, CREDENTIAL_BYTES);
    }
    tokens->secret_count = count > 0 ? count : 1;
    memset(tokens->verified, 0, sizeof tokens->verified);
}

/* ---- signatures ---- */

static void compute_mac(const struct login_tokens *tokens,
                        uint32_t secret,
                        const uint8_t *claim,
                        uint8_t out_mac[MAC_BYTES])
{
    uint8_t input[CREDENTIAL_BYTES + LOGIN_CLAIM_BYTES];
    uint8_t mac[EVP_MAX_MD_SIZE];
    memcpy(input, tokens->secrets[secret], CREDENTIAL_BYTES);
    memcpy(input + CREDENTIAL_BYTES, claim, LOGIN_CLAIM_BYTES);
    CHECK(HMAC(EVP_sha256(), kv_login_key(replica_state(tokens->replica)),
               LOGIN_KEY_BYTES, input, sizeof input, mac, nullptr) != nullptr);
    memcpy(out_mac, mac, MAC_BYTES);
}

void login_tokens_sign(const struct login_tokens *tokens,
                       struct login_claim claim,
                       uint8_t out_token[LOGIN_BYTES])
{
    uint64_t expiry_ms =
        majority_clock_read(tokens->clock).earliest_ms + tokens->valid_ms;
    store_u64(out_token, claim.account);
    store_u32(out_token + GENERATION_AT, claim.generation);
    store_u64(out_token + EXPIRY_AT, (expiry_ms / EXPIRY_STEP_MS + 1) * EXPIRY_STEP_MS);
    compute_mac(tokens, 0, out_token, out_token + LOGIN_CLAIM_BYTES);
}

static uint32_t signer_of(const uint8_t *key, const uint8_t *secret)
{
    return (load_u32(key) ^ load_u32(secret)) | UINT32_C(1) << 31; // never 0
}

bool login_tokens_has_signer(const struct login_tokens *tokens, uint32_t signer)
{
    const uint8_t *key = kv_login_key(replica_state(tokens->replica));
    for (uint32_t secret = 0; key != nullptr && secret < tokens->secret_count; secret++) {
        if (signer_of(key, tokens->secrets[secret]) == signer) {
            return true;
        }
    }
    return false;
}

uint32_t login_tokens_find_signer(struct login_tokens *tokens, struct cs_view token)
{
    const uint8_t *key = kv_login_key(replica_state(tokens->replica));
    if (key == nullptr || token.bytes != LOGIN_BYTES) {
        return 0;
    }
    if (memcmp(tokens->verified_key, key, LOGIN_KEY_BYTES) != 0) {
        memset(tokens->verified, 0, sizeof tokens->verified);
        memcpy(tokens->verified_key, key, LOGIN_KEY_BYTES);
    }
    struct verified_login *known =
        &tokens->verified[digest_64(token.data, LOGIN_CLAIM_BYTES, 0) % LOGIN_VERIFIED];
    if (CRYPTO_memcmp(known->token, token.data, LOGIN_BYTES) == 0) {
        return known->signer; // 0 in an empty place
    }
    for (uint32_t secret = 0; secret < tokens->secret_count; secret++) {
        uint8_t mac[MAC_BYTES];
        compute_mac(tokens, secret, token.data, mac);
        if (CRYPTO_memcmp(mac, token.data + LOGIN_CLAIM_BYTES, MAC_BYTES) == 0) {
            memcpy(known->token, token.data, LOGIN_BYTES);
            known->signer = signer_of(key, tokens->secrets[secret]);
            return known->signer;
        }
    }
    return 0;
}

struct login_claim login_claim_of(struct cs_view signed_token)
{
    return (struct login_claim){load_u64(signed_token.data),
                                load_u32(signed_token.data + GENERATION_AT)};
}

/* ---- expiry ---- */

static bool
is_idle(const struct login_tokens *tokens, const struct login_use *use, uint64_t now_ms)
{
    return now_ms > use->used_ms + tokens->idle_ms + EXPIRY_STEP_MS;
}

bool login_tokens_use(struct login_tokens *tokens, const struct caller *caller)
{
    const uint8_t *token = caller->credential.data;
    uint64_t now_ms = replica_now_ms(tokens->replica);
    uint64_t unix_ms = majority_clock_read(tokens->clock).latest_ms;
    uint64_t expiry_ms = load_u64(token + EXPIRY_AT);
    if (unix_ms + tokens->idle_ms < expiry_ms) {
        return true; // this use would not prolong it
    }
    struct login_use *use =
        login_use_tree_find(&tokens->uses, view_of(token, LOGIN_CLAIM_BYTES));
    if (unix_ms > expiry_ms && (use == nullptr || is_idle(tokens, use, now_ms))) {
        return caller->kind == CREDENTIAL_KEPT_LOGIN; // which does not revive it
    }
    if (use != nullptr) {
        TAILQ_REMOVE(&tokens->by_age, use, by_age);
    } else {
        if (tokens->use_count == LOGIN_USES_MAX ||
            (tokens->use_count > 0 &&
             is_idle(tokens, TAILQ_FIRST(&tokens->by_age), now_ms))) {
            forget_oldest(tokens);
        }
        use = alloc_zeroed(1, sizeof *use);
        memcpy(use->claim, token, LOGIN_CLAIM_BYTES);
        (void)RB_INSERT(login_use_tree, &tokens->uses, use);
        tokens->use_count++;
    }
    use->used_ms = now_ms;
    TAILQ_INSERT_TAIL(&tokens->by_age, use, by_age);
    return true;
}
