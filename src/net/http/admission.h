/*
 * admission.h - the rule that admits a request which waits for the cluster or for its body.
 *
 * Such a request holds a connection and some memory. A long poll takes a share of both (B5), as a
 * stream does. Other requests end soon, and a share would cost each a lock. So they take one only
 * while the server is crowded: server/http/threads of them, or an eighth of the connections, run
 * without, and open files or memory are half used. The engine limits and shares out all requests
 * that reach it.
 *
 * Thread: any; an admission belongs to one worker.
 */
#ifndef CONSENS_NET_HTTP_ADMISSION_H
#define CONSENS_NET_HTTP_ADMISSION_H

#include "net/http/refusal.h"
#include "net/http/server.h"

struct admission { // of one request; starts zeroed
    bool is_free;  // it counts in http.free_count instead of having shares
    struct share file;
    struct share memory;
    uint64_t counted_bytes; // in MEMORY_CONNECTIONS
};

/* Ask before the request's plan, which must then name the user. */
bool admission_is_crowded(const struct http *http);
/* `bytes` is the memory that the request can come to hold. False: 429. */
bool admission_enter(struct http *http,
                     const struct http_request *request,
                     const struct http_plan *plan,
                     uint64_t bytes,
                     struct admission *out,
                     struct refusal *refusal);
/* Accepts one that has not entered, or has left. */
void admission_leave(struct http *http, struct admission *admission);

#endif
