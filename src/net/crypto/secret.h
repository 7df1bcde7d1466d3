/*
 * secret.h - the cluster's secret file, and the keys that follow from it.
 *
 * The file has one secret per line, as 64 hexadecimal digits; # starts a comment. The first secret
 * is used and all are accepted, which allows a rotation.
 *
 * Each key is HKDF-SHA-256 of a secret without salt, with one of these labels as its info. They
 * never change: tokens, CA files and the nodes of other releases depend on them.
 *
 *   consens 1 node NAME     a node's CURVE key for its peers
 *   consens 1 any node      the CURVE key with which a node dials a peer that may not know its name
 *   consens 1 client port   the CURVE key of every node's client port
 *   consens 1 root token    the secret of the root token
 *   consens 1 authority     the seed of the CA's key (authority.h)
 *   consens 1 fingerprint   a public name for the secret
 *
 * Thread: any. secrets_load() blocks on the disk.
 */
#ifndef CONSENS_NET_CRYPTO_SECRET_H
#define CONSENS_NET_CRYPTO_SECRET_H

#include "protocol/api/access.h"
#include "protocol/api/token.h"

enum {
    SECRET_BYTES = 32,
    SECRETS_MAX = SERVER_KEYS_MAX,
    SECRET_FINGERPRINT_BYTES = 13, // as text, with the terminating NUL
};

struct secret {
    uint8_t bytes[SECRET_BYTES];
};

struct secrets {
    uint32_t count; // 1..SECRETS_MAX, all different; the other elements are zero
    struct secret lines[SECRETS_MAX];
};

/* Errors begin with `file` and never quote its contents. */
bool secrets_parse(const char *file,
                   struct cs_view text,
                   struct secrets *out_secrets,
                   struct error *out_error);
bool secrets_load(const char *file, struct secrets *out_secrets, struct error *out_error);
struct secret secret_generate(void);

/* `label` follows "consens 1 ". */
void secret_derive(const struct secret *secret,
                   const char *label,
                   uint8_t *out,
                   size_t bytes);
struct curve_pair secret_node_pair(const struct secret *secret, const char *node_name);
struct curve_pair secret_common_pair(const struct secret *secret);
struct curve_pair secret_port_pair(const struct secret *secret);
struct token secret_root_token(const struct secret *secret);
void secret_fingerprint(const struct secret *secret,
                        char out_text[SECRET_FINGERPRINT_BYTES]);

/* A new random token for the cluster with this server key. */
struct token token_generate(const uint8_t server_key[CURVE_KEY_BYTES]);
/* The credential of a bearer token. Much faster than token_digests_of(). */
void token_hash(const struct token *token, uint8_t out_hash[CREDENTIAL_BYTES]);
struct token_digests token_digests_of(const struct token *token);

#endif
