/*
 * credential.h - the CURVE keys with which a client connects: its own, and those it expects of the
 * nodes. While a cluster's secret is rotated, its nodes have different keys, so there are several.
 * A client may have the password of an account, with or without keys.
 *
 * Thread: any; one at a time. Loading and reloading read a small file.
 */
#ifndef CONSENS_CLIENT_CREDENTIAL_H
#define CONSENS_CLIENT_CREDENTIAL_H

#include "protocol/api/token.h"
#include "protocol/wire/password.h"

enum {
    CREDENTIAL_PATH_BYTES = 4096,
    CREDENTIAL_CA_BYTES_MAX = 1024 * 1024, // a system's whole trust store fits
};

struct credential_key {
    struct curve_pair own;
    uint8_t server_key[CURVE_KEY_BYTES];
};

struct client_credential {
    uint32_t key_count; // 0: the client connects in plain
    struct credential_key keys[SERVER_KEYS_MAX];
    const char *mismatch; // the error if no server key fits; a constant
    const char *advice;   // a constant sentence that follows each denial; or NULL
    bool has_ca_keys;     // the server keys are from a CA file
    char file[CREDENTIAL_PATH_BYTES];
    // Replaces the keys by those of `file`, or keeps them if it has none. NULL: there is no file.
    void (*reload)(struct client_credential *credential);
    size_t prefix_bytes;                       // 0: there is no password
    uint8_t prefix[PASSWORD_PREFIX_BYTES_MAX]; // of every message
    // For a transport with TLS (transport.h):
    bool has_secret_file;                // `file` is the cluster's secret
    bool is_root;                        // the keys follow from that file
    bool forbids_plain;                  // no link may use a client port without keys
    char ca_file[CREDENTIAL_PATH_BYTES]; // "": none
};

/* `ca_file` may be NULL. The errors never quote the token. */
bool credential_from_token(const char *token,
                           const char *ca_file,
                           struct client_credential *out_credential,
                           struct error *out_error);
/* The credential has keys, or is all zero. */
bool credential_add_password(const char *name,
                             const char *password,
                             struct client_credential *credential,
                             struct error *out_error);
/* False if it has only the empty server key of a token that was made without the cluster. */
bool credential_check_server_key(const struct client_credential *credential,
                                 struct error *out_error);
/* Replaces the server keys of a token's credential. `trusted` has at least one. */
void credential_trust(struct client_credential *credential,
                      const struct server_keys *trusted);
/* Erases the keys and the password. */
void credential_fini(struct client_credential *credential);

/* Calls `reload`, if there is one. */
void credential_reload(struct client_credential *credential);
/* Any index is valid, because it wraps around. NULL: there are no keys. */
const struct credential_key *credential_key_at(const struct client_credential *credential,
                                               uint32_t index);
/* Makes the socket a CURVE client with that key, if there is one. */
void credential_apply(const struct client_credential *credential,
                      uint32_t index,
                      void *socket);

#endif
