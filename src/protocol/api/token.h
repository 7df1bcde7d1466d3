/*
 * token.h - the text of a token, and the server keys in a CA file.
 *
 *   token     cs1_SECRET_SERVERKEY, each as 64 hexadecimal digits
 *   CA file   a line "consens-server-key: SERVERKEY" before each PEM certificate
 *
 * SECRET is the bearer token of HTTP and the client's CURVE secret key. SERVERKEY is the public
 * key of the client port, with which a client authenticates the cluster. It is all zeros in a
 * token that was made without the cluster, whose client therefore needs the CA file.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_API_TOKEN_H
#define CONSENS_PROTOCOL_API_TOKEN_H

#include "base/bytes.h"
#include "base/curve.h"
#include "base/error.h"

#define TOKEN_PREFIX     "cs1_"
#define SERVER_KEY_LABEL "consens-server-key: "

enum {
    TOKEN_TEXT_BYTES = 4 + 64 + 1 + 64 + 1, // with the terminating NUL
    SERVER_KEYS_MAX = 4,                    // of a CA file; further ones are ignored
};

struct token {
    uint8_t secret[CURVE_KEY_BYTES];
    uint8_t server_key[CURVE_KEY_BYTES];
};

struct server_keys {
    uint32_t count;
    uint8_t keys[SERVER_KEYS_MAX][CURVE_KEY_BYTES];
};

/* True if the text is meant as a token, valid or not. Ignores padding as token_parse() does. */
bool token_has_prefix(struct cs_view text);
/* Ignores surrounding white space and a byte order mark. The error is a clause that never quotes
 * the text. */
bool token_parse(struct cs_view text, struct token *out_token, struct error *out_error);
/* The same for a token that the caller has made itself. Refuses a secret that is plainly not
 * random. The error ends with the remedy. */
bool token_parse_declared(struct cs_view text,
                          struct token *out_token,
                          struct error *out_error);
void token_format(const struct token *token, char out_text[TOKEN_TEXT_BYTES]);

/* Finds the server keys in the text of a CA file. The file of another CA has none. */
struct server_keys server_keys_find(struct cs_view text);

#endif
