/*
 * gateway.h - prepares a command to send its credential to a URL, which may be a proxy's: the CAs
 * that it trusts, the header fields, and the words for a proxy's refusal.
 *
 *   trusted      the CA file, and the CA of the secret. The system's CAs too, except beside a CA
 *                file of the user's own, and for the secret's root token, which cannot be revoked
 *   credential   Authorization; or a cookie, if Authorization has the proxy's login
 *
 * At a client URL of etcd's API, etcdctl's user and certificate take precedence over the secret,
 * which may be only that of the peers (etcdctl.h).
 *
 * Thread: any. An open gateway does not change.
 */
#ifndef CONSENS_CLI_REMOTE_GATEWAY_H
#define CONSENS_CLI_REMOTE_GATEWAY_H

#include "base/status.h"
#include "client/credential.h"
#include "client/endpoints.h"
#include "node/fetch.h"

// NAME:PASSWORD for HTTP Basic, or else a bearer token, such as that of a single sign-on.
#define GATEWAY_LOGIN_VARIABLE "CONSENS_PROXY_LOGIN"

// In the scheme of a link's address: it is a client URL of etcd's API.
#define GATEWAY_ETCD "+etcd"

struct gateway {
    struct fetch_request request; // lacks the path and the patience
    struct cs_buffer fields;
    char login[PASSWORD_PREFIX_BYTES_MAX]; // NAME:PASSWORD of the user in those; or ""
};

bool gateway_has_login(void);

/*
 * `address` is that of a link (client/link.h). The endpoint must outlive the gateway. Close it also
 * after a failure. It may take some time to read the system's CAs.
 */
bool gateway_open(struct gateway *out,
                  const struct endpoint *endpoint,
                  const char *address,
                  const struct client_credential *credential,
                  struct error *out_error);
void gateway_close(struct gateway *gateway);

/* Makes one request. A refused handshake gets advice. */
enum fetch_outcome gateway_fetch(const struct fetch_request *request,
                                 struct fetch_response *out,
                                 struct error *out_reason);

/* The code of a node's error; CS_OK if the response is none. */
enum cs_status gateway_status_of(const struct fetch_response *response);
/* True if a proxy demands a login, or redirects the request. */
bool gateway_is_barred(const struct fetch_response *response);
/* Writes a clause about the server for any response but the expected one. */
void gateway_explain(const struct fetch_response *response, struct error *out_reason);

#endif
