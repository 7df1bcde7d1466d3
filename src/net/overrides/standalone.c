/*
 * standalone.c - only the static program links this file. The host's NSS modules and OpenSSL
 * providers are built for the host's libraries, and can crash a program that brings its own.
 */
#include "base/check.h"

#include <nss.h>
#include <openssl/crypto.h>

__attribute__((constructor)) static void ignore_host_modules(void)
{
    CHECK(__nss_configure_lookup("hosts", "files dns") == 0);
    CHECK(__nss_configure_lookup("passwd", "files") == 0);
    CHECK(OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT,
                              nullptr) == 1);
}
