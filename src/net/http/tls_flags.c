#include "net/http/tls_flags.h"

#include "base/check.h"
#include "base/text.h"
#include "config/transport.h"
#include "net/http/chains.h"
#include "net/http/tls_context.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>

enum {
    NAME_BYTES = 256,
    VERSION_1_2 = 12,
    VERSION_1_3 = 13,
    FLAGS_INDEX = 0, // of the store's data for the application
};

/* ---- versions and cipher suites ---------------------------------------------------- */

struct suites { // in OpenSSL's names, separated by colons
    struct cs_buffer of_1_2;
    struct cs_buffer of_1_3;
};

static bool is_of_1_3(const char *name)
{
    return text_begins(name, "TLS_AES_") || text_begins(name, "TLS_CHACHA20_");
}

// NULL: OpenSSL lacks the suite, or it is of a kind that etcd lacks, such as an anonymous one.
static const char *translate(SSL_CTX *trial, char name[NAME_BYTES])
{
    // Go also has these suites under a name without the hash.
    const char *cipher = strstr(name, "_WITH_");
    if (cipher != nullptr && strcmp(cipher, "_WITH_CHACHA20_POLY1305") == 0) {
        size_t bytes = strlen(name);
        (void)snprintf(name + bytes, NAME_BYTES - bytes, "_SHA256");
    }
    const char *own = OPENSSL_cipher_name(name);
    if (strcmp(own, "(NONE)") == 0) {
        return nullptr;
    }
    if (is_of_1_3(name)) {
        return own;
    }
    bool is_signed = text_begins(name, "TLS_ECDHE_ECDSA_") ||
                     text_begins(name, "TLS_ECDHE_RSA_") ||
                     text_begins(name, "TLS_RSA_WITH_");
    bool is_strong = cipher != nullptr && (text_begins(cipher, "_WITH_AES_") ||
                                           text_begins(cipher, "_WITH_CHACHA20_"));
    return is_signed && is_strong && SSL_CTX_set_cipher_list(trial, own) == 1 ? own
                                                                              : nullptr;
}

static bool list_suites(SSL_CTX *trial,
                        const char *names,
                        struct suites *out,
                        struct error *out_error)
{
    struct cs_view rest = view_of_text(names);
    struct cs_view part = {};
    while (text_take_part(&rest, ',', &part)) {
        char name[NAME_BYTES];
        part = text_trim(part);
        if (part.bytes == 0) {
            continue;
        }
        (void)snprintf(name, sizeof name, "%.*s", (int)part.bytes,
                       (const char *)part.data);
        const char *own = translate(trial, name);
        if (own == nullptr) {
            return error_set(
                out_error,
                "--cipher-suites: %s is unknown or not available. Remove it; "
                "consens offers the suites with AES or ChaCha20, such as "
                "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
                name);
        }
        struct cs_buffer *list = is_of_1_3(name) ? &out->of_1_3 : &out->of_1_2;
        text_append(list, list->bytes > 0 ? ":" : "");
        text_append(list, own);
    }
    return true;
}

static const char *end_text(struct cs_buffer *list)
{
    buffer_append(list, "", 1);
    return (const char *)list->data;
}

// As in etcd, a list without a suite of TLS 1.3 leaves that version as it is.
static bool
set_protocol(SSL_CTX *context, const struct as_etcd_tls *flags, struct error *out_error)
{
    struct suites suites = {};
    bool is_set = list_suites(context, flags->cipher_suites, &suites, out_error);
    bool needs_1_3 = flags->version_min == VERSION_1_3 ||
                     (suites.of_1_3.bytes > 0 && suites.of_1_2.bytes == 0);
    if (is_set && needs_1_3 && flags->version_max == VERSION_1_2) {
        is_set = error_set(out_error,
                           "--tls-max-version excludes TLS 1.3, which --tls-min-version "
                           "or --cipher-suites demands");
    }
    if (is_set) {
        CHECK(suites.of_1_2.bytes == 0 ||
              SSL_CTX_set_cipher_list(context, end_text(&suites.of_1_2)) == 1);
        CHECK(suites.of_1_3.bytes == 0 ||
              SSL_CTX_set_ciphersuites(context, end_text(&suites.of_1_3)) == 1);
        CHECK(!needs_1_3 || SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1);
        CHECK(flags->version_max != VERSION_1_2 ||
              SSL_CTX_set_max_proto_version(context, TLS1_2_VERSION) == 1);
    }
    buffer_fini(&suites.of_1_2);
    buffer_fini(&suites.of_1_3);
    ERR_clear_error();
    return is_set;
}

bool tls_flags_check(const struct as_etcd_tls *flags, struct error *out_error)
{
    if (flags->cipher_suites[0] == '\0' && flags->version_max == 0) {
        return true; // without starting OpenSSL
    }
    SSL_CTX *trial = SSL_CTX_new(TLS_server_method());
    bool is_good =
        trial != nullptr
            ? set_protocol(trial, flags, out_error)
            : error_set(out_error, "OpenSSL cannot start TLS; check its configuration");
    SSL_CTX_free(trial);
    return is_good;
}

/* ---- client certificates ----------------------------------------------------------- */

// As in etcd, only the serial number counts: the operator's file needs no signature and no date.
static bool is_revoked(X509_STORE *store, const X509 *certificate)
{
    bool is_found = false;
    CHECK(X509_STORE_lock(store) == 1);
    const STACK_OF(X509_OBJECT) *objects = X509_STORE_get0_objects(store);
    for (int i = 0; !is_found && i < sk_X509_OBJECT_num(objects); i++) {
        X509_CRL *crl = X509_OBJECT_get0_X509_CRL(sk_X509_OBJECT_value(objects, i));
        is_found = crl != nullptr &&
                   X509_CRL_get0_by_serial(crl, nullptr,
                                           X509_get0_serialNumber(certificate)) != 0;
    }
    CHECK(X509_STORE_unlock(store) == 1);
    return is_found;
}

// The CN is no host name.
static bool has_allowed_host(X509 *certificate, const char *hosts)
{
    const unsigned int rules =
        X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS;
    struct cs_view rest = view_of_text(hosts);
    struct cs_view part = {};
    bool is_found = hosts[0] == '\0';
    while (!is_found && text_take_part(&rest, ',', &part)) {
        char host[NAME_BYTES];
        part = text_trim(part);
        (void)snprintf(host, sizeof host, "%.*s", (int)part.bytes,
                       (const char *)part.data);
        // For OpenSSL, a leading dot would stand for any name in that domain.
        is_found = host[0] != '\0' && host[0] != '.' &&
                   (X509_check_ip_asc(certificate, host, 0) == 1 ||
                    X509_check_host(certificate, host, 0, rules, nullptr) == 1);
    }
    return is_found;
}

// Verifies the chain, and that each certificate allows client authentication. OpenSSL's own check
// would also refuse anyExtendedKeyUsage, and key usages that etcd ignores.
static bool verify_for_clients(X509_STORE_CTX *check)
{
    if (X509_verify_cert(check) != 1) {
        return false;
    }
    const STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(check);
    bool is_fit = true;
    for (int i = 0; i < sk_X509_num(chain); i++) {
        uint32_t usage = X509_get_extended_key_usage(sk_X509_value(chain, i));
        is_fit = is_fit && (usage & (XKU_SSL_CLIENT | XKU_ANYEKU)) != 0;
    }
    X509_STORE_CTX_set_error(check, is_fit ? X509_V_OK : X509_V_ERR_INVALID_PURPOSE);
    return is_fit;
}

static int find_objection(X509_STORE_CTX *check, const struct as_etcd_tls *flags)
{
    X509_STORE *store = X509_STORE_CTX_get0_store(check);
    X509 *certificate = X509_STORE_CTX_get0_cert(check);
    const STACK_OF(X509) *sent = X509_STORE_CTX_get0_untrusted(check);
    bool has_revoked = is_revoked(store, certificate);
    for (int i = 0; i < sk_X509_num(sent); i++) {
        has_revoked = has_revoked || is_revoked(store, sk_X509_value(sent, i));
    }
    if (has_revoked) {
        return X509_V_ERR_CERT_REVOKED;
    }
    return has_allowed_host(certificate, flags->allowed_hosts)
               ? X509_V_OK
               : X509_V_ERR_HOSTNAME_MISMATCH;
}

int tls_flags_verify(X509_STORE_CTX *check)
{
    const struct as_etcd_tls *flags =
        X509_STORE_get_ex_data(X509_STORE_CTX_get0_store(check), FLAGS_INDEX);
    if (flags == nullptr) {
        return X509_verify_cert(check);
    }
    X509_VERIFY_PARAM *rules = X509_STORE_CTX_get0_param(check);
    CHECK(X509_VERIFY_PARAM_set_purpose(rules, X509_PURPOSE_ANY) == 1);
    // Otherwise a CA's name constraints would take a CN like john.doe for a host.
    X509_VERIFY_PARAM_set_hostflags(rules, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
    if (!chains_verify(check, verify_for_clients)) {
        return 0;
    }
    int objection = find_objection(check, flags);
    X509_STORE_CTX_set_error(check, objection);
    return objection == X509_V_OK ? 1 : 0;
}

static int verify_in_handshake(X509_STORE_CTX *check, void *context)
{
    (void)context;
    return tls_flags_verify(check);
}

void tls_flags_apply(SSL_CTX *context,
                     const struct settings *settings,
                     const STACK_OF(X509_CRL) * crls)
{
    const struct as_etcd_tls *flags = &settings->as_etcd.tls;
    X509_STORE *store = SSL_CTX_get_cert_store(context);
    struct error unused;
    CHECK(set_protocol(context, flags, &unused));
    // In TLS 1.2 the list also limits the curve of a client's key, and etcd takes P-521.
    tls_context_set_groups(context, "X25519:P-256:P-384:P-521");
    if (transport_demands_certificate(settings)) {
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
                           nullptr);
    }
    for (int i = 0; i < sk_X509_CRL_num(crls); i++) {
        CHECK(X509_STORE_add_crl(store, sk_X509_CRL_value(crls, i)) == 1);
    }
    // NOLINTNEXTLINE(performance-no-int-to-ptr): OpenSSL takes no pointer to const
    CHECK(X509_STORE_set_ex_data(store, FLAGS_INDEX, (void *)(uintptr_t)flags) == 1);
    SSL_CTX_set_cert_verify_callback(context, verify_in_handshake, nullptr);
    ERR_clear_error();
}
