/*
 * fetch.h - the program's HTTP client: for --join, for URLs as endpoints, and for `consens dev`.
 * It follows no redirect.
 *
 * Thread: any. Without a sink, it blocks for a few times the patience at most.
 * SIGPIPE must be ignored or blocked.
 */
#ifndef CONSENS_NODE_FETCH_H
#define CONSENS_NODE_FETCH_H

#include "config/address.h"
#include "net/crypto/secret.h"

#include <jansson.h>
#include <openssl/types.h>

enum { FETCH_PATIENCE_MS = 2000, FETCH_LOGIN_BYTES = 192 };

enum [[nodiscard]] fetch_outcome {
    FETCH_OK,      // the response may have any status
    FETCH_DOWN,    // a later attempt may succeed
    FETCH_REFUSED, // it will not
};

/* Takes the body of a response with status 200, of any size. It must notice a short one itself. */
struct fetch_sink {
    bool (*take)(void *context, struct cs_view part); // false: stop
    // Asked whenever the patience ends before the response begins; or NULL.
    bool (*may_wait)(void *context);
    void *context;
    size_t
        part_bytes; // of each part but the last, at least; the patience applies to each
};

struct fetch_connection { // for several requests to one server; zeroed but for `cancel`
    int cancel;  // while this descriptor is readable, a request fails at once; or -1
    BIO *stream; // NULL: it is closed
    int descriptor;
    uint64_t used_ms;
};

struct fetch_trust {               // the CAs that may have signed a server's certificate
    const char *file;              // even an intermediate; or NULL
    const struct secrets *secrets; // or NULL
    bool has_system;
    const char *certificate; // as in struct fetch_request
    const char *key;
};

struct fetch_request {
    struct address address; // numeric
    const char *url; // as written, for its host name and its path; NULL: only the address
    const char *path;
    uint32_t patience_ms; // for each step: connecting, the handshake, the response
    bool is_https;
    // Only for HTTPS. The request carries this secret's root token, so the server must first show a
    // certificate from its CA. NULL: there is no token, and the certificate is not verified.
    const struct secret *secret;
    const char *login;       // NAME:PASSWORD for HTTP Basic, instead of a token; or NULL
    const char *certificate; // the PEM file of a client certificate; or NULL
    const char *key;         // NULL: it is in that file
    // Of fetch_new_trusted(), instead of those two. It verifies the server for the URL's host.
    SSL_CTX *trusted;
    struct cs_view fields;         // further header lines
    struct cs_view bytes;          // a body, which makes it a POST
    const struct fetch_sink *sink; // or NULL
    struct fetch_connection *kept; // or NULL
};

struct fetch_response {
    uint32_t status; // 0: it is not HTTP
    json_t *body;    // NULL: it is not JSON. The caller releases it with json_decref()
    size_t head_bytes;
    bool is_sent;   // the server may have got the request, whatever the outcome
    bool is_zeromq; // the server speaks ZMTP
    // Causes of FETCH_REFUSED:
    bool lacks_tls;
    bool has_alert; // the server has refused the handshake
};

/* For SSL_CTX_free(). Threads may share it. NULL: it has failed. */
SSL_CTX *fetch_new_trusted(const struct fetch_trust *trust, struct error *out_error);
void fetch_disconnect(struct fetch_connection *connection);

/* The error is a clause about the server. Only FETCH_OK yields a body. */
enum fetch_outcome fetch_get(const struct fetch_request *request,
                             struct fetch_response *out,
                             struct error *out_error);
/* Parses a whole response as fetch_get() does. The bytes may be any. */
struct fetch_response fetch_parse(struct cs_view bytes);

#endif
