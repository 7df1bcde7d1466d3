#define _GNU_SOURCE // memmem()

#include "net/crypto/system_cas.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/plain_files.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { BUNDLE_BYTES_MAX = 4 * 1024 * 1024 };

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
    return value != nullptr && value[0] != '\0';
}

static bool has_own_paths(void)
{
    return is_set(X509_get_default_cert_file_env()) ||
           is_set(X509_get_default_cert_dir_env()) ||
           access(X509_get_default_cert_file(), F_OK) == 0 ||
           access(X509_get_default_cert_dir(), F_OK) == 0;
}

/* NULL: there is none. */
static const char *find_bundle(void)
{
    if (has_own_paths()) {
        const char *path =
            getenv(X509_get_default_cert_file_env()); // NOLINT(concurrency-mt-unsafe)
        return path != nullptr ? path : X509_get_default_cert_file();
    }
    for (size_t i = 0; i < sizeof BUNDLES / sizeof BUNDLES[0]; i++) {
        if (access(BUNDLES[i], F_OK) == 0) {
            return BUNDLES[i];
        }
    }
    return nullptr;
}

static void load_bundle(X509_STORE *store)
{
    const char *path = find_bundle();
    (void)ERR_set_mark();
    if (path != nullptr) {
        (void)X509_STORE_load_file(store, path);
    }
    (void)ERR_pop_to_mark();
}

/*
 * False if the bundle may also forbid a CA, as OpenSSL's TRUSTED CERTIFICATE can. A pipe can be
 * read only once.
 */
static bool only_adds_trust(const char *path)
{
    static const char LABEL[] = "BEGIN TRUSTED CERTIFICATE";
    struct stat status;
    struct cs_buffer text = {};
    const bool only_adds = stat(path, &status) == 0 && S_ISREG(status.st_mode) &&
                           files_load(path, 0, BUNDLE_BYTES_MAX, &text) == 0 &&
                           text.bytes > 0 && text.bytes < BUNDLE_BYTES_MAX &&
                           memmem(text.data, text.bytes, LABEL, strlen(LABEL)) == nullptr;
    buffer_fini(&text);
    return only_adds;
}

/* A trial tells whether the bundle is needed. The verdict is always OpenSSL's usual one. */
static int verify(X509_STORE_CTX *check, void *unused)
{
    (void)unused;
    X509_STORE *store = X509_STORE_CTX_get0_store(check);
    X509_STORE_CTX *trial = X509_STORE_CTX_new();
    (void)ERR_set_mark();
    const bool suffices =
        trial != nullptr &&
        X509_STORE_CTX_init(trial, store, X509_STORE_CTX_get0_cert(check),
                            X509_STORE_CTX_get0_untrusted(check)) == 1 &&
        X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(trial),
                               X509_STORE_CTX_get0_param(check)) == 1 &&
        X509_verify_cert(trial) == 1;
    (void)ERR_pop_to_mark();
    X509_STORE_CTX_free(trial);
    if (!suffices) {
        load_bundle(store);
    }
    return X509_verify_cert(check) == 1;
}

void system_cas_trust(SSL_CTX *context)
{
    X509_STORE *store = SSL_CTX_get_cert_store(context);
    const char *path = find_bundle();
    // The list of lookups has no lock, so it must be complete before threads share it.
    CHECK(X509_STORE_add_lookup(store, X509_LOOKUP_file()) != nullptr);
    if (has_own_paths()) {
        (void)SSL_CTX_set_default_verify_dir(context);
        (void)SSL_CTX_set_default_verify_store(context);
    }
    if (path != nullptr && only_adds_trust(path)) {
        SSL_CTX_set_cert_verify_callback(context, verify, nullptr);
    } else {
        load_bundle(store);
    }
}
