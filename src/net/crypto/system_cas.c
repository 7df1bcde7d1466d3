#include "net/crypto/system_cas.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <unistd.h>

// Only the first one found counts: a stale copy could hold a CA that the administrator has removed.
static const char *const BUNDLES[] = {
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", // Fedora, RHEL, Amazon Linux
    "/etc/ssl/ca-bundle.pem",                            // SUSE
    "/etc/ssl/certs/ca-certificates.crt",                // Arch, Alpine, Gentoo, NixOS
    "/etc/ssl/cert.pem",                                 // older minimal Alpine
};

static bool is_set(const char *variable)
{
    const char *value = getenv(variable); // NOLINT(concurrency-mt-unsafe)
    return value != NULL && value[0] != '\0';
}

static bool has_own_paths(void)
{
    return is_set(X509_get_default_cert_file_env()) ||
           is_set(X509_get_default_cert_dir_env()) ||
           access(X509_get_default_cert_file(), F_OK) == 0 ||
           access(X509_get_default_cert_dir(), F_OK) == 0;
}

void system_cas_trust(SSL_CTX *context)
{
    if (has_own_paths()) {
        (void)SSL_CTX_set_default_verify_paths(context);
        return;
    }
    for (size_t i = 0; i < sizeof BUNDLES / sizeof BUNDLES[0]; i++) {
        if (access(BUNDLES[i], F_OK) == 0) {
            (void)SSL_CTX_load_verify_file(context, BUNDLES[i]);
            ERR_clear_error();
            return;
        }
    }
}
