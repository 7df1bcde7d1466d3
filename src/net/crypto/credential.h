/*
 * credential.h - the credential that a front passes to the service, made from a token or from a
 * client certificate. No error message quotes any part of it.
 *
 * Thread: any.
 */
#ifndef CONSENS_NET_CRYPTO_CREDENTIAL_H
#define CONSENS_NET_CRYPTO_CREDENTIAL_H

#include "base/error.h"
#include "protocol/api/access.h"
#include "protocol/api/login.h"

enum { CREDENTIAL_ADDRESS_BYTES = 64 };

struct credential { // a struct caller that owns its bytes, so that it can be copied
    enum credential_kind kind;
    uint32_t source;
    bool is_ambient; // browsers attach it by themselves, also to requests of other sites
    uint8_t bytes;
    uint8_t address_bytes;
    uint8_t data[PASSWORD_CREDENTIAL_BYTES_MAX];
    uint8_t address[CREDENTIAL_ADDRESS_BYTES];
};

/* These leave the address alone. `name` is the CN of a verified certificate. */
bool credential_set_token(struct cs_view text,
                          struct credential *out,
                          struct error *out_error);
bool credential_set_name(struct cs_view name,
                         struct credential *out,
                         struct error *out_error);

/* Any text is accepted. Unless it is a login token, the service takes it for an invalid one. */
void credential_set_login(struct cs_view text, struct credential *out);

struct credential credential_of(const struct caller *caller);
/* The result points into `credential`. */
struct caller credential_caller(const struct credential *credential);

#endif
