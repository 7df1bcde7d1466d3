/*
 * fetch.h - one HTTP GET from another node.
 *
 * Over HTTPS the request carries the root token, so the server must first show a certificate from
 * the CA of the same secret. Plain HTTP never carries a token.
 *
 * Thread: any. It blocks for a few seconds at most, and on a name server. SIGPIPE must be ignored.
 */
#ifndef CONSENS_NODE_FETCH_H
#define CONSENS_NODE_FETCH_H

#include "crypto/secret.h"

enum fetch_outcome {
    FETCH_OK,      // the response may have any status
    FETCH_DOWN,    // a later attempt may succeed
    FETCH_REFUSED, // it will not
};

/*
 * `url` is http://HOST:PORT or https://HOST:PORT; only the latter reads `secrets`. Replaces the
 * content of `out_response`. The error is a clause about the server.
 */
enum fetch_outcome fetch_get(const char *url,
                             const char *path,
                             const struct secrets *secrets,
                             struct cs_buffer *out_response,
                             struct error *out_error);

#endif
