/*
 * route.h - finds the page or key that a request's target names.
 *
 * A key is the percent-decoded path after '/', byte for byte: "//" and ".." are kept. A raw
 * path that ends in '/' names a key prefix. One that ends in %2F names a key.
 * Paths under "/-/" are pages of the server, except "/-/kv/KEY" and "/-/hex/KEY", which reach every
 * key. The second has the key in hexadecimal, which no proxy rewrites. "/-/json/VERB" has it in
 * the body.
 *
 * Thread: any.
 */
#ifndef CONSENS_FRONT_REST_ROUTE_H
#define CONSENS_FRONT_REST_ROUTE_H

#include "base/limits.h"
#include "front/rest/assets.h"
#include "net/http/refusal.h"
#include "protocol/api/ops.h"

enum route_kind {
    ROUTE_KEY,
    ROUTE_PREFIX,
    ROUTE_TXN,
    ROUTE_UNDO,
    ROUTE_JSON, // the body has the key
    ROUTE_CALL, // the body is a request of the client protocol
    ROUTE_STATUS,
    ROUTE_LIVE,
    ROUTE_READY,
    ROUTE_VERSION,
    ROUTE_METRICS,
    ROUTE_LIMITS,
    ROUTE_REPORT, // the engine responds with the page
    ROUTE_LEADER,
    ROUTE_MEMBER, // the key is its name
    ROUTE_SNAPSHOT,
    ROUTE_TOKEN, // the key is its name
    ROUTE_ASSET,
    ROUTE_REDIRECT, // to the web page
    ROUTE_METHODS,  // OPTIONS, for any path
};

enum route_lock { // of ROUTE_JSON
    ROUTE_NO_LOCK,
    ROUTE_TAKES_LOCK, // the key must be absent
    ROUTE_HOLDS_LOCK, // the key is its own fence
};

struct route {
    enum route_kind kind;
    enum route_lock lock;
    const char *allow;         // the methods of this path
    enum op operation;         // OP_STATUS if the front responds without a request
    const struct asset *asset; // of ROUTE_ASSET
    size_t key_bytes; // ROUTE_KEY: 1..LIMIT_KEY_BYTES; ROUTE_PREFIX: 0 for all keys
    uint8_t key[LIMIT_KEY_BYTES];
};

/* `path` and `query` are not decoded. Returns false for 400, 404, 405 or 414. */
bool route_find(struct cs_view method,
                struct cs_view path,
                struct cs_view query,
                struct route *out_route,
                struct refusal *refusal);

/* Copies the key that the body of a ROUTE_JSON names. Returns false for 414. */
bool route_set_key(struct route *route, struct cs_view key, struct refusal *refusal);

/* The query parameter that selects the operation (enum op), or NULL. */
const char *route_selector(uint32_t operation);

/* Whether it accesses keys, as opposed to the node. */
bool route_is_data(const struct route *route);

/* Whether the reply is the same for every caller, and tells nothing about the cluster. */
bool route_is_static(const struct route *route);

/* Whether the path is that of the web page or of one of its files. */
bool route_is_ui(struct cs_view path);

/* 405, for a method that keys do not take. Returns false. */
bool route_refuse_method(struct cs_view method, struct refusal *refusal);

/*
 * Whether the path names a page of the server. Errors there are always JSON.
 */
bool route_is_server(struct cs_view path);

#endif
