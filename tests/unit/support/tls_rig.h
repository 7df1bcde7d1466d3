/*
 * tls_rig.h - certificates, the settings of a node with a secret, and a TLS client. All files are
 * in the scratch directory (scratch.h).
 *
 * Thread: the test's.
 */
#ifndef CONSENS_TESTS_TLS_RIG_H
#define CONSENS_TESTS_TLS_RIG_H

#include "config/settings.h"

#include <openssl/ssl.h>

enum { DAY_S = 24 * 60 * 60, TLS_RIG_PATIENCE_MS = 20000 };

/*
 * Writes NAME.pem and NAME.key, valid for localhost from yesterday until `days` from now. `subject`
 * is the CN, or several separated by commas. Without an issuer's name, it is a root CA; a name that
 * ends in "ca" is a CA, too.
 */
void tls_rig_issue(const char *name, const char *subject, const char *issuer, int days);
X509 *tls_rig_read(const char *name);
/* Writes the contents of one or two files into another. */
void tls_rig_join(const char *to, const char *first, const char *second);

/* Writes `secret` with one secret, made of this digit, and its CA as cluster.pem. */
void tls_rig_write_secret(char digit);
/* Does that for '1', and opens the keyring. The node listens on any port of loopback. */
void tls_rig_settings(struct settings *out_settings);

/* A client that trusts CA.pem, expects localhost, and presents NAME.pem unless that is NULL. */
SSL *tls_rig_client(const char *ca, const char *name);
/* A blocking socket whose calls give up after TLS_RIG_PATIENCE_MS. It is from 127.0.0.HOST. */
int tls_rig_connect(uint32_t port, uint32_t host);
/* Closes the client's socket without a word of TLS, and frees the client. */
void tls_rig_drop(SSL *client);

#endif
