/*
 * gateway.h - etcd's v3 API as JSON: a handler for net/http/http.h, whose context is a
 * struct gateway.
 *
 * Thread: main creates and destroys it; the handler runs on the server's threads.
 */
#ifndef CONSENS_ETCD_GATEWAY_GATEWAY_H
#define CONSENS_ETCD_GATEWAY_GATEWAY_H

#include "etcd/api/etcd.h"
#include "net/http/http.h"

extern const struct http_handler gateway_handler;

/* The arguments must outlive it. */
struct gateway *gateway_new(struct etcd *etcd, const struct settings *settings);
/* The server must have stopped. */
void gateway_destroy(struct gateway **gateway);

#endif
