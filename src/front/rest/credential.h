/*
 * credential.h - finds the credential of an HTTP request. Only the service can tell whether it is
 * valid. In order of precedence:
 *
 *   Authorization: Bearer TOKEN
 *   Authorization: Basic BASE64(ANY_NAME:TOKEN)
 *   Authorization: Bearer LOGIN_TOKEN, or Basic BASE64(NAME:PASSWORD), of an account
 *   the CN of a verified client certificate
 *
 * A proxy's login may occupy Authorization, and proxies log every other field but Cookie. So the
 * first of these two takes its place:
 *
 *   X-Consens-Masked: ID BASE64(VALUE xor MASK), with the cookie consens-mask-ID=BASE64(MASK)
 *   the cookie consens-token=TOKEN, or a login token
 *
 * The first is the web page's. A browser sends a cookie from all tabs and to all ports of a host,
 * so the page keeps only a random mask there. Neither half reveals the value.
 *
 * No error message quotes any part of a credential.
 *
 * Thread: any.
 */
#ifndef CONSENS_FRONT_REST_CREDENTIAL_H
#define CONSENS_FRONT_REST_CREDENTIAL_H

#include "net/crypto/credential.h"
#include "net/http/http.h"
#include "net/http/refusal.h"

/*
 * Sets all of `out` but the address; a request without a credential leaves it alone. In
 * SETTINGS_MIXED, an Authorization without one of our tokens is ignored. False: 400 or 401.
 */
bool credential_read(const struct http_request *request,
                     enum settings_security security,
                     struct credential *out,
                     struct refusal *refusal);

/*
 * True if the only Authorization has the password or the login token of an account, and no token.
 * Otherwise `out` stays as it is.
 */
bool credential_read_account(const struct http_request *request, struct credential *out);

/* False: the raw query has a token, which is 401. */
bool credential_check_query(struct cs_view query, struct refusal *refusal);

#endif
