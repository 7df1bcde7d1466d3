/*
 * tunnel.h - carries the client protocol in HTTP requests to a node's URL (POST /-/call), where its
 * client port cannot be reached. Retries, sessions and failover stay with libconsens.
 *
 * The credential goes only to a server whose certificate is valid for the URL's host, or a password
 * to an explicit http:// URL (target.c). No redirect is followed.
 *
 * A response of a proxy never proves that a write was not applied, except 413. A load balancer may
 * send each request to another node, so each names the cluster that the first one has reached.
 *
 * Thread: each request in flight has its own, with a connection that later requests use again.
 */
#ifndef CONSENS_CLI_REMOTE_TUNNEL_H
#define CONSENS_CLI_REMOTE_TUNNEL_H

#include "client/transport.h"

extern const struct transport tunnel_transport;

#endif
