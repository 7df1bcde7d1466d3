#include "net/http/tls_context.h"

#include "base/check.h"
#include "net/http/tls_flags.h"

#include <openssl/err.h>
#include <stdio.h>
#include <string.h>

enum { CLIENT_CHAIN_BYTES_MAX = 32 * 1024, CLIENT_CHAIN_DEPTH_MAX = 6 };

// In the order of preference, each after its length. A proxy that offers both needs h2 for gRPC.
static const unsigned char PROTOCOLS[] = "\x02h2\x08http/1.1\x08http/1.0";
enum { HTTP2_BYTES = 3 };

// Without the finite-field groups and P-521, with which a client could demand far more work.
#define GROUPS "X25519:P-256:P-384"

static int select_protocol(SSL *ssl,
                           const unsigned char **out,
                           unsigned char *out_bytes,
                           const unsigned char *offered,
                           unsigned int offered_bytes,
                           void *context)
{
    (void)context;
    unsigned int skipped_bytes = SSL_get_app_data(ssl) != nullptr ? 0 : HTTP2_BYTES;
    unsigned char *selected = nullptr;
    if (SSL_select_next_proto(&selected, out_bytes, PROTOCOLS + skipped_bytes,
                              sizeof PROTOCOLS - 1 - skipped_bytes, offered,
                              offered_bytes) != OPENSSL_NPN_NEGOTIATED) {
        return SSL_TLSEXT_ERR_ALERT_FATAL;
    }
    *out = selected;
    return SSL_TLSEXT_ERR_OK;
}

void tls_context_offer_http2(SSL *ssl)
{
    CHECK(SSL_set_app_data(ssl, ssl) == 1); // any pointer marks it
}

void tls_context_set_groups(SSL_CTX *context, const char *groups)
{
    char list[64];
    (void)snprintf(list, sizeof list, "X25519MLKEM768:%s", groups);
    if (SSL_CTX_set1_groups_list(context, list) != 1) { // OpenSSL before 3.5: Debian 12
        (void)SSL_CTX_set1_groups_list(context, strchr(list, ':') + 1);
    }
}

static void set_policy(SSL_CTX *context)
{
    if (SSL_CTX_get_min_proto_version(context) < TLS1_2_VERSION) {
        CHECK(SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1);
    }
    (void)SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20");
    tls_context_set_groups(context, GROUPS);
    (void)SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION);
    // No session is resumed, because that skips the verification of the client's certificate.
    (void)SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
    (void)SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    (void)SSL_CTX_set_num_tickets(context, 0);
    // Writes behave as send() does, and an idle connection has no buffers.
    (void)SSL_CTX_set_mode(
        context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                     SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    (void)SSL_CTX_set_read_ahead(context, 1); // one read() for a record, not two
    SSL_CTX_set_alpn_select_cb(context, select_protocol, nullptr);
}

static bool use_identity(SSL_CTX *context, const struct tls_identity *identity)
{
    bool is_used =
        SSL_CTX_use_certificate(context, sk_X509_value(identity->chain, 0)) == 1 &&
        SSL_CTX_use_PrivateKey(context, identity->key) == 1;
    for (int i = 1; is_used && i < sk_X509_num(identity->chain); i++) {
        is_used =
            SSL_CTX_add1_chain_cert(context, sk_X509_value(identity->chain, i)) == 1;
    }
    return is_used;
}

// The store begins empty: the system's CAs are never trusted.
static void trust(SSL_CTX *context, const STACK_OF(X509) * client_cas)
{
    X509_STORE *store = SSL_CTX_get_cert_store(context);
    for (int i = 0; i < sk_X509_num(client_cas); i++) {
        CHECK(X509_STORE_add_cert(store, sk_X509_value(client_cas, i)) == 1);
        (void)SSL_CTX_add_client_CA(context, sk_X509_value(client_cas, i));
    }
    // An intermediate CA can be trusted without its root, and so without its siblings.
    CHECK(X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN) == 1);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
    SSL_CTX_set_verify_depth(context, CLIENT_CHAIN_DEPTH_MAX);
    (void)SSL_CTX_set_max_cert_list(context, CLIENT_CHAIN_BYTES_MAX);
}

SSL_CTX *tls_context_new(const struct tls_identity *identity,
                         const STACK_OF(X509) * client_cas,
                         struct error *out_error)
{
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    if (context == nullptr || !use_identity(context, identity)) {
        const char *reason = ERR_reason_error_string(ERR_peek_last_error());
        (void)error_set(out_error, "OpenSSL rejects the node's certificate: %s",
                        reason != nullptr ? reason : "no reason is given");
        SSL_CTX_free(context);
        ERR_clear_error();
        return nullptr;
    }
    set_policy(context);
    if (client_cas != nullptr) {
        trust(context, client_cas);
    }
    ERR_clear_error();
    return context;
}

int tls_context_verify(const SSL_CTX *context,
                       const SSL *ssl,
                       int64_t now_s,
                       int64_t *out_until_s)
{
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    CHECK(check != nullptr);
    CHECK(X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(context),
                              SSL_get0_peer_certificate(ssl),
                              SSL_get_peer_cert_chain(ssl)) == 1);
    CHECK(X509_STORE_CTX_set_default(check, "ssl_client") == 1);
    X509_STORE_CTX_set_time(check, 0, (time_t)now_s);
    X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(check),
                                     SSL_get_security_level(ssl));
    int result = X509_V_OK;
    if (tls_flags_verify(check) != 1) {
        result = X509_STORE_CTX_get_error(check);
        result = result != X509_V_OK ? result : X509_V_ERR_UNSPECIFIED;
    }
    *out_until_s = pem_find_validity(X509_STORE_CTX_get0_chain(check)).until_s;
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return result;
}
