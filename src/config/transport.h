/*
 * transport.h - how the ports of a node are secured.
 *
 * For `consens server`, the secret decides on both encryption and authentication. A node that was
 * started as etcd takes them from its listeners, and its native ports follow the strictest one.
 *
 * Thread: any.
 */
#ifndef CONSENS_CONFIG_TRANSPORT_H
#define CONSENS_CONFIG_TRANSPORT_H

#include "config/settings.h"

/* The file of the node's keyring, or "". */
const char *transport_secret(const struct settings *settings);
/* Whether the peers use CURVE: with that secret, or anonymously for peer-auto-tls. */
bool transport_encrypts_peers(const struct settings *settings);

/* Whether any port takes TLS, so that the node needs a certificate. */
bool transport_has_tls(const struct settings *settings);
/* Whether the HTTP port takes only TLS, and the ZeroMQ port only CURVE. */
bool transport_is_https(const struct settings *settings);
/* Whether a TLS handshake fails without a client certificate. */
bool transport_demands_certificate(const struct settings *settings);

/*
 * Copies an address of etcd's flags, with any prefix. There 0.0.0.0 includes IPv6, so it becomes
 * [::] if the kernel has IPv6.
 */
void transport_widen(const char *address, char out[SETTINGS_TEXT_BYTES]);

/* Turns a listen address on [::], with any prefix, into 0.0.0.0 if the kernel has no IPv6. */
void transport_narrow(char address[SETTINGS_TEXT_BYTES]);

#endif
