/*
 * url.h - lets an endpoint be a node's http:// or https:// URL.
 *
 * Commands prefer the client port, which is faster and leads to the other members. GET /-/live
 * returns the node's listen addresses. The client does that in the background, as it resolves a
 * host name (client/endpoints.h), and again after a connection has failed.
 *
 * There are at most two candidates. One is the port that the node advertises. The other is its
 * listen port at the IP address that has responded, if the node's HTTP port is that of the URL and
 * the client port listens on that address. Another cluster may listen on either, so the client uses
 * one only after the node there has shown a tag of /-/live (client/discovery.h).
 *
 * The URL itself is a further address, for where no client port can be reached (tunnel.h).
 *
 * The lookup has no credential, and does not verify the certificate: the CURVE handshake or the
 * tunnel authenticates the server before anything else is sent.
 *
 * A client URL of etcd's API answers /-/live with an error of its own, and is used only as a
 * tunnel.
 *
 * HOST:PORT is such a URL too: https:// with a token, the secret or an option for TLS, or else
 * http://.
 *
 * Thread: main only, except url_take_response().
 */
#ifndef CONSENS_CLI_REMOTE_URL_H
#define CONSENS_CLI_REMOTE_URL_H

#include "client/endpoints.h"
#include "node/fetch.h"

#define URL_PLAIN_PASSWORD                                                               \
    "commands would send the password unencrypted. Write https:// for each endpoint, "   \
    "or add --secret or CONSENS_SECRET, or write http:// to allow that"

/* An endpoint_reader for tcp:// and these URLs. */
bool url_read_endpoint(struct endpoint *endpoint, struct error *out_reason);
bool url_lacks_scheme(const struct endpoint *endpoint);
bool url_is_https(const struct endpoint *endpoint);
/* True for a URL whose port is only that of its scheme. */
bool url_lacks_port(const struct endpoint *endpoint);
/* Compares the IP addresses, and the names in any case. It looks nothing up. */
bool url_is_same_host(const struct address *left, const struct address *right);

/* Sets the addresses of `out_host`, or its error, from the response of a native port. */
void url_take_response(const struct endpoint *endpoint,
                       const struct address *reached,
                       const struct fetch_response *response,
                       struct host *out_host);

/* True if a port of etcd's API has refused a path that it does not serve. */
bool url_is_etcd_port(const struct fetch_response *response);

#endif
