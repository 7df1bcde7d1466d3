#include "net/crypto/authority.h"

#include "base/hex.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { NOW_S = 1800000000, DAY_S = 24 * 3600 };

static struct secret secret_of(uint8_t first)
{
    struct secret secret;
    for (size_t i = 0; i < SECRET_BYTES; i++) {
        secret.bytes[i] = (uint8_t)(first + i);
    }
    return secret;
}

static X509 *issue(uint8_t first, const char *hosts)
{
    struct secret secret = secret_of(first);
    EVP_PKEY *key = nullptr;
    X509 *certificate = authority_issue(&secret, "n1", hosts, NOW_S, &key);
    assert_int_equal(X509_check_private_key(certificate, key), 1);
    EVP_PKEY_free(key);
    return certificate;
}

// The certificates of a CA file for the secrets 0 to count - 1.
static STACK_OF(X509) * read_file(uint32_t count)
{
    const struct secrets secrets = {count, {secret_of(0), secret_of(1)}};
    struct cs_buffer text = {};
    authority_append_file(&secrets, &text);
    assert_int_equal(server_keys_find(view_of_buffer(&text)).count, count);
    BIO *source = BIO_new_mem_buf(text.data, (int)text.bytes);
    STACK_OF(X509) *authorities = sk_X509_new_null();
    for (uint32_t i = 0; i < count; i++) {
        assert_true(sk_X509_push(authorities, PEM_read_bio_X509(source, nullptr, nullptr,
                                                                nullptr)) > 0);
    }
    (void)BIO_free(source);
    buffer_fini(&text);
    return authorities;
}

static int verify(uint8_t first, uint32_t trusted_count, int purpose, time_t now_s)
{
    X509 *certificate = issue(first, "a.example");
    STACK_OF(X509) *authorities = read_file(trusted_count);
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    assert_int_equal(X509_STORE_CTX_init(context, nullptr, certificate, nullptr), 1);
    X509_STORE_CTX_set0_trusted_stack(context, authorities);
    X509_STORE_CTX_set_flags(context, X509_V_FLAG_X509_STRICT);
    X509_STORE_CTX_set_time(context, 0, now_s);
    assert_int_equal(X509_STORE_CTX_set_purpose(context, purpose), 1);
    (void)X509_verify_cert(context);
    int result = X509_STORE_CTX_get_error(context);
    X509_STORE_CTX_free(context);
    sk_X509_pop_free(authorities, X509_free);
    X509_free(certificate);
    return result;
}

// Python's hmac and `openssl ec` computed the x coordinate.
static void the_key_of_the_ca_never_changes(void **state)
{
    (void)state;
    STACK_OF(X509) *authorities = read_file(1);
    const ASN1_BIT_STRING *point = X509_get0_pubkey_bitstr(sk_X509_value(authorities, 0));
    char digits[65];
    hex_encode(view_of(ASN1_STRING_get0_data(point) + 1, 32), digits);
    assert_string_equal(
        digits, "94919e81bdefd4087bba8f4b7ab408a467283aae58d53b9551fc46f11cc3f72e");
    sk_X509_pop_free(authorities, X509_free);
}

static void a_ca_file_verifies_the_servers_of_its_secrets_only(void **state)
{
    (void)state;
    const int server = X509_PURPOSE_SSL_SERVER;
    assert_int_equal(verify(0, 1, server, NOW_S), X509_V_OK);
    assert_int_equal(verify(0, 2, server, NOW_S), X509_V_OK);
    assert_int_equal(verify(1, 2, server, NOW_S), X509_V_OK);
    assert_int_equal(verify(1, 1, server, NOW_S),
                     X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY);
    assert_int_equal(verify(0, 1, X509_PURPOSE_SSL_CLIENT, NOW_S),
                     X509_V_ERR_INVALID_PURPOSE);
}

static void a_certificate_is_valid_from_yesterday_for_thirty_days(void **state)
{
    (void)state;
    const int server = X509_PURPOSE_SSL_SERVER;
    assert_int_equal(verify(0, 1, server, NOW_S - DAY_S - 1),
                     X509_V_ERR_CERT_NOT_YET_VALID);
    assert_int_equal(verify(0, 1, server, NOW_S - DAY_S + 1), X509_V_OK);
    assert_int_equal(verify(0, 1, server, NOW_S + 30 * DAY_S - 1), X509_V_OK);
    assert_int_equal(verify(0, 1, server, NOW_S + 30 * DAY_S + 1),
                     X509_V_ERR_CERT_HAS_EXPIRED);
}

static void a_certificate_names_each_host_once(void **state)
{
    (void)state;
    X509 *certificate =
        issue(0, "a.example. a.example  10.0.0.1 [::1] ::1 *.kv.example b:3000 \xc3\xa4");
    GENERAL_NAMES *names =
        X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr);
    assert_int_equal(sk_GENERAL_NAME_num(names), 4);
    assert_int_equal(X509_check_host(certificate, "a.example", 0, 0, nullptr), 1);
    assert_int_equal(X509_check_host(certificate, "x.kv.example", 0, 0, nullptr), 1);
    assert_int_equal(X509_check_ip_asc(certificate, "10.0.0.1", 0), 1);
    assert_int_equal(X509_check_ip_asc(certificate, "::1", 0), 1);
    GENERAL_NAMES_free(names);
    X509_free(certificate);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_key_of_the_ca_never_changes),
        cmocka_unit_test(a_ca_file_verifies_the_servers_of_its_secrets_only),
        cmocka_unit_test(a_certificate_is_valid_from_yesterday_for_thirty_days),
        cmocka_unit_test(a_certificate_names_each_host_once),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
