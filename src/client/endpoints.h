/*
 * endpoints.h - parses a list of endpoints and resolves their host names.
 *
 * Thread: any; a lookup task has one owner.
 */
#ifndef CONSENS_CLIENT_ENDPOINTS_H
#define CONSENS_CLIENT_ENDPOINTS_H

#include "base/error.h"
#include "base/task.h"
#include "config/address.h"

#include <consens/client.h>

enum { ENDPOINT_BYTES = 300 }; // tcp://, a host of 255 characters, a port

struct endpoint;
struct host;
struct transport; // transport.h

/* Replaces the result of resolving `endpoint` by the client port of the node that responds at one
 * of these addresses. Runs on a background thread, and may block. */
typedef void endpoint_locator(const struct endpoint *endpoint, struct host *host);

struct endpoint {
    char name[ENDPOINT_BYTES]; // as the caller wrote it
    struct address address;    // may be a host name
    endpoint_locator *locate;  // NULL: `address` is the client port
    const char *advice;        // a constant sentence that follows its error; or NULL
    bool has_path;             // a proxy serves the node under it
    bool has_credential;       // for `locate`: the port must speak CURVE
    bool prefers_tls;          // for `locate`: without a scheme, it is https://
    bool has_password;     // for `locate`: without a scheme, the user expects encryption
    bool takes_older;      // for `locate`: also a client URL of the last release will do
    bool is_located_again; // for `locate`: an earlier result has led nowhere
    // For the addresses of `locate` that do not begin with tcp://; NULL: it must give none.
    const struct transport *transport;
    bool needs_transport; // for `locate`: it must give no client port
    const char *node;     // for `transport`: the only node that may respond; NULL: any
};

struct endpoints {
    struct endpoint items[CONSENS_ENDPOINTS_MAX];
    uint32_t count;
};

/* Commas or white space separate the endpoints. An endpoint with an invalid host name is skipped,
 * unless no other is left. On failure, returns false and sets out_error. */
bool endpoints_parse(const char *text,
                     struct endpoints *out_endpoints,
                     struct error *out_error);

/* Fills in an endpoint from its name. On failure it may remove secrets from the name. */
typedef bool endpoint_reader(struct endpoint *endpoint, struct error *out_reason);
/* Like endpoints_parse(), for a caller that accepts more than tcp://. */
bool endpoints_parse_with(endpoint_reader *read_one,
                          const char *text,
                          struct endpoints *out_endpoints,
                          struct error *out_error);

enum {
    HOST_ERROR_BYTES = 384,
    HOST_ADDRESSES_MAX = 16,
    HOST_ADDRESS_BYTES = 80, // tcp://[IPv6 address%interface]:port
};

struct node_tags { // of the node that has responded at a URL (protocol/wire/endpoints.h)
    uint64_t process; // 0: the endpoint is no URL
    uint64_t cluster; // 0: none yet
};

struct host {
    char error[HOST_ERROR_BYTES]; // "": the name was resolved
    bool is_down;                 // the error is that of a node, which may come back
    struct node_tags tags;        // a node at the addresses must show one of them
    uint32_t located_ms;          // the time that `locate` has taken
    uint32_t count;
    char addresses[HOST_ADDRESSES_MAX][HOST_ADDRESS_BYTES]; // for ZeroMQ or the transport
};

/* Creates the task that finds all addresses of the endpoint. */
struct task *host_new(const struct endpoint *endpoint);
/* Returns true once per start of the task, when its result is available. */
bool host_take(struct task *task, struct host *out_host);

/* Compares the names as they are written. */
bool endpoints_has(const struct endpoints *endpoints, const char *name);

#endif
