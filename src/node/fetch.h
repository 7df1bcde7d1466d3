/*
 * fetch.h - one HTTP request to a node, for --join, for URLs as endpoints, and for `consens dev`.
 *
 * Thread: any. Without a sink, it blocks for a few times the patience at most.
 * SIGPIPE must be ignored or blocked.
 */
#ifndef CONSENS_NODE_FETCH_H
#define CONSENS_NODE_FETCH_H

#include "config/address.h"
#include "net/crypto/secret.h"

#include <jansson.h>

enum { FETCH_PATIENCE_MS = 2000, FETCH_LOGIN_BYTES = 192 };

enum fetch_outcome {
    FETCH_OK,      // the response may have any status
    FETCH_DOWN,    // a later attempt may succeed
    FETCH_REFUSED, // it will not
};

/* Takes the body of a response with status 200, of any size. It must notice a short one itself. */
struct fetch_sink {
    bool (*take)(void *context, struct cs_view part); // false: stop
    // Asked whenever the patience ends before the response begins. It then applies to each MiB.
    bool (*may_wait)(void *context);
    void *context;
};

struct fetch_request {
    struct address address; // numeric
    const char *url; // as written, for its host name; NULL: there is only the address
    const char *path;
    uint32_t patience_ms; // for each step: connecting, the handshake, the response
    bool is_https;
    // Only for HTTPS. The request carries this secret's root token, so the server must first show a
    // certificate from its CA. NULL: there is no token, and the certificate is not verified.
    const struct secret *secret;
    const char *login;       // NAME:PASSWORD for HTTP Basic, instead of a token; or NULL
    const char *certificate; // the PEM file of a client certificate; or NULL
    const char *key;         // NULL: it is in that file
    const char *body;        // makes it a POST; or NULL
    const char *token;       // instead of the secret's; or NULL or ""
    bool is_token_secret;    // it is sent only over HTTPS
    bool verifies;           // the server's certificate, for the URL's host
    const char *authority;   // a PEM file; NULL: the CAs of the system
    const struct fetch_sink *sink; // or NULL
};

struct fetch_response {
    uint32_t status; // 0: it is not HTTP
    json_t *body;    // NULL: it is not JSON. The caller releases it with json_decref()
    size_t head_bytes;
    bool is_zeromq; // the server speaks ZMTP
    // Causes of FETCH_REFUSED:
    bool lacks_tls;
    bool has_alert; // the server has refused the handshake
};

/* The error is a clause about the server. Only FETCH_OK yields a body. */
enum fetch_outcome fetch_get(const struct fetch_request *request,
                             struct fetch_response *out,
                             struct error *out_error);
/* Its last step. The bytes may be any. */
struct fetch_response fetch_parse(struct cs_view bytes);

#endif
