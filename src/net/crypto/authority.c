#include "net/crypto/authority.h"

#include "base/check.h"
#include "base/hex.h"
#include "base/text.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>

#define CURVE_NAME "P-256"

enum {
    SEED_BYTES = 40,  // 64 bits more than the key, so that the remainder is uniform
    POINT_BYTES = 65, // uncompressed
    SERIAL_BITS = 127,
    HOST_BYTES = 256,
    NAME_BYTES = 64,
};

static BIGNUM *derive_scalar(const struct secret *secret, const EC_GROUP *group)
{
    uint8_t seed[SEED_BYTES];
    secret_derive(secret, "authority", seed, sizeof seed);
    BIGNUM *scalar = BN_bin2bn(seed, sizeof seed, nullptr);
    BIGNUM *range = BN_dup(EC_GROUP_get0_order(group));
    BN_CTX *scratch = BN_CTX_new();
    CHECK(scalar != nullptr && range != nullptr && scratch != nullptr);
    BN_set_flags(scalar, BN_FLG_CONSTTIME);
    CHECK(BN_sub_word(range, 1) == 1 && BN_nnmod(scalar, scalar, range, scratch) == 1 &&
          BN_add_word(scalar, 1) == 1);
    BN_CTX_free(scratch);
    BN_free(range);
    return scalar;
}

static EVP_PKEY *import_key(const BIGNUM *scalar, const uint8_t point[POINT_BYTES])
{
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    CHECK(builder != nullptr);
    CHECK(OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, CURVE_NAME,
                                          0) == 1);
    CHECK(OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_PRIV_KEY, scalar) == 1);
    CHECK(OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point,
                                           POINT_BYTES) == 1);
    OSSL_PARAM *parameters = OSSL_PARAM_BLD_to_param(builder);
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(nullptr, "EC", nullptr);
    EVP_PKEY *key = nullptr;
    CHECK(parameters != nullptr && context != nullptr &&
          EVP_PKEY_fromdata_init(context) == 1 &&
          EVP_PKEY_fromdata(context, &key, EVP_PKEY_KEYPAIR, parameters) == 1);
    EVP_PKEY_CTX_free(context);
    OSSL_PARAM_free(parameters);
    OSSL_PARAM_BLD_free(builder);
    return key;
}

static EVP_PKEY *derive_key(const struct secret *secret)
{
    EC_GROUP *group = EC_GROUP_new_by_curve_name(EC_curve_nist2nid(CURVE_NAME));
    CHECK(group != nullptr);
    BIGNUM *scalar = derive_scalar(secret, group);
    EC_POINT *point = EC_POINT_new(group);
    uint8_t encoded[POINT_BYTES];
    CHECK(point != nullptr &&
          EC_POINT_mul(group, point, scalar, nullptr, nullptr, nullptr) == 1);
    CHECK(EC_POINT_point2oct(group, point, POINT_CONVERSION_UNCOMPRESSED, encoded,
                             sizeof encoded, nullptr) == sizeof encoded);
    EVP_PKEY *key = import_key(scalar, encoded);
    EC_POINT_free(point);
    BN_clear_free(scalar);
    EC_GROUP_free(group);
    return key;
}

static void add_name_part(X509_NAME *name, int field, const char *text)
{
    CHECK(X509_NAME_add_entry_by_NID(name, field, MBSTRING_UTF8, (const uint8_t *)text,
                                     -1, -1, 0) == 1);
}

static void add_extension(X509 *certificate, X509 *issuer, int field, const char *value)
{
    X509V3_CTX context = {};
    X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
    X509_EXTENSION *extension = X509V3_EXT_nconf_nid(nullptr, &context, field, value);
    CHECK(extension != nullptr && X509_add_ext(certificate, extension, -1) == 1);
    X509_EXTENSION_free(extension);
}

static X509 *begin_certificate(EVP_PKEY *key, const char *name)
{
    X509 *certificate = X509_new();
    BIGNUM *serial = BN_new();
    X509_NAME *subject = X509_NAME_new();
    CHECK(certificate != nullptr && serial != nullptr && subject != nullptr);
    CHECK(BN_rand(serial, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
          BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(certificate)) != nullptr);
    BN_free(serial);
    CHECK(X509_set_version(certificate, X509_VERSION_3) == 1 &&
          X509_set_pubkey(certificate, key) == 1);
    add_name_part(subject, NID_organizationName, "consens");
    add_name_part(subject, NID_commonName, name);
    CHECK(X509_set_subject_name(certificate, subject) == 1);
    X509_NAME_free(subject);
    add_extension(certificate, certificate, NID_subject_key_identifier, "hash");
    return certificate;
}

static void sign(X509 *certificate, X509 *issuer, EVP_PKEY *issuer_key)
{
    CHECK(X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) == 1);
    add_extension(certificate, issuer, NID_authority_key_identifier, "keyid:always");
    CHECK(X509_sign(certificate, issuer_key, EVP_sha256()) > 0);
}

// The name includes the fingerprint, so that a client can trust two CAs during a rotation.
static X509 *make_authority(const struct secret *secret, EVP_PKEY *key)
{
    char fingerprint[SECRET_FINGERPRINT_BYTES];
    char name[NAME_BYTES];
    secret_fingerprint(secret, fingerprint);
    (void)snprintf(name, sizeof name, "consens CA %s", fingerprint);
    X509 *authority = begin_certificate(key, name);
    // The second date means "no expiry" (RFC 5280, 4.1.2.5).
    CHECK(ASN1_TIME_set_string_X509(X509_getm_notBefore(authority), "20000101000000Z") &&
          ASN1_TIME_set_string_X509(X509_getm_notAfter(authority), "99991231235959Z"));
    add_extension(authority, authority, NID_basic_constraints,
                  "critical,CA:TRUE,pathlen:0");
    add_extension(authority, authority, NID_key_usage, "critical,keyCertSign");
    sign(authority, authority, key);
    return authority;
}

static void append_authority(const struct secret *secret, struct cs_buffer *out)
{
    struct curve_pair port = secret_port_pair(secret);
    char digits[2 * CURVE_KEY_BYTES + 1];
    hex_encode(view_of(port.public_key, CURVE_KEY_BYTES), digits);
    EVP_PKEY *key = derive_key(secret);
    X509 *authority = make_authority(secret, key);
    BIO *text = BIO_new(BIO_s_mem());
    CHECK(text != nullptr && BIO_printf(text, SERVER_KEY_LABEL "%s\n", digits) > 0 &&
          PEM_write_bio_X509(text, authority) == 1);
    char *data = nullptr;
    long bytes = BIO_get_mem_data(text, &data);
    buffer_append(out, data, (size_t)bytes);
    (void)BIO_free(text);
    X509_free(authority);
    EVP_PKEY_free(key);
}

void authority_append_file(const struct secrets *secrets, struct cs_buffer *out)
{
    for (uint32_t i = 0; i < secrets->count; i++) {
        append_authority(&secrets->lines[i], out);
    }
}

static bool is_next_of(BIO *text, const struct secret *secret)
{
    X509 *authority = PEM_read_bio_X509(text, nullptr, nullptr, nullptr);
    EVP_PKEY *key = derive_key(secret);
    bool is_own = authority != nullptr && X509_check_private_key(authority, key) == 1 &&
                  X509_verify(authority, key) == 1;
    EVP_PKEY_free(key);
    X509_free(authority);
    return is_own;
}

bool authority_is_file_of(const struct secrets *secrets, struct cs_view text)
{
    const struct server_keys keys = server_keys_find(text);
    if (keys.count != secrets->count) {
        return false;
    }
    BIO *rest = BIO_new_mem_buf(text.data, (int)text.bytes);
    CHECK(rest != nullptr);
    bool fits = true;
    for (uint32_t i = 0; i < secrets->count && fits; i++) {
        struct curve_pair port = secret_port_pair(&secrets->lines[i]);
        fits = memcmp(keys.keys[i], port.public_key, CURVE_KEY_BYTES) == 0 &&
               is_next_of(rest, &secrets->lines[i]);
    }
    X509 *further = PEM_read_bio_X509(rest, nullptr, nullptr, nullptr);
    fits = fits && further == nullptr;
    X509_free(further);
    (void)BIO_free(rest);
    return fits;
}

// Returns NULL if the host is neither an IP address nor a DNS name.
static GENERAL_NAME *name_of_host(struct cs_view host)
{
    static const char LETTERS[] = TEXT_ALPHANUMERIC "._-*";
    if (host.bytes > 2 && host.data[0] == '[' && host.data[host.bytes - 1] == ']') {
        host = view_of(host.data + 1, host.bytes - 2);
    }
    if (host.bytes > 0 && host.data[host.bytes - 1] == '.') {
        host.bytes--; // certificates have no trailing dot
    }
    if (host.bytes == 0 || host.bytes >= HOST_BYTES) {
        return nullptr;
    }
    char text[HOST_BYTES] = "";
    memcpy(text, host.data, host.bytes);
    ASN1_OCTET_STRING *address = a2i_IPADDRESS(text);
    int type = address != nullptr ? GEN_IPADD : GEN_DNS;
    ASN1_OCTET_STRING_free(address);
    if (type == GEN_DNS && strspn(text, LETTERS) != host.bytes) {
        return nullptr;
    }
    return a2i_GENERAL_NAME(nullptr, nullptr, nullptr, type, text, 0);
}

static bool has_name(const GENERAL_NAMES *names, GENERAL_NAME *name)
{
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        if (GENERAL_NAME_cmp(sk_GENERAL_NAME_value(names, i), name) == 0) {
            return true;
        }
    }
    return false;
}

static void add_hosts(X509 *certificate, struct cs_view hosts)
{
    GENERAL_NAMES *names = GENERAL_NAMES_new();
    CHECK(names != nullptr);
    struct cs_view host = {};
    while (text_take_part(&hosts, ' ', &host)) {
        GENERAL_NAME *name = name_of_host(host);
        if (name == nullptr || has_name(names, name)) {
            GENERAL_NAME_free(name);
            continue;
        }
        CHECK(sk_GENERAL_NAME_push(names, name) > 0);
    }
    CHECK(X509_add1_ext_i2d(certificate, NID_subject_alt_name, names, 0, 0) == 1);
    GENERAL_NAMES_free(names);
}

/*
 * Makes a new key and an unsigned server certificate, for the CA or the key itself to sign. It is
 * backdated for clients whose clock is behind.
 */
static X509 *begin_server(const char *node_name,
                          const char *hosts,
                          int64_t now_s,
                          int days,
                          EVP_PKEY **out_key)
{
    *out_key = EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", CURVE_NAME);
    CHECK(*out_key != nullptr);
    X509 *certificate = begin_certificate(*out_key, node_name);
    CHECK(ASN1_TIME_adj(X509_getm_notBefore(certificate), (time_t)now_s,
                        -AUTHORITY_BACKDATED_DAYS, 0) != nullptr &&
          ASN1_TIME_adj(X509_getm_notAfter(certificate), (time_t)now_s, days, 0) !=
              nullptr);
    add_extension(certificate, nullptr, NID_basic_constraints, "critical,CA:FALSE");
    add_extension(certificate, nullptr, NID_key_usage, "critical,digitalSignature");
    add_extension(certificate, nullptr, NID_ext_key_usage, "serverAuth");
    add_hosts(certificate, view_of_text(hosts));
    return certificate;
}

X509 *authority_issue(const struct secret *secret,
                      const char *node_name,
                      const char *hosts,
                      int64_t now_s,
                      EVP_PKEY **out_key)
{
    EVP_PKEY *authority_key = derive_key(secret);
    X509 *authority = make_authority(secret, authority_key);
    X509 *certificate =
        begin_server(node_name, hosts, now_s, AUTHORITY_VALID_DAYS, out_key);
    sign(certificate, authority, authority_key);
    X509_free(authority);
    EVP_PKEY_free(authority_key);
    return certificate;
}

X509 *authority_self_sign(const char *node_name,
                          const char *hosts,
                          int64_t now_s,
                          int days,
                          EVP_PKEY **out_key)
{
    X509 *certificate = begin_server(node_name, hosts, now_s, days, out_key);
    sign(certificate, certificate, *out_key);
    return certificate;
}
