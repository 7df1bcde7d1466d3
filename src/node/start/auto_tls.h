/*
 * auto_tls.h - the self-signed certificate of etcd's auto-tls, in the files where etcd keeps it.
 *
 * Thread: main, with the data directory locked.
 */
#ifndef CONSENS_NODE_START_AUTO_TLS_H
#define CONSENS_NODE_START_AUTO_TLS_H

#include "base/error.h"
#include "config/settings.h"

/* Makes the certificate and its key if the settings ask for them, unless both exist. */
bool auto_tls_prepare(const struct settings *settings, struct error *out_error);

#endif
